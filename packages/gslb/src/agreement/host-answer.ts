import type { DecisionRecord } from "../decide/decision-record.ts";
import type { Difference } from "../decide/difference.ts";
import type { Decision } from "../decide/decision.ts";
import { answeredClusters } from "../decide/strategy.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { publishedPolicyText } from "../protocol/policy-text.ts";
import { textHash } from "../text/text-hash.ts";

/** What a cluster answers for a host, with the inputs that can explain a difference. Geo tags are lowercase and sorted. */
export interface HostAnswer {
  /** The clusters in the answer. */
  readonly from: readonly string[];
  /** The all-down mode that supplies the answer, or the mode of `heldAnswer` or `staticAnswer`. Empty otherwise. */
  readonly mode: string;
  /** A hash of the policy. Empty if it is unknown. */
  readonly policy: string;
  readonly unreachable: readonly string[];
  readonly drained: readonly string[];
}

/** A cluster's geo tag and its answer. */
export type ClusterAnswer = readonly [geoTag: string, answer: HostAnswer];

/** An answer that is not compared. */
export const heldAnswer: HostAnswer = { from: [], mode: "held", policy: "", unreachable: [], drained: [] };

/** A name that only a plain DNSEndpoint has. It exists, but follows no decision. */
export const staticAnswer: HostAnswer = { ...heldAnswer, mode: "static" };

/** Whether the answer comes from a decision, and so can be compared. */
export function isComparable({ mode }: HostAnswer): boolean {
  return mode !== heldAnswer.mode && mode !== staticAnswer.mode;
}

export function hostAnswer(
  decision: Decision | undefined,
  policy: PublishedPolicy | undefined,
  { deferrals = [], held }: Partial<Pick<DecisionRecord, "deferrals" | "held">>,
): HostAnswer {
  const policyHash = policy === undefined ? "" : textHash(publishedPolicyText(policy)).toString(36);
  if (decision === undefined || held === true) return { ...heldAnswer, policy: policyHash };
  const tags = (items: readonly { readonly geoTag: string }[]): readonly string[] =>
    [...new Set(items.map(({ geoTag }) => geoTag.toLowerCase()))].sort();
  return {
    from: tags([...answeredClusters(decision).keys()].map((geoTag) => ({ geoTag }))),
    mode: decision.fallback?.mode ?? "",
    policy: policyHash,
    unreachable: tags(
      decision.reasons.filter(({ rule }) => rule === "PeerUnreachable" || rule === "PeerHeld"),
    ),
    drained: tags(deferrals.filter(({ rule }) => rule === "Drained")),
  };
}

/** The part of an answer on which clusters must agree. */
export function outcomeOf({ from, mode }: HostAnswer): string {
  return `${from.join()}/${mode}`;
}

/** Whether a decision gives the answer addresses. Otherwise clients fare no worse with NXDOMAIN. */
export function isServed(answer: HostAnswer): boolean {
  return isComparable(answer) && (answer.from.length > 0 || answer.mode !== "");
}

export function answersDiffer(a: HostAnswer, b: HostAnswer): boolean {
  return isComparable(a) && isComparable(b) && outcomeOf(a) !== outcomeOf(b);
}

/** Finds why two answers differ. The result does not depend on their order, so both clusters report the same. */
export function explainDifference(...pair: [ClusterAnswer, ClusterAnswer]): Difference {
  const [a, b] = pair.sort(([x], [y]) => (x < y ? -1 : 1));
  const clusters = [a[0], b[0]];
  for (const [[geoTag, own], [otherTag, other]] of [[a, b] as const, [b, a] as const]) {
    // An input is the cause only if it keeps a cluster out of one answer, and the other answer has that cluster.
    const keptOut = (tags: readonly string[], otherTags: readonly string[]): readonly string[] =>
      tags.filter((tag) => !otherTags.includes(tag) && other.from.includes(tag) && !own.from.includes(tag));
    const unreachable = keptOut(own.unreachable, other.unreachable);
    if (unreachable.length > 0) return { cause: "PeersDiffer", clusters, geoTag, about: unreachable };
    const drained = keptOut(own.drained, other.drained);
    if (drained.length > 0) return { cause: "DrainsDiffer", clusters, geoTag: otherTag, about: drained };
  }
  const isKnown = a[1].policy !== "" && b[1].policy !== "";
  return { cause: isKnown && a[1].policy !== b[1].policy ? "PoliciesDiffer" : "Unexplained", clusters };
}

/**
 * Whether a cluster that lacks a host answers NXDOMAIN for it.
 *
 * @param has whether the cluster has another host, in this case a wildcard
 */
export function isNxdomain(host: string, zone: string, has: (host: string) => boolean): boolean {
  for (let dot = host.indexOf("."); dot >= 0; dot = host.indexOf(".", dot + 1)) {
    const wildcard = `*${host.slice(dot)}`;
    if (wildcard !== host && has(wildcard)) return false;
  }
  return host !== zone;
}
