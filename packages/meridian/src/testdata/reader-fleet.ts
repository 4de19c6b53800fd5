import { createApiServer, openMemoryStorage, requestBodyBytesMax } from "@meridian/apiserver";
import { KubeClient } from "@meridian/controller";
import { FleetReader, readFleet, type ClusterSource, type Diagnosis } from "@meridian/gslb";
import type { HostRow } from "@meridian/gslb/diagnosis";
import type { Runtime } from "@meridian/runtime";
import { DrainTestFleet, zone, type ClusterKind } from "./drain-fleet.ts";

export const app: string = `app.${zone}`;
export const main: string = `main.${zone}`;

/** A kubeconfig context that has a client. */
export type Context = ClusterSource & { readonly client: KubeClient };

/** A simulated fleet, as seen from a user's machine. The Nth cluster has the address 10.0.0.N. */
export interface ReaderFleet {
  readonly fleet: DrainTestFleet;
  /** The runtime of the user's machine. */
  readonly runtime: Runtime;
  /** A context for the API server at 10.0.0.`at`. With a user, it impersonates them in the namespace `demo`. */
  readonly source: (name: string, at: number, user?: string) => Context;
  /** A context `prod-<geo tag>` for each cluster. */
  readonly all: readonly Context[];
  readonly read: (sources?: readonly ClusterSource[]) => Promise<Diagnosis>;
  readonly watch: (sources?: readonly ClusterSource[]) => Promise<FleetReader>;
  /** Starts an API server without an operator. It responds with 500 to the paths that `isBroken` selects. */
  readonly bareServer: (at: number, isBroken?: (path: string) => boolean) => Promise<Context>;
}

export async function openReaderFleet(
  kinds: Readonly<Record<string, ClusterKind>>,
  annotations: Record<string, string> = {},
  settingsByTag: Record<string, Record<string, string>> = {},
): Promise<ReaderFleet> {
  const fleet = await DrainTestFleet.open(kinds, annotations, settingsByTag);
  const { runtime } = fleet.simulation.node({ name: "user", addresses: ["10.0.1.1"] });
  const source = (name: string, at: number, user?: string): Context => {
    const identity = user === undefined ? {} : { namespace: "demo", impersonate: { user } };
    return {
      name,
      client: new KubeClient(runtime, { origin: `http://10.0.0.${at}:6443`, token: "token", ...identity }),
    };
  };
  const all = Object.keys(kinds).map((tag, index) => source(`prod-${tag}`, index + 1));
  const read = (sources: readonly ClusterSource[] = all): Promise<Diagnosis> =>
    fleet.complete(readFleet(runtime, sources));
  const watch = async (sources: readonly ClusterSource[] = all): Promise<FleetReader> => {
    const reader = new FleetReader(runtime, sources);
    void reader.run(new AbortController().signal);
    await fleet.complete(reader.settled);
    return reader;
  };
  const bareServer = async (at: number, isBroken = (_path: string): boolean => false): Promise<Context> => {
    const address = `10.0.0.${at}`;
    const node = fleet.simulation.node({ name: address, addresses: [address] }).runtime;
    const storage = await openMemoryStorage(node, { persistent: false });
    const { handler: serve, ready } = createApiServer(node, {
      storage,
      tokens: [{ token: "token", username: "admin", groups: ["system:masters"] }],
    });
    const handler: typeof serve = async (request) =>
      isBroken(request.target) ? { status: 500, headers: {}, body: new Uint8Array() } : serve(request);
    await node.network.serveHttp({ address, port: 6443, handler, bodyBytesMax: requestBodyBytesMax });
    await ready;
    return source(`bare-${at}`, at);
  };
  return { fleet, runtime, source, all, read, watch, bareServer };
}

export const rowOf = (view: Diagnosis, host: string): HostRow =>
  view.rows().find((row) => row.host === host)!;
export const reasons = (view: Diagnosis): string[] =>
  view.fleet().problems.map(({ reason, cluster }) => `${reason} ${cluster ?? ""}`.trim());
export const states = (view: Diagnosis): string[] =>
  view.fleet().clusters.map(({ name, state }) => `${name} ${state}`);
