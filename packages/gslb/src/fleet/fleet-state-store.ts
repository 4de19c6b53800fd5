import { absentIfNotFound, createOrUpdate, type KubeClient } from "@meridian/controller";
import { configMapType, deepEqual, type ConfigMap } from "@meridian/kube";
import { Wakeup, type Runtime } from "@meridian/runtime";
import type { ZoneMembers } from "../delegation/discovery/zone-members.ts";
import type { Peers } from "../peers/peers.ts";
import type { Leadership } from "../replicas/leadership.ts";
import type { ClusterReport } from "./cluster-report.ts";
import { fleetStateConfigMap, fleetStateName, parseFleetState } from "./fleet-state-object.ts";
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
}

const retryMsMax = 60_000;

/** Persists the peers' drains, so that they survive a restart of this cluster while the peer that stores them is down. */
export class FleetStateStore {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: FleetStateStoreOptions;
  readonly #changed = new Wakeup();
  /** The data that is known to be stored. */
  #stored: ConfigMap["data"];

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
    const state = parseFleetState(object);
    if (state === undefined)
      this.#runtime.log.warn("ignoring invalid persisted peer state", { configMap: fleetStateName });
    else reports.restore(state.reports);
  }

  /** Writes each change until the signal aborts. Failed writes are retried with backoff. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#runtime;
    let failures = 0;
    while (!signal.aborted) {
      try {
        await this.#store(signal);
        failures = 0;
        await this.#changed.wait(signal);
      } catch (error) {
        if (signal.aborted) return;
        failures += 1;
        log.warn("failed to persist peer state; retrying", { configMap: fleetStateName, error });
        await clock.sleep(Math.min(retryMsMax, 250 * 2 ** failures), signal);
      }
    }
  }

  async #store(signal: AbortSignal): Promise<void> {
    const { client, namespace, geoTag, fleet, peers, members, leadership } = this.#options;
    const reports = new Map([...fleet.zones].map(([zone, status]) => [zone, reportsToKeep(status)]));
    const state = {
      geoTag,
      geoTags: members.geoTags,
      hasPeerKey: peers.key !== undefined,
      peersWithoutDrains: fleet.peersWithoutDrains,
      reports,
    };
    const desired = fleetStateConfigMap(state, namespace);
    if (!leadership.isLeading || deepEqual(desired.data, this.#stored)) return;
    // A write that fails may still have been applied.
    this.#stored = undefined;
    await createOrUpdate(client, configMapType, { desired, signal });
    this.#stored = desired.data;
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
