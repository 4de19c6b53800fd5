import { EventEmitter } from "node:events";
import { deepEqual } from "@meridian/kube";
import type { Difference, PeerDifference } from "../decide/difference.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { Steps } from "../tasks/steps.ts";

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

  /** The first step replaces the differences, and the others find the hosts that have changed. */
  *setInSteps(zone: string, after: ZoneDifferences): Steps {
    const before = this.#zones.get(zone);
    this.#zones.set(zone, after);
    if (before === undefined) this.emit("known");
    if (!deepEqual(duplicatesIn(before), duplicatesIn(after))) return void this.emit("change", "all");
    const changed: string[] = [];
    for (const host of new Set([...(before?.byHost.keys() ?? []), ...after.byHost.keys()])) {
      if (!deepEqual(before?.byHost.get(host), after.byHost.get(host))) changed.push(host);
      yield;
    }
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
