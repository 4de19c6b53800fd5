import { EventEmitter } from "node:events";
import type { RecordSet } from "@meridian/dns";
import { deepEqual, parseObjectKey } from "@meridian/kube";
import type { Challenge, ExplainedChallenge } from "../decide/acme-challenge.ts";
import { zoneOf } from "../names/dns-name.ts";
import type { IndexedEndpoint } from "../publish/indexed-endpoint.ts";
import type { RecordIndex, RecordSource } from "../publish/record-index.ts";
import { reservedSubtree } from "../publish/reserved-names.ts";
import type { ChallengeEvents } from "./challenge-events.ts";
import { screenRecords, type ScreenedRecords } from "./challenge-records.ts";
import type { FleetOwners } from "./fleet-owners.ts";
import type { PeerChallenges } from "./peer-challenges.ts";
import { zoneChallenges, type ZoneChallenges } from "./zone-challenges.ts";

export interface ChallengesOptions {
  readonly geoTag: string;
  /** The namespaces that may write challenges for any host. */
  readonly trustedNamespaces: readonly string[];
  /** The served zones, in canonical form. */
  readonly zones: () => readonly string[];
  readonly owners: FleetOwners;
  readonly peers: Pick<PeerChallenges, "of">;
  readonly events: ChallengeEvents;
}

interface ChallengesEvents {
  /** `update` has work to do although no DNSEndpoint changed. */
  change: [];
  /** This cluster's values for one name have changed. */
  metadata: [zone: string, label: string, data: readonly string[]];
}

interface ScreenedEndpoint extends IndexedEndpoint, ScreenedRecords {}

interface PlannedZone extends ZoneChallenges {
  /** The values of all clusters, served or not. */
  readonly challenges: readonly Challenge[];
}

/**
 * Serves the ACME DNS-01 challenges of the whole fleet, as a stage of the zone publisher. `screen` takes challenges out
 * of the DNSEndpoints, and `update` merges them with the peers'. Challenges are few, so any relevant change plans all
 * of them again.
 */
export class Challenges extends EventEmitter<ChallengesEvents> {
  readonly #options: ChallengesOptions;
  /** The DNSEndpoints with records that can answer a challenge. */
  readonly #endpoints = new Map<string, ScreenedEndpoint>();
  readonly #zones = new Map<string, PlannedZone>();
  #sets: ReadonlyMap<string, readonly RecordSet[]> = new Map();
  #ownersRevision = 0;
  #isStale = false;
  #isReporting = false;

  constructor(options: ChallengesOptions) {
    super();
    this.#options = options;
  }

  /** Every value that this cluster knows of, and every other refused record. */
  get explained(): readonly ExplainedChallenge[] {
    const values = [...this.#zones].flatMap(([zone, { challenges, refusals }]) =>
      challenges.map((challenge) => {
        const { name, data, geoTag, namespace } = challenge;
        const refusal = refusals.get(challenge);
        return { zone, name, type: "TXT", data, geoTag, namespace, ...(refusal && { refusal }) };
      }),
    );
    const { geoTag } = this.#options;
    const others = [...this.#endpoints.values()].flatMap(({ object, refused }) =>
      refused.map(({ name, type, reason: refusal }) => {
        const zone = zoneOf(name, this.#zones.keys()) ?? "";
        return { zone, name, type, geoTag, namespace: object.metadata.namespace ?? "", refusal };
      }),
    );
    return [...values, ...others];
  }

  names(): Iterable<string> {
    return this.#sets.keys();
  }

  /** The record sets to serve at a name, in addition to those of DNSEndpoints. */
  setsOf(name: string): readonly RecordSet[] {
    return this.#sets.get(name) ?? [];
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
  }

  /** Returns the DNSEndpoints that must be screened again, because host owners have changed since the last call. */
  takeStaleKeys(): readonly string[] {
    const { revision } = this.#options.owners;
    if (revision === this.#ownersRevision) return [];
    this.#ownersRevision = revision;
    this.#isStale = true;
    return [...this.#endpoints.keys()];
  }

  /** Stores a DNSEndpoint's challenges, and returns the rest of its records that may be served. */
  screen(key: string, found: IndexedEndpoint | undefined): RecordSource | undefined {
    if (this.#endpoints.delete(key)) this.#isStale = true;
    if (found === undefined) return undefined;
    const { geoTag, trustedNamespaces, owners, zones } = this.#options;
    const { namespace = "" } = parseObjectKey(key);
    const writer = { geoTag, namespace, isTrusted: trustedNamespaces.includes(namespace) };
    const screened = screenRecords(found.source.records, { writer, owners, zones });
    if (screened === undefined) return found.source;
    this.#endpoints.set(key, { ...found, ...screened });
    this.#isStale = true;
    return { ...found.source, records: screened.kept };
  }

  /**
   * Plans the challenges again, if they or any of the `changed` names around them have changed.
   *
   * @returns the names for which `setsOf` has changed
   */
  update(index: RecordIndex, changed: ReadonlySet<string>): readonly string[] {
    if (!this.#isStale && !this.#isAffectedBy(changed)) return [];
    this.#isStale = false;
    for (const zone of this.#options.zones()) {
      const before = this.#zones.get(zone)?.metadata ?? new Map<string, readonly string[]>();
      const planned = this.#planZone(zone, index);
      this.#zones.set(zone, planned);
      for (const label of changedKeys(before, planned.metadata))
        this.emit("metadata", zone, label, planned.metadata.get(label) ?? []);
    }
    if (this.#isReporting) this.#report();
    const before = this.#sets;
    this.#sets = new Map([...this.#zones.values()].flatMap(({ sets }) => [...sets]));
    return changedKeys(before, this.#sets);
  }

  #isAffectedBy(changed: ReadonlySet<string>): boolean {
    const zones = [...this.#zones.values()];
    return [...changed].some((name) => zones.some(({ surrounding }) => surrounding.isOutdatedBy(name)));
  }

  #planZone(zone: string, index: RecordIndex): PlannedZone {
    const { geoTag, owners, peers } = this.#options;
    const zones = this.#options.zones();
    const isOfZone = (name: string): boolean =>
      zoneOf(name, zones) === zone && reservedSubtree(name, zone) === undefined;
    const endpoints = [...this.#endpoints.values()].sort(byAge);
    const challenges = [...endpoints.flatMap((endpoint) => endpoint.challenges), ...peers.of(zone)].filter(
      ({ name }) => isOfZone(name),
    );
    const shielded = endpoints.flatMap((endpoint) => endpoint.shielded).filter(isOfZone);
    return { ...zoneChallenges({ zone, geoTag, owners, challenges, shielded, index }), challenges };
  }

  #report(): void {
    const refusals = new Map([...this.#zones.values()].flatMap((zone) => [...zone.refusals]));
    const endpoints = [...this.#endpoints.values()].map(({ object, challenges, refused }) => {
      const values = challenges.flatMap((challenge) => {
        const reason = refusals.get(challenge);
        return reason === undefined ? [] : [{ name: challenge.name, type: "TXT", reason }];
      });
      return { object, refused: [...refused, ...values] };
    });
    this.#options.events.report(endpoints);
  }
}

function byAge({ source: a }: IndexedEndpoint, { source: b }: IndexedEndpoint): number {
  return `${a.since} ${a.key}` < `${b.since} ${b.key}` ? -1 : 1;
}

function changedKeys<T>(before: ReadonlyMap<string, T>, after: ReadonlyMap<string, T>): readonly string[] {
  const keys = new Set([...before.keys(), ...after.keys()]);
  return [...keys].filter((key) => !deepEqual(before.get(key), after.get(key)));
}
