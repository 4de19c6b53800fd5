import { parseObjectKey } from "@meridian/kube";
import type { HostOwners } from "../decide/acme-challenge.ts";
import { zoneOf } from "../names/dns-name.ts";
import type { Peers } from "../peers/peers.ts";
import { publishedNamespace } from "../protocol/published-host.ts";
import type { HostClaims } from "../reconcile/host-claims.ts";
import type { PeerOnlyHosts } from "../reconcile/peer-only-hosts.ts";

export interface FleetOwnersOptions {
  readonly geoTag: string;
  readonly claims: Pick<HostClaims, "holder" | "hosts" | "revision">;
  /** After a restart, it has the hosts of peers that have not been reached yet. */
  readonly peerOnlyHosts: Pick<PeerOnlyHosts, "has" | "hosts" | "revision">;
  readonly peers: Pick<Peers, "sessions">;
  readonly zones: () => readonly string[];
}

interface HostsByParent {
  readonly revision: number;
  readonly byParent: ReadonlyMap<string, string[]>;
  readonly wildcardLengthMax: number;
}

/** Looks up host owners in this cluster's Gslbs and the peers' views. */
export class FleetOwners implements HostOwners {
  readonly #options: FleetOwnersOptions;
  #invalidations = 0;
  /** Hosts by parent name, built on first use in each revision. */
  #children: HostsByParent | undefined;

  constructor(options: FleetOwnersOptions) {
    this.#options = options;
  }

  /** Increases whenever an owner may have changed. */
  get revision(): number {
    return this.#invalidations + this.#options.claims.revision + this.#options.peerOnlyHosts.revision;
  }

  /** Called when the zones or the peers' declared hosts change. */
  invalidate(): void {
    this.#invalidations += 1;
  }

  of(host: string): ReadonlyMap<string, string> | undefined {
    const { geoTag, claims, peerOnlyHosts, peers, zones } = this.#options;
    const namespaces = new Map<string, string>();
    const holder = claims.holder(host);
    if (holder !== undefined) namespaces.set(geoTag, parseObjectKey(holder).namespace ?? "");
    const declaring = peers
      .sessions(zoneOf(host, zones()) ?? "")
      .filter(({ declaredHosts }) => declaredHosts.has(host));
    for (const session of declaring) {
      const namespace = publishedNamespace(session.declaredHosts.policyText(host) ?? "");
      if (namespace !== undefined) namespaces.set(session.geoTag, namespace);
    }
    return holder !== undefined || declaring.length > 0 || peerOnlyHosts.has(host) ? namespaces : undefined;
  }

  below(name: string): readonly string[] {
    return this.#hostsByParent().byParent.get(name) ?? [];
  }

  get wildcardLengthMax(): number {
    return this.#hostsByParent().wildcardLengthMax;
  }

  #hostsByParent(): HostsByParent {
    const { revision } = this;
    if (this.#children?.revision === revision) return this.#children;
    const { claims, peerOnlyHosts, peers, zones } = this.#options;
    const declared = zones()
      .flatMap((zone) => peers.sessions(zone))
      .flatMap(({ declaredHosts }) => declaredHosts.hosts());
    const byParent = new Map<string, string[]>();
    let wildcardLengthMax = 0;
    for (const host of new Set([...claims.hosts, ...peerOnlyHosts.hosts, ...declared])) {
      if (host.startsWith("*.")) wildcardLengthMax = Math.max(wildcardLengthMax, host.length);
      const parent = host.slice(host.indexOf(".") + 1);
      const siblings = byParent.get(parent) ?? [];
      siblings.push(host);
      byParent.set(parent, siblings);
    }
    return (this.#children = { revision, byParent, wildcardLengthMax });
  }
}
