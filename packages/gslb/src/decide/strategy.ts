import { formatTime } from "@meridian/kube";
import {
  addressFamilies,
  hasTargets,
  noTargets,
  type AddressFamily,
  type FamilyTargets,
} from "../names/address-family.ts";
import type { Strategy } from "../policy/strategy-type.ts";
import { fallbackNames } from "../policy/when-all-down.ts";
import { usableTargets, viewAt, type PeerView } from "./peer-view.ts";

/** From mild to severe. If every healthy cluster is deferred, those with the mildest reason are used. */
export const deferralRules = ["FailbackDelay", "Flapping", "Drained"] as const;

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
}

/** The answer for when no cluster is healthy. */
export interface Fallback {
  readonly mode: "last-healthy" | "all" | "fallback";
  readonly targets: FamilyTargets;
  /** The targets by geo tag. Absent for fallback addresses. */
  readonly clusters?: Readonly<Record<string, FamilyTargets>>;
}

/** This cluster's health and addresses for a host. */
export interface LocalTargets {
  readonly healthy: boolean;
  /** Why it is unhealthy, as a clause that follows "because". Default: it has no healthy backend. */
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
}

/** The machine-readable rule that included or excluded a cluster. */
export type ReasonRule =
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
  /** Set if no cluster is picked and these targets are answered instead. */
  readonly fallback?: Fallback;
}

/**
 * Picks the clusters in one host's answer, and gives the reasons. The function is pure, and is shared by the
 * controller, `meridian explain` and the console.
 *
 * Clusters are picked once for both families, so traffic never moves from a healthy IPv4-only primary to a secondary
 * that also has IPv6. The exception is a family that a deferral would remove from the answer: see `lastResortOf`.
 */
export function decide(input: DecideInput): Decision {
  const { strategy, self, deferrals = [], fallback } = input;
  const candidates = candidatesOf(input).map((candidate) => withDeferral(candidate, deferrals));
  const healthy = candidates.filter(({ serves }) => serves);
  const picked = mostPreferred(healthy, strategy);
  const lastResort = lastResortOf(healthy, picked, strategy);

  const targets = new Map<string, FamilyTargets>();
  const reasons: Reason[] = [];
  for (const candidate of candidates) {
    const { geoTag } = candidate;
    if (lastResort?.clusters.includes(candidate) === true) {
      const { family } = lastResort;
      targets.set(geoTag, { ...noTargets, [family]: candidate.targets[family] });
      reasons.push({
        geoTag,
        picked: true,
        family,
        ...worded(geoTag, self, lastResortReason(candidate, family)),
      });
    } else {
      const isPicked = picked.includes(candidate);
      if (isPicked) targets.set(geoTag, candidate.targets);
      const grounds = reasonOf(candidate, { strategy, candidates, picked });
      reasons.push({ geoTag, picked: isPicked, ...worded(geoTag, self, grounds) });
    }
  }
  return picked.length === 0 && fallback !== undefined
    ? { targets, reasons, fallback }
    : { targets, reasons };
}

/** A cluster's position in the strategy's order of preference, from 0. Clusters of equal rank are picked together. */
export function rankOf(strategy: Strategy, geoTag: string): number {
  if (strategy.type !== "failover") return 0;
  const order = strategy.order ?? [strategy.primaryGeoTag];
  return order.includes(geoTag) ? order.indexOf(geoTag) : order.length;
}

/** The geo tags of the picked clusters, sorted, without those that only supply a missing family. */
export function preferredClusters({ targets, reasons }: Decision): readonly string[] {
  const partial = reasons.flatMap(({ geoTag, family }) => (family === undefined ? [] : [geoTag]));
  return [...targets.keys()].filter((geoTag) => !partial.includes(geoTag));
}

export function isDeferralRule(rule: ReasonRule): rule is DeferralRule {
  return deferralRules.some((each) => each === rule);
}

export function fallbackText({ mode }: Fallback): string {
  return `no cluster is healthy, so the ${fallbackNames[mode]} are answered`;
}

/** The answered addresses by cluster, whether the strategy or the all-down policy chose them. */
export function answeredClusters({ targets, fallback }: Decision): ReadonlyMap<string, FamilyTargets> {
  return fallback?.clusters === undefined ? targets : new Map(Object.entries(fallback.clusters));
}

