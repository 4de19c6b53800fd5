import { EventEmitter } from "node:events";
import type { RecordSet } from "@meridian/dns";
import { deepEqual, parseObjectKey } from "@meridian/kube";
import {
  challengeChecker,
  challengePrefix,
  type Challenge,
  type ExplainedChallenge,
} from "../decide/acme-challenge.ts";
import { zoneOf } from "../names/dns-name.ts";
import type { ScreenedSource } from "../publish/challenge-source.ts";
import { identityOf, type IndexedEndpoint } from "../publish/indexed-endpoint.ts";
import type { RecordIndex } from "../publish/record-index.ts";
import { reservedSubtree } from "../publish/reserved-names.ts";
import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import type { Steps } from "../tasks/steps.ts";
import type { ChallengeEvents } from "./challenge-events.ts";
import { challengeLabel, challengeText } from "./challenge-metadata.ts";
import { screenRecords, type ScreenedRecords } from "./challenge-records.ts";
import type { FleetOwners } from "./fleet-owners.ts";
import {
  isOlder,
  NamespaceChallenges,
  type CheckedValue,
  type EndpointValues,
} from "./namespace-challenges.ts";
import type { PeerChallenges } from "./peer-challenges.ts";
import { SurroundingRecords } from "./surrounding-records.ts";
import { challengeSet, zoneChallenges, type ZoneChallenges } from "./zone-challenges.ts";

export interface ChallengesOptions {
  readonly geoTag: string;
  /** The namespaces that may write challenges for any host. */
  readonly trustedNamespaces: readonly string[];
  /** The served zones, in canonical form. */
  readonly zones: () => readonly string[];
  readonly owners: Pick<FleetOwners, "of" | "below" | "revision">;
  readonly peers: Pick<PeerChallenges, "of">;
  readonly events: ChallengeEvents;
}

interface ChallengesEvents {
  /** `update` has work to do although no DNSEndpoint changed. */
  change: [];
  /** This cluster's values for one name have changed. */
  metadata: [zone: string, label: string, data: readonly string[]];
}

interface ScreenedEndpoint extends EndpointValues, Pick<ScreenedRecords, "refused" | "shielded"> {
  readonly namespace: string;
  /** Only what an event needs, so that the records are not kept in memory. */
  readonly object: DnsEndpoint;
  /** Whether it has other records that are subject to host ownership. */
  readonly hasGuarded: boolean;
}

interface PlannedZone extends ZoneChallenges {
  /** The peers' values, served or not. */
  readonly ofPeers: readonly Challenge[];
}

/**
 * Serves the ACME DNS-01 challenges of the whole fleet, as a stage of the zone publisher. `prepare` takes the challenges
 * out of one DNSEndpoint and checks them. `update` applies each namespace's limits, and merges the values within them
 * with the peers'. Only those are planned together, so refused values add nothing to the cost of a later change.
 */
export class Challenges extends EventEmitter<ChallengesEvents> {
  readonly #options: ChallengesOptions;
  /** The DNSEndpoints with records that can answer a challenge. */
  readonly #endpoints = new Map<string, ScreenedEndpoint>();
  readonly #namespaces = new Map<string, NamespaceChallenges>();
  /** Each namespace's values within the limits, as last planned. */
  readonly #admitted = new Map<string, readonly Challenge[]>();
  /** The challenge names that must exist even without a value, with the number of records that require it. */
  readonly #shielded = new Map<string, number>();
  readonly #zones = new Map<string, PlannedZone>();
  #sets: ReadonlyMap<string, readonly RecordSet[]> = new Map();
  /** By zone, the names whose own values have changed since their last `publish`. */
  readonly #unpublished = new Map<string, Set<string>>();
  /** What screening has changed since the last `update`. */
  readonly #changedNamespaces = new Set<string>();
  readonly #changedShields = new Set<string>();
  /** The DNSEndpoints whose refusals may differ from their last event. */
  readonly #unreported = new Set<string>();
  /** The DNSEndpoints that were screened before the owners or the surrounding records last changed. */
  readonly #outdated = new Set<string>();
  /** Those of them to screen again. The others are beyond their namespace's limit, which refuses them anyway. */
  readonly #due = new Set<string>();
  #zonesText = "";
  #ownersRevision = 0;
  #coverRevision = 0;
  /** Increases whenever a record that redirects challenges may have changed. */
  #redirectionRevision = 0;
  #isStale = false;
  #isReporting = false;

