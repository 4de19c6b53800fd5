import { sharesOf } from "../decide/answer-shares.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import { peerHasGslb } from "../decide/peer-view.ts";
import type { Decision, ReasonRule } from "../decide/decision.ts";
import { answeredClusters, answeredTargets } from "../decide/strategy.ts";
import type { FamilyTargets } from "../names/address-family.ts";
import { isEligible } from "../policy/only-clusters.ts";
import { changedSettings, ownSettings, settingChangeText } from "../policy/policy-table.ts";
import { settingsOf, type PublishedPolicy } from "../policy/published-policy.ts";
import { publishedSafeguards } from "../protocol/policy-text.ts";
import { isOfDeletedGslb } from "../protocol/published-host.ts";
import type { HistoryCause } from "../state/stored-history.ts";
import { textHash } from "../text/text-hash.ts";

type Standing =
  | "healthy"
  | "unhealthy"
  | "unreachable"
  | "absent"
  | "excluded"
  | "drained"
  | "moving"
  | "flapping"
  | "delayed"
  | "starting";

/** What is remembered of a host's answer, to tell how the next one differs. */
export interface AnswerState {
  /** By geo tag. */
  readonly standings: ReadonlyMap<string, Standing>;
  /** The clusters whose Gslb is in its deletion grace period. */
  readonly deleted: readonly string[];
  /** A hash of the addresses of each cluster that the strategy picked. */
  readonly picked: ReadonlyMap<string, number>;
  /** A hash of the addresses or the name that the all-down policy answers with. */
  readonly fallback: number | undefined;
  /** With internal answers: a hash of the addresses that each audience gets. */
  readonly audiences?: number | undefined;
  readonly shares: Readonly<Record<string, number>>;
  /** The steps of the gradual moves and slow starts, as text. Absent if there are none. */
  readonly steps?: string | undefined;
  /** The name that is answered as a CNAME, because no cluster is healthy. */
  readonly fallbackName?: string | undefined;
  /** The policy of this cluster's Gslb, by field and annotation. */
  readonly settings?: ReturnType<typeof ownSettings> | undefined;
}

/** Why an answer has changed. */
interface ChangeCause {
  readonly cause: HistoryCause;
  readonly cluster?: string;
  readonly note?: string;
}

export interface AnswerFacts extends Pick<HostPlan, "views"> {
  readonly decision: Decision;
  readonly policy: PublishedPolicy | undefined;
  /** This cluster's geo tag, if it has no Gslb for the host. */
  readonly absent?: string | undefined;
  /** This cluster's geo tag, if its Gslb is in its deletion grace period. */
  readonly deleted?: string | undefined;
}

const standingsByRule: Partial<Record<ReasonRule, Standing>> = {
  Excluded: "excluded",
  LocalUnhealthy: "unhealthy",
  LocalWithoutAddress: "unhealthy",
  PeerEmpty: "unhealthy",
  PeerUnreachable: "unreachable",
  PeerUnknown: "unreachable",
  Drained: "drained",
  Flapping: "flapping",
  FailbackDelay: "delayed",
  SlowStart: "starting",
};

/** The cause of a change into each standing, and of the return from it. */
const causes: Readonly<
  Record<Exclude<Standing, "healthy" | "excluded">, readonly [into: HistoryCause, back: HistoryCause]>
> = {
  unhealthy: ["Unhealthy", "Healthy"],
  unreachable: ["Unreachable", "Reachable"],
  absent: ["GslbDeleted", "GslbCreated"],
  drained: ["Drained", "Undrained"],
  moving: ["Draining", "Undrained"],
  starting: ["Healthy", "Failback"],
  flapping: ["Flapping", "Failback"],
  delayed: ["Healthy", "Failback"],
};

/** The hosts of a Gslb share a policy. */
const knownSettings = new WeakMap<PublishedPolicy, AnswerState["settings"]>();

function settingsFor(policy: PublishedPolicy): AnswerState["settings"] {
  if (!knownSettings.has(policy)) knownSettings.set(policy, ownSettings(settingsOf(policy)));
  return knownSettings.get(policy);
}

export function answerState({ decision, policy, views, absent, deleted }: AnswerFacts): AnswerState {
  const hashOf = ({ A, AAAA }: FamilyTargets): number => textHash([...A, ...AAAA].sort().join());
  const lacksGslb = (tag: string): boolean =>
    tag === absent || views.some((view) => view.geoTag === tag && peerHasGslb(view) === false);
  const isDeleted = (tag: string): boolean =>
    tag === deleted ||
    views.some(({ geoTag, policyText }) => geoTag === tag && isOfDeletedGslb(policyText ?? ""));
  // A peer can get `meridian/only-clusters` before this cluster does.
  const excludesItself = (tag: string): boolean =>
    views.some(
      ({ geoTag, policyText }) =>
        geoTag === tag && policyText !== undefined && !isEligible(publishedSafeguards(policyText), tag),
    );
  return {
    deleted: decision.reasons.flatMap(({ geoTag }) => (isDeleted(geoTag) ? geoTag : [])),
    standings: new Map(
      decision.reasons.map(({ geoTag, rule, share }) => {
        if (rule === "PeerEmpty" && excludesItself(geoTag)) return [geoTag, "excluded"];
        const standing =
          rule === "Drained" && share !== undefined ? "moving" : (standingsByRule[rule] ?? "healthy");
        return [geoTag, standing === "unhealthy" && lacksGslb(geoTag) ? "absent" : standing];
      }),
    ),
    picked: new Map([...decision.targets].map(([geoTag, targets]) => [geoTag, hashOf(targets)])),
    fallback: decision.fallback && hashOf(decision.fallback.targets) + textHash(decision.fallback.name ?? ""),
    audiences:
      decision.audiences &&
      textHash(
        Object.values(decision.audiences)
          .map((each) => hashOf(answeredTargets(each)))
          .join(),
      ),
    shares: sharesOf([{ picks: answeredClusters(decision), local: { policy, decision } }]),
    steps: decision.steps?.map(({ percent }) => percent).join(),
    fallbackName: decision.fallback?.name,
    // A policy from a peer lacks the settings that are not published.
    settings: policy && absent === undefined ? settingsFor(policy) : undefined,
  };
}

