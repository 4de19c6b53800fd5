import type { KubeClient } from "@meridian/controller";
import { deepEqual } from "@meridian/kube";
import { messageOf, Wakeup } from "@meridian/runtime";
import { parseFleetState, type StoredMembership } from "../../src/fleet/fleet-state-object.ts";
import { canonicalName, matchingHost, suffixesOf } from "../../src/names/dns-name.ts";
import type { Gslb } from "../../src/resources/gslb.ts";
import { omitUndefined } from "../../src/resources/omit-undefined.ts";
import type { ZoneDelegation } from "../../src/resources/zone-delegation.ts";
import type { ClusterState } from "../../src/state/cluster-state.ts";
import { TaskScope } from "../../src/tasks/task-scope.ts";
import type { KnownClusters } from "../cluster-facts.ts";
import { drainPreview } from "../drain-preview.ts";
import { failbackPreview } from "../failback-preview.ts";
import type {
  DrainChange,
  DrainPreview,
  FailbackPreview,
  Fleet,
  FleetChange,
  HostDetail,
  HostRow,
  Timeline,
} from "../fleet-model.ts";
import { fleetHistory } from "../fleet-history.ts";
import { fleetSummary } from "../fleet-summary.ts";
import type { FleetHistory, HistoryQuery } from "../history-model.ts";
import { hostDetail } from "../host-detail.ts";
import { hostRow } from "../host-row.ts";
import { knownServers } from "../known-servers.ts";
import type { ManifestPlan, PlanRequest } from "../plan/plan-model.ts";
import { withFirstSeen } from "../problem-details.ts";
import { compareRows } from "../row-order.ts";
import { ClusterWatch, type ClusterSource, type ReaderRuntime } from "./cluster-watch.ts";
import type { Denial } from "./collection.ts";
import { DifferenceAges } from "./difference-ages.ts";
import { hostEvents } from "./events.ts";
import { endpointCounts, type HostLookup } from "./host-lookups.ts";
import { knownClusters } from "./known-clusters.ts";
import type { OperatorLiveness } from "./lease-monitor.ts";
import { suspectOperators } from "./suspect-operators.ts";
import { denials, missingPermissions, type WatchedFacts } from "./watched-facts.ts";

/** A fleet that has been read. No method fails because a cluster does. */
export interface Diagnosis {
  fleet(): Fleet;
  /** The worst hosts first. */
  rows(): readonly HostRow[];
  /** Also lists the host's EndpointSlices, where RBAC allows it. */
  host(name: string): Promise<HostDetail>;
  /** Lists the Events of the host's Gslbs. */
  timeline(name: string): Promise<Timeline>;
  /** What the clusters have recorded about the past. */
  history(query?: HistoryQuery): FleetHistory;
  preview(change: DrainChange): DrainPreview;
  /** @param hosts default: all */
  previewFailback(hosts?: readonly string[]): FailbackPreview;
  /** Compares manifests with the clusters. It lists the objects that they refer to, and changes nothing. */
  plan(request: PlanRequest): Promise<ManifestPlan>;
  /** The objects behind the model, for the clusters that have been read. */
  clusters(): readonly ReadCluster[];
}

/** The objects of one cluster. */
export interface ReadCluster {
  /** As in `Fleet.clusters` or `Fleet.unmatchedContexts`. */
  readonly name: string;
  readonly client: KubeClient;
  /** The operator's namespace. */
  readonly namespace?: string;
  readonly state?: StoredMembership;
  /** Absent for k8gb and for older versions. */
  readonly published?: ClusterState;
  readonly lease?: OperatorLiveness;
  /** What RBAC forbids the operator, as `verb resource`. */
  readonly missingPermissions: readonly string[];
  /** What RBAC forbids the user. */
  readonly denied: readonly Denial[];
  /** The Gslbs in effect, from both API groups. */
  readonly gslbs: readonly Gslb[];
  readonly zoneDelegations: readonly ZoneDelegation[];
}

/** Options for `readFleet` and `FleetReader`. */
export interface FleetReaderOptions {
  /** A cluster has failed if its API server does not respond to a small request within this time. Default 5,000. */
  readonly timeoutMs?: number;
  /** False if the fleet is read only once, so that permission to watch is not needed. Default true. */
  readonly live?: boolean;
}

/** The minimum interval between updates. */
const batchMs = 100;
/** How often recent differences are checked for having become lasting. */
const agingMs = 2_000;
const removalAgingMs = 60_000;
const timelineMax = 200;