  constructor(options: ChallengesOptions) {
    super();
    this.#options = options;
  }

  /** Every value that this cluster knows of, and every other refused record. */
  get explained(): readonly ExplainedChallenge[] {
    const explain = (zone: string, challenge: Challenge, refusal?: string): ExplainedChallenge => {
      const { name, data, geoTag, namespace } = challenge;
      return { zone, name, type: "TXT", data, geoTag, namespace, ...(refusal && { refusal }) };
    };
    const endpoints = [...this.#endpoints.values()].sort(byAge);
    const own = endpoints.flatMap((endpoint) =>
      endpoint.values.map(({ zone, challenge }, at) => explain(zone, challenge, this.#refusal(endpoint, at))),
    );
    const ofPeers = [...this.#zones].flatMap(([zone, planned]) =>
      planned.ofPeers.map((challenge) => explain(zone, challenge, planned.refusals.get(challenge))),
    );
    const { geoTag } = this.#options;
    const others = endpoints.flatMap(({ namespace, refused }) =>
      refused.map(({ name, type, reason: refusal }) => {
        const zone = zoneOf(name, this.#zones.keys()) ?? "";
        return { zone, name, type, geoTag, namespace, refusal };
      }),
    );
    return [...own, ...ofPeers, ...others];
  }

  names(): Iterable<string> {
    return [...this.#sets.keys(), ...this.#shielded.keys()];
  }

  /** The record sets to serve at a name, in addition to those of DNSEndpoints. */
  setsOf(name: string, index: RecordIndex): readonly RecordSet[] {
    const sets = this.#sets.get(name);
    const zone = this.#shielded.has(name) ? servedZoneOf(name, this.#options.zones()) : undefined;
    if (zone === undefined || this.#zones.get(zone)?.answers.has(name) === true) return sets ?? [];
    const isRedirected = new SurroundingRecords(index, zone).redirection(name) !== undefined;
    return isRedirected ? (sets ?? []) : [challengeSet(name, [])];
  }

  /** Emits this cluster's values for a name, if they have changed. Called while the name is built, which may be in slices. */
  publish(name: string): void {
    for (const [zone, names] of this.#unpublished) {
      if (!names.delete(name)) continue;
      const label = challengeLabel(name);
      const own = this.#zones.get(zone)?.published.get(name) ?? [];
      this.emit("metadata", zone, label, [...new Set(own.map(challengeText))].sort());
    }
  }

  invalidate(): void {
    this.#isStale = true;
    this.emit("change");
  }

  /** Starts to record events. Before the zones are served, a refusal may only mean that a peer has not answered yet. */
  startReporting(): void {
    this.#isReporting = true;
    this.invalidate();
  }

  /** Called when a zone's view is closed, so that a new view gets all metadata again. */
  forgetZone(zone: string): void {
    this.#zones.delete(zone);
    this.#unpublished.delete(zone);
  }

  /** Returns the DNSEndpoints that must be screened again, because zones, host owners or other records have changed. */
  takeStaleKeys(): readonly string[] {
    const { revision } = this.#options.owners;
    if (revision !== this.#ownersRevision) {
      this.#ownersRevision = revision;
      this.#isStale = true;
      const zonesText = this.#options.zones().join();
      if (zonesText !== this.#zonesText) for (const key of this.#endpoints.keys()) this.#due.add(key);
      this.#zonesText = zonesText;
      for (const endpoint of this.#endpoints.values()) this.#markOutdated(endpoint, endpoint.hasGuarded);
    }
    const keys = [...this.#due];
    this.#due.clear();
    return keys;
  }

  /** Screens a DNSEndpoint: separates its challenges from the rest of its records, and checks both. */
  *prepare(key: string, found: IndexedEndpoint | undefined, index: RecordIndex): Steps<ScreenedSource> {
    const { geoTag, trustedNamespaces, owners, zones } = this.#options;
    const revision = (): number => owners.revision + this.#redirectionRevision;
    const startRevision = revision();
    const { namespace = "" } = parseObjectKey(key);
    const writer = { geoTag, namespace, isTrusted: trustedNamespaces.includes(namespace) };
    const screened = found && (yield* screenRecords(found.source.records, { writer, owners, zones }));
    if (found === undefined || screened === undefined)
      return { source: found?.source, commit: () => this.#replace(key, undefined) };
    const { source } = found;
    const { kept, challenges, refused, shielded, hasGuarded } = screened;
    const values = yield* this.#check(challenges, index, this.#endpoints.get(key)?.values ?? []);
    const [since, object] = [source.since, identityOf(found.object)];
    const endpoint = { key, since, namespace, object, values, refused, shielded, hasGuarded };
    return {
      source: kept.length === source.records.length ? source : { ...source, records: kept },
      commit: () => {
        this.#replace(key, endpoint);
        if (revision() !== startRevision) this.#markOutdated(endpoint, true);
      },
    };
  }

  /**
   * Plans the challenges again, if those within the limits or any of the `changed` names around them have changed.
   *
   * @returns the names for which `setsOf` may have changed, or `publish` is due
   */
  update(index: RecordIndex, changed: ReadonlySet<string>): readonly string[] {
    for (const namespace of this.#changedNamespaces) this.#admit(namespace);
    this.#changedNamespaces.clear();
    this.#followRedirections(index, changed);
    const planned = this.#isStale || this.#isAffectedBy(changed) ? this.#plan(index) : [];
    const names = [...planned, ...this.#changedShields];
    this.#changedShields.clear();
    if (this.#isReporting) this.#report();
    return names;
  }

  /** Leaves out the values that are in no served zone. @returns `before` if it is equal, so that it is not planned again */
  *#check(
    challenges: readonly Challenge[],
    index: RecordIndex,
    before: readonly CheckedValue[],
  ): Steps<readonly CheckedValue[]> {
    const { owners } = this.#options;
    const zones = this.#options.zones();
    const checkers = new Map(
      zones.map((zone) => {
        const surrounding = new SurroundingRecords(index, zone);
        return [
          zone,
          challengeChecker({ zone, owners, redirection: (name) => surrounding.redirection(name) }),
        ];
      }),
    );
    const values: CheckedValue[] = [];
    let isSame = true;
    for (const challenge of challenges) {
      yield;
      const zone = servedZoneOf(challenge.name, zones);
      if (zone === undefined) continue;
      const value = { challenge, zone, problem: checkers.get(zone)?.(challenge) };
      isSame &&= deepEqual(value, before[values.length]);
      values.push(value);
    }
    return isSame && values.length === before.length ? before : values;
  }

  #replace(key: string, endpoint: ScreenedEndpoint | undefined): void {
    this.#outdated.delete(key);
    const before = this.#endpoints.get(key);
    const { namespace } = endpoint ?? before ?? {};
    if (namespace === undefined) return;
    this.#countShields(before?.shielded ?? [], -1);
    this.#countShields(endpoint?.shielded ?? [], 1);
    const limited = this.#namespaces.get(namespace) ?? new NamespaceChallenges();
    this.#namespaces.set(namespace, limited);
    this.#changedNamespaces.add(namespace);
    if (endpoint === undefined) {
      limited.delete(key);
      this.#endpoints.delete(key);
      this.#unreported.delete(key);
      return this.#options.events.forget(key);
    }
    this.#unreported.add(key);
    this.#endpoints.set(key, endpoint);
    if (before?.since === endpoint.since && before.values === endpoint.values) return;
    limited.delete(key);
    if (endpoint.values.length > 0) limited.add({ key, since: endpoint.since, values: endpoint.values });
  }

  #countShields(names: readonly string[], step: 1 | -1): void {
    for (const name of names) {
      const count = (this.#shielded.get(name) ?? 0) + step;
      if (count === 0) this.#shielded.delete(name);
      else this.#shielded.set(name, count);
      this.#changedShields.add(name);
    }
  }

  #admit(namespace: string): void {
    const limited = this.#namespaces.get(namespace)!;
    for (const key of limited.admit()) {
      this.#unreported.add(key);
      if (this.#outdated.has(key) && !limited.isBeyondLimit(key)) this.#due.add(key);
    }
    const [before, after] = [this.#admitted.get(namespace) ?? [], limited.admitted];
    if (before.length !== after.length || before.some((challenge, at) => challenge !== after[at]))
      this.#isStale = true;
    if (after.length === 0) this.#admitted.delete(namespace);
    else this.#admitted.set(namespace, after);
    if (limited.isEmpty) this.#namespaces.delete(namespace);
  }

  /** A CNAME at a challenge name, or an NS or DNAME record above it, changes whether its records are served. */
  #followRedirections({ coverRevision }: RecordIndex, changed: ReadonlySet<string>): void {
    const hasNewCovers = coverRevision !== this.#coverRevision;
    this.#coverRevision = coverRevision;
    if (!hasNewCovers && ![...changed].some((name) => name.startsWith(challengePrefix))) return;
    this.#redirectionRevision += 1;
    for (const endpoint of this.#endpoints.values())
      this.#markOutdated(endpoint, hasNewCovers && endpoint.shielded.length > 0);
  }

  #markOutdated({ key, values }: ScreenedEndpoint, isDue: boolean): void {
    if (!isDue && values.length === 0) return;
    this.#outdated.add(key);
    if (isDue || !this.#isBeyondLimit(key)) this.#due.add(key);
  }

  #isAffectedBy(changed: ReadonlySet<string>): boolean {
    const zones = [...this.#zones.values()];
    return [...changed].some((name) => zones.some(({ surrounding }) => surrounding.isOutdatedBy(name)));
  }

  /** @returns the names whose record sets or own values have changed */
  #plan(index: RecordIndex): readonly string[] {
    this.#isStale = false;
    const names: string[] = [];
    const hadRefusals = this.#hasRefusals();
    const zones = this.#options.zones();
    for (const zone of zones) {
      const before = this.#zones.get(zone)?.published ?? new Map<string, readonly Challenge[]>();
      const planned = this.#planZone(zone, zones, index);
      this.#zones.set(zone, planned);
      for (const name of changedKeys(before, planned.published)) {
        this.#unpublished.getOrInsertComputed(zone, () => new Set<string>()).add(name);
        names.push(name);
      }
    }
    if (hadRefusals || this.#hasRefusals())
      for (const limited of this.#namespaces.values())
        for (const key of limited.admittedKeys) this.#unreported.add(key);
    const before = this.#sets;
    this.#sets = new Map([...this.#zones.values()].flatMap(({ sets }) => [...sets]));
    return names.concat(changedKeys(before, this.#sets));
  }

  #hasRefusals(): boolean {
    return [...this.#zones.values()].some(({ refusals }) => refusals.size > 0);
  }

  /** Checks the admitted values again, because their DNSEndpoints may still wait to be screened. */
  #planZone(zone: string, zones: readonly string[], index: RecordIndex): PlannedZone {
    const { geoTag, owners, peers } = this.#options;
    const isOfZone = ({ name }: Challenge): boolean => servedZoneOf(name, zones) === zone;
    const ofPeers = peers.of(zone).filter(isOfZone);
    const challenges = [...[...this.#admitted.values()].flat().filter(isOfZone), ...ofPeers];
    return { ...zoneChallenges({ zone, geoTag, owners, challenges, index }), ofPeers };
  }

  #refusal({ key, namespace, values }: ScreenedEndpoint, at: number): string | undefined {
    const { zone, challenge } = values[at]!;
    return (
      this.#namespaces.get(namespace)?.refusal(key, at) ?? this.#zones.get(zone)?.refusals.get(challenge)
    );
  }

  #report(): void {
    for (const key of this.#unreported) {
      // Its refusals may be out of date. It is reported once it has been screened again.
      if (this.#outdated.has(key) && !this.#isBeyondLimit(key)) continue;
      const endpoint = this.#endpoints.get(key)!;
      const values = endpoint.values.flatMap(({ challenge: { name } }, at) => {
        const reason = this.#refusal(endpoint, at);
        return reason === undefined ? [] : { name, type: "TXT", reason };
      });
      this.#options.events.report(key, endpoint.object, [...endpoint.refused, ...values]);
    }
    this.#unreported.clear();
  }

  #isBeyondLimit(key: string): boolean {
    return this.#namespaces.get(parseObjectKey(key).namespace ?? "")?.isBeyondLimit(key) === true;
  }
}

/** The zone in which a name can be served. */
function servedZoneOf(name: string, zones: readonly string[]): string | undefined {
  const zone = zoneOf(name, zones);
  return zone !== undefined && reservedSubtree(name, zone) === undefined ? zone : undefined;
}

function byAge(a: EndpointValues, b: EndpointValues): number {
  return isOlder(a, b) ? -1 : 1;
}

function changedKeys<T>(before: ReadonlyMap<string, T>, after: ReadonlyMap<string, T>): readonly string[] {
  const keys = new Set([...before.keys(), ...after.keys()]);
  return [...keys].filter((key) => !deepEqual(before.get(key), after.get(key)));
}
