import { configMapType as configMaps, type ConfigMap } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { Simulation, type SimLogLine } from "@meridian/runtime/sim";
import { KubeClient } from "../client/kube-client.ts";
import { Informer, type InformerOptions } from "../informer/informer.ts";
import { ConfigMapServer } from "./config-map-server.ts";

export { configMaps };

/** A fake API server and an informer, connected by a simulated network. */
export interface InformerHarness {
  readonly simulation: Simulation;
  readonly apiServer: ConfigMapServer;
  readonly runtime: Runtime;
  readonly client: KubeClient;
  readonly informer: Informer<ConfigMap>;
  readonly logged: readonly SimLogLine[];
  /** Starts the informer. */
  readonly start: () => void;
  /** Stops the informer and waits for it. */
  readonly stop: () => Promise<void>;
  /** Advances simulated time. */
  readonly pass: (ms: number) => Promise<void>;
  /** Whether the cache equals the server's current state. */
  readonly isEqual: () => boolean;
  /** Whether the cache equals the server's state at the cache's version. Must always hold once synced. */
  readonly isConsistent: () => boolean;
}

export async function informerHarness(
  options: Partial<InformerOptions<ConfigMap>> & { readonly seed?: number } = {},
): Promise<InformerHarness> {
  const logged: SimLogLine[] = [];
  const simulation = new Simulation({ seed: options.seed ?? 1, onLog: (line) => logged.push(line) });
  const server = simulation.node({ name: "server", addresses: ["10.0.0.1"] }).runtime;
  const { runtime } = simulation.node({ name: "client", addresses: ["10.0.0.2"] });
  const apiServer = new ConfigMapServer(server);
  await simulation.complete(
    server.network.serveHttp({
      address: "10.0.0.1",
      port: 6443,
      handler: apiServer.handler,
      bodyBytesMax: 1e6,
    }),
  );
  const client = new KubeClient(apiServer.box.inFrontOf(runtime), { origin: "http://10.0.0.1:6443" });
  const informer = new Informer<ConfigMap>(runtime, { client, type: configMaps, ...options });
  const stopping = new AbortController();
  let running: Promise<void> = Promise.resolve();
  return {
    simulation,
    apiServer,
    runtime,
    client,
    informer,
    logged,
    start: () => void (running = informer.run(stopping.signal)),
    stop: () => {
      stopping.abort(new Error("stopped"));
      return simulation.complete(running);
    },
    pass: (ms) => simulation.run({ untilMs: simulation.nowMs + ms }),
    isEqual: () => textOf(informer.lister.list()) === textOf(apiServer.objects.values()),
    isConsistent: () =>
      textOf(informer.lister.list()) === textOf(apiServer.stateAt(Number(informer.version)).values()),
  };
}

function textOf(objects: Iterable<ConfigMap>): string {
  const lines = Array.from(objects, ({ apiVersion, kind, metadata, data }) =>
    JSON.stringify([metadata.name, metadata.uid, metadata.resourceVersion, apiVersion, kind, data]),
  );
  return lines.sort().join("\n");
}
