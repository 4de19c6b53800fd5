import { findCondition, objectKey } from "@meridian/kube";
import { addressesOf, hasTargets, isPrivateAddress } from "../../names/address-family.ts";
import { addressFilterAnnotation } from "../../policy/address-filter.ts";
import { internalAnswersAnnotation } from "../../policy/internal-answers.ts";
import { unknownAnnotations } from "../../policy/known-annotations.ts";
import { cacheOmissionText, raiseCacheLimit } from "../../resources/budget-reading.ts";
import type { DnsEndpointRecord } from "../../resources/dns-endpoint.ts";
import { assumeHealthyAnnotation, minReadyAnnotation } from "../../resources/gslb-annotations.ts";
import type { Steps } from "../../tasks/steps.ts";
import { truncatedList } from "../../text/phrases.ts";
import { joinMessages, withClause } from "../../text/short-text.ts";
import {
  ineffectiveStrategy,
  overriddenPrimaryWarnings,
  policyWarnings,
  unknownClusterProblems,
  type GslbPolicy,
  type ParsedPolicy,
} from "../gslb-policy.ts";
import type { EndpointProblem, ExposedOutcome, GslbSnapshot } from "../gslb-snapshot.ts";
import type { MinReady } from "../health/health.ts";
import { isBlockedByUnverifiable, type HostPlan, type RefusedHost } from "../host-plan.ts";
import { peerHasGslb, outageReportAt } from "../peer-view.ts";
import { answersAgree } from "./answers-agree.ts";
import { messagePartsMax, outcome, satisfied, type ConditionOutcome } from "./condition-types.ts";
import { diverted } from "./diverted.ts";
import { geoReady } from "./geo-ready.ts";
import { failingText, healthChecksPassing, pausedHealthCheck } from "./health-check-conditions.ts";
import { peersEnforcePolicy } from "./peers-enforce-policy.ts";
import { policiesAgree, type PolicyDifference } from "./policies-agree.ts";
import { programmed } from "./programmed.ts";

export interface ConditionFacts {
  readonly snapshot: GslbSnapshot;
  readonly policy: ParsedPolicy;
  readonly hosts: readonly HostPlan[];
  readonly refused: readonly RefusedHost[];
  /** The distinct address outcomes of the accepted hosts. */
  readonly exposed: readonly ExposedOutcome[];
  /** What is written to the DNSEndpoint, if anything. */
  readonly records: readonly DnsEndpointRecord[] | undefined;
  readonly endpointProblem: EndpointProblem | undefined;
  /** How many hosts the reference names. */
  readonly hostCount: number;
  readonly policyDifference?: PolicyDifference | undefined;
}

/** Computes a Gslb's conditions. One that is not known yet, as after a restart, is omitted and so keeps its value. */
export function* gslbConditions(facts: ConditionFacts): Steps<readonly ConditionOutcome[]> {
  const outcomes: ConditionOutcome[] = [];
  for (const condition of conditions) {
    const result = condition(facts);
    const found = result !== undefined && Symbol.iterator in result ? yield* result : result;
    if (found !== undefined) outcomes.push(found);
    yield;
  }
  return outcomes;
}

const conditions: readonly ((
  facts: ConditionFacts,
) => ConditionOutcome | undefined | Steps<ConditionOutcome | undefined>)[] = [
  accepted,
  resolvedRefs,
  programmed,
  healthy,
  ({ hosts, snapshot }) => healthChecksPassing(hosts) ?? pausedHealthCheck(snapshot),
  peersReachable,
  peersHaveGslb,
  ({ policy, hosts, snapshot }) => geoReady(policy, hosts, snapshot),
  strategyEffective,
  ({ policy, policyDifference, hosts, snapshot }) =>
    policy.policy && policiesAgree(policyDifference, hosts, snapshot),
  ({ policy, hosts, snapshot }) => policy.policy && peersEnforcePolicy(policy.policy, hosts, snapshot),
  ({ hosts, snapshot }) => answersAgree(hosts, snapshot),
  ({ hosts }) => diverted(hosts),
];

