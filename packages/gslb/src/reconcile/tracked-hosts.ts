import type { Peers } from "../peers/peers.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { hasHostReport } from "../protocol/host-report.ts";
import type { HostClaims } from "./host-claims.ts";

/**
 * The hosts whose peer targets are tracked, and the Gslb that each is tracked for. A host stays tracked when another
 * Gslb takes it over. Dropping its peer views would make a secondary cluster answer with its own addresses until the
 * peers reply again.
 */
export class TrackedHosts {
  readonly #peers: Pick<Peers, "addHost" | "removeHost">;
  readonly #claims: Pick<HostClaims, "holder">;
  readonly #gslbOf = new Map<string, string>();
  readonly #hostsOf = new Map<string, Set<string>>();

  constructor(peers: Pick<Peers, "addHost" | "removeHost">, claims: Pick<HostClaims, "holder">) {
    this.#peers = peers;
    this.#claims = claims;
  }

  /** Tracks a canonical host for a Gslb. */
  add(key: string, host: string, policy: PublishedPolicy | undefined): void {
    this.#assign(host, key);
    this.#peers.addHost(host, policy?.splitBrainThresholdSeconds ?? 0, hasHostReport(policy));
  }

  /** Stops tracking a Gslb's other hosts, unless another Gslb now owns them. */
  retain(key: string, hosts: ReadonlySet<string>): void {
    for (const host of this.#hostsOf.get(key) ?? []) {
      if (hosts.has(host) || this.#gslbOf.get(host) !== key) continue;
      const nextOwner = this.#claims.holder(host) ?? key;
      if (nextOwner === key) {
        this.#gslbOf.delete(host);
        this.#peers.removeHost(host);
      } else this.#assign(host, nextOwner);
    }
    if (hosts.size === 0) this.#hostsOf.delete(key);
    else this.#hostsOf.set(key, new Set(hosts));
  }

  remove(key: string): void {
    this.retain(key, new Set());
  }

  #assign(host: string, key: string): void {
    this.#gslbOf.set(host, key);
    this.#hostsOf.set(key, (this.#hostsOf.get(key) ?? new Set<string>()).add(host));
  }
}
