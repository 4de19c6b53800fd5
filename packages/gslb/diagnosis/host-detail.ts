import { formatTime, objectKey } from "@meridian/kube";
import { nxdomainClusters } from "../src/decide/difference.ts";
import { canonicalName, zoneOf } from "../src/names/dns-name.ts";
import { omitUndefined } from "../src/resources/omit-undefined.ts";
import { removalsSince } from "../src/state/stored-history.ts";
import { overBudgetHint, refusedZoneHint } from "../src/text/over-budget.ts";
import { oversizedPeerHint } from "../src/text/oversized-peer.ts";
import { listed, listedAre, truncatedList } from "../src/text/phrases.ts";
import { hostRejectionsIn, rejectsFurtherHosts } from "../src/text/stored-messages.ts";
import { ignoredGslbProblems, ignoredGslbText } from "./budget-problems.ts";
import { partlyStoredGslbs, type ClusterFacts } from "./cluster-facts.ts";
import { differenceProblems, withCauseOfAbsence } from "./difference-problems.ts";
import type { HostDetail, HostInCluster, HostRow } from "./fleet-model.ts";
import { answersFor, staleAdvice, staleSources } from "./host-answers.ts";
import { hostChain } from "./host-chain.ts";
import { hostHeadline } from "./host-headline.ts";
import { graceText } from "./host-row.ts";
import { withStartTime } from "./problem-details.ts";
import { gslbProblems, hostProblems, worstFirst } from "./problems.ts";
import { publishedExplanation, type EndpointCounts } from "./published-explanation.ts";

const knownHostsMax = 50;
const gslbsMax = 5;

export interface DetailRequest {
  /** The name that the user gave. It differs from the host if that is a wildcard. */
  readonly name: string;
  readonly row: HostRow | undefined;
  /** By cluster. */
  readonly counts: ReadonlyMap<string, EndpointCounts>;
  /** All hosts of the fleet, to suggest if this one is unknown. */
  readonly hosts: Iterable<string>;
}

export function hostDetail(host: string, facts: readonly ClusterFacts[], request: DetailRequest): HostDetail {
  const { row } = request;
  const clusters = facts.map((cluster): HostInCluster => {
    const { name, state, stateReason } = cluster;
    const local = cluster.host(host);
    const explanation = local && publishedExplanation(local, cluster, request.counts.get(name));
    const chain = explanation === undefined ? [] : hostChain(explanation);
    return {
      cluster: name,
      state,
      role: row?.roles[name] ?? "unknown",
      chain,
      ...omitUndefined({ stateReason, explanation, problem: local ? undefined : whyUnknown(host, cluster) }),
    };
  });
  const answers = answersFor(host, facts);
  const explanations = clusters.flatMap(({ cluster, explanation }) => {
    const { picks, local } = answers.find((answer) => answer.cluster.name === cluster) ?? {};
    const isRefused = local?.record?.local?.refusal !== undefined;
    return explanation && picks ? [{ cluster, explanation, picks, isRefused }] : [];
  });
  const requested = canonicalName(request.name);
  const subject = requested === host ? host : `${requested} (wildcard ${host})`;
  const { answer, reason, ...headline } = hostHeadline(subject, explanations);
  const isWithoutOwnGslb = (_: ClusterFacts, at: number): boolean => {
    const { explanation } = clusters[at]!;
    return explanation !== undefined && (requested !== host || explanation.gslb === undefined);
  };
  const refusal = refusedObjectHint(requested, facts.filter(isWithoutOwnGslb));
  const common = { host, answer, reason: refusal ? `${reason}; ${refusal}` : reason, ...headline, clusters };
  const ignored = facts.flatMap((cluster) =>
    cluster.state === "reachable" ? ignoredGslbProblems(cluster, host) : [],
  );
  if (row === undefined) {
    const knownHosts = [...request.hosts].sort().slice(0, knownHostsMax);
    const removals = facts.flatMap(({ history }) =>
      typeof history === "object" ? [...removalsSince(history, 0)] : [],
    );
    const removedAt = Math.max(0, ...removals.flatMap(([name, at]) => (name === host ? at : [])));
    const reason = commonProblem(clusters) ?? common.reason;
    const removal = removedAt > 0 ? `; it was removed at ${formatTime(removedAt)}` : "";
    const isGone =
      removedAt > 0 && clusters.every(({ state }) => state === "reachable" || state === "unread");
    const isStatic = facts.some((cluster) => cluster.hasStaticRecords(host));
    const unknown = isGone ? `${subject} is no longer served` : common.answer;
    const answer = isStatic ? `${subject} has no Gslb` : unknown;
    return { ...common, answer, reason: reason + removal, problems: ignored, knownHosts };
  }
  const differences = differenceProblems([row]).map((problem) => withCauseOfAbsence(problem, facts));
  const faults = answers.flatMap(({ cluster }) =>
    gslbProblems(
      cluster,
      // A conflict is a fault of the Gslb that does not own the host.
      cluster.gslbFaults.filter(
        ({ type, hosts }) => hosts.includes(host) && (type !== "AnswersAgree" || differences.length === 0),
      ),
    ),
  );
  const lacking = nxdomainClusters(row.differences ?? []);
  const detail = {
    ...common,
    ...(lacking.length > 0 && { answer: `${common.answer}, but is NXDOMAIN in ${listed(lacking)}` }),
    ...(row.grace && { reason: `${common.reason}; ${graceText(row.grace)}` }),
    row,
    problems: worstFirst([...ignored, ...hostProblems([row]), ...differences, ...faults]).map((problem) =>
      withStartTime(problem, facts),
    ),
  };
  const stale = staleSources(answers);
  if (stale.length === 0) return detail;
  return {
    ...detail,
    answer: `the current answer for ${subject} is unknown, because ${listedAre(stale)} stale${staleAdvice(facts)}`,
    reason: `last known: ${common.answer} (${common.reason})`,
  };
}

