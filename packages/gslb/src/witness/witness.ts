import {
  Authority,
  createRequestPipeline,
  DnsClient,
  serveDns,
  TsigKeyring,
  ZoneTransferClient,
  type TsigKey,
} from "@meridian/dns";
import { ClosingStack, type Endpoint, type Runtime } from "@meridian/runtime";
import { HealthChecks } from "../checks/health-checks.ts";
import { defaultPeerBytes } from "../config/budget-config.ts";
import { defaultPeerTimeouts } from "../config/peer-timeouts.ts";
import { OutsideChecks } from "../outside/outside-checks.ts";
import { PeerMemory } from "../peers/peer-memory.ts";
import { PeerViews } from "../peers/peer-views.ts";
import { Peers } from "../peers/peers.ts";
import { RelayServer } from "../peers/relay/relay-server.ts";
import { viewTransferServer } from "../publish/view-transfer-server.ts";
import { TaskScope } from "../tasks/task-scope.ts";
import { witnessBudgets } from "./witness-budgets.ts";
import type { WitnessConfig } from "./witness-config.ts";

/** Options of `startWitness`. */
export interface WitnessOptions {
  readonly config: WitnessConfig;
  /** The TSIG keys, which must include the peer key. */
  readonly keys: readonly TsigKey[];
  readonly listen: readonly Endpoint[];
  /** The source address of queries to the clusters. Default: chosen by the kernel. */
  readonly from?: string | undefined;
  /** The process's memory limit. It limits the probes, and a large one raises the limits on the clusters' zones. */
  readonly memoryBytes?: number;
}

/** A running witness. Disposing it stops it. */
export interface Witness extends AsyncDisposable {
  /** The bound addresses, with the actual port if 0 was requested. */
  readonly listening: readonly Endpoint[];
  /** Replaces the TSIG keys. */
  setKeys(keys: readonly TsigKey[]): void;
}

const heartbeatMs = 500;
/** The most that a cluster can announce. Each cluster applies its own setting to what the witness relays. */
const restartWindowSeconds = 300;
const peerBytesMin = 64 * 2 ** 20;
/** No geo tag has a space, so no cluster is mistaken for the witness itself. */
const self = "this witness";

/**
 * Starts a witness: it relays the clusters' views and probes their addresses, for those that have the peer key. It has no
 * zones, so it refuses every other query, and it stores nothing.
 *
 * @throws NetworkError if an address cannot be bound
 */
export async function startWitness(
  runtime: Runtime,
  { config, keys, listen, from, memoryBytes = 0 }: WitnessOptions,
): Promise<Witness> {
  const { clock, random, log } = runtime;
  const closing = new ClosingStack();
  const authority = new Authority({ clock, random });
  const keyring = new TsigKeyring();
  const transfer = viewTransferServer({ clock, authority }).answer;
  authority.requests = createRequestPipeline({ clock, log, keyring, authority, transfer });
  const server = closing.use(await serveDns(runtime, { authority, listen }));
  const dnsClient = closing.use(new DnsClient(runtime, { from }));
  const transfers = new ZoneTransferClient(runtime, { from, idleMs: defaultPeerTimeouts.deadlineMs });
  const tasks = new TaskScope(log);
  closing.defer(() => tasks.close());

  const memory = new PeerMemory(Math.max(peerBytesMin, defaultPeerBytes(memoryBytes)));
  const peers = new Peers(runtime, {
    ...defaultPeerTimeouts,
    dnsClient,
    transfers,
    tasks,
    heartbeatMs,
    restartWindowSeconds,
    requiresAuthentication: true,
    memory,
    oversizedAdvice: {
      effect:
        "if a link to the cluster is cut, its peers query each host through this witness, and do not discover its new hosts",
      remedy: "raise the witness's memory limit, or remove hosts or records from the cluster",
    },
    // No host is tracked, so there is nothing to persist.
    views: new PeerViews(clock, { get: () => undefined, set: () => {} }),
    geoTag: self,
    peerGeoTags: [...config.clusters.keys()],
    nameServerPrefix: "",
  });
  const setKeys = (current: readonly TsigKey[]): void => {
    keyring.replace(current);
    peers.setKeys(current);
  };
  setKeys(keys);
  for (const zone of config.zones) {
    peers.addZone({ parentZone: zone, loadBalancedZone: zone });
    for (const [geoTag, servers] of config.clusters) peers.setServers(zone, geoTag, servers);
  }

  const isWithheld = (): boolean => false;
  const relay = new RelayServer({ clock, sessions: (zone) => peers.sessions(zone), isWithheld });
  closing.defer(async () => relay[Symbol.dispose]());
  const outside = new OutsideChecks(runtime, {
    self,
    isWitness: true,
    zones: () => config.zones,
    peers,
    witnesses: [],
    checks: new HealthChecks(runtime, { config: config.healthChecks, tasks, keyField: "peer" }),
    dnsClient,
    transfers,
    deadlineMs: defaultPeerTimeouts.deadlineMs,
    isWithheld,
    budgets: memoryBytes > 0 ? witnessBudgets(log, { self, memoryBytes, zones: memory }) : undefined,
    tasks,
  });
  tasks.startLoop("outside checks", runtime.clock, (signal) => outside.run(signal));
  authority.onSignedQuery = (request) => relay.intercept(request) ?? outside.intercept(request);
  return { listening: server.local, setKeys, [Symbol.asyncDispose]: () => closing.close() };
}
