import type { CacheBudget } from "../cache/budget/cache-budget.ts";
import { hostBytes } from "../peers/view-cost.ts";
import { paddedName } from "../resources/record-cost.ts";
import { truncatedList } from "../text/phrases.ts";
import type { Demand } from "./allocate.ts";
import type { BudgetLedger } from "./budget-ledger.ts";

type Ledger = Pick<BudgetLedger, "record" | "request" | "release">;

/** The peer-only hosts of one zone, whether or not they are admitted. */
interface ZoneDemand {
  readonly zone: string;
  bytes: number;
  /** The part of `bytes` for the hosts that are stored. */
  heldBytes: number;
  /** The size of the hosts that are still stored but no longer declared. New hosts get that room, so that a rename fits a full budget. */
  vacatedBytes: number;
  /** See `Demand.partialBytes`. Empty while all hosts fit. */
  partialBytes: readonly number[];
}

/** The hosts of one namespace of the peers that are not stored yet. */
interface NewHosts {
  readonly namespace: string;
  readonly hosts: readonly string[];
  readonly bytes: number;
}

const listedNamespacesMax = 5;

/** Checks the hosts that only peers declare against the budget. A zone that exceeds it keeps the hosts that are stored, and gets the new hosts of the namespaces that need least. */
export class PeerOnlyAdmission {
  readonly #ledger: Ledger;
  readonly #cache: Pick<CacheBudget, "setPeerOnlyBytes"> | undefined;
  readonly #zones = new Map<string, ZoneDemand>();
  readonly #demandByHost = new Map<string, ZoneDemand>();
  /** The hosts that count in `vacatedBytes`. */
  readonly #vacated = new Map<string, ZoneDemand>();
  readonly #storedByKey = new Map<string, readonly string[]>();
  readonly #keyByStoredHost = new Map<string, string>();

  constructor(ledger: Ledger, cache: Pick<CacheBudget, "setPeerOnlyBytes"> | undefined) {
    this.#ledger = ledger;
    this.#cache = cache;
  }

