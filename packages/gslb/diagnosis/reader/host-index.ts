import { controllerOf } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import { canonicalName } from "../../src/names/dns-name.ts";
import { deletedGslbIn } from "../../src/resources/deleted-gslb.ts";
import { hasStrategyLabel, isLocalDnsEndpoint, type DnsEndpoint } from "../../src/resources/dns-endpoint.ts";
import { isGslbReference } from "../../src/resources/owner.ts";
import { parseDecisions } from "../../src/status/decision-annotation.ts";
import { localHosts, type GslbFault, type LocalHost, type LocalHosts } from "../local-hosts.ts";
import type { ClusterObjects } from "./cluster-objects.ts";

const noHosts: LocalHosts = { hosts: [], faults: [] };

/** What the operator's published state says about how to read the objects. */
interface OperatorFacts {
  /** See `localHosts`. */
  readonly hasDecisions: boolean;
  /** The Gslbs that the operator does not cache, so that their status and DNSEndpoint are outdated. */
  readonly ignoredGslbs: ReadonlySet<string>;
  /** Whether a DNSEndpoint without its Gslb, or a terminating Gslb without its DNSEndpoint, can be taken as a leftover, which the operator does not serve. */
  readonly skipsLeftovers: boolean;
}

/** One cluster's hosts, updated one Gslb or DNSEndpoint at a time. Keys are `namespace/name`. */
export class HostIndex {
  readonly #log: Logger;
  readonly #byKey = new Map<string, readonly LocalHost[]>();
  /** Several Gslbs can name a host. The entry whose records are served comes first. */
  readonly #byHost = new Map<string, readonly LocalHost[]>();
  readonly #faults = new Map<string, readonly GslbFault[]>();
  /** The names in each plain DNSEndpoint, and how many of those DNSEndpoints have each name. */
  readonly #staticByKey = new Map<string, readonly string[]>();
  readonly #staticCounts = new Map<string, number>();
  /** The keys of the DNSEndpoints whose decisions are ignored. */
  readonly #ignoredDecisions = new Set<string>();
  /** The arguments of the last `update`. */
  #builtFrom: (OperatorFacts & { readonly objects: ClusterObjects }) | undefined;

  constructor(log: Logger) {
    this.#log = log;
  }

  hosts(): Iterable<string> {
    return this.#byHost.keys();
  }

