import { absentIfNotFound, createOrUpdate, type KubeClient } from "@meridian/controller";
import { configMapType, deepEqual, type ConfigMap } from "@meridian/kube";
import { Wakeup, type Runtime } from "@meridian/runtime";
import type { ZoneMembers } from "../delegation/discovery/zone-members.ts";
import type { Peers } from "../peers/peers.ts";
import type { Leadership } from "../replicas/leadership.ts";
import { isWriteRejected } from "../status/api-errors.ts";
import type { ClusterReport } from "./cluster-report.ts";
import {
  clusterStateData,
  clusterStateKey,
  fleetStateName,
  parseClusterState,
  type ClusterState,
} from "./cluster-state.ts";
import { fleetStateConfigMap, parseFleetState } from "./fleet-state-object.ts";
import type { FleetStatus, ZoneStatus } from "./fleet-status.ts";
import type { PeerReports } from "./peer-reports.ts";

export interface FleetStateStoreOptions {
  readonly client: Pick<KubeClient, "get" | "create" | "update">;
  readonly namespace: string;
  readonly geoTag: string;
  readonly fleet: FleetStatus;
  readonly reports: PeerReports;
  readonly peers: Pick<Peers, "key">;
  readonly members: Pick<ZoneMembers, "geoTags">;
  readonly leadership: Leadership;
  /** Collects the state to publish, given the published one. */
  readonly describe: (before: ClusterState | undefined) => ClusterState;
}

const retryMsMax = 60_000;
/** The state is sampled, because some of it changes without an event. */
const sampleMs = 1_000;
/** A token bucket limits the writes that a flapping peer causes. */
const burst = 10;
const refillMs = 10_000;

/**
 * Writes the ConfigMap `meridian-fleet-state`. It publishes the `ClusterState`, and persists the peers' drains, so that
 * they survive a restart of this cluster while the peer that stores them is down.
 */
export class FleetStateStore {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: FleetStateStoreOptions;
  readonly #changed = new Wakeup();
  /** The data that is known to be stored. */
  #stored: ConfigMap["data"];
  #published: ClusterState | undefined;
  /** When the token bucket is full again, in monotonic milliseconds. */
  #refilledAtMs = 0;
  #failures = 0;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: FleetStateStoreOptions) {
    this.#runtime = runtime;
    this.#options = options;
    options.fleet.on("refresh", () => this.#changed.wake());
    options.leadership.on("elected", () => {
      this.#stored = undefined;
      this.#changed.wake();
    });
  }

  async load(signal: AbortSignal): Promise<void> {
    const { client, namespace, reports } = this.#options;
    const ref = { namespace, name: fleetStateName };
    const object = await absentIfNotFound(client.get<ConfigMap>(configMapType, ref, { signal }));
    if (object === undefined) return;
    this.#stored = object.data;
    const published = parseClusterState(object);
    if (typeof published !== "string") this.#published = published;
    const state = parseFleetState(object);
    if (state === undefined)
      this.#runtime.log.warn("ignoring invalid persisted peer state", { configMap: fleetStateName });
    else reports.restore(state.reports);
  }

  /** Whether the last write failed. */
  get isFailing(): boolean {
    return this.#failures > 0;
  }

  /** Writes each change until the signal aborts. Failed writes are retried with backoff. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#runtime;
    while (!signal.aborted) {
      try {
        await this.#store(signal);
        this.#failures = 0;
        const cancel = clock.after(sampleMs, () => this.#changed.wake());
        await this.#changed.wait(signal);
        cancel();
      } catch (error) {
        if (signal.aborted) return;
        this.#failures += 1;
        log.warn("failed to persist peer state; retrying", { configMap: fleetStateName, error });
        await clock.sleep(Math.min(retryMsMax, 250 * 2 ** this.#failures), signal);
      }
    }
  }

  async #store(signal: AbortSignal): Promise<void> {
    const { client, namespace, geoTag, fleet, peers, members, leadership } = this.#options;
    if (!leadership.isLeading) return;
    const reports = new Map([...fleet.zones].map(([zone, status]) => [zone, reportsToKeep(status)]));
    const state = {
      geoTag,
      geoTags: members.geoTags,
      hasPeerKey: peers.key !== undefined,
      peersWithoutDrains: fleet.peersWithoutDrains,
      reports,
    };
    const persisted = fleetStateConfigMap(state, namespace);
    const described = this.#options.describe(this.#published);
    const desired = { ...persisted, data: { ...persisted.data, ...clusterStateData(described) } };
    if (deepEqual(desired.data, this.#stored)) return;
    // Only the published state is rate limited, because a restart needs the rest.
    const { [clusterStateKey]: _published, ...stored } = this.#stored ?? {};
    if (deepEqual(persisted.data, stored) && !this.#takeToken()) return;
    // A write that fails may still have been applied.
    this.#stored = undefined;
    await createOrUpdate(client, configMapType, { desired, signal }).catch((error: unknown) => {
      if (!isWriteRejected(error)) throw error;
      return createOrUpdate(client, configMapType, { desired: persisted, signal });
    });
    this.#stored = desired.data;
    this.#published = described;
  }

  #takeToken(): boolean {
    const nowMs = this.#runtime.clock.monotonicMs();
    const refilledAtMs = Math.max(this.#refilledAtMs, nowMs) + refillMs;
    if (refilledAtMs > nowMs + burst * refillMs) return false;
    this.#refilledAtMs = refilledAtMs;
    return true;
  }
}

/** Keeps only the drains, so that nothing is written while there are none. */
function reportsToKeep({ active, peers }: ZoneStatus): ReadonlyMap<string, ClusterReport> {
  const kept = new Map<string, ClusterReport>();
  if (active.length === 0) return kept;
  for (const { geoTag, report } of peers)
    if (typeof report === "object" && report.drains.length > 0) kept.set(geoTag, { ...report, outages: [] });
  return kept;
}