  /**
   * Records all peer-only hosts of a zone.
   *
   * @param namespaceOf the namespace of a host's Gslb at the peers, or `""` if they publish none
   * @returns the hosts that may be served, and why the others may not
   */
  admit(
    zone: string,
    hosts: ReadonlySet<string>,
    namespaceOf: (host: string) => string,
  ): { readonly admitted: ReadonlySet<string>; readonly problem?: string } {
    const demand = this.#zoneDemand(zone);
    for (const [host, of] of this.#demandByHost)
      if (of === demand && !hosts.has(host)) this.#vacate(host, demand);
    this.#assign(demand, hosts);
    this.#record();
    // Grouping thousands of new hosts takes time, so it is skipped while they all fit.
    if (hosts.size === 0 || this.#ledger.request(demandOf(demand)) === undefined) {
      demand.partialBytes = [];
      return { admitted: hosts };
    }
    const groups = this.#newHostsByNamespace(hosts, namespaceOf);
    let sum = demand.heldBytes;
    demand.partialBytes = groups.map(({ bytes }) => (sum += bytes));
    const refused = this.#ledger.request(demandOf(demand));
    if (refused === undefined) return { admitted: hosts };
    const { grantedBytes, message } = refused;
    const count = demand.partialBytes.filter((bytes) => bytes <= grantedBytes).length;
    const stored = grantedBytes > 0 ? [...hosts].filter((host) => this.#keyByStoredHost.has(host)) : [];
    const admitted = new Set([...stored, ...groups.slice(0, count).flatMap((group) => group.hosts)]);
    const served = `${admitted.size} of ${hosts.size} hosts that only peers declare are served`;
    return { admitted, problem: `${served}: ${message}${refusedNamespacesText(groups.slice(count))}` };
  }

  /** The namespace that needs least comes first. */
  #newHostsByNamespace(all: Iterable<string>, namespaceOf: (host: string) => string): readonly NewHosts[] {
    const added = [...all].filter((host) => !this.#keyByStoredHost.has(host));
    return Array.from(Map.groupBy(added, namespaceOf), ([namespace, hosts]) => ({
      namespace,
      hosts,
      bytes: hosts.reduce((sum, host) => sum + bytesOf(host), 0),
    })).sort((a, b) => a.bytes - b.bytes || (a.namespace < b.namespace ? -1 : 1));
  }

  /** Records further hosts of a zone, ahead of the next `admit`. */
  add(zone: string, hosts: readonly string[]): void {
    if (hosts.length === 0) return;
    const demand = this.#zoneDemand(zone);
    const bytesBefore = demand.bytes;
    this.#assign(demand, hosts);
    // In a refused zone, they get their room ahead of the other new hosts.
    if (demand.partialBytes.length > 0 && demand.bytes > bytesBefore) {
      const grants = [demand.heldBytes, ...demand.partialBytes.filter((bytes) => bytes > demand.heldBytes)];
      demand.partialBytes = grants.map((bytes) => bytes + demand.bytes - bytesBefore);
    }
    this.#record();
  }

  /** Records the hosts in a stored peer-only DNSEndpoint. */
  setStored(key: string, hosts: readonly string[]): void {
    const before = this.#storedByKey.get(key) ?? [];
    for (const host of before)
      if (this.#keyByStoredHost.get(host) === key)
        this.#update(host, () => this.#keyByStoredHost.delete(host));
    for (const host of hosts) this.#update(host, () => this.#keyByStoredHost.set(host, key));
    for (const host of before) if (!this.#keyByStoredHost.has(host)) this.#endVacancy(host);
    if (hosts.length > 0) this.#storedByKey.set(key, hosts);
    else this.#storedByKey.delete(key);
    this.#record();
  }

  /** The memory that is freed if a local Gslb takes these hosts over. */
  heldBytesOf(hosts: readonly string[]): number {
    const held = hosts.filter((host) => this.#demandByHost.has(host) && this.#keyByStoredHost.has(host));
    return [...new Set(held)].reduce((sum, host) => sum + bytesOf(host), 0);
  }

  /** Stops counting hosts that a local Gslb's demand covers. */
  release(hosts: readonly string[]): void {
    const known = hosts.filter((host) => this.#demandByHost.has(host));
    for (const host of known) this.#update(host, () => this.#demandByHost.delete(host));
    if (known.length > 0) this.#record();
  }

  #zoneDemand(zone: string): ZoneDemand {
    return this.#zones.getOrInsertComputed(zone, () => ({
      zone,
      bytes: 0,
      heldBytes: 0,
      vacatedBytes: 0,
      partialBytes: [],
    }));
  }

  #vacate(host: string, demand: ZoneDemand): void {
    this.#update(host, () => this.#demandByHost.delete(host));
    if (!this.#keyByStoredHost.has(host)) return;
    this.#vacated.set(host, demand);
    demand.vacatedBytes += bytesOf(host);
  }

  /** Call it when a host is declared again, or no longer stored. */
  #endVacancy(host: string): void {
    const demand = this.#vacated.get(host);
    if (demand === undefined) return;
    this.#vacated.delete(host);
    demand.vacatedBytes -= bytesOf(host);
  }

  #assign(demand: ZoneDemand, hosts: Iterable<string>): void {
    for (const host of hosts) {
      if (this.#demandByHost.get(host) === demand) continue;
      this.#endVacancy(host);
      this.#update(host, () => this.#demandByHost.set(host, demand));
    }
  }

  /** Keeps the totals current, so that a change takes no time in proportion to the other hosts. */
  #update(host: string, change: () => void): void {
    this.#count(host, -1);
    change();
    this.#count(host, 1);
  }

  #count(host: string, sign: 1 | -1): void {
    const demand = this.#demandByHost.get(host);
    if (demand === undefined) return;
    const bytes = sign * bytesOf(host);
    demand.bytes += bytes;
    if (this.#keyByStoredHost.has(host)) demand.heldBytes += bytes;
  }

  #record(): void {
    let heldBytes = 0;
    for (const [zone, demand] of this.#zones) {
      heldBytes += demand.heldBytes;
      if (demand.bytes > 0) this.#ledger.record(demandOf(demand));
      else {
        this.#zones.delete(zone);
        this.#ledger.release("Zone", zone);
      }
    }
    this.#cache?.setPeerOnlyBytes(heldBytes);
  }
}

function bytesOf(host: string): number {
  return hostBytes(paddedName(host));
}

function demandOf({ zone, bytes, vacatedBytes, partialBytes, ...stored }: ZoneDemand): Demand {
  const heldBytes = Math.min(bytes, stored.heldBytes + vacatedBytes);
  return { kind: "Zone", namespace: "", name: zone, since: "", bytes, heldBytes, partialBytes };
}

function refusedNamespacesText(groups: readonly NewHosts[]): string {
  const names = groups.flatMap(({ namespace }) => namespace || []).reverse();
  return names.length === 0
    ? ""
    : `; namespaces of the refused hosts at the peers: ${truncatedList(names, listedNamespacesMax)}`;
}
