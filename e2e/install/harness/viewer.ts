import { writeFile } from "node:fs/promises";
import { meridianCommand } from "../../../test/support/child-server.ts";
import { run, type CommandResult } from "../../../test/support/command.ts";
import type { Cluster } from "./cluster.ts";

/** Runs `meridian` on every cluster, as a user who has only the chart's viewer role. */
export interface Viewer {
  /** `--kubeconfig` and one `--context` per cluster. */
  readonly options: readonly string[];
  meridian(...args: readonly string[]): Promise<CommandResult>;
}

interface RawKubeconfig {
  readonly clusters: readonly [{ readonly cluster: object }];
  readonly users: readonly [{ readonly user: object }];
}

/** Binds the viewer role, and writes a kubeconfig with the context `prod-<geo tag>` for each cluster. */
export async function createViewer(
  clusters: Readonly<Record<string, Cluster>>,
  file: string,
): Promise<Viewer> {
  const entries = await Promise.all(
    Object.entries(clusters).map(async ([geoTag, each]) => {
      await each.sh("kubectl create clusterrolebinding viewer --clusterrole=meridian-viewer --user=viewer");
      const admin = JSON.parse(await each.sh("kubectl config view --raw -o json")) as RawKubeconfig;
      return {
        name: `prod-${geoTag}`,
        cluster: admin.clusters[0].cluster,
        user: { ...admin.users[0].user, as: "viewer" },
      };
    }),
  );
  await writeFile(
    file,
    JSON.stringify({
      clusters: entries.map(({ name, cluster }) => ({ name, cluster })),
      users: entries.map(({ name, user }) => ({ name, user })),
      contexts: entries.map(({ name }) => ({ name, context: { cluster: name, user: name } })),
    }),
  );
  const options = ["--kubeconfig", file, ...entries.flatMap(({ name }) => ["--context", name])];
  const [program = "", ...main] = meridianCommand;
  return { options, meridian: (...args) => run(program, [...main, ...args, ...options], { env: {} }) };
}
