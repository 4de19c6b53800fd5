import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { createApiServer, openMemoryStorage, requestBodyBytesMax } from "@meridian/apiserver";
import { KubeClient } from "@meridian/controller";
import type { HttpHandler } from "@meridian/runtime";
import { Simulation, type SimLogLine, type SimNode } from "@meridian/runtime/sim";
import { installCrds } from "../playground/cluster/install-crds.ts";
import { createBackend, createGslb, createIngress, createPeerKey, setBackendReady } from "./demo-objects.ts";
import { defaultSettings, startSimulatedReplica, zone, type Settings } from "./simulated-cluster.ts";
import type { Balancer } from "../operator/balancer.ts";
import { defaultCrds } from "../operator/default-crds.ts";

const servers = { eu: "10.0.0.1", us: "10.0.0.2" } as const;
const apiServers = { eu: "10.0.1.1", us: "10.0.1.2" } as const;
type Response = Awaited<ReturnType<HttpHandler>>;

export const targets = { eu: "192.0.2.1", us: "198.51.100.1" } as const;
export const file = "run/snapshot";
export const unavailable: Response = {
  status: 503,
  headers: {},
  body: new TextEncoder().encode("unavailable"),
};
export const ref = { namespace: "demo", name: "app" };

type Tag = keyof typeof servers;

/** A cluster with one replica, whose API server is on another machine. */
export interface SnapshotCluster {
  readonly node: SimNode;
  readonly client: KubeClient;
  balancer: Balancer;
  /** Runs before each request, and replaces the response if it returns one. */
  intercept: (target: string) => Promise<Response | void>;
  start(settings?: Settings): Promise<void>;
  restart(settings?: Settings): Promise<void>;
  /** Restarts from this snapshot file, while the API server fails. */
  restartFrom(snapshot: Uint8Array, settings?: Settings): Promise<void>;
  answer(): string;
  setReady(isReady: boolean): Promise<void>;
  page(target: string): Promise<string>;
}

export interface SnapshotFleet {
  readonly simulation: Simulation;
  readonly eu: SnapshotCluster;
  readonly us: SnapshotCluster;
  /** eu's log since the fleet has settled. */
  readonly logged: SimLogLine[];
  readonly pass: (ms: number) => Promise<unknown>;
  /** Drops all packets between eu's replica and its API server. */
  readonly cut: () => void;
  readonly complete: <T>(work: Promise<T>) => Promise<T>;
}

async function startCluster(
  simulation: Simulation,
  tag: Tag,
  annotations: Settings,
): Promise<SnapshotCluster> {
  const complete = <T>(work: Promise<T>) => simulation.complete(work, { untilMs: simulation.nowMs + 60_000 });
  const { runtime: api } = simulation.node({ name: `${tag}-api`, addresses: [apiServers[tag]] });
  const storage = await complete(openMemoryStorage(api, { persistent: false }));
  const tokens = [{ token: "token", username: "admin", groups: ["system:masters"] }];
  const server = createApiServer(api, { storage, tokens });
  await complete(server.ready);
  const origin = `http://${apiServers[tag]}:6443`;
  const node = simulation.node({ name: tag, addresses: [servers[tag]] });
  const cluster: SnapshotCluster = {
    node,
    client: new KubeClient(api, { origin, token: "token" }),
    balancer: undefined as unknown as Balancer,
    intercept: async () => undefined,
    async start(settings: Settings = {}): Promise<void> {
      const peer = tag === "eu" ? "us" : "eu";
      const all = {
        ...defaultSettings(node),
        EXT_GSLB_CLUSTERS_GEO_TAGS: peer,
        MERIDIAN_PEERS: `${peer}=${servers[peer]}:53`,
        MERIDIAN_LEADER_ELECTION: "true",
        MERIDIAN_SNAPSHOT_FILE: `/${file}`,
        ...settings,
      };
      const replica = startSimulatedReplica(node, { settings: all, connection: { origin, token: "token" } });
      cluster.balancer = (await complete(replica)).balancer;
    },
    restart(settings?: Settings): Promise<void> {
      node.crash("process");
      return cluster.start(settings);
    },
    restartFrom(snapshot: Uint8Array, settings?: Settings): Promise<void> {
      cluster.intercept = async () => unavailable;
      node.crash("process");
      node.disk.write(file, snapshot);
      node.restart();
      return cluster.start(settings);
    },
    answer: (): string =>
      (cluster.balancer.authority.zone(zone)?.recordSetsOf(`app.${zone}`) ?? [])
        .flatMap(({ data }) => data)
        .join(),
    setReady: (isReady: boolean) => complete(setBackendReady(cluster.client, "app", isReady)),
    async page(target: string): Promise<string> {
      const client = { address: servers[tag], port: 1 };
      const { signal } = new AbortController();
      const request = { method: "GET", target, headers: {}, body: new Uint8Array(), client, signal };
      const { status, body } = await cluster.balancer.metrics(request);
      return `${status} ${(await text(Readable.from(body instanceof Uint8Array ? [body] : body))).trim()}`;
    },
  };
  const handler: HttpHandler = async (request) =>
    (await cluster.intercept(decodeURIComponent(request.target))) ?? server.handler(request);
  await complete(
    api.network.serveHttp({
      address: apiServers[tag],
      port: 6443,
      handler,
      bodyBytesMax: requestBodyBytesMax,
    }),
  );
  const { client } = cluster;
  await complete(installCrds(api, client, defaultCrds()));
  await cluster.start();
  await complete(cluster.balancer.operator.ready);
  await complete(createPeerKey(client));
  await complete(createBackend(client, "app"));
  await complete(createIngress(client, "app", { targets: [targets[tag]] }));
  const strategy = { type: "failover", primaryGeoTag: "eu" };
  await complete(createGslb(client, "app", { strategy, annotations }));
  return cluster;
}

export async function startFleet(annotations: Settings = {}): Promise<SnapshotFleet> {
  const logged: SimLogLine[] = [];
  const simulation = new Simulation({ seed: 3, onLog: (line) => line.node === "eu" && logged.push(line) });
  const eu = await startCluster(simulation, "eu", annotations);
  const us = await startCluster(simulation, "us", annotations);
  const pass = (ms: number) => simulation.run({ untilMs: simulation.nowMs + ms });
  await pass(20_000);
  logged.length = 0;
  const cut = () => simulation.partition("eu", "eu-api");
  const complete = <T>(work: Promise<T>) => simulation.complete(work, { untilMs: simulation.nowMs + 60_000 });
  return { simulation, eu, us, pass, cut, complete, logged };
}
