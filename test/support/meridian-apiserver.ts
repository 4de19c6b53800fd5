import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { parse } from "yaml";
import { ChildServer } from "./child-server.ts";

export interface MeridianApiserver extends AsyncDisposable {
  readonly url: string;
  readonly caPem: string;
  /** The administrator's bearer token. */
  readonly token: string;
  readonly kubeconfigFile: string;
  /** The data directory. Removed on disposal. */
  readonly folder: string;
  readonly pid: number;
  /** How long the server took to become ready. */
  readonly startMs: number;
}

/** The bundled command that the package and the image contain. */
const bundle = fileURLToPath(new URL("../../package/cli/dist/main.js", import.meta.url));

/** Runs `meridian apiserver` on a free loopback port. */
export async function startMeridianApiserver(args: readonly string[] = []): Promise<MeridianApiserver> {
  const folder = await mkdtemp(path.join(tmpdir(), "meridian-apiserver-"));
  const command = [process.execPath, bundle, "apiserver", "--data", folder, "--port", "0", ...args];
  const startedMs = performance.now();
  const child = await ChildServer.start(command, /kubeconfig: .*\n/);
  const startMs = performance.now() - startedMs;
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
    pid: child.pid,
    startMs,
    async [Symbol.asyncDispose]() {
      await child[Symbol.asyncDispose]();
      await rm(folder, { recursive: true, force: true });
    },
  };
}
