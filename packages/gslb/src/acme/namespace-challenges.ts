import { WriterQuota, type Challenge } from "../decide/acme-challenge.ts";

/** A challenge value in a served zone. */
export interface CheckedValue {
  readonly challenge: Challenge;
  readonly zone: string;
  /** Why it cannot be served, whatever the namespace's other values. */
  readonly problem: string | undefined;
}

/** The challenge values of one DNSEndpoint. */
export interface EndpointValues {
  readonly key: string;
  /** The creation time. RFC 3339 in UTC, so it sorts chronologically as text. */
  readonly since: string;
  readonly values: readonly CheckedValue[];
}

interface Entry extends EndpointValues {
  readonly zones: readonly string[];
  /** The values that count against the limits. */
  admitted: readonly CheckedValue[];
  /** Why each value is refused. A single reason if older DNSEndpoints have filled all its zones. */
  refusals: string | readonly (string | undefined)[];
}

/**
 * Applies the limits to the challenges of one namespace, oldest DNSEndpoint first. A change revisits only the DNSEndpoints
 * from the changed one on, and skips the values of those that are beyond the limit.
 */
export class NamespaceChallenges {
  /** Sorted by age. */
  readonly #entries: Entry[] = [];
  readonly #byKey = new Map<string, Entry>();
  readonly #quotas = new Map<string, WriterQuota>();
  /** How many of the entries the quotas have counted. */
  #counted = 0;
  readonly #admitted = new Set<Challenge>();

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  /** The values within the limits, oldest first, as of the last `admit`. */
  get admitted(): readonly Challenge[] {
    return [...this.#admitted];
  }

  /** The DNSEndpoints that have such values. */
  get admittedKeys(): readonly string[] {
    return this.#entries.filter(({ admitted }) => admitted.length > 0).map(({ key }) => key);
  }

  add(endpoint: EndpointValues): void {
    const zones = [...new Set(endpoint.values.map(({ zone }) => zone))];
    const entry: Entry = { ...endpoint, zones, admitted: [], refusals: [] };
    const at = this.#entries.findLastIndex((other) => isOlder(other, entry)) + 1;
    this.#rewind(at);
    this.#entries.splice(at, 0, entry);
    this.#byKey.set(entry.key, entry);
  }

  delete(key: string): void {
    const entry = this.#byKey.get(key);
    if (entry === undefined) return;
    const at = this.#entries.lastIndexOf(entry);
    this.#rewind(at);
    this.#entries.splice(at, 1);
    this.#byKey.delete(key);
  }

  /** Applies the limits after changes. @returns the DNSEndpoints whose refusals have changed */
  admit(): readonly string[] {
    const changed: string[] = [];
    for (const entry of this.#entries.slice(this.#counted)) {
      const before = entry.refusals;
      this.#count(entry);
      if (!sameRefusals(before, entry.refusals)) changed.push(entry.key);
    }
    this.#counted = this.#entries.length;
    return changed;
  }

  /** Whether a DNSEndpoint's values are refused regardless of their own problems. */
  isBeyondLimit(key: string): boolean {
    return typeof this.#byKey.get(key)?.refusals === "string";
  }

  /** Why the value at an index of a DNSEndpoint's `values` is not admitted. */
  refusal(key: string, index: number): string | undefined {
    const refusals = this.#byKey.get(key)?.refusals;
    return typeof refusals === "string" ? refusals : refusals?.[index];
  }

  #count(entry: Entry): void {
    const [full, ...others] = entry.zones.map((zone) => this.#quotas.get(zone)?.zoneProblem);
    if (full !== undefined && !others.includes(undefined)) {
      entry.refusals = full;
      return;
    }
    const admitted: CheckedValue[] = [];
    entry.refusals = entry.values.map((value) => {
      const { challenge, zone, problem } = value;
      const quota = this.#quotas.get(zone) ?? new WriterQuota(challenge.namespace);
      this.#quotas.set(zone, quota);
      const refusal = quota.problem(challenge.name) ?? problem;
      if (refusal !== undefined) return refusal;
      quota.add(challenge.name);
      admitted.push(value);
      this.#admitted.add(challenge);
      return undefined;
    });
    entry.admitted = admitted;
  }

  /** Takes the entries from an index on out of the quotas. */
  #rewind(index: number): void {
    for (; this.#counted > index; this.#counted -= 1) {
      const entry = this.#entries[this.#counted - 1]!;
      for (const { challenge, zone } of entry.admitted) {
        this.#quotas.get(zone)?.remove(challenge.name);
        this.#admitted.delete(challenge);
      }
      entry.admitted = [];
    }
  }
}

export function isOlder(a: EndpointValues, b: EndpointValues): boolean {
  return a.since === b.since ? a.key < b.key : a.since < b.since;
}

function sameRefusals(a: Entry["refusals"], b: Entry["refusals"]): boolean {
  if (typeof a === "string" || typeof b === "string") return a === b;
  return a.length === b.length && a.every((refusal, index) => refusal === b[index]);
}