/** A refused host is not tracked, so it looks like any other name that a wildcard or a peer's Gslb answers. */
function refusedObjectHint(name: string, clusters: readonly ClusterFacts[]): string | undefined {
  for (const cluster of clusters) {
    const hint = overBudgetHint(cluster.published?.overBudget?.filter(({ kind }) => kind !== "Zone"));
    if (hint !== undefined) return `if ${name} should have records of its own in ${cluster.name}, ${hint}`;
  }
  return undefined;
}

/** Why the host is unknown, if every cluster is reachable and gives the same reason. */
function commonProblem(clusters: readonly HostInCluster[]): string | undefined {
  const first = clusters[0]?.problem;
  return clusters.every(({ state, problem }) => state === "reachable" && problem === first)
    ? first
    : undefined;
}

function whyUnknown(host: string, cluster: ClusterFacts): string | undefined {
  const { isComplete, state, published, gslbsWithoutHosts } = cluster;
  if (state !== "reachable" && state !== "stale") return undefined;
  const zones = published?.zones.map(({ zone }) => zone);
  if (zones !== undefined && zoneOf(host, zones) === undefined) {
    const text = `this host is not in a zone that the cluster serves (${zones.join(", ") || "none"})`;
    const hint = refusedZoneHint(published?.overBudget);
    return hint === undefined ? text : `${text}; ${hint}`;
  }
  const refused = published?.overBudget?.filter(({ limit }) => limit !== "map") ?? [];
  const sources = cluster.staticSources(host).map((key) => {
    if (refused.some((each) => each.kind === "DNSEndpoint" && objectKey(each) === key))
      return `${key} (which exceeds the memory budget, so they may not be served)`;
    // Only one ignored object of each namespace is published.
    const mayBeIgnored = refused.some(
      ({ namespace, hasStaticRecords }) => hasStaticRecords === true && key.startsWith(`${namespace}/`),
    );
    return mayBeIgnored
      ? `${key} (whose namespace exceeds the cache budget, so they may not be served)`
      : key;
  });
  if (sources.length > 0)
    return `this name has static records in DNSEndpoint ${truncatedList(sources, gslbsMax)}`;
  const ignored = cluster.ignoredGslbOf(host);
  if (ignored !== undefined) return ignoredGslbText(ignored);
  const accepted = cluster.gslbFaults.filter(({ type }) => type === "Accepted");
  for (const { gslb, message } of accepted) {
    const rejection = hostRejectionsIn(message).find((each) => canonicalName(each.host) === host);
    if (rejection !== undefined) return `in Gslb ${gslb}, ${rejection.text}`;
  }
  const peers = published?.zones.find(({ zone }) => zone === zoneOf(host, zones ?? []))?.peers ?? [];
  const hints = [
    overBudgetHint(published?.overBudget),
    oversizedPeerHint(peers.flatMap(({ geoTag, oversized }) => (oversized ? geoTag : []))),
  ].filter((hint) => hint !== undefined);
  const prefix = hints.length > 0 ? "this host is not served; " : "";
  const rejecting = accepted.flatMap(({ gslb, reason, message }) =>
    rejectsFurtherHosts(message) ? `${gslb} (${reason})` : [],
  );
  if (rejecting.length > 0)
    hints.push(
      `this host may be one of those that a Gslb rejects: ${truncatedList(rejecting.sort(), gslbsMax)}`,
    );
  const gslbs = [...gslbsWithoutHosts(), ...partlyStoredGslbs(cluster).map((gslb) => `${gslb} (too large)`)];
  if (gslbs.length > 0)
    hints.push(`this host may belong to a Gslb whose hosts are unknown: ${truncatedList(gslbs, gslbsMax)}`);
  if (hints.length > 0) return prefix + hints.join("; or ");
  return isComplete ? "no Gslb has this host" : "none of the Gslbs that could be listed has this host";
}