function accepted({ snapshot, policy, hosts, refused, hostCount }: ConditionFacts): ConditionOutcome {
  if (policy.problems !== undefined || snapshot.strategyProblems !== undefined) {
    const problems = snapshot.strategyProblems ?? policy.problems?.map((problem) => problem.message) ?? [];
    // The budget comes first, because it can remove hosts, and the message may be truncated.
    const message = joinMessages(
      snapshot.overBudget === undefined ? problems : [snapshot.overBudget, ...problems],
    );
    const effect = policy.policy === undefined ? "" : "the last valid strategy stays in effect";
    return outcome("Accepted", "False", { reason: "InvalidSpec", message: withClause(message, effect) });
  }
  if (snapshot.overBudget !== undefined) {
    const message = joinMessages([snapshot.overBudget, ...(policy.ignored ?? [])]);
    return outcome("Accepted", "False", { reason: "OverBudget", message });
  }
  if (refused.length > 0) {
    const message = joinMessages([...(policy.ignored ?? []), ...refused.map((host) => host.message)]);
    return outcome("Accepted", "False", { reason: refused[0]!.reason, message });
  }
  const ineffective = [
    ...unknownAnnotations(snapshot.gslb).map(
      (name) => `annotation ${name} is unknown and ignored; correct or remove it`,
    ),
    ...(snapshot.reference.kind === "resolved" ? (snapshot.reference.warnings ?? []) : []),
  ];
  const ignored = [...(policy.ignored ?? []), ...hosts.flatMap(({ aliasProblem }) => aliasProblem ?? [])];
  if (ignored.length > 0) {
    // A misspelled annotation often makes another one invalid.
    const message = joinMessages([...ignored, ...ineffective]);
    return outcome("Accepted", "False", { reason: "InvalidAnnotation", message });
  }
  const unknown = unknownClusterProblems(policy.policy, snapshot);
  if (unknown.length > 0)
    return outcome("Accepted", "False", { reason: "UnknownCluster", message: joinMessages(unknown) });
  if (hostCount === 0 && snapshot.reference.kind === "resolved")
    return outcome("Accepted", "False", {
      reason: "NoHosts",
      message: "the referenced object has no hosts; add a host to its rules or hostnames",
    });
  const warnings = [
    ...policyWarnings(policy.policy, snapshot.geoTags),
    ...overriddenPrimaryWarnings(policy.policy, snapshot.gslb),
    ...mixedAddressWarnings(policy.policy, hosts),
    ...ineffective,
  ];
  if (warnings.length === 0)
    return satisfied("Accepted", "the spec is valid and there are no host conflicts");
  return outcome("Accepted", "True", { reason: "AcceptedWithWarnings", message: joinMessages(warnings) });
}

export function mixedAddressWarnings(
  { addressFilter, strategy }: GslbPolicy,
  hosts: readonly HostPlan[],
): readonly string[] {
  if (addressFilter !== undefined || strategy.hasInternalAnswers === true) return [];
  // Thousands of hosts can have the same addresses, so each is parsed only once.
  const known = new Map<string, boolean>();
  const isPrivate = (address: string): boolean =>
    known.getOrInsertComputed(address, () => isPrivateAddress(address));
  // The warning appears in the clusters that have the private addresses.
  const mixed = hosts.find(({ exposed, views }, index) => {
    if (exposed === hosts[index - 1]?.exposed && views === hosts[index - 1]?.views) return false;
    const own = addressesOf(exposed);
    return (
      own.some(isPrivate) && !(own.every(isPrivate) && views.every(({ targets }) => targets.every(isPrivate)))
    );
  });
  if (mixed === undefined) return [];
  // A filter would leave either this cluster or its peer without an address.
  const remedy = addressesOf(mixed.exposed).every(isPrivateAddress)
    ? `give this cluster a public address, or set ${internalAnswersAnnotation} to true`
    : `set ${addressFilterAnnotation} to public or private, or ${internalAnswersAnnotation} to true`;
  return [`${mixed.host} has both private and public addresses, and any client can get either; ${remedy}`];
}

function resolvedRefs({ snapshot, exposed, hosts }: ConditionFacts): ConditionOutcome {
  const { reference } = snapshot;
  if (reference.kind === "failed") return outcome("ResolvedRefs", "False", reference);
  const problems: { readonly reason: string; readonly message: string }[] = [...(reference.problems ?? [])];
  for (const { problem, kept } of exposed)
    if (problem !== undefined)
      problems.push({
        reason: kept === undefined ? "ExposedAddressesUnresolved" : "AddressesMissing",
        message: problem,
      });
  const notes = [...(reference.notes ?? [])];
  for (const host of hosts) {
    const { outage, unverifiable } = host;
    if (outage !== undefined) problems.push({ reason: "DataPlaneUnavailable", message: outage });
    if (unverifiable === undefined) continue;
    if (isBlockedByUnverifiable(host))
      problems.push({ reason: "BackendUnverifiable", message: unverifiableAdvice(unverifiable) });
    else notes.push(`the health of ${unverifiable.join(", ")} cannot be checked`);
  }
  if (problems.length > 0) {
    // A missing Gateway is both an outage and an address problem, and the first message contains the second.
    const messages = [...new Set(problems.map((problem) => problem.message))].slice(0, messagePartsMax);
    const outages = [...new Set(hosts.flatMap(({ outage }) => outage ?? []))].slice(0, messagePartsMax);
    const message = joinMessages(
      messages.filter((each) => !outages.some((outage) => outage !== each && outage.startsWith(each))),
    );
    return outcome("ResolvedRefs", "False", { reason: problems[0]!.reason, message });
  }
  const message = joinMessages([
    `all references are resolved; addresses come from ${snapshot.exposed.source}`,
    ...new Set(notes),
  ]);
  return satisfied("ResolvedRefs", message);
}