  /** The geo tag in the published decisions, if there are any. */
  decidingGeoTag(): string | undefined {
    for (const entries of this.#byHost.values())
      for (const { record } of entries) if (record !== undefined) return record.geoTag;
    return undefined;
  }

  get hasHosts(): boolean {
    return this.#byHost.size > 0;
  }

  /** Whether DNSEndpoints have decisions, although the operator's state was not found. */
  get hasIgnoredDecisions(): boolean {
    return this.#ignoredDecisions.size > 0;
  }

  hasHostsFor(key: string): boolean {
    return this.#byKey.has(key);
  }

  hasStaticRecords(name: string): boolean {
    return this.#staticCounts.has(name);
  }

  staticSources(name: string): readonly string[] {
    return [...this.#staticByKey].flatMap(([key, names]) => (names.includes(name) ? key : [])).sort();
  }

  faults(): readonly GslbFault[] {
    return [...this.#faults.values()].flat();
  }

  /** The entry whose records are served. */
  get(host: string): LocalHost | undefined {
    return this.#byHost.get(host)?.[0];
  }

  /**
   * Applies the changed objects, and the Gslbs that have entered or left `ignoredGslbs`. Applies all objects if another
   * argument differs from the last call.
   *
   * @returns the hosts that may have changed
   */
  update(objects: ClusterObjects, facts: OperatorFacts): readonly string[] {
    const { hasDecisions, ignoredGslbs, skipsLeftovers } = facts;
    const ignoredBefore = this.#builtFrom?.ignoredGslbs ?? new Set();
    const changedKeys = new Set(objects.takeChangedKeys());
    for (const key of [...ignoredBefore, ...ignoredGslbs])
      if (ignoredBefore.has(key) !== ignoredGslbs.has(key)) changedKeys.add(key);
    const isIncremental =
      this.#builtFrom?.objects === objects &&
      this.#builtFrom.hasDecisions === hasDecisions &&
      this.#builtFrom.skipsLeftovers === skipsLeftovers;
    const keys = isIncremental
      ? changedKeys
      : new Set([
          ...this.#byKey.keys(),
          ...this.#faults.keys(),
          ...this.#staticByKey.keys(),
          ...objects.gslbKeys(),
          ...objects.endpoints.keys(),
        ]);
    if (!isIncremental) this.#ignoredDecisions.clear();
    this.#builtFrom = { objects, ...facts };
    return [...keys].flatMap((key) => {
      const endpoint = objects.endpoints.get(key);
      // After a rollback, nothing answers for a deleted Gslb.
      const served =
        endpoint && (isLocalDnsEndpoint(endpoint) || (hasDecisions && deletedGslbIn(endpoint)))
          ? endpoint
          : undefined;
      this.#ignoredDecisions.delete(key);
      try {
        if (!hasDecisions && served && parseDecisions(served) !== "missing") this.#ignoredDecisions.add(key);
        const gslb = objects.gslb(key);
        const awaitsGarbageCollection =
          gslb === undefined && served !== undefined && isGslbReference(controllerOf(served));
        // The operator drops a terminating Gslb with its DNSEndpoint, and leaves its status as it was.
        const isDropped = gslb?.metadata.deletionTimestamp !== undefined && endpoint === undefined;
        const isUnserved =
          ignoredGslbs.has(key) || (skipsLeftovers && (awaitsGarbageCollection || isDropped));
        const found = isUnserved ? noHosts : localHosts(gslb, served, hasDecisions);
        const names = staticNames(served);
        return [...this.#set(key, found), ...this.#setStatic(key, names)];
      } catch (error) {
        // A CRD without a schema admits anything, and one such object must not hide the others.
        this.#log.warn("skipping a malformed Gslb or DNSEndpoint", { key, error });
        return [...this.#set(key, noHosts), ...this.#setStatic(key, [])];
      }
    });
  }

  /** Replaces a key's static names, and returns the old and new ones. */
  #setStatic(key: string, names: readonly string[]): readonly string[] {
    const before = this.#staticByKey.get(key) ?? [];
    const count = (name: string, change: number): void => {
      const total = (this.#staticCounts.get(name) ?? 0) + change;
      if (total > 0) this.#staticCounts.set(name, total);
      else this.#staticCounts.delete(name);
    };
    for (const name of names) count(name, 1);
    for (const name of before) count(name, -1);
    if (names.length > 0) this.#staticByKey.set(key, names);
    else this.#staticByKey.delete(key);
    return [...before, ...names];
  }

  /** Replaces what a key contributes, and returns its old and new hosts. */
  #set(key: string, { hosts, faults }: LocalHosts): readonly string[] {
    const before = this.#byKey.get(key) ?? [];
    for (const entry of before) {
      const others = this.#byHost.get(entry.host)!.filter((each) => each !== entry);
      if (others.length > 0) this.#byHost.set(entry.host, others);
      else this.#byHost.delete(entry.host);
    }
    for (const entry of hosts) {
      const others = this.#byHost.get(entry.host);
      this.#byHost.set(entry.host, others === undefined ? [entry] : [...others, entry].sort(servedFirst));
    }
    if (hosts.length > 0) this.#byKey.set(key, hosts);
    else this.#byKey.delete(key);
    if (faults.length > 0) this.#faults.set(key, faults);
    else this.#faults.delete(key);
    return [...before, ...hosts].map(({ host }) => host);
  }
}

/** The names of the records that no operator planned. */
function staticNames(endpoint: DnsEndpoint | undefined): readonly string[] {
  if (endpoint === undefined || isGslbReference(controllerOf(endpoint))) return [];
  return (endpoint.spec?.endpoints ?? []).flatMap((record) =>
    hasStrategyLabel(record) ? [] : canonicalName(record.dnsName ?? ""),
  );
}

/** Ties are broken by name, so that the order of updates does not matter. */
function servedFirst(a: LocalHost, b: LocalHost): number {
  return rankOf(b) - rankOf(a) || (JSON.stringify(a.gslb ?? "") < JSON.stringify(b.gslb ?? "") ? -1 : 1);
}

/** Served records count most, then having a Gslb, then having a decision. */
function rankOf({ answer, record, gslb }: LocalHost): number {
  const isServed = answer !== undefined && record?.local?.refusal === undefined;
  return 4 * Number(isServed) + 2 * Number(gslb !== undefined) + Number(record !== undefined);
}