/** Reads a fleet once. The clients must stay open while `host` or `timeline` is used. */
export async function readFleet(
  runtime: ReaderRuntime,
  sources: readonly ClusterSource[],
  options: Pick<FleetReaderOptions, "timeoutMs"> = {},
): Promise<Diagnosis> {
  const reader = new FleetReader(runtime, sources, { ...options, live: false });
  const stopping = new AbortController();
  const running = reader.run(stopping.signal);
  await Promise.race([reader.settled, running]);
  stopping.abort();
  await running;
  return reader;
}

/**
 * Watches the clusters of a fleet, with read-only requests. A change to an object recomputes only its hosts' rows. Reads
 * return the state as of the last `FleetChange`, so `rows` followed by `subscribe` misses nothing.
 */
export class FleetReader implements Diagnosis {
  /** Resolves once every cluster has been read or has failed, and every suspected operator is known to be alive or dead. */
  readonly settled: Promise<void>;
  readonly #runtime: ReaderRuntime;
  readonly #options: Required<FleetReaderOptions>;
  readonly #watches: readonly ClusterWatch[];
  readonly #wakeup = new Wakeup();
  readonly #listeners = new Set<(change: FleetChange) => void>();
  readonly #rows = new Map<string, HostRow>();
  readonly #ages = new DifferenceAges();
  #facts: KnownClusters<WatchedFacts>;
  #fleet: Fleet;
  #hasSettled = false;
  readonly #settled = Promise.withResolvers<void>();

  constructor(runtime: ReaderRuntime, sources: readonly ClusterSource[], options: FleetReaderOptions = {}) {
    const { timeoutMs = 5_000, live = true } = options;
    this.#runtime = runtime;
    this.#options = { timeoutMs, live };
    const onChange = (): void => this.#wakeup.wake();
    this.#watches = sources.map((source) => new ClusterWatch(runtime, source, { timeoutMs, onChange }));
    this.#facts = knownClusters(this.#watches, live);
    this.#fleet = fleetSummary(this.#facts, [], runtime.clock.now());
    this.settled = this.#settled.promise;
  }

