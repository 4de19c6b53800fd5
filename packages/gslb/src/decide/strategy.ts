import {
  addressFamilies,
  hasTargets,
  noTargets,
  publicTargets,
  type AddressFamily,
  type FamilyTargets,
} from "../names/address-family.ts";
import { rankOf } from "../policy/strategy-table.ts";
import type { Strategy } from "../policy/strategy-type.ts";
import { fallbackNames } from "../policy/when-all-down.ts";
import { limitDecision, preferPrivate } from "./answer-limit.ts";
import { answerParts } from "./answer-parts.ts";
import { candidatesOf, type Candidate } from "./candidates.ts";
import {
  deferralRules,
  type DecideInput,
  type Decision,
  type Deferral,
  type DeferralRule,
  type Fallback,
  type Reason,
  type ReasonRule,
} from "./decision.ts";
import { deferralReason, lastResortReason, reasonOf, worded } from "./reason-text.ts";
import type { SharedValues } from "./shared-values.ts";

/**
 * Picks the clusters in one host's answer, and gives the reasons. The function is pure, and is shared by the
 * controller, `meridian explain` and the console.
 *
 * It takes the eligible clusters that are healthy, then those that are least deferred, then the first priority group
 * among them. The DNS server applies the client's location and the weights to the result.
 *
 * Clusters are picked once for both families, so traffic never moves from a healthy IPv4-only primary to a secondary
 * that also has IPv6. The exception is a family that a deferral would remove from the answer: see `lastResortOf`.
 */
export function decide(input: DecideInput): Decision {
  return decideAmong(candidatesOf(input), input);
}

/** Everything that a decision depends on, apart from the candidates. It is compared as JSON. */
type SelectionInput = Pick<DecideInput, "strategy" | "self" | "deferrals" | "fallback">;

/** Like `decide`, but hosts with equal inputs get the same object, which is computed once. */
export function sharedDecision(input: DecideInput, shared: SharedValues): Decision {
  const { strategy, self, deferrals, fallback } = input;
  const selection: SelectionInput = { strategy, self, deferrals, fallback };
  const candidates = candidatesOf(input);
  return shared.computed("decision", [candidates, selection], () => decideAmong(candidates, selection));
}

function decideAmong(candidates: readonly Candidate[], input: SelectionInput): Decision {
  const decision = selectInSteps(candidates, input);
  if (input.strategy.hasInternalAnswers !== true) return limitDecision(decision);
  const internal = limitDecision(decision, preferPrivate);
  const fallback = input.fallback && { ...input.fallback, targets: publicTargets(input.fallback.targets) };
  const external = limitDecision(selectInSteps(candidates.map(withPublicTargets), { ...input, fallback }));
  const main = hasTargets(answeredTargets(external)) ? external : internal;
  return { ...main, audiences: { internal, external } };
}

function withPublicTargets(candidate: Candidate): Candidate {
  const targets = publicTargets(candidate.targets);
  if (hasTargets(targets) || !candidate.serves) return { ...candidate, targets };
  const predicate = "has only private addresses, and so serves only internal clients";
  return { ...candidate, targets, serves: false, rule: "InternalOnly", predicate };
}

/**
 * Selects once for each part of the answers that the gradual moves treat alike. A moving cluster is thus still the last
 * resort in the answers that it has given up, and one that fails leaves all answers at once.
 */
function selectInSteps(candidates: readonly Candidate[], input: SelectionInput): Decision {
  const { deferrals = [], self, strategy } = input;
  if (deferrals.every(({ share }) => share === undefined)) return select(candidates, input);
  const byPriority = candidates
    .filter(({ serves }) => serves)
    .map(({ geoTag }) => geoTag)
    .sort((a, b) => rankOf(strategy, a) - rankOf(strategy, b));
  const steps = answerParts(deferrals, byPriority).map((part) => ({
    ...select(candidates, { ...input, deferrals: part.deferrals }),
    percent: part.percent,
  }));
  const { percent: _, ...last } = steps.at(-1)!;
  if (new Set(steps.map(({ targets }) => JSON.stringify([...targets]))).size === 1) return last;

  const targets = new Map<string, FamilyTargets>();
  const reasons = candidates.map((candidate, index): Reason => {
    const { geoTag } = candidate;
    const used = steps.filter((step) => step.targets.has(geoTag));
    const step = used.findLast((each) => each.reasons[index]!.family === undefined) ?? used[0];
    if (step === undefined) return last.reasons[index]!;
    targets.set(geoTag, step.targets.get(geoTag)!);
    const { deferral } = withDeferral(candidate, deferrals);
    const share = deferral?.share;
    if (share === undefined) return step.reasons[index]!;
    const grounds = deferralReason(candidate, deferral!, `, and gets ${share}% of its usual traffic`);
    return { geoTag, picked: true, ...worded(geoTag, self, grounds), share };
  });
  return { targets, reasons, steps: steps.map((step) => ({ percent: step.percent, targets: step.targets })) };
}

function select(all: readonly Candidate[], input: SelectionInput): Decision {
  const { strategy, self, deferrals = [], fallback } = input;
  const candidates = all.map((candidate) => withDeferral(candidate, deferrals));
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

/** The geo tags of the picked clusters, sorted, without those that only supply a missing family. */
export function preferredClusters({ targets, reasons }: Decision): readonly string[] {
  const partial = reasons.flatMap(({ geoTag, family }) => (family === undefined ? [] : [geoTag]));
  return [...targets.keys()].filter((geoTag) => !partial.includes(geoTag));
}

/** The decision for one audience. Without internal answers, all clients get the same. */
export function decisionFor(decision: Decision, audience: "internal" | "external"): Decision {
  return decision.audiences?.[audience] ?? decision;
}

export function isDeferralRule(rule: ReasonRule): rule is DeferralRule {
  return deferralRules.some((each) => each === rule);
}

export function fallbackText(
  fallback: Pick<Fallback, "mode"> & { readonly name?: string | undefined },
): string {
  return `no cluster is healthy, so ${fallbackClause(fallback)}`;
}

export function fallbackClause({ mode, name }: Parameters<typeof fallbackText>[0]): string {
  return name === undefined
    ? `the ${fallbackNames[mode]} are answered`
    : `the fallback name ${name} is answered as a CNAME`;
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

function withDeferral(candidate: Candidate, deferrals: readonly Deferral[]): Candidate {
  const own = deferrals.filter(({ geoTag }) => geoTag === candidate.geoTag);
  const [deferral] = lowest(own, (each) => -severityOf(each));
  return deferral === undefined ? candidate : { ...candidate, deferral };
}

/** Under the same rule, a cluster in a gradual move is preferred to one that has completed it. */
function severityOf(deferral: Deferral | undefined): number {
  return deferral === undefined
    ? -1
    : 2 * deferralRules.indexOf(deferral.rule) + Number(deferral.share === undefined);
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
