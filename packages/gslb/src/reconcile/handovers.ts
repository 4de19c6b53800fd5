import { canonicalName } from "../names/dns-name.ts";
import { hostOfLocalTargetsName, isLocalTargetsName } from "../protocol/local-targets-name.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { finish, unslicedHostsMax, type Steps } from "../tasks/steps.ts";
import type { HostMove } from "./host-claims.ts";

type Records = readonly DnsEndpointRecord[];

/** Compared by identity, so that a plan ends only the handovers that began before it. */
interface Handover {
  /** The Gslb that still serves the host. */
  readonly from: string;
}

export interface HandoverOptions {
  readonly holder: (host: string) => string | undefined;
  /** The records that a Gslb serves. */
  readonly recordsOf: (key: string) => Records | undefined;
}

/**
 * Keeps a host's records with its previous Gslb until the next owner has planned it. The host then changes owner in one
 * zone update, however long either plan takes.
 */
export class Handovers {
  readonly #options: HandoverOptions;
  /** By previous owner and then by host. */
  readonly #kept = new Map<string, Map<string, Records>>();
  /** By next owner and then by host. */
  readonly #awaited = new Map<string, Map<string, Handover>>();
  readonly #changed = new Set<string>();
  readonly #byHost = new WeakMap<Records, ReadonlyMap<string, Records>>();

  constructor(options: HandoverOptions) {
    this.#options = options;
  }

  move({ host, from: holder, to }: HostMove): void {
    // If the host moves again before it was planned, it stays where it is.
    const earlier = take(this.#awaited, holder, host);
    const from = earlier?.from ?? holder;
    if (to === undefined) {
      if (take(this.#kept, from, host) !== undefined) this.#changed.add(from);
      return;
    }
    if (earlier === undefined) {
      const records = this.#recordsOfHost(from, host);
      if (records === undefined) return;
      this.#kept.getOrInsertComputed(from, () => new Map<string, Records>()).set(host, records);
    }
    this.#awaited.getOrInsertComputed(to, () => new Map<string, Handover>()).set(host, { from });
  }

  /** Call it before a Gslb is planned. @returns a function that ends the handovers which that plan includes */
  beforePlan(key: string): () => void {
    const included = [...(this.#awaited.get(key) ?? [])];
    return () => {
      for (const [host, handover] of included) {
        if (this.#awaited.get(key)?.get(host) !== handover) continue;
        take(this.#awaited, key, host);
        take(this.#kept, handover.from, host);
        this.#changed.add(handover.from).add(key);
      }
    };
  }

  /** The Gslbs of the handovers that have ended since the last call. Publish them together. */
  takeChanged(): readonly string[] {
    const changed = [...this.#changed];
    this.#changed.clear();
    return changed;
  }

  keepsRecords(key: string): boolean {
    return this.#kept.has(key);
  }

  /** Groups a large Gslb's records by host in advance, because `served` and `move` cannot be interrupted. */
  *prepare(records: Records): Steps {
    if (records.length > 2 * unslicedHostsMax) yield* this.#group(records);
  }

  /** The records to serve for a Gslb: the planned ones of the hosts that it owns, and those that it keeps for others. */
  served(key: string, planned: Records): Records {
    const awaited = this.#awaited.get(key);
    const isOwn = (host: string): boolean =>
      (this.#options.holder(host) ?? key) === key && awaited?.has(host) !== true;
    const hosts = [...(this.#byHost.get(planned)?.keys() ?? planned.map(hostOf))];
    const own = hosts.every(isOwn) ? planned : planned.filter((record) => isOwn(hostOf(record)));
    const kept = this.#kept.get(key);
    return kept === undefined ? own : own.concat([...kept.values()].flat());
  }

  #recordsOfHost(key: string, host: string): Records | undefined {
    const records = this.#options.recordsOf(key);
    return records && (this.#byHost.get(records) ?? finish(this.#group(records))).get(host);
  }

  *#group(records: Records): Steps<ReadonlyMap<string, Records>> {
    const byHost = new Map<string, Records>();
    for (const record of records) {
      const host = hostOf(record);
      byHost.set(host, byHost.get(host)?.concat(record) ?? [record]);
      yield;
    }
    this.#byHost.set(records, byHost);
    return byHost;
  }
}

function hostOf({ dnsName = "" }: DnsEndpointRecord): string {
  const name = canonicalName(dnsName);
  return isLocalTargetsName(name) ? hostOfLocalTargetsName(name) : name;
}

function take<T>(byKey: Map<string, Map<string, T>>, key: string, host: string): T | undefined {
  const hosts = byKey.get(key);
  const value = hosts?.get(host);
  if (hosts?.delete(host) === true && hosts.size === 0) byKey.delete(key);
  return value;
}