/** Only for a host without a failed Service, whose outage the annotation would hide. */
function unverifiableAdvice(backends: readonly string[]): string {
  return `the health of ${backends.join(", ")} cannot be checked; if it serves the host, annotate the Gslb with ${assumeHealthyAnnotation}: "true"`;
}

function healthy({ snapshot, exposed, hosts, policy }: ConditionFacts): ConditionOutcome | undefined {
  if (hosts.length === 0)
    return outcome("Healthy", "Unknown", {
      reason: "NoHosts",
      message: "no hosts are accepted; see the Accepted and ResolvedRefs conditions",
    });
  const unhealthy = hosts.filter((host) => host.health !== "Healthy");
  const lacking = hosts.filter((host) => host.health === "Healthy" && !hasTargets(host.exposed));
  const unaddressed = lacking
    .slice(0, messagePartsMax)
    .map(({ host, cause = "no address" }) => `${host} has healthy backends but ${cause}`);
  const causes = exposed.flatMap(({ problem }) => problem ?? []);
  const defaultCause =
    snapshot.reference.kind === "failed"
      ? "the referenced object cannot be used; see the ResolvedRefs condition"
      : `${snapshot.exposed.source} has no address in its status; check its ingress or load balancer controller, or annotate the Gslb with k8gb.io/exposed-ip-addresses`;
  if (lacking.some(({ cause }) => cause === undefined))
    unaddressed.push(...(causes.length > 0 ? causes : [defaultCause]));
  if (unhealthy.length + unaddressed.length === 0)
    return satisfied("Healthy", "all hosts are healthy in this cluster");
  const reason =
    unhealthy.length === 0
      ? "NoAddress"
      : unhealthy.length === hosts.length
        ? "Unhealthy"
        : "PartlyUnhealthy";
  const messages = unhealthy
    .slice(0, messagePartsMax)
    .map((host) => unhealthyMessage(host, policy.policy?.minReady));
  return outcome("Healthy", "False", { reason, message: joinMessages([...messages, ...unaddressed]) });
}

/** Explains why a host is not healthy. `NotFound` alone does not say what is missing or how to fix it. */
function unhealthyMessage(plan: HostPlan, minReady: MinReady | undefined): string {
  const { host, health, outage, unverifiable = [] } = plan;
  const services = plan.services.filter(({ isUnverifiable = false }) => !isUnverifiable);
  if (plan.failsCheck === true)
    return `${host} is ${health}: ${failingText(plan)}; check the load balancer, the ingress controller and the application`;
  if (plan.failsOutside === true)
    return `${host} is ${health}: ${failingText(plan)}; check the load balancer, its firewall rules and its routes`;
  if (outage !== undefined) return `${host} is ${health}: ${outage}`;
  if (isBlockedByUnverifiable(plan)) return `${host} is ${health}: ${unverifiableAdvice(unverifiable)}`;
  const ignored = services.filter(({ isIgnored = false }) => isIgnored);
  if (ignored.length > 0)
    return `${host} is ${health}: Service ${truncatedList(ignored.map(objectKey))} is ignored, ${cacheOmissionText} the memory for informer caches; delete or shrink objects there, or ${raiseCacheLimit}`;
  const short = services.find(({ requiredEndpoints }) => requiredEndpoints !== undefined);
  // The counts are left out because they change with every Pod. `explain` shows them.
  if (short !== undefined && minReady !== undefined)
    return `${host} is ${health}: Service ${objectKey(short)} has fewer ready endpoints than ${minReadyAnnotation} requires (${minReady.value}${minReady.unit === "percent" ? "%" : ""})`;
  if (health !== "NotFound") {
    const unready = services.filter(({ state }) => state === "unhealthy").map(objectKey);
    return `${host} is ${health}: no ready endpoint in Service ${truncatedList(unready)} (check its Pods and selector)`;
  }
  const missing = services.filter(({ state, isRefused = false }) => state === "notFound" && !isRefused);
  if (missing.length === 0)
    return `${host} has no usable backend; ResolvedRefs names any wrong port or reference; otherwise check the routes for weights of 0 and fixed error responses`;
  const names = truncatedList(missing.map(objectKey));
  return `${host} has no backend: Service ${names} not found (create it or correct the backend)`;
}