/** Has the same JSON for equal states, so that hosts can share one. */
export function comparedParts({
  standings,
  deleted,
  picked,
  fallback,
  audiences,
  shares,
  steps,
  settings,
}: AnswerState): object {
  return [[...standings], deleted, [...picked], fallback, audiences, shares, steps, settings];
}

/** The healthy clusters that get a share of the answers. */
export function answeredFrom({ picked, shares }: AnswerState): readonly string[] {
  const isUsed =
    Object.keys(shares).length === 0 ? () => true : (geoTag: string) => Object.hasOwn(shares, geoTag);
  return [...picked.keys()].filter(isUsed);
}

/** Why an answer or its policy has changed, or `undefined` if neither has. */
export function changeCause(before: AnswerState, after: AnswerState): ChangeCause | undefined {
  const found = answerCause(before, after);
  const changed = before.settings && after.settings ? changedSettings(before.settings, after.settings) : [];
  const isOfPolicy = found === undefined || ["PolicyChanged", "AddressesChanged"].includes(found.cause);
  if (changed.length > 0 && isOfPolicy)
    return { cause: "PolicyChanged", note: changed.map(settingChangeText).join("; ") };
  if (found === undefined) return undefined;
  if (after.fallbackName !== undefined)
    return { ...found, note: `the fallback name ${after.fallbackName} is answered` };
  const [was, is] = [before, after].map(({ standings }) => standings.get(found.cluster ?? ""));
  if (is === "starting" && was !== "starting") return { ...found, note: "its slow start began" };
  return was === "starting" && is === "healthy" ? { ...found, note: "its slow start ended" } : found;
}

function answerCause(before: AnswerState, after: AnswerState): ChangeCause | undefined {
  const left = [...before.picked.keys()].filter((geoTag) => !after.picked.has(geoTag));
  const entered = [...after.picked.keys()].filter((geoTag) => !before.picked.has(geoTag));
  if (left.length + entered.length === 0) {
    const cluster = [...after.picked].find(([geoTag, hash]) => before.picked.get(geoTag) !== hash)?.[0];
    if (cluster !== undefined) return { cause: "AddressesChanged", cluster };
    const isSame =
      before.fallback === after.fallback &&
      before.audiences === after.audiences &&
      JSON.stringify(before.shares) === JSON.stringify(after.shares);
    if (isSame) return undefined;
  }
  // A cluster that serves only internal clients is not among the picked ones.
  const internal = before.audiences === after.audiences ? [] : after.standings.keys();
  // A cluster that stays can be the cause too: draining the last one brings the other drained ones back.
  for (const cluster of new Set([...left, ...entered, ...after.picked.keys(), ...internal])) {
    const [was = "absent", is = "absent"] = [before, after].map(({ standings }) => standings.get(cluster));
    if (was === is || was === "excluded" || is === "excluded") continue;
    if (was === "drained" && is === "moving") return { cause: "Undraining", cluster };
    if (was === "moving" && is === "drained") return { cause: "Drained", cluster };
    const isWorse = is !== "healthy" && (left.includes(cluster) || was === "healthy");
    const cause = isWorse ? causes[is][0] : causes[was as keyof typeof causes][1];
    const [wasDeleted, isDeleted] = [before.deleted.includes(cluster), after.deleted.includes(cluster)];
    return { cause: causeInGrace(cause, { wasDeleted, isDeleted }), cluster };
  }
  // A move is recorded at its start and end, not at each step.
  const isStep = left.length + entered.length === 0 && before.steps !== after.steps;
  return isStep ? undefined : { cause: "PolicyChanged" };
}

/** A cluster with a deleted Gslb also withdraws its addresses while it is healthy, so health is not given as the cause. */
function causeInGrace(
  cause: HistoryCause,
  { wasDeleted, isDeleted }: { readonly wasDeleted: boolean; readonly isDeleted: boolean },
): HistoryCause {
  if (cause === "Unhealthy" && isDeleted) return wasDeleted ? "GraceWithdrawn" : "DeletionGrace";
  if (cause === "Healthy" && wasDeleted) return isDeleted ? "GraceServing" : "GslbCreated";
  return cause === "GslbDeleted" && wasDeleted ? "GraceEnded" : cause;
}