  /** Runs until the signal aborts, and keeps retrying the clusters that fail. */
  async run(signal: AbortSignal): Promise<void> {
    const tasks = new TaskScope(this.#runtime.log);
    for (const watch of this.#watches) tasks.start(`watch ${watch.source.name}`, (each) => watch.run(each));
    try {
      while (!signal.aborted) {
        suspectOperators(this.#watches);
        const isSettled = this.#watches.every(
          ({ objects, failure, isAwaitingRenewal }) =>
            (objects !== undefined || failure !== undefined) && !isAwaitingRenewal,
        );
        if (isSettled || this.#options.live) this.#update();
        this.#hasSettled ||= isSettled;
        if (isSettled) this.#settled.resolve();
        if (this.#options.live) await this.#runtime.clock.sleep(batchMs, signal).catch(() => {});
        const waitMs = this.#ages.recent.length > 0 ? agingMs : this.#fleet.removed && removalAgingMs;
        const cancel =
          waitMs === undefined ? undefined : this.#runtime.clock.after(waitMs, () => this.#wakeup.wake());
        await this.#wakeup.wait(signal);
        cancel?.();
      }
    } finally {
      await tasks.close();
    }
  }

  /** Calls the listener after watched objects have changed, even if no row has. @returns a function that unsubscribes */
  subscribe(listener: (change: FleetChange) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  fleet(): Fleet {
    return this.#fleet;
  }

  rows(): readonly HostRow[] {
    return [...this.#rows.values()].sort(compareRows);
  }

  async host(name: string): Promise<HostDetail> {
    const host = this.#matchingHost(name);
    const counts = this.#lookups(host).map(
      async (lookup) => [lookup.cluster, await endpointCounts(lookup)] as const,
    );
    return hostDetail(host, this.#facts.clusters, {
      name,
      row: this.#rows.get(host),
      counts: new Map(await Promise.all(counts)),
      hosts: this.#rows.keys(),
    });
  }

  async timeline(name: string): Promise<Timeline> {
    const missing = this.#facts.clusters.flatMap(({ name: cluster, isConnected, stateReason = "" }) =>
      isConnected ? [] : [{ cluster, reason: stateReason }],
    );
    const lists = this.#lookups(this.#matchingHost(name)).map((lookup) =>
      hostEvents(lookup).catch((error: unknown) => {
        missing.push({ cluster: lookup.cluster, reason: messageOf(error) });
        return [];
      }),
    );
    const entries = (await Promise.all(lists)).flat().sort((a, b) => b.at.localeCompare(a.at, "en"));
    return { entries: entries.slice(0, timelineMax), missing };
  }

  history(query: HistoryQuery = {}): FleetHistory {
    // A name that a wildcard covers has the wildcard's history, unless it has its own.
    const own = fleetHistory(this.#facts, query);
    if (query.host === undefined || own.entries.length > 0) return own;
    return fleetHistory(this.#facts, { ...query, host: this.#matchingHost(query.host) });
  }

  preview(change: DrainChange): DrainPreview {
    return drainPreview(change, this.#facts, this.#rows.keys());
  }

  previewFailback(hosts?: readonly string[]): FailbackPreview {
    return failbackPreview(hosts, this.#facts, this.#rows.keys());
  }

  async plan(request: PlanRequest): Promise<ManifestPlan> {
    // Loaded lazily, because its schema validation is large.
    const { planManifests } = await import("../plan/plan-manifests.ts");
    const clusters = this.clusters().flatMap(({ name, client, gslbs }) => {
      const facts = this.#facts.clusters.find((each) => each.name === name);
      return facts?.state === "reachable" ? { facts, client, gslbs } : [];
    });
    return planManifests(request, {
      clusters,
      facts: this.#facts,
      hosts: this.#rows.keys(),
      clock: this.#runtime.clock,
    });
  }

  clusters(): readonly ReadCluster[] {
    const { clusters, unmatched } = this.#facts;
    return [...clusters, ...unmatched.filter(({ state }) => state !== "failed")].flatMap((facts) => {
      const { name, namespace, published, zoneDelegations, watch } = facts;
      if (watch?.objects === undefined || watch.source.client instanceof Error) return [];
      const { configMap } = watch.objects;
      return {
        name,
        client: watch.source.client,
        ...omitUndefined({
          namespace,
          published,
          state: configMap && parseFleetState(configMap),
          lease: watch.liveness,
        }),
        missingPermissions: missingPermissions(facts),
        denied: denials(watch, this.#options.live),
        gslbs: [...watch.objects.effectiveGslbs()],
        zoneDelegations,
      };
    });
  }

  #matchingHost(name: string): string {
    const { clusters } = this.#facts;
    const zones = clusters.flatMap(knownServers).map(({ zone }) => zone);
    // The records of plain DNSEndpoints also keep a wildcard from covering the names at and below them.
    const existing = suffixesOf(canonicalName(name)).filter((each) =>
      clusters.some((cluster) => cluster.hasStaticRecords(each)),
    );
    return matchingHost(name, zones, [...this.#rows.keys(), ...existing]);
  }

  #lookups(host: string): readonly HostLookup[] {
    return this.#facts.clusters.flatMap((facts) => {
      const local = facts.host(host);
      const client = facts.watch?.source.client;
      if (!facts.isConnected || local === undefined || client === undefined || client instanceof Error)
        return [];
      return [{ cluster: facts.name, client, local, deadlineMs: this.#options.timeoutMs }];
    });
  }

  /** The hosts that have a row, and those that need one. */
  *#allHosts(): Generator<string> {
    yield* this.#rows.keys();
    for (const { index } of this.#watches) yield* index.hosts();
  }

  #update(): void {
    const hosts = new Set([...this.#watches.flatMap((watch) => watch.refresh()), ...this.#ages.recent]);
    const now = this.#runtime.clock.now();
    const before = this.#facts;
    this.#facts = knownClusters(this.#watches, this.#options.live);
    if (rowInputs(before) !== rowInputs(this.#facts)) for (const host of this.#allHosts()) hosts.add(host);
    const rows: HostRow[] = [];
    const removed: string[] = [];
    for (const host of hosts) {
      const { clusters } = this.#facts;
      const row = this.#ages.mark(host, hostRow(host, clusters), { clusters, now });
      if (row === undefined) {
        if (this.#rows.delete(host)) removed.push(host);
      } else if (!deepEqual(row, this.#rows.get(host))) {
        this.#rows.set(host, row);
        rows.push(row);
      }
    }
    const summary = fleetSummary(this.#facts, [...this.#rows.values()], now);
    const known = this.#hasSettled ? this.#fleet.problems : undefined;
    const fleet = { ...summary, problems: withFirstSeen(summary.problems, known, now) };
    const isSame = deepEqual(fleet, this.#fleet);
    if (!isSame) this.#fleet = fleet;
    for (const listener of this.#listeners) listener({ ...(!isSame && { fleet }), rows, removed });
  }
}

/** What every row depends on, besides its host's objects. */
function rowInputs({ clusters }: KnownClusters<WatchedFacts>): string {
  return JSON.stringify(
    clusters.map(({ name, state, detail, isComplete, watch, published }) => [
      name,
      state,
      detail,
      isComplete,
      watch?.source.name,
      published?.zones.map(({ zone, peers }) => [zone, peers.map(({ mode }) => mode === "transfer")]),
    ]),
  );
}

/** @deprecated Use `Diagnosis`. */
export type FleetView = Diagnosis;
