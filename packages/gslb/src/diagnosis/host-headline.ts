import { hasTargets, type FamilyTargets } from "../decide/address-family.ts";
import { fallbackText, type Reason, type ReasonRule } from "../decide/strategy.ts";
import type { AnswerGroup, HostDetail, PublishedExplanation } from "./fleet-model.ts";
import { groupBy } from "./group-by.ts";
import { listed, listedAre } from "./phrases.ts";

/** One cluster's explanation of a host. */
export interface ClusterExplanation {
  readonly cluster: string;
  readonly explanation: PublishedExplanation;
}

/** The rules that need no mention, because they are what the strategy normally does. */
const routineRules: readonly ReasonRule[] = [
  "Primary",
  "NotPrimary",
  "PrimaryUnavailable",
  "LocalHealthy",
  "PeerFresh",
];

/** Groups the clusters that give the same answer, and describes the answer and its reason in one line each. */
export function hostHeadline(
  host: string,
  clusters: readonly ClusterExplanation[],
): Pick<HostDetail, "answer" | "reason" | "groups"> {
  const described = groupBy(clusters, ({ explanation }) => JSON.stringify(targetsOf(explanation)))
    .sort((a, b) => b.length - a.length)
    .map((members) => {
      const group: AnswerGroup = {
        clusters: members.map(({ cluster }) => cluster),
        picked: [...new Set(members.flatMap(({ explanation }) => pickedBy(explanation, clusters)))].sort(),
        targets: targetsOf(members[0].explanation),
        reasons: reasonsOf(members),
      };
      return { group, answer: answerText(group), reason: reasonText(group, members, clusters) };
    });
  const groups = described.map(({ group }) => group);
  const [first] = described;
  if (first === undefined)
    return {
      answer: `${host} is unknown`,
      reason: "no cluster that could be read reports it",
      groups,
    };
  if (groups.length === 1) return { answer: `${host} ${first.answer}`, reason: first.reason, groups };
  const answers = described.map(({ group, answer }) => `in ${listed(group.clusters)} it ${answer}`);
  return {
    answer: `${host} has ${groups.length} different answers: ${answers.join("; ")}`,
    reason: described
      .map(({ group, reason }) => `as seen from ${listed(group.clusters)}, ${reason}`)
      .join("; "),
    groups,
  };
}

function targetsOf({ dns }: PublishedExplanation): FamilyTargets {
  const recordsOf = (type: string): readonly string[] =>
    dns.find((each) => each.type === type)?.records.toSorted() ?? [];
  return { A: recordsOf("A"), AAAA: recordsOf("AAAA") };
}

/** Without a decision in effect, the addresses show which clusters are picked. */
function pickedBy(explanation: PublishedExplanation, all: readonly ClusterExplanation[]): readonly string[] {
  if (explanation.decision?.held === false) return explanation.decision.picked;
  const answered = new Set(explanation.dns.flatMap(({ records }) => records));
  return all
    .flatMap(({ explanation: { geoTag, local, peers } }) => [
      { geoTag, targets: [...(local?.targets.A ?? []), ...(local?.targets.AAAA ?? [])] },
      ...peers.flatMap((peer) => peer.views.map(({ targets }) => ({ geoTag: peer.geoTag, targets }))),
    ])
    .flatMap(({ geoTag, targets }) => (targets.some((address) => answered.has(address)) ? [geoTag] : []));
}

/** A cluster's own reason is preferred, because only it knows why it is unhealthy. */
function reasonsOf(members: readonly ClusterExplanation[]): readonly Reason[] {
  const all = members.flatMap(({ explanation: { geoTag, decision } }) =>
    (decision?.reasons ?? []).map((reason) => ({ reason, isOwn: reason.geoTag === geoTag })),
  );
  return groupBy(all, ({ reason }) => reason.geoTag)
    .map((group) => (group.find(({ isOwn }) => isOwn) ?? group[0]).reason)
    .map((reason) => ({ ...reason, text: reason.text.replace(" (this cluster)", "") }))
    .sort((a, b) => (a.geoTag < b.geoTag ? -1 : 1));
}

function answerText({ picked, targets }: AnswerGroup): string {
  if (!hasTargets(targets)) return "is answered with no addresses";
  const addresses = [...targets.A, ...targets.AAAA].join(", ");
  return picked.length === 0
    ? `is answered with ${addresses}`
    : `is answered from ${listed(picked)}: ${addresses}`;
}

function reasonText(
  { picked, reasons }: AnswerGroup,
  members: readonly [ClusterExplanation, ...ClusterExplanation[]],
  all: readonly ClusterExplanation[],
): string {
  const withGslb = members.filter(({ explanation }) => explanation.health !== undefined);
  // A cluster with a decision explains most, and one with a Gslb more than one without.
  const candidates = [...withGslb, ...members];
  const best = candidates.find(({ explanation }) => explanation.decision !== undefined) ?? candidates[0]!;
  const { decision, strategy, problem, health } = best.explanation;
  // For a peer-only host, `problem` says only that there is no Gslb, so its decision is more useful.
  if (problem !== undefined && (health !== undefined || decision === undefined)) return problem;
  if (decision === undefined) {
    if (strategy === undefined) return "the Gslb's spec is invalid, so the previous answer is kept";
    const unhealthy = withGslb.flatMap(({ cluster, explanation }) =>
      explanation.health?.verdict === "Healthy" ? [] : [cluster],
    );
    const text = "the operator publishes no decision for this host";
    return unhealthy.length === 0 ? text : `${listedAre(unhealthy)} unhealthy; ${text}`;
  }
  if (decision.held) return "the previous answer is kept until every peer has been queried";
  const primary = strategy?.primaryGeoTag;
  const hasNoGslb = (geoTag: string): boolean =>
    all.some(({ explanation }) => explanation.geoTag === geoTag && explanation.health === undefined);
  const causes = reasons
    .filter(({ geoTag, rule }) => !routineRules.includes(rule) && (geoTag === primary || !hasNoGslb(geoTag)))
    .map(({ geoTag, text }) => (geoTag === primary ? `the primary ${text}` : text));
  if (decision.fallback !== undefined)
    return [fallbackText({ mode: decision.fallback, targets: decision.targets }), ...causes].join("; ");
  if (picked.length === 0) return causes.length === 0 ? "no cluster is healthy" : causes.join("; ");
  if (reasons.some(({ rule }) => rule === "Primary")) return `${primary} is healthy and is the primary`;
  if (causes.length > 0) return causes.join("; ");
  if (primary !== undefined) return reasons.find((each) => each.picked)!.text;
  return `every cluster with this host is healthy, and the addresses are ${selectionText(strategy)}`;
}

function selectionText(strategy: PublishedExplanation["strategy"]): string {
  if (strategy?.type === "geoip") return "chosen by the client's location";
  return strategy?.weight ? "chosen by weight" : "rotated";
}
