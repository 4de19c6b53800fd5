import { idleRole } from "../src/decide/answer-role.ts";
import { nxdomainClusters } from "../src/decide/difference.ts";
import type { Reason } from "../src/decide/decision.ts";
import { hasTargets, noTargets, publicTargets } from "../src/names/address-family.ts";
import type { PublishedPolicy } from "../src/policy/published-policy.ts";
import { listed, listedAre } from "../src/text/phrases.ts";
import { isMinReadyCause } from "../src/text/stored-messages.ts";
import type { ClusterFacts } from "./cluster-facts.ts";
import { hostDelays } from "./failback-delays.ts";
import { checkNotes } from "./check-notes.ts";
import type { HostRole, HostRow } from "./fleet-model.ts";
import { answersFor, unknownCluster, type Answer } from "./host-answers.ts";
import { hostDifferences } from "./host-differences.ts";
import { reportedDifference, type LocalHost } from "./local-hosts.ts";
import { sharesOf } from "../src/decide/answer-shares.ts";

/** Gslb conditions that a row's note omits, because its roles show the same per host. */
const shownAsRoles = ["Healthy", "PeersReachable", "PeersCarry", "AnswersAgree"];

/** A host's row, or `undefined` if no cluster knows the host. */
export function hostRow(host: string, clusters: readonly ClusterFacts[]): HostRow | undefined {
  const answers = answersFor(host, clusters);
  if (answers.length === 0) return undefined;
  const roles = clusters.map((cluster) => [cluster.name, roleOf(cluster, answers)] as const);
  const { state, ...why } = stateOf(answers, roles, clusters);
  const { [unknownCluster]: _unknown, ...shares } = sharesOf(answers);
  const isBelowMinReady = answers.some(({ local }) => isMinReadyCause(local.record?.local?.cause));
  const delays = hostDelays(answers);
  const notes = checkNotes(answers);
  const grace = graceAmong(answers);
  const drainedServing = Object.keys(shares).filter((name) =>
    answers.some(({ local }) =>
      local.decision?.reasons.some(
        ({ geoTag, picked, rule, share }) =>
          geoTag === name && picked && rule === "Drained" && share === undefined,
      ),
    ),
  );
  return {
    host,
    state,
    strategy: strategyText(answers.find(({ local }) => local.policy)?.local.policy),
    roles: Object.fromEntries(roles),
    shares,
    ...(drainedServing.length > 0 && { drainedServing }),
    ...(delays.length > 0 && { delays }),
    ...(notes.length > 0 && { checkNotes: notes }),
    ...why,
    ...(grace && { grace, note: [why.note ?? [], graceText(grace)].flat().join("; ") }),
    ...(drainedServing.length > 0 &&
      (state === "ok" || state === "diverted") && {
        state: "degraded",
        note: `${listedAre(drainedServing)} drained but serving`,
      }),
    ...(state === "down" && isBelowMinReady && { belowMinReady: true }),
    ...(answers[0]!.cluster.state !== "reachable" && { stale: true }),
  };
}

function graceAmong(answers: readonly Answer[]): HostRow["grace"] {
  const deleted = answers.filter(({ local }) => local.graceUntil !== undefined);
  const last = deleted.toSorted(
    (a, b) => Date.parse(b.local.graceUntil!) - Date.parse(a.local.graceUntil!),
  )[0];
  return (
    last && {
      clusters: deleted.map(({ cluster }) => cluster.name),
      namespaces: [...new Set(deleted.flatMap(({ local }) => local.gslb?.namespace ?? []))],
      until: last.local.graceUntil!,
    }
  );
}

export function graceText({ clusters, until }: NonNullable<HostRow["grace"]>): string {
  return `its Gslb was deleted in ${listed(clusters)}, and the grace period ends at ${until}`;
}

