import {
  absentIfNotFound,
  createOrUpdate,
  Informer,
  type CollectionClient,
  type KubeClient,
} from "@meridian/controller";
import { configMapType, deepEqual, type ConfigMap } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { BudgetLedger } from "../budget/budget-ledger.ts";
import { parseServedStatic, servedStaticData, servedStaticKey } from "../budget/served-static.ts";
import type { ZoneMembers } from "../delegation/discovery/zone-members.ts";
import type { Peers } from "../peers/peers.ts";
import type { ClusterReport } from "../protocol/cluster-report.ts";
import type { Leadership } from "../replicas/leadership.ts";
import type { PeerReports } from "../reports/peer-reports.ts";
import type { StoredState } from "../snapshot/stored-state.ts";
import {
  clusterStateData,
  clusterStateKey,
  fleetStateName,
  parseClusterState,
  type ClusterState,
} from "../state/cluster-state.ts";
import { isWriteRejected } from "../status/api-errors.ts";
import { RetryingWriter } from "../tasks/retrying-writer.ts";
import { TokenBucket } from "../tasks/token-bucket.ts";
import { fleetStateConfigMap, parseFleetState } from "./fleet-state-object.ts";
import type { TrafficTracker, ZoneStatus } from "./traffic-tracker.ts";

export interface FleetStateStoreOptions {
  readonly client: CollectionClient & Pick<KubeClient, "get" | "create" | "update">;
  readonly namespace: string;
  readonly geoTag: string;
  readonly fleet: TrafficTracker;
  readonly reports: PeerReports;
  readonly peers: Pick<Peers, "key">;
  readonly members: Pick<ZoneMembers, "geoTags">;
  readonly leadership: Leadership;
  readonly budget?: Pick<BudgetLedger, "setServedStatic" | "nextServedStatic"> | undefined;
  /** Collects the state to publish, given the published one. */
  readonly describe: (before: ClusterState | undefined) => ClusterState;
}

/** The state is sampled, because some of it changes without an event. */
const sampleMs = 1_000;
/** Limits the writes that a flapping peer or a competing writer causes. */
const writeLimit = { burst: 10, refillMs: 10_000 };

/**
 * Writes the ConfigMap `meridian-fleet-state`. It publishes the `ClusterState`, and persists the peers' drains, so that
 * they survive a restart of this cluster while the peer that stores them is down. It also persists `ServedStatic`.
 */
export class FleetStateStore {
  readonly #runtime: Pick<Runtime, "clock" | "log" | "random">;
  readonly #options: FleetStateStoreOptions;
  readonly #writer: RetryingWriter;
  readonly #tokens: TokenBucket;
  /** The data that was last loaded or written. `undefined` if the next sample must be written. */
  #stored: ConfigMap["data"];
  /** The data that the API server returned for `#stored`. It differs if admission control changed or rejected a part. */
  #accepted: ConfigMap["data"];
  /** The data in the last watch event since the last write. It is empty if the ConfigMap was deleted. */
  #observed: ConfigMap["data"];
  /** The state that was last loaded or written. */
  #published: ClusterState | undefined;
  #cancelSample: (() => void) | undefined;
  #resourceVersion: string | undefined;

