import type { CacheBudget } from "../cache/budget/cache-budget.ts";
import { hostBytes } from "../peers/view-cost.ts";
import type { Demand } from "./allocate.ts";
import type { BudgetLedger } from "./budget-ledger.ts";

type Ledger = Pick<BudgetLedger, "record" | "request" | "release">;

/** The peer-only hosts of one zone, whether or not they are admitted. */
interface ZoneDemand {
  readonly zone: string;
  bytes: number;
  /** The part of `bytes` for the hosts that are stored. */
  heldBytes: number;
}

/** Checks the hosts that only peers declare against the budget. A zone that exceeds it keeps the hosts that are stored. */
export class PeerOnlyAdmission {
  readonly #ledger: Ledger;
  readonly #cache: Pick<CacheBudget, "setPeerOnlyBytes"> | undefined;
  readonly #zones = new Map<string, ZoneDemand>();
  readonly #demandByHost = new Map<string, ZoneDemand>();
  readonly #storedByKey = new Map<string, readonly string[]>();
  readonly #keyByStoredHost = new Map<string, string>();

  constructor(ledger: Ledger, cache: Pick<CacheBudget, "setPeerOnlyBytes"> | undefined) {
    this.#ledger = ledger;
    this.#cache = cache;
  }

  /** Records all peer-only hosts of a zone. @returns those that may be served, and why the others may not */
  admit(
    zone: string,
    hosts: ReadonlySet<string>,
  ): { readonly admitted: ReadonlySet<string>; readonly problem?: string } {
    const demand = this.#zoneDemand(zone);
    for (const [host, of] of this.#demandByHost)
      if (of === demand && !hosts.has(host)) this.#update(host, () => this.#demandByHost.delete(host));
    this.#assign(demand, hosts);
    this.#record();
    const refused = hosts.size === 0 ? undefined : this.#ledger.request(demandOf(demand));
    if (refused === undefined) return { admitted: hosts };
    const kept = refused.grantedBytes > 0 ? [...hosts].filter((host) => this.#keyByStoredHost.has(host)) : [];
    return {
      admitted: new Set(kept),
      problem: `${kept.length} of ${hosts.size} hosts that only peers declare are served: ${refused.message}`,
    };
  }

  /** Records further hosts of a zone, ahead of the next `admit`. */
  add(zone: string, hosts: readonly string[]): void {
    if (hosts.length === 0) return;
    this.#assign(this.#zoneDemand(zone), hosts);
    this.#record();
  }

  /** Records the hosts in a stored peer-only DNSEndpoint. */
  setStored(key: string, hosts: readonly string[]): void {
    for (const host of this.#storedByKey.get(key) ?? [])
      if (this.#keyByStoredHost.get(host) === key)
        this.#update(host, () => this.#keyByStoredHost.delete(host));
    for (const host of hosts) this.#update(host, () => this.#keyByStoredHost.set(host, key));
    if (hosts.length > 0) this.#storedByKey.set(key, hosts);
    else this.#storedByKey.delete(key);
    this.#record();
  }

  /** The memory that is freed if a local Gslb takes these hosts over. */
  heldBytesOf(hosts: readonly string[]): number {
    const held = hosts.filter((host) => this.#demandByHost.has(host) && this.#keyByStoredHost.has(host));
    return [...new Set(held)].reduce((sum, host) => sum + hostBytes(host), 0);
  }

  /** Stops counting hosts that a local Gslb's demand covers. */
  release(hosts: readonly string[]): void {
    const known = hosts.filter((host) => this.#demandByHost.has(host));
    for (const host of known) this.#update(host, () => this.#demandByHost.delete(host));
    if (known.length > 0) this.#record();
  }

  #zoneDemand(zone: string): ZoneDemand {
    return this.#zones.getOrInsertComputed(zone, () => ({ zone, bytes: 0, heldBytes: 0 }));
  }

  #assign(demand: ZoneDemand, hosts: Iterable<string>): void {
    for (const host of hosts)
      if (this.#demandByHost.get(host) !== demand)
        this.#update(host, () => this.#demandByHost.set(host, demand));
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
    const bytes = sign * hostBytes(host);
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

function demandOf({ zone, bytes, heldBytes }: ZoneDemand): Demand {
  return { kind: "Zone", namespace: "", name: zone, since: "", bytes, heldBytes };
}