function roleOf({ name, state, detail, isComplete }: ClusterFacts, answers: readonly Answer[]): HostRole {
  // A cluster that only the all-down policy answers with is still unhealthy.
  if (
    answers.some(
      ({ picks, local }) =>
        (picks.has(name) && !local.isAllDown) || local.decision?.audiences?.internal.targets.has(name),
    )
  )
    return "serving";
  const own = answers.find(({ cluster }) => cluster.name === name)?.local;
  // Without an operator, a Gslb has no status that lists its hosts.
  const knowsAllHosts = isComplete && state === "reachable" && detail !== "none";
  const hasNoGslb = own === undefined ? knowsAllHosts : own.health === undefined;
  if (hasNoGslb) return "absent";
  const locals = answers.map(({ local }) => local);
  const reasonIn = (local: LocalHost | undefined): Reason | undefined =>
    local?.decision?.reasons.find(({ geoTag }) => geoTag === name);
  if (reasonIn(own)?.rule === "Excluded") return "excluded";
  // With internal answers, a cluster that has only private addresses publishes none.
  const offersTargets =
    own?.isPublished === true || (own?.decision?.audiences !== undefined && hasTargets(own.exposed));
  if (own !== undefined && (own.health !== "Healthy" || !offersTargets)) return "unhealthy";
  // The cluster's own decision is preferred to a peer's.
  const reason = reasonIn(own) ?? reasonIn(locals.find(reasonIn));
  if (reason === undefined) return own === undefined ? "unknown" : "standby";
  const isAbsentIn = ({ record }: LocalHost): boolean =>
    record?.views.some(({ geoTag, hasGslb }) => geoTag === name && hasGslb === false) === true;
  if (own === undefined && locals.some(isAbsentIn)) return "absent";
  const role = idleRole(reason.rule);
  return role === "delayed" || role === "flapping" ? "deferred" : role;
}

function stateOf(
  answers: readonly Answer[],
  roles: readonly (readonly [string, HostRole])[],
  clusters: readonly ClusterFacts[],
): Pick<HostRow, "state" | "note" | "noRecords" | "differences"> {
  // With internal answers, a host that has no public address at all is meant only for internal clients.
  const isPublic = answers.some(({ local }) => hasTargets(publicTargets(local.exposed)));
  const isServed = ({ local: { answer, isAllDown, decision }, picks }: Answer): boolean =>
    answer !== undefined &&
    (hasTargets(answer) || (decision?.audiences !== undefined && picks.size > 0 && !isPublic)) &&
    !isAllDown;
  const fault = answers.flatMap(({ cluster, local }) =>
    local.faults.flatMap(({ type, reason }) =>
      shownAsRoles.includes(type) || type === "DeletionGrace" ? [] : [`${reason} in ${cluster.name}`],
    ),
  )[0];
  if (!answers.some(isServed)) {
    if (answers.some(({ local }) => local.decision?.audiences?.internal.targets.size))
      return { state: "down", note: "only internal clients are served" };
    if (answers.some(({ local }) => local.answer !== undefined))
      return { state: "down", note: "no cluster is healthy" };
    return { state: "down", note: `no records${fault ? `: ${fault}` : ""}`, noRecords: true };
  }
  const distinct = new Set(answers.map(({ local }) => JSON.stringify(local.answer ?? noTargets))).size;
  const differences = hostDifferences(answers[0]!.local.host, answers, clusters);
  const lacking = nxdomainClusters(differences);
  if (lacking.length > 0) return { state: "split", note: `NXDOMAIN in ${listed(lacking)}`, differences };
  if (differences.length > 0)
    return { state: "split", note: `${Math.max(2, distinct)} different answers`, differences };
  // The peer that differs may not have been read.
  const reported = answers.find(
    ({ cluster, local }) => cluster.state === "reachable" && reportedDifference(local),
  );
  if (reported !== undefined)
    return { state: "split", note: `${reported.cluster.name} reports different answers` };
  const notes = (...shown: readonly HostRole[]): readonly string[] =>
    shown.flatMap((role) => {
      const names = roles.filter(([, each]) => each === role).map(([name]) => name);
      return names.length === 0 ? [] : [`${listedAre(names)} ${role}`];
    });
  const broken = [...notes("unhealthy", "unreachable"), ...(fault === undefined ? [] : [fault])];
  const moving = answers[0]!.local.decision?.reasons.flatMap(({ geoTag, share }) =>
    share === undefined ? [] : `${geoTag} gets ${share}% of its usual traffic`,
  );
  const avoided = [...notes("drained", "deferred"), ...(moving ?? [])];
  const isInGrace = answers.some(({ local }) => local.graceUntil !== undefined);
  if (broken.length + avoided.length === 0) return { state: isInGrace ? "degraded" : "ok" };
  return {
    state: broken.length > 0 || isInGrace ? "degraded" : "diverted",
    note: [...broken, ...avoided].join("; "),
  };
}

function strategyText(policy: PublishedPolicy | undefined): string {
  if (policy === undefined) return "";
  const { strategy } = policy;
  return strategy.type === "roundRobin" && Object.keys(strategy.weight ?? {}).length > 0
    ? "weighted"
    : strategy.type;
}