/** The distinct targets of all picked clusters by family, in geo tag order, or else the fallback targets. */
export function answeredTargets(decision: Decision): FamilyTargets {
  if (decision.fallback !== undefined) return decision.fallback.targets;
  const A = new Set<string>();
  const AAAA = new Set<string>();
  for (const targets of decision.targets.values()) {
    for (const target of targets.A) A.add(target);
    for (const target of targets.AAAA) AAAA.add(target);
  }
  return { A: [...A], AAAA: [...AAAA] };
}

/** One cluster, before the strategy is applied. */
export interface Candidate {
  readonly geoTag: string;
  /** Whether it is healthy and has targets. */
  readonly serves: boolean;
  readonly deferral?: Deferral;
  readonly targets: FamilyTargets;
  readonly rule: ReasonRule;
  /** Completes a sentence about the cluster, such as "is healthy". */
  readonly predicate: string;
}

/** All clusters, sorted by geo tag. */
export function candidatesOf(input: DecideInput): Candidate[] {
  const { self, splitBrainThresholdSeconds: threshold, now } = input;
  const byTag = new Map<string, PeerView[]>();
  for (const view of input.peers) {
    if (view.geoTag === self) continue;
    const views = byTag.get(view.geoTag) ?? [];
    views.push(viewAt(view, threshold, now));
    byTag.set(view.geoTag, views);
  }
  const candidates = [localCandidate(self, input.local)];
  for (const [geoTag, views] of byTag) candidates.push(peerCandidate(geoTag, views));
  return candidates.sort((a, b) => (a.geoTag < b.geoTag ? -1 : 1));
}

function localCandidate(geoTag: string, local: LocalTargets): Candidate {
  if (local.isPeerOnly === true) return excluded(geoTag, "LocalWithoutAddress", "has no Gslb for the host");
  if (!local.healthy) {
    const state =
      local.cause === undefined ? "has no healthy backend" : `is unhealthy because ${local.cause}`;
    return excluded(geoTag, "LocalUnhealthy", state);
  }
  // Peers see no targets for this cluster and skip it. It must skip itself too, so that all clusters pick the same.
  if (!hasTargets(local.targets))
    return excluded(geoTag, "LocalWithoutAddress", "is healthy but has no address to publish");
  return { geoTag, serves: true, targets: local.targets, rule: "LocalHealthy", predicate: "is healthy" };
}

function peerCandidate(geoTag: string, views: readonly PeerView[]): Candidate {
  const targets = familiesOf(views);
  const served = views.filter((view) => usableTargets(view).length > 0);
  if (served.length > 0) {
    const held = served.every((view) => view.state === "unreachable");
    const predicate = held
      ? `is unreachable (${served[0]!.verdict}) but still within splitBrainThresholdSeconds`
      : "reports healthy targets";
    return { geoTag, serves: true, targets, rule: held ? "PeerHeld" : "PeerFresh", predicate };
  }
  const viewIn = (state: PeerView["state"]) => views.find((view) => view.state === state);
  const empty = viewIn("empty");
  if (empty !== undefined)
    return excluded(geoTag, "PeerEmpty", `reports no healthy targets (${empty.verdict})`);
  const failed = viewIn("expired") ?? viewIn("unreachable");
  if (failed === undefined || viewIn("unknown") !== undefined)
    return excluded(geoTag, "PeerUnknown", "has not been queried yet");
  return excluded(geoTag, "PeerUnreachable", `is unreachable (${failed.verdict})`);
}

function excluded(geoTag: string, rule: ReasonRule, predicate: string): Candidate {
  return { geoTag, serves: false, targets: noTargets, rule, predicate };
}

function familiesOf(views: readonly PeerView[]): FamilyTargets {
  const of = (family: (typeof addressFamilies)[number]): readonly string[] =>
    views.filter((view) => view.family === family).flatMap((view) => usableTargets(view));
  return { A: of("A"), AAAA: of("AAAA") };
}

function withDeferral(candidate: Candidate, deferrals: readonly Deferral[]): Candidate {
  const own = deferrals.filter(({ geoTag }) => geoTag === candidate.geoTag);
  const [deferral] = lowest(own, (each) => -severityOf(each));
  return deferral === undefined ? candidate : { ...candidate, deferral };
}

function severityOf(deferral: Deferral | undefined): number {
  return deferral === undefined ? -1 : deferralRules.indexOf(deferral.rule);
}

function mostPreferred(healthy: readonly Candidate[], strategy: Strategy): readonly Candidate[] {
  const available = lowest(healthy, ({ deferral }) => severityOf(deferral));
  return lowest(available, ({ geoTag }) => rankOf(strategy, geoTag));
}

