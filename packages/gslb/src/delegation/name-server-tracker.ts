import type { Clock } from "@meridian/runtime";
import type { OperatorConfig } from "../config/operator-config.ts";
import type { Drain } from "../decide/traffic/traffic-state.ts";
import { canonicalName } from "../names/dns-name.ts";
import { geoTagsOfNameServers, nameServerName, type ZonePair } from "../names/zone-names.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import type { DelegationState } from "../state/cluster-state.ts";
import type { PeerReport } from "./discovery/fleet-lookup.ts";
import type { ParentDelegation } from "./discovery/parent-delegation.ts";
import type { ZoneMembers } from "./discovery/zone-members.ts";
import {
  drainedPeers,
  nameServerRefusal,
  requestedNameServers,
  restoringFirst,
  type ServerFacts,
} from "./name-server-drain.ts";

export interface NameServerTrackerOptions {
  readonly config: Pick<OperatorConfig, "geoTag" | "nameServerPrefix" | "nameServerTtlSeconds" | "provider">;
  readonly members: Pick<ZoneMembers, "of">;
  /** A zone's unexpired drains. */
  readonly drains: (zone: string) => readonly Drain[];
}

/** A zone's name servers at its last reconcile. */
export interface NameServerPlan {
  /** The geo tags in the parent's NS set, as last read. */
  readonly delegated: readonly string[] | undefined;
  readonly parentTtlSeconds: number | undefined;
  /** The geo tags whose name server a drain asks to remove. */
  readonly requested: readonly string[];
  /** Those that are left out of the NS sets. At least one cluster always stays. */
  readonly drained: readonly string[];
  /** Why this cluster keeps its NS record in spite of a drain. */
  readonly refusal: string | undefined;
  /** Whether the parent is expected to add the NS record of a running cluster soon. */
  readonly awaitsParent: boolean;
}

interface TrackedPlan extends NameServerPlan {
  /** Since when this cluster's own drain has been refused, in monotonic milliseconds. */
  readonly refusedAtMs: number | undefined;
  /** The running clusters that the parent does not list, other than drained ones. */
  readonly missing: readonly string[];
  readonly missingSinceMs: number;
}

/** How long a cluster waits for a lower geo tag to restore its NS record, which that one may be unable to do. */
const restoreTimeoutMs = 15_000;
/** How long after a drain resolvers may still cache the absence of its glue. */
const glueGraceMs = 600_000;
/** How long a missing NS record is expected to appear. Some parents never list a cluster under its own name. */
const parentTimeoutMs = 300_000;

/** Applies the rules for drained name servers to each reconcile's lookups, and remembers the result. */
export class NameServerTracker {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #options: NameServerTrackerOptions;
  /** By canonical zone name. */
  readonly #plans = new Map<string, TrackedPlan>();
  /** When each geo tag's name server was last seen drained. */
  readonly #drainedAtMs = new Map<string, number>();

  constructor(clock: Pick<Clock, "monotonicMs">, options: NameServerTrackerOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  of(zone: string): NameServerPlan | undefined {
    return this.#plans.get(canonicalName(zone));
  }

  /** What `meridian drain` checks a drain against, and waits for. */
  describe(zone: string): DelegationState | undefined {
    const plan = this.of(zone);
    if (plan === undefined) return undefined;
    const { provider, nameServerTtlSeconds } = this.#options.config;
    const { delegated, drained, refusal, parentTtlSeconds = 0 } = plan;
    return {
      ...omitUndefined({
        provider: provider.kind === "none" ? undefined : provider.kind,
        delegated,
        refusal,
      }),
      ttlSeconds: Math.max(nameServerTtlSeconds, parentTtlSeconds),
      drained,
    };
  }

  requested(zone: string): readonly string[] {
    return requestedNameServers(this.#options.drains(zone));
  }

  /** The geo tags to leave out now. After a restart, this cluster stays listed until it has checked that a peer answers. */
  drained(zone: string): readonly string[] {
    const plan = this.of(zone);
    const self = this.#options.config.geoTag;
    return this.requested(zone).filter((geoTag) => plan?.drained.includes(geoTag) ?? geoTag !== self);
  }

  /** Whether a peer's name server is drained, or was until recently. */
  wasDrained(zone: string, geoTag: string): boolean {
    const sinceMs = this.#clock.monotonicMs() - (this.#drainedAtMs.get(geoTag) ?? -Infinity);
    return sinceMs < glueGraceMs || this.requested(zone).includes(geoTag);
  }

  update(pair: ZonePair, reports: readonly PeerReport[], parent: ParentDelegation): NameServerPlan {
    const { config, members, drains } = this.#options;
    const zone = canonicalName(pair.loadBalancedZone);
    const now = this.#clock.monotonicMs();
    const before = this.#plans.get(zone);
    const nameOf = (tag: string): string => canonicalName(nameServerName(pair, tag, config.nameServerPrefix));
    const tags = members.of(zone);
    const delegated =
      parent.state === "known"
        ? [config.geoTag, ...tags].filter((tag) => parent.nameServers.includes(nameOf(tag))).sort()
        : before?.delegated;
    const server = (geoTag: string): ServerFacts => {
      const names = reports.find((report) => report.geoTag === geoTag)?.nameServers ?? [];
      // k8gb lists only `ns1.dns.<zone>`.
      const listsClusters = geoTagsOfNameServers(pair, names, config.nameServerPrefix).length > 0;
      return {
        geoTag,
        isDelegated: delegated?.includes(geoTag) === true,
        answers: names.length > 0,
        isLeaving: listsClusters && !names.includes(nameOf(geoTag)),
      };
    };
    const facts = { self: server(config.geoTag), peers: tags.map(server), drains: drains(zone) };
    const requested = this.requested(zone);
    const isRequested = requested.includes(config.geoTag);
    const unread = delegated === undefined && parent.state === "failed" ? parent.verdict : undefined;
    const objection =
      unread === undefined ? nameServerRefusal(facts) : `the parent zone cannot be queried (${unread})`;
    const refusedAtMs = isRequested && objection !== undefined ? (before?.refusedAtMs ?? now) : undefined;
    const mayWait = unread === undefined && now - (refusedAtMs ?? -Infinity) < restoreTimeoutMs;
    const awaited = mayWait ? restoringFirst(facts) : [];
    const refusal = isRequested && awaited.length === 0 ? objection : undefined;
    const drained = [
      ...(isRequested && refusal === undefined ? [config.geoTag] : []),
      ...drainedPeers(facts).filter((tag) => !awaited.includes(tag)),
    ].sort();
    for (const tag of requested) this.#drainedAtMs.set(tag, now);
    const parentTtlSeconds = parent.state === "known" ? parent.ttlSeconds : before?.parentTtlSeconds;
    const running = [config.geoTag, ...reports.flatMap((each) => (each.isReachable ? each.geoTag : []))];
    const missing = running.filter((tag) => delegated?.includes(tag) === false && !drained.includes(tag));
    const missingSinceMs = before?.missing.join() === missing.join() ? before.missingSinceMs : now;
    const awaitsParent = missing.length > 0 && now - missingSinceMs < parentTimeoutMs;
    const tracked = { refusedAtMs, missing, missingSinceMs };
    const plan = { delegated, parentTtlSeconds, requested, drained, refusal, awaitsParent, ...tracked };
    this.#plans.set(zone, plan);
    return plan;
  }

  forget(zone: string): void {
    this.#plans.delete(canonicalName(zone));
  }
}
