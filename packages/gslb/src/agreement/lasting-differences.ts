import { EventEmitter } from "node:events";
import { deepEqual } from "@meridian/kube";
import type { Difference, PeerDifference } from "../decide/difference.ts";
import { canonicalName } from "../names/dns-name.ts";

/** The lasting differences in one zone. */
export interface ZoneDifferences {
  readonly summary: readonly PeerDifference[];
  readonly byHost: ReadonlyMap<string, readonly Difference[]>;
}

interface LastingDifferencesEvents {
  /** The result of `ofHost` has changed for these hosts, or for all hosts of a zone. */
  change: [hosts: readonly string[] | "all"];
  /** The differences of a zone are known for the first time since startup. */
  known: [];
}

/** Passes the results of the comparisons to the conditions, the published state and the metrics. */
export class LastingDifferences extends EventEmitter<LastingDifferencesEvents> {
  readonly #zones = new Map<string, ZoneDifferences>();

  /** By canonical zone name. A zone is absent until its first comparisons have ended. */
  get zones(): ReadonlyMap<string, ZoneDifferences> {
    return this.#zones;
  }

  /** `undefined` if they are not known yet. */
  ofHost(host: string, zone: string): readonly Difference[] | undefined {
    const known = this.#zones.get(canonicalName(zone));
    return known && [...duplicatesIn(known), ...(known.byHost.get(canonicalName(host)) ?? [])];
  }

  set(zone: string, after: ZoneDifferences): void {
    const before = this.#zones.get(zone);
    this.#zones.set(zone, after);
    if (before === undefined) this.emit("known");
    if (!deepEqual(duplicatesIn(before), duplicatesIn(after))) return void this.emit("change", "all");
    const hosts = [...new Set([...(before?.byHost.keys() ?? []), ...after.byHost.keys()])];
    const changed = hosts.filter((host) => !deepEqual(before?.byHost.get(host), after.byHost.get(host)));
    if (changed.length > 0) this.emit("change", changed);
  }

  delete(zone: string): void {
    this.#zones.delete(zone);
  }
}

/** A duplicate geo tag affects every host. The count is dropped, so that a new host does not change the others. */
function duplicatesIn(zone: ZoneDifferences | undefined): readonly Difference[] {
  return (zone?.summary ?? [])
    .filter(({ cause }) => cause === "DuplicateGeoTag")
    .map(({ hostCount: _count, ...difference }) => difference);
}
