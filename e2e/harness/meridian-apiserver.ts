import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { parse } from "yaml";
import { ChildServer, meridianCommand } from "../../test/conformance/child-server.ts";

export interface MeridianApiserver extends AsyncDisposable {
  readonly url: string;
  readonly caPem: string;
  /** The administrator's bearer token. */
  readonly token: string;
  readonly kubeconfigFile: string;
  /** The data directory. Removed on disposal. */
  readonly folder: string;
}

/** Runs `meridian apiserver` on a free loopback port. */
export async function startMeridianApiserver(args: readonly string[] = []): Promise<MeridianApiserver> {
  const folder = await mkdtemp(path.join(tmpdir(), "meridian-apiserver-"));
  const command = [...meridianCommand, "apiserver", "--data", folder, "--port", "0", ...args];
  const child = await ChildServer.start(command, /kubeconfig: .*\n/);
  const kubeconfigFile = path.join(folder, "kubeconfig");
  const { clusters, users } = parse(await readFile(kubeconfigFile, "utf8")) as {
    readonly clusters: [{ readonly cluster: { server: string; "certificate-authority-data": string } }];
    readonly users: [{ readonly user: { token: string } }];
  };
  const [{ cluster }] = clusters;
  return {
    url: cluster.server,
    caPem: atob(cluster["certificate-authority-data"]),
    token: users[0].user.token,
    kubeconfigFile,
    folder,
    async [Symbol.asyncDispose]() {
      await child[Symbol.asyncDispose]();
      await rm(folder, { recursive: true, force: true });
    },
  };
}