  constructor(runtime: Pick<Runtime, "clock" | "log" | "random">, options: FleetStateStoreOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#tokens = new TokenBucket(runtime.clock, writeLimit);
    this.#writer = new RetryingWriter(runtime.clock, {
      firstRetryMs: 500,
      retryMsMax: 60_000,
      write: (_name, signal) => this.#sample(signal),
      onFailure: (configMap, error) =>
        runtime.log.warn("failed to persist peer state; retrying", { configMap, error }),
    });
    options.fleet.on("refresh", () => this.#writer.enqueue(fleetStateName));
    options.leadership.on("elected", () => {
      this.#stored = undefined;
      this.#writer.enqueue(fleetStateName);
    });
  }

  async load(signal: AbortSignal): Promise<void> {
    const { client, namespace } = this.#options;
    const ref = { namespace, name: fleetStateName };
    const object = await absentIfNotFound(client.get<ConfigMap>(configMapType, ref, { signal }));
    this.loadFrom(object === undefined ? [] : [object]);
  }

  get selection(): StoredState<ConfigMap>["selection"] {
    const { namespace } = this.#options;
    return { type: configMapType, namespace, fieldSelector: `metadata.name=${fleetStateName}` };
  }

  loadFrom([object]: readonly ConfigMap[]): void {
    if (object === undefined) return;
    this.#stored = this.#accepted = object.data;
    this.#resourceVersion = object.metadata.resourceVersion;
    this.#applyServedStatic(object);
    const published = parseClusterState(object);
    if (typeof published !== "string") this.#published = published;
    const state = parseFleetState(object);
    if (state === undefined)
      this.#runtime.log.warn("ignoring invalid persisted peer state", { configMap: fleetStateName });
    else this.#options.reports.restore(state.reports);
  }

  reloadFrom(objects: readonly ConfigMap[]): void {
    this.loadFrom(objects);
    this.#options.reports.restoreAgain([...this.#options.fleet.zones.keys()]);
  }

  /** Whether the last write failed. */
  get isFailing(): boolean {
    return this.#writer.isFailing;
  }

  /** The ConfigMap's last known version. */
  get resourceVersion(): string | undefined {
    return this.#resourceVersion;
  }

  /** Watches the ConfigMap, so that `run` restores it after it was deleted or overwritten. */
  watch(signal: AbortSignal): Promise<void> {
    const informer = new Informer<ConfigMap>(this.#runtime, {
      client: this.#options.client,
      ...this.selection,
    });
    const observe = (object?: ConfigMap): void => {
      this.#observed = object?.data ?? {};
      this.#resourceVersion = object?.metadata.resourceVersion;
      if (object !== undefined) this.#applyServedStatic(object);
    };
    const { synced } = informer.addHandler({
      onAdd: observe,
      onUpdate: (_old, object) => observe(object),
      onDelete: () => observe(),
    });
    // There is no event if it was deleted before the first list.
    void synced.then(() => observe(informer.lister.list()[0]));
    return informer.run(signal);
  }

  /** Writes each change until the signal aborts. Failed writes are retried with backoff. */
  async run(signal: AbortSignal): Promise<void> {
    this.#writer.enqueue(fleetStateName);
    await this.#writer.run(signal);
    this.#cancelSample?.();
  }

  /** If the value is missing, the last one stays in use until the leader has restored it. */
  #applyServedStatic(object: ConfigMap): void {
    const stored = parseServedStatic(object);
    if (stored !== undefined) this.#options.budget?.setServedStatic(stored);
  }

  async #sample(signal: AbortSignal): Promise<void> {
    this.#cancelSample?.();
    await this.#store(signal);
    this.#cancelSample = this.#runtime.clock.after(sampleMs, () => this.#writer.enqueue(fleetStateName));
  }

  async #store(signal: AbortSignal): Promise<void> {
    const { client, namespace, geoTag, fleet, peers, members, leadership, budget } = this.#options;
    if (!leadership.isLeading) return;
    const reports = new Map([...fleet.zones].map(([zone, status]) => [zone, reportsToKeep(status)]));
    const state = {
      geoTag,
      geoTags: members.geoTags,
      hasPeerKey: peers.key !== undefined,
      peersWithoutDrains: fleet.peersWithoutDrains,
      peersWithoutFailbacks: fleet.peersWithoutFailbacks,
      reports,
    };
    const membership = fleetStateConfigMap(state, namespace);
    const servedStatic = budget && servedStaticData(budget.nextServedStatic());
    const persisted = { ...membership, data: { ...membership.data, ...servedStatic } };
    const described = this.#options.describe(this.#published);
    const desired = { ...persisted, data: { ...persisted.data, ...clusterStateData(described) } };
    const isIntact = this.#observed === undefined || deepEqual(this.#observed, this.#accepted);
    if (isIntact && deepEqual(desired.data, this.#stored)) return;
    // A change in the membership or the drains is never rate limited, because a restart needs it.
    const {
      [clusterStateKey]: _published,
      [servedStaticKey]: _served,
      ...membershipBefore
    } = this.#stored ?? {};
    if (deepEqual(membership.data, membershipBefore) && !this.#tokens.take()) return;
    // A write that fails may still have been applied.
    this.#stored = this.#observed = undefined;
    const write = (object: ConfigMap) => createOrUpdate(client, configMapType, { desired: object, signal });
    let rejection: unknown;
    const { object } = await write(desired).catch((error: unknown) => {
      if (!isWriteRejected(error)) throw error;
      rejection = error;
      return write(persisted);
    });
    if (object.data?.[clusterStateKey] === undefined)
      this.#runtime.log.warn("the cluster state is not published: it is too large or was rejected", {
        configMap: fleetStateName,
        remedy:
          rejection === undefined
            ? "the limit is 256 KiB; use fewer zones or peers"
            : "allow the operator to write this ConfigMap",
        error: rejection,
      });
    this.#stored = desired.data;
    this.#accepted = object.data;
    this.#resourceVersion = object.metadata.resourceVersion;
    this.#published = described;
  }
}

/** Keeps only the drains, so that nothing is written while there are none. */
function reportsToKeep({ active, peers }: ZoneStatus): ReadonlyMap<string, ClusterReport> {
  const kept = new Map<string, ClusterReport>();
  if (active.length === 0) return kept;
  for (const { geoTag, report } of peers)
    if (typeof report === "object" && report.drains.length > 0)
      kept.set(geoTag, { drains: report.drains, legacyOutages: [] });
  return kept;
}
