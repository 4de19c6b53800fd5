import { noTargets, type FamilyTargets } from "../names/address-family.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import type { ServiceHealthPolicy } from "../resources/gslb.ts";
import { withoutFailing, type HostCheck } from "./health/health-check-plan.ts";
import type { BackendHealth, HostHealth } from "./health/health.ts";
import type { PeerView } from "./peer-view.ts";
import type { Decision, Deferral, Fallback, LocalTargets } from "./decision.ts";
import { decide } from "./strategy.ts";
import { activeDrains, drainDeferral, type Drain } from "./traffic/traffic-state.ts";

/** The inputs of one cluster's decision about one host, from which `decisionOf` computes it. Plain JSON. */
export interface DecisionRecord {
  /** Canonical. */
  readonly host: string;
  readonly zone: string;
  /** The deciding cluster. */
  readonly geoTag: string;
  /** When the decision was made, in wall-clock milliseconds. */
  readonly at: number;
  /** Absent if the Gslb's spec is invalid. */
  readonly policy?: PublishedPolicy;
  /** Absent for a peer-only host. */
  readonly local?: LocalRecord;
  /** An A and an AAAA view per peer, with the split-brain threshold applied. Published views have no times. */
  readonly views: readonly PeerView[];
  /** The drains, flap damping and failback delays in force. */
  readonly deferrals: readonly Deferral[];
  /** Set only while the all-down policy supplies the answer. */
  readonly fallback?: Fallback;
  /** True if the previous answer is served instead of the decision. */
  readonly held: boolean;
}

/** This cluster's side of a `DecisionRecord`. */
export interface LocalRecord {
  readonly health: HostHealth;
  readonly healthPolicy: ServiceHealthPolicy;
  /** See `LocalTargets.cause`. */
  readonly cause?: string;
  readonly services: readonly {
    readonly namespace: string;
    readonly name: string;
    readonly state: BackendHealth;
  }[];
  readonly check?: HostCheck;
  /** This cluster's addresses, whether it is healthy or not. */
  readonly targets: FamilyTargets;
  /** Where the addresses come from. */
  readonly source: string;
  /** Whether they are published as `localtargets-<host>`. */
  readonly published: boolean;
  /** Why the DNS server does not serve the host's records. */
  readonly refusal?: string;
}

/**
 * Runs `decide` on a record. `undefined` if the spec is invalid.
 *
 * @param drains replace the drains in the record, for a preview. Those for other hosts are skipped.
 */
export function decisionOf(record: DecisionRecord, drains?: readonly Drain[]): Decision | undefined {
  const { host, policy, local, at } = record;
  if (policy === undefined) return undefined;
  const deferrals =
    drains === undefined
      ? record.deferrals
      : [
          ...activeDrains({ drains, flapping: [] }, host, at).map(drainDeferral),
          ...record.deferrals.filter(({ rule }) => rule !== "Drained"),
        ];
  return decide({
    strategy: policy.strategy,
    self: record.geoTag,
    local:
      local === undefined
        ? withoutGslb
        : {
            healthy: local.health === "Healthy",
            cause: local.cause,
            targets: withoutFailing(local.targets, local.check),
          },
    peers: record.views,
    splitBrainThresholdSeconds: policy.splitBrainThresholdSeconds,
    deferrals,
    fallback: record.fallback,
    now: at,
  });
}

/** This cluster's input to the decision about a peer-only host. */
export const withoutGslb: LocalTargets = { healthy: false, targets: noTargets, isPeerOnly: true };