/**
 * Finds the family that the picked clusters lack although a cluster that is passed over only for its deferral has it,
 * and picks clusters for that family alone. There is at most one, because every healthy cluster has some address.
 */
function lastResortOf(
  healthy: readonly Candidate[],
  picked: readonly Candidate[],
  strategy: Strategy,
): { readonly family: AddressFamily; readonly clusters: readonly Candidate[] } | undefined {
  const undeferred = healthy.filter(({ deferral }) => deferral === undefined);
  if (undeferred.length === healthy.length) return undefined;
  const bestRank = Math.min(...undeferred.map(({ geoTag }) => rankOf(strategy, geoTag)));
  for (const family of addressFamilies) {
    const withFamily = healthy.filter(({ targets }) => targets[family].length > 0);
    if (withFamily.some((each) => picked.includes(each))) continue;
    if (withFamily.some(({ geoTag }) => rankOf(strategy, geoTag) <= bestRank))
      return { family, clusters: mostPreferred(withFamily, strategy) };
  }
  return undefined;
}

/** All items that share the lowest score. */
function lowest<T>(items: readonly T[], scoreOf: (item: T) => number): readonly T[] {
  const best = Math.min(...items.map(scoreOf));
  return items.filter((item) => scoreOf(item) === best);
}

interface Selection {
  readonly strategy: Strategy;
  readonly candidates: readonly Candidate[];
  readonly picked: readonly Candidate[];
}

type Grounds = Pick<Candidate, "rule" | "predicate"> & Pick<Reason, "until">;

function worded(
  geoTag: string,
  self: string,
  { rule, predicate, until }: Grounds,
): Omit<Reason, "geoTag" | "picked"> {
  const words =
    geoTag === self
      ? { text: `${geoTag} (this cluster) ${predicate}`, predicate }
      : { text: `${geoTag} ${predicate}` };
  return until === undefined ? { rule, ...words } : { rule, ...words, until };
}

function deferralReason({ predicate }: Candidate, deferral: Deferral, suffix: string): Grounds {
  const end = deferral.until === undefined ? {} : { until: formatTime(deferral.until) };
  return { rule: deferral.rule, predicate: `${predicate} but ${deferral.text}${suffix}`, ...end };
}

function lastResortReason(candidate: Candidate, family: AddressFamily): Grounds {
  const { deferral, predicate } = candidate;
  const use = `is used only for ${family} records, because the preferred clusters have none`;
  return deferral === undefined
    ? { rule: "PrimaryUnavailable", predicate: `${predicate} and ${use}` }
    : deferralReason(candidate, deferral, `, and ${use}`);
}

function reasonOf(candidate: Candidate, selection: Selection): Grounds {
  const { serves, deferral, rule, predicate } = candidate;
  const { strategy, picked } = selection;
  if (deferral !== undefined && serves) {
    const suffix = picked.includes(candidate) ? ", and is used only because no other cluster can be" : "";
    return deferralReason(candidate, deferral, suffix);
  }
  return serves && strategy.type === "failover"
    ? failoverReason(candidate, strategy, selection)
    : { rule, predicate };
}

function failoverReason(
  candidate: Candidate,
  { primaryGeoTag: primary, order }: Extract<Strategy, { readonly type: "failover" }>,
  { candidates, picked }: Selection,
): Grounds {
  const { geoTag, predicate } = candidate;
  if (geoTag === primary) return { rule: "Primary", predicate: `${predicate} and is the primary` };
  if (!picked.includes(candidate)) {
    const first = picked[0]!.geoTag;
    const preferred =
      first === primary ? `the primary ${primary}` : `${first}, earlier in the failover order,`;
    return {
      rule: "NotPrimary",
      predicate: `${predicate} and is on standby while ${preferred} is available`,
    };
  }
  const place = order?.includes(geoTag) === true ? ", as the next in the failover order," : "";
  return {
    rule: "PrimaryUnavailable",
    predicate: `${predicate} and is used${place} because ${whyNoPrimary(primary, candidates)}`,
  };
}

function whyNoPrimary(primary: string, candidates: readonly Candidate[]): string {
  if (primary === "") return "no primary is set";
  const known = candidates.find(({ geoTag }) => geoTag === primary);
  if (known === undefined) return `the primary ${primary} is not a known cluster`;
  return `the primary ${primary} is ${known.serves ? "held back" : "unavailable"}`;
}
