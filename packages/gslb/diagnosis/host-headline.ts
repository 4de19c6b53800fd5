import type { Reason, ReasonRule } from "../src/decide/decision.ts";
import { fallbackText } from "../src/decide/strategy.ts";
import { addressesOf, hasTargets, noTargets, type FamilyTargets } from "../src/names/address-family.ts";
import { strategyKind } from "../src/policy/strategy-table.ts";
import { omitUndefined } from "../src/resources/omit-undefined.ts";
import { groupBy } from "../src/text/group-by.ts";
import { listed, listedAre } from "../src/text/phrases.ts";
import type { AnswerGroup, HostDetail, PublishedExplanation } from "./fleet-model.ts";
import { pickedClusters, picksByOwner, unknownCluster } from "./host-answers.ts";
import { answeredPicks, type Picks } from "../src/decide/answer-shares.ts";

/** One cluster's explanation of a host. */
export interface ClusterExplanation {
  readonly cluster: string;
  readonly explanation: PublishedExplanation;
  /** The addresses by cluster. Default: derived from the explanations. */
  readonly picks?: Picks;
  /** Whether the DNS server refuses the explained records, for example because an older DNSEndpoint has the host. */
  readonly isRefused?: boolean;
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
  const described = groupBy(clusters, ({ explanation, isRefused = false }) =>
    JSON.stringify([targetsOf(explanation), aliasOf(explanation), isRefused]),
  )
    .sort((a, b) => b.length - a.length)
    .map((members) => {
      const group: AnswerGroup = {
        clusters: members.map(({ cluster }) => cluster),
        picked: namedClusters(members.map((member) => picksOf(member, clusters))),
        targets: targetsOf(members[0].explanation),
        ...omitUndefined({ alias: aliasOf(members[0].explanation) }),
        reasons: reasonsOf(members),
      };
      return {
        group,
        answer: answerText(group, members, clusters),
        reason: reasonText(group, members, clusters),
      };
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

function aliasOf({ decision }: PublishedExplanation): string | undefined {
  return decision?.held === false ? decision.fallbackName : undefined;
}

function targetsOf({ dns }: PublishedExplanation): FamilyTargets {
  const recordsOf = (type: string): readonly string[] =>
    dns.find((each) => each.type === type)?.records.toSorted() ?? [];
  return { A: recordsOf("A"), AAAA: recordsOf("AAAA") };
}

/** For callers that have only explanations, which do not record whose address each answer is. */
function picksOf({ explanation, picks }: ClusterExplanation, all: readonly ClusterExplanation[]): Picks {
  if (picks !== undefined) return picks;
  const { decision } = explanation;
  const owned = all.flatMap(({ explanation: { geoTag, local, peers } }) => [
    { geoTag, targets: local === undefined ? [] : addressesOf(local.targets) },
    ...peers.flatMap((peer) => peer.views.map(({ targets }) => ({ geoTag: peer.geoTag, targets }))),
  ]);
  const byOwner = picksByOwner(targetsOf(explanation), owned, unknownCluster);
  // An unhealthy cluster's addresses are only in its own explanation, so some may have no known owner.
  if (decision?.fallback === "all" || decision?.fallback === "last-healthy") return byOwner;
  const picked = decision?.held === false ? decision.picked : namedClusters([byOwner]);
  return new Map(picked.map((name) => [name, byOwner.get(name) ?? noTargets]));
}

function namedClusters(picks: readonly Picks[]): readonly string[] {
  return pickedClusters(picks).filter((name) => name !== unknownCluster);
}

/** A cluster's own reason is preferred, because only it knows why it is unhealthy. */
function reasonsOf(members: readonly ClusterExplanation[]): readonly Reason[] {
  const all = members.flatMap(({ explanation: { geoTag, decision } }) =>
    (decision?.reasons ?? []).map((reason) => ({ reason, isOwn: reason.geoTag === geoTag })),
  );
  return groupBy(all, ({ reason }) => reason.geoTag)
    .map((group) => (group.find(({ isOwn }) => isOwn) ?? group[0]).reason)
    .map(({ predicate, ...reason }) =>
      predicate === undefined ? reason : { ...reason, text: `${reason.geoTag} ${predicate}` },
    )
    .sort((a, b) => (a.geoTag < b.geoTag ? -1 : 1));
}

/** Names only the clusters and addresses that get a share of the answers. */
function answerText(
  { targets, alias }: AnswerGroup,
  members: readonly ClusterExplanation[],
  all: readonly ClusterExplanation[],
): string {
  const { internalTargets = noTargets } = members[0]?.explanation.decision ?? {};
  if (members[0]?.isRefused === true) return "is not answered from its Gslb";
  if (alias !== undefined) return `is answered with a CNAME to ${alias}`;
  if (!hasTargets(targets))
    return hasTargets(internalTargets)
      ? `is answered only for internal clients: ${addressesOf(internalTargets).join(", ")}`
      : "is answered with no addresses";
  const candidates = members.map((member) => picksOf(member, all));
  const answered = members.map(({ explanation: { decision, strategy } }, at) =>
    answeredPicks(candidates[at]!, decision?.fallback === "last-healthy" ? undefined : strategy?.weight),
  );
  const owners = (picks: readonly Picks[], address: string): readonly string[] =>
    picks.flatMap((each) =>
      [...each].flatMap(([name, own]) => (addressesOf(own).includes(address) ? [name] : [])),
    );
  const addresses = addressesOf(targets).filter(
    (address) => owners(answered, address).length > 0 || owners(candidates, address).length === 0,
  );
  const names = namedClusters(answered);
  if (names.length === 0) return `is answered with ${addresses.join(", ")}`;
  const unidentified = addresses.filter((address) => {
    const found = owners(answered, address);
    return found.length > 0 && found.every((name) => name === unknownCluster);
  });
  const identified = addresses.filter((address) => !unidentified.includes(address));
  const rest =
    unidentified.length === 0 ? "" : `, and from unidentified clusters: ${unidentified.join(", ")}`;
  return `is answered from ${listed(names)}: ${identified.join(", ")}${rest}`;
}

function reasonText(
  { picked, reasons }: AnswerGroup,
  members: readonly [ClusterExplanation, ...ClusterExplanation[]],
  all: readonly ClusterExplanation[],
): string {
  const withGslb = members.filter(({ explanation }) => explanation.gslb !== undefined);
  // A cluster with a decision explains most, and one with a Gslb more than one without.
  const candidates = [...withGslb, ...members];
  const best = candidates.find(({ explanation }) => explanation.decision !== undefined) ?? candidates[0]!;
  const { decision, strategy, problem, gslb } = best.explanation;
  // For a peer-only host, `problem` says only that there is no Gslb, so its decision is more useful.
  if (problem !== undefined && (gslb !== undefined || decision === undefined)) return problem;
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
    all.some(({ explanation }) => explanation.geoTag === geoTag && explanation.gslb === undefined);
  const causes = reasons
    .filter(({ geoTag, rule }) => !routineRules.includes(rule) && (geoTag === primary || !hasNoGslb(geoTag)))
    .map(({ geoTag, text }) => (geoTag === primary ? `the primary ${text}` : text));
  if (decision.fallback !== undefined)
    return [fallbackText({ mode: decision.fallback, name: decision.fallbackName }), ...causes].join("; ");
  if (picked.length === 0) return causes.length === 0 ? "no cluster is healthy" : causes.join("; ");
  const hasGroup = strategy?.failoverOrder?.[0]?.includes("+") === true;
  if (!hasGroup && reasons.some(({ rule }) => rule === "Primary"))
    return `${primary} is healthy and is the primary`;
  if (causes.length > 0) return causes.join("; ");
  if (hasGroup)
    return `${listedAre(picked)} healthy and in the first priority group, and the addresses are ${selectionText(strategy)}`;
  if (primary !== undefined) return reasons.find((each) => each.picked)!.text;
  return `every cluster with this host is healthy, and the addresses are ${selectionText(strategy)}`;
}

function selectionText(strategy: PublishedExplanation["strategy"]): string {
  if (strategyKind(strategy?.type)?.usesLocation)
    return `chosen by the client's location${strategy?.weight ? ", then by weight" : ""}`;
  return strategy?.weight ? "chosen by weight" : "rotated";
}
