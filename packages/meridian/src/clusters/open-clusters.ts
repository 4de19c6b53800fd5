import { clientFromEnvironment, loadKubeconfig, type KubeClient } from "@meridian/controller";
import { defaultOperatorNamespace } from "@meridian/gslb";
import type { Runtime } from "@meridian/runtime";
import { nodeLocalSystem } from "@meridian/runtime/node";
import type { Terminal } from "../cli/terminal.ts";
import { closeOnFailure } from "../close-on-failure.ts";
import { MeridianError } from "../meridian-error.ts";
import type { FleetFile } from "../playground/fleet-file.ts";
import { clusterClient, openFleet } from "../playground/open-fleet.ts";
import type { Destination } from "./destination.ts";

export interface OpenedCluster {
  /** The kubeconfig context, or the playground cluster's name. */
  readonly name: string;
  readonly client: KubeClient;
  /** The operator's namespace, if `--namespace` or the playground sets it. */
  readonly namespace: string | undefined;
}

/** Disposing of it closes the clients. */
export interface OpenedClusters extends AsyncDisposable {
  /** In the order of the command line. */
  readonly clusters: readonly OpenedCluster[];
  /** Absent for real clusters. */
  readonly playground?: FleetFile;
}

/** The timeout of each request to a real cluster, including its retries. */
const deadlineMs = 10_000;
const loginNoticeMs = 3_000;

/** What a login needs from the terminal. */
export type LoginTerminal = Pick<Terminal, "stopping" | "printError">;

/**
 * Creates a client per cluster, and runs the kubeconfig's exec plugins. It sends no request, so an unreachable cluster is not an error.
 *
 * @throws MeridianError `NotRunning`, or `RequestFailed` if interrupted; ControllerError for an invalid kubeconfig or an unknown context
 */
export async function openClusters(
  runtime: Runtime,
  destination: Destination,
  terminal: LoginTerminal,
): Promise<OpenedClusters> {
  if (destination.kind === "playground")
    return openPlayground(runtime, await openFleet(destination.folder).catch(suggestRealClusters));
  const { kubeconfig, contexts, namespace } = destination;
  const system = nodeLocalSystem();
  const opened = await openEach(contexts.length > 0 ? contexts : [undefined], async (context) => {
    const name = context ?? (await loadKubeconfig(system, { path: kubeconfig })).currentContext;
    const options = { system, userAgent: "meridian", kubeconfig, context, deadlineMs };
    return { name: name ?? "in-cluster", client: await clientFromEnvironment(runtime, options), namespace };
  });
  // One at a time: plugins share the terminal, and a later one can reuse the login that an earlier one has cached.
  for (const { name, client } of opened.clusters) {
    const cancelNotice = runtime.clock.after(loginNoticeMs, () =>
      terminal.printError(
        `Waiting for the exec plugin of context ${name}. To skip it, press Ctrl-C and omit that context.`,
      ),
    );
    // The cluster's first request reports a failed login, so that the other clusters can still be read.
    await client.logIn({ signal: terminal.stopping }).catch(() => {});
    cancelNotice();
    if (terminal.stopping.aborted) {
      await opened[Symbol.asyncDispose]();
      throw new MeridianError("RequestFailed", `interrupted while logging in to context ${name}`);
    }
  }
  return opened;
}

export async function openPlayground(runtime: Runtime, playground: FleetFile): Promise<OpenedClusters> {
  const opened = await openEach(playground.clusters, async (cluster) => ({
    name: cluster.name,
    client: await clusterClient(runtime, cluster),
    namespace: defaultOperatorNamespace,
  }));
  return { ...opened, playground };
}

async function openEach<T>(
  sources: readonly T[],
  open: (source: T) => Promise<OpenedCluster>,
): Promise<OpenedClusters> {
  return closeOnFailure(async (closing) => {
    const clusters: OpenedCluster[] = [];
    for (const source of sources) {
      const cluster = await open(source);
      closing.use(cluster.client);
      clusters.push(cluster);
    }
    return { clusters, [Symbol.asyncDispose]: () => closing.close() };
  });
}

function suggestRealClusters(error: unknown): never {
  if (!(error instanceof MeridianError) || error.code !== "NotRunning") throw error;
  throw new MeridianError(
    "NotRunning",
    `${error.message}; for a real cluster, specify --context or --kubeconfig`,
  );
}
