import type { AddressFamily, FamilyTargets } from "../names/address-family.ts";
import type { Strategy } from "../policy/strategy-type.ts";
import type { PeerView } from "./peer-view.ts";

/** From mild to severe. If every healthy cluster is deferred, those with the mildest reason are used. */
export const deferralRules = ["SlowStart", "FailbackDelay", "Flapping", "Drained"] as const;

/** Why a healthy cluster is avoided. */
export type DeferralRule = (typeof deferralRules)[number];

/** Makes a healthy cluster the last resort. A deferral therefore never empties an answer of either family. */
export interface Deferral {
  readonly geoTag: string;
  readonly rule: DeferralRule;
  /** A predicate for the cluster, such as "has been unreachable repeatedly". */
  readonly text: string;
  /** When it ends, in wall-clock milliseconds, if that is known. */
  readonly until?: number | undefined;
  /** During a gradual move: the percentage of the answers that it does not apply to yet, or any more. */
  readonly share?: number | undefined;
}

/** The answer for when no cluster is healthy. */
export interface Fallback {
  readonly mode: "last-healthy" | "all" | "fallback";
  readonly targets: FamilyTargets;
  /** The targets by geo tag. Absent for fallback addresses. */
  readonly clusters?: Readonly<Record<string, FamilyTargets>>;
  /** Answered as a CNAME. There are then no targets. */
  readonly name?: string;
}

/** This cluster's health and addresses for a host. */
export interface LocalTargets {
  readonly healthy: boolean;
  /**
   * Why it is unhealthy, as a clause that follows "because". Default: it has no healthy backend. If it is healthy: what it
   * has instead of targets, such as "only private addresses".
   */
  readonly cause?: string | undefined;
  readonly targets: FamilyTargets;
  /** All its addresses, for the all-down policy. Default: `targets`. */
  readonly addresses?: FamilyTargets | undefined;
  /** True if the host's backends do not exist. */
  readonly lacksBackend?: boolean | undefined;
  /** True if only peers have a Gslb for the host. */
  readonly isPeerOnly?: boolean;
}

/** Everything that a decision about one host depends on. */
export interface DecideInput {
  readonly strategy: Strategy;
  /** This cluster's geo tag. */
  readonly self: string;
  readonly local: LocalTargets;
  /** This cluster's view of each peer's targets for the host, for both families. */
  readonly peers: readonly PeerView[];
  /** How long an unreachable peer's last targets stay in use. 0 drops them immediately. */
  readonly splitBrainThresholdSeconds: number;
  readonly deferrals?: readonly Deferral[] | undefined;
  /** Default: the answer is empty. */
  readonly fallback?: Fallback | undefined;
  /** Wall-clock milliseconds. */
  readonly now: number;
}

/** Why a cluster is or is not in the answer. A decision has one per cluster, including this one. */
export interface Reason {
  readonly geoTag: string;
  readonly picked: boolean;
  /** Set if it is picked only for this family, which the preferred clusters lack. */
  readonly family?: AddressFamily;
  readonly rule: ReasonRule;
  /** A human-readable explanation. */
  readonly text: string;
  /** For the deciding cluster: `text` without its subject, which is "eu (this cluster)". */
  readonly predicate?: string;
  /** When a drain or a failback delay ends, in ISO 8601, if that is known. */
  readonly until?: string;
  /** During a gradual move: the percentage of its usual traffic that the cluster gets. */
  readonly share?: number;
}

/** The machine-readable rule that included or excluded a cluster. */
export type ReasonRule =
  | "Excluded"
  | "InternalOnly"
  | "LocalHealthy"
  | "LocalUnhealthy"
  | "LocalWithoutAddress"
  | "PeerFresh"
  | "PeerHeld"
  | "PeerEmpty"
  | "PeerUnreachable"
  | "PeerUnknown"
  | "Primary"
  | "NotPrimary"
  | "PrimaryUnavailable"
  | DeferralRule;

/** The clusters in a host's answer, with the reasons. */
export interface Decision {
  /** Targets of the picked clusters by geo tag, tags sorted. A picked cluster may lack one family, never both. */
  readonly targets: ReadonlyMap<string, FamilyTargets>;
  readonly reasons: readonly Reason[];
  /** Set if addresses were dropped to fit a record set. */
  readonly isTruncated?: boolean;
  /** Set if no cluster is picked and these targets are answered instead. */
  readonly fallback?: Fallback;
  /** During a gradual move: the clusters in each percentage of the answers. `targets` is their union. */
  readonly steps?: readonly { readonly percent: number; readonly targets: Decision["targets"] }[];
  /**
   * With internal answers: the decision for each audience. The external one is made from the public addresses alone. The
   * other fields repeat it, unless it has no answer.
   */
  readonly audiences?: { readonly internal: Decision; readonly external: Decision };
}

/** The all-down answer with every address. With internal answers, `fallback` itself may lack the private ones. */
export function fullFallback({ audiences, fallback }: Decision): Fallback | undefined {
  return audiences?.internal.fallback ?? fallback;
}