function peersReachable({ snapshot, hosts }: ConditionFacts): ConditionOutcome | undefined {
  if (hosts.length === 0)
    return outcome("PeersReachable", "True", {
      reason: "NoPeers",
      message: "no hosts are accepted, so no peers are queried",
    });
  const reported = new Set<string>();
  let isInGracePeriod = false;
  for (const { views } of hosts)
    for (const view of views) {
      if (view.family !== "A") continue;
      if (view.state === "unknown") return undefined;
      const reportAt = outageReportAt(view);
      if (reportAt === undefined) continue;
      if (reportAt <= snapshot.now) reported.add(view.geoTag);
      else isInGracePeriod = true;
    }
  if (reported.size === 0 && isInGracePeriod) return undefined;
  if (reported.size > 0) {
    // The error is left out because it changes between attempts. `explain` shows it.
    const tags = [...reported].sort();
    const message = `DNS queries to ${tags.join(", ")} are failing; check the operator there and the network path to its DNS server`;
    return outcome("PeersReachable", "False", { reason: "PeerUnreachable", message });
  }
  const hasPeers = hosts.some(({ views }) => views.length > 0);
  const reason = hasPeers ? "PeersReachable" : "NoPeers";
  const message = hasPeers ? "all peers are reachable" : "there are no peers to query";
  return outcome("PeersReachable", "True", { reason, message });
}

/** A Gslb is usually created in one cluster after another, so peers that lack a new one are not reported at first. */
const missingGslbGraceMs = 5_000;

/** When the grace period for peers without a matching Gslb ends. `undefined` if there are none, or it has ended. */
export function missingGslbGraceEnd(
  hosts: readonly HostPlan[],
  { gslb, now }: GslbSnapshot,
): number | undefined {
  const untilMs = Date.parse(gslb.metadata.creationTimestamp ?? "") + missingGslbGraceMs;
  const isMissing = hosts.some(({ views }) => views.some((view) => peerHasGslb(view) === false));
  // The lower limit keeps a clock that is far behind the API server's from extending the grace period indefinitely.
  const isYoung = now < untilMs && now >= untilMs - 2 * missingGslbGraceMs;
  return isMissing && isYoung ? untilMs : undefined;
}

/** A peer without the Gslb answers with other clusters' targets. That may be intended, but is reported. */
function peersHaveGslb({ snapshot, hosts }: ConditionFacts): ConditionOutcome | undefined {
  let isReported = false;
  const missing = new Map<string, string[]>();
  for (const { host, views } of hosts)
    for (const view of views) {
      const hasGslb = view.family === "A" ? peerHasGslb(view) : undefined;
      isReported ||= hasGslb !== undefined;
      if (hasGslb === false) missing.getOrInsertComputed(view.geoTag, () => []).push(host);
    }
  if (!isReported) return undefined;
  if (missing.size === 0) return satisfied("PeersCarry", "all reporting peers have a matching Gslb");
  if (missingGslbGraceEnd(hosts, snapshot) !== undefined) return undefined;
  const parts = [...missing.keys()]
    .sort()
    .map((tag) => `${tag} has no Gslb for ${truncatedList(missing.get(tag)!)}`);
  const message = `${joinMessages(parts)}; a cluster without a Gslb answers with its peers' targets only; create the Gslb there if it should receive traffic; if it exists, meridian status there shows why it is not served`;
  return outcome("PeersCarry", "False", { reason: "HostNotCarried", message });
}

function strategyEffective({ snapshot, policy: { policy } }: ConditionFacts): ConditionOutcome | undefined {
  const problem =
    policy &&
    (unusedInternalAnswers(policy, snapshot) ?? ineffectiveStrategy(policy, snapshot.geoTags, snapshot.gslb));
  if (problem !== undefined) return outcome("StrategyEffective", "False", problem);
  const previous = findCondition(snapshot.gslb.status?.conditions, "StrategyEffective");
  if (policy === undefined || previous === undefined) return undefined;
  return satisfied("StrategyEffective", "the strategy is in effect");
}

function unusedInternalAnswers(
  { strategy }: GslbPolicy,
  { internalAnswersProblem }: GslbSnapshot,
): Pick<ConditionOutcome, "reason" | "message"> | undefined {
  if (strategy.hasInternalAnswers !== true || internalAnswersProblem === undefined) return undefined;
  const text = `annotation ${internalAnswersAnnotation} hides the private addresses, but no client gets them`;
  return internalAnswersProblem === "NoPeerKey"
    ? { reason: "NoPeerKey", message: `${text}; install the peer key` }
    : {
        reason: "NoInternalNetworks",
        message: `${text}; set meridian.internalClients.networks (MERIDIAN_INTERNAL_NETWORKS)`,
      };
}
