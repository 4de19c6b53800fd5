import type { Peers } from "../peers/peers.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { hasHostReport } from "../protocol/host-report.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import type { HostClaims } from "./host-claims.ts";
import type { PeerOnlyHosts } from "./peer-only-hosts.ts";

export type HostTracker = Pick<Peers, "addHost" | "removeHost"> &
  Partial<Pick<PeerOnlyHosts, "expectRemoval" | "byShard">>;

/**
 * The hosts whose peer targets are tracked, and the Gslb that each is tracked for. A host stays tracked when another
 * Gslb takes it over. Dropping its peer views would make a secondary cluster answer with its own addresses until the
 * peers reply again.
 */
export class TrackedHosts {
  readonly #peers: HostTracker;
  readonly #claims: Pick<HostClaims, "holder">;
  readonly #gslbOf = new Map<string, string>();
  readonly #hostsOf = new Map<string, Set<string>>();

  constructor(peers: HostTracker, claims: Pick<HostClaims, "holder">) {
    this.#peers = peers;
    this.#claims = claims;
  }

  /** Tracks a canonical host for a Gslb. */
  add(key: string, host: string, policy: PublishedPolicy | undefined): void {
    this.#assign(host, key);
    this.#peers.addHost(host, policy?.splitBrainThresholdSeconds ?? 0, hasHostReport(policy));
  }

  countOf(key: string): number {
    return this.#hostsOf.get(key)?.size ?? 0;
  }

  /** Stops tracking a Gslb's other hosts, unless another Gslb now owns them. Takes a step for each. */
  *retain(key: string, hosts: ReadonlySet<string>): Steps {
    const others = [...(this.#hostsOf.get(key) ?? [])].filter((host) => !hosts.has(host));
    const isOwn = (host: string): boolean => this.#gslbOf.get(host) === key;
    const nextOwner = (host: string): string => this.#claims.holder(host) ?? key;
    if (others.length > 0)
      this.#peers.expectRemoval?.(others.filter((host) => isOwn(host) && nextOwner(host) === key));
    for (const host of this.#peers.byShard?.(others) ?? others) {
      yield;
      if (!isOwn(host)) continue;
      if (nextOwner(host) === key) {
        this.#gslbOf.delete(host);
        this.#peers.removeHost(host);
      } else this.#assign(host, nextOwner(host));
    }
    if (hosts.size === 0) this.#hostsOf.delete(key);
    else this.#hostsOf.set(key, new Set(hosts));
  }

  remove(key: string): void {
    finish(this.retain(key, new Set()));
  }

  #assign(host: string, key: string): void {
    this.#gslbOf.set(host, key);
    this.#hostsOf.set(key, (this.#hostsOf.get(key) ?? new Set<string>()).add(host));
  }
}
