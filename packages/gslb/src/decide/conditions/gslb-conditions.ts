import { findCondition, objectKey } from "@meridian/kube";
import { assumeHealthyAnnotation } from "../../resources/gslb-annotations.ts";
import { hasTargets } from "../address-family.ts";
import type { ConditionOutcome, GslbConditionType } from "./condition-types.ts";
import { ineffectiveStrategy, policyWarnings, weightProblems, type ParsedPolicy } from "../gslb-policy.ts";
import type { ExposedOutcome, GslbSnapshot } from "../gslb-snapshot.ts";
import type { DnsEndpointRecord } from "../../resources/dns-endpoint.ts";
import type { HostPlan, RefusedHost } from "../host-plan.ts";

/** A message that names thousands of hosts would help nobody, and events have a limit. */
const messageLengthMax = 900;

/** What the conditions are told from. */
export interface ConditionFacts {
  readonly snapshot: GslbSnapshot;
  readonly policy: ParsedPolicy;
  readonly hosts: readonly HostPlan[];
  readonly refused: readonly RefusedHost[];
  /** The distinct address outcomes of the accepted hosts. */
  readonly exposed: readonly ExposedOutcome[];
  /** What is written to the DNSEndpoint, if anything. */
  readonly records: readonly DnsEndpointRecord[] | undefined;
  /** How many hosts the reference names. */
  readonly hostCount: number;
}

/** The conditions of a Gslb as they are now. What cannot be told yet (after a start) is left as it was. */
export function gslbConditions(facts: ConditionFacts): readonly ConditionOutcome[] {
  const outcomes = [
    accepted(facts),
    resolvedRefs(facts),
    programmed(facts),
    healthy(facts),
    peersReachable(facts),
    peersCarry(facts),
    geoReady(facts),
    strategyEffective(facts),
  ];
  return outcomes.filter((outcome) => outcome !== undefined);
}

function accepted({ snapshot, policy, refused, hostCount }: ConditionFacts): ConditionOutcome {
  if (policy.problems !== undefined) {
    const message = policy.problems.map((problem) => problem.message).join("; ");
    return outcome("Accepted", "False", { reason: "InvalidSpec", message });
  }
  if (refused.length > 0) {
    const message = refused.map((host) => host.message).join("; ");
    return outcome("Accepted", "False", { reason: refused[0]!.reason, message });
  }
  const unknown = weightProblems(policy.policy, snapshot);
  if (unknown.length > 0)
    return outcome("Accepted", "False", { reason: "UnknownCluster", message: unknown.join("; ") });
  if (hostCount === 0 && snapshot.reference.kind === "resolved")
    return outcome("Accepted", "False", {
      reason: "NoHosts",
      message: "the referenced object has no hosts; add a host to its rules or hostnames",
    });
  const warnings = policyWarnings(policy.policy, snapshot.geoTags);
  return outcome("Accepted", "True", {
    reason: warnings.length === 0 ? "Accepted" : "AcceptedWithWarnings",
    message:
      warnings.length === 0 ? "the spec is valid and there are no host conflicts" : warnings.join("; "),
  });
}

function resolvedRefs({ snapshot, exposed, hosts }: ConditionFacts): ConditionOutcome {
  const { reference } = snapshot;
  if (reference.kind === "failed")
    return outcome("ResolvedRefs", "False", { reason: reference.reason, message: reference.message });
  const problems: { readonly reason: string; readonly message: string }[] = [...(reference.problems ?? [])];
  for (const { problem, kept } of exposed)
    if (problem !== undefined)
      problems.push({
        reason: kept === undefined ? "ExposedAddressesUnresolved" : "AddressesMissing",
        message: problem,
      });
  const notes = [...(reference.notes ?? [])];
  for (const { health, outage, unverifiable } of hosts) {
    if (outage !== undefined) problems.push({ reason: "DataPlaneUnavailable", message: outage });
    if (unverifiable === undefined) continue;
    const message = unverifiableText(unverifiable);
    if (health === "Healthy") notes.push(message);
    else problems.push({ reason: "BackendUnverifiable", message });
  }
  if (problems.length > 0) {
    // A missing Gateway is both an outage and an address problem, and the first message contains the second.
    const messages = [...new Set(problems.map((problem) => problem.message))];
    const outages = [...new Set(hosts.flatMap(({ outage }) => outage ?? []))];
    const message = messages
      .filter((each) => !outages.some((outage) => outage !== each && outage.startsWith(each)))
      .join("; ");
    return outcome("ResolvedRefs", "False", { reason: problems[0]!.reason, message });
  }
  const message = [
    `all references are resolved; addresses come from ${snapshot.exposed.source}`,
    ...new Set(notes),
  ].join("; ");
  return outcome("ResolvedRefs", "True", { reason: "ResolvedRefs", message });
}

function unverifiableText(backends: readonly string[]): string {
  return `the health of ${backends.join(", ")} cannot be checked; to count it as healthy, annotate the Gslb with ${assumeHealthyAnnotation}: "true"`;
}

function healthy({ snapshot, exposed, hosts }: ConditionFacts): ConditionOutcome | undefined {
  if (hosts.length === 0)
    return outcome("Healthy", "Unknown", {
      reason: "NoHosts",
      message: "no hosts are accepted; see the Accepted and ResolvedRefs conditions",
    });
  const ill = hosts.filter((host) => host.health !== "Healthy").map(illness);
  const unaddressed = hosts
    .filter((host) => host.health === "Healthy" && !hasTargets(host.exposed))
    .map((host) => `${host.host} has healthy backends but no address`);
  const causes = exposed.flatMap(({ problem }) => problem ?? []);
  const defaultCause = `${snapshot.exposed.source} has no address in its status; check its ingress or load balancer controller, or annotate the Gslb with k8gb.io/exposed-ip-addresses`;
  if (unaddressed.length > 0) unaddressed.push(...(causes.length > 0 ? causes : [defaultCause]));
  if (ill.length + unaddressed.length === 0)
    return outcome("Healthy", "True", {
      reason: "Healthy",
      message: "all hosts are healthy in this cluster",
    });
  const reason =
    ill.length === 0 ? "NoAddress" : ill.length === hosts.length ? "Unhealthy" : "PartlyUnhealthy";
  return outcome("Healthy", "False", { reason, message: [...ill, ...unaddressed].join("; ") });
}

/** `NotFound` says neither what is missing nor who should make it. */
function illness({ host, health, services, outage, unverifiable }: HostPlan): string {
  if (outage !== undefined) return `${host} is ${health}: ${outage}`;
  if (unverifiable !== undefined) return `${host} is ${health}: ${unverifiableText(unverifiable)}`;
  if (health !== "NotFound") {
    const unready = services.filter(({ state }) => state === "unhealthy").map(objectKey);
    return `${host} is ${health}: no ready endpoint in Service ${unready.join(", ")} (check its Pods and selector)`;
  }
  const missing = services.filter(({ state, isRefused = false }) => state === "notFound" && !isRefused);
  if (missing.length === 0)
    return `${host} is NotFound: no route sends its requests to a usable Service; see ResolvedRefs, and check for weights of 0 and fixed error responses`;
  const names = missing.map(({ namespace, name }) => `${namespace}/${name}`).join(", ");
  return `${host} is NotFound: Service ${names} not found (create it or correct the backend)`;
}

/**
 * A peer that is silent for less is not told of: one that restarts, or is overloaded for a moment, would cost each Gslb of
 * the fleet two writes and two events.
 */
const silenceGraceMs = 10_000;

/** The moments at which peers that do not answer are to be told of, each with its geo tag. */
function silences(
  hosts: readonly HostPlan[],
): readonly { readonly geoTag: string; readonly toldAt: number }[] {
  return hosts.flatMap(({ views }) =>
    views.flatMap(({ family, state, geoTag, unreachableSince = 0 }) =>
      family === "A" && (state === "unreachable" || state === "expired")
        ? [{ geoTag, toldAt: unreachableSince + silenceGraceMs }]
        : [],
    ),
  );
}

/** When the next peer that does not answer is to be told of; `undefined` where none is. */
export function nextSilenceAt({
  snapshot: { now },
  hosts,
}: Pick<ConditionFacts, "snapshot" | "hosts">): number | undefined {
  const coming = silences(hosts).flatMap(({ toldAt }) => (toldAt > now ? [toldAt] : []));
  return coming.length === 0 ? undefined : Math.min(...coming);
}

function peersReachable({ snapshot, hosts }: ConditionFacts): ConditionOutcome | undefined {
  if (hosts.length === 0)
    return outcome("PeersReachable", "True", {
      reason: "NoPeers",
      message: "no hosts are accepted, so no peers are queried",
    });
  const views = hosts.flatMap((host) => host.views.filter((view) => view.family === "A"));
  if (views.some((view) => view.state === "unknown")) return undefined;
  const silent = silences(hosts);
  const told = silent.filter(({ toldAt }) => toldAt <= snapshot.now);
  if (told.length === 0 && silent.length > 0) return undefined;
  if (told.length > 0) {
    // Without what came back: that changes from try to try, and `explain` tells it.
    const tags = [...new Set(told.map(({ geoTag }) => geoTag))].sort();
    const message = `DNS queries to ${tags.join(", ")} are failing; check the operator there, the network path to its DNS server, and the ZoneDelegation's conditions`;
    return outcome("PeersReachable", "False", { reason: "PeerUnreachable", message });
  }
  const reason = views.length === 0 ? "NoPeers" : "PeersReachable";
  const message = views.length === 0 ? "there are no peers to query" : "all peers are reachable";
  return outcome("PeersReachable", "True", { reason, message });
}

/** A Gslb is mostly made in one cluster after the other: so long after it was made here nobody is missed. */
const carriageGraceMs = 5_000;

/** Until when peers that have no Gslb for the hosts are not told of; `undefined` where there are none, or it is over. */
export function missesNobodyUntil({
  snapshot: { gslb, now },
  hosts,
}: Pick<ConditionFacts, "snapshot" | "hosts">): number | undefined {
  const untilMs = Date.parse(gslb.metadata.creationTimestamp ?? "") + carriageGraceMs;
  const isMissed = hosts.some(({ views }) => views.some(({ carried }) => carried === false));
  // By a clock that is far behind the API server's it would last for ever.
  const isYoung = now < untilMs && now >= untilMs - 2 * carriageGraceMs;
  return isMissed && isYoung ? untilMs : undefined;
}

/** A peer without the Gslb answers for its hosts all the same, from what others say; that may be meant, and is told. */
function peersCarry(facts: ConditionFacts): ConditionOutcome | undefined {
  const { hosts } = facts;
  const told = hosts.flatMap(({ host, views }) =>
    views.flatMap(({ family, geoTag, carried }) =>
      family === "A" && carried !== undefined ? [{ host, geoTag, carried }] : [],
    ),
  );
  if (told.length === 0) return undefined;
  const missing = told.filter(({ carried }) => !carried);
  if (missing.length === 0)
    return outcome("PeersCarry", "True", {
      reason: "PeersCarry",
      message: "all reporting peers have a matching Gslb",
    });
  if (missesNobodyUntil(facts) !== undefined) return undefined;
  const tags = [...new Set(missing.map(({ geoTag }) => geoTag))].sort();
  const parts = tags.map((tag) => {
    const names = missing.filter(({ geoTag }) => geoTag === tag).map(({ host }) => host);
    return `${tag} has no Gslb for ${names.join(", ")}`;
  });
  const message = `${parts.join("; ")}; a cluster without a Gslb answers with its peers' targets only; create the Gslb there if it should receive traffic`;
  return outcome("PeersCarry", "False", { reason: "HostNotCarried", message });
}

function geoReady({ snapshot: { geo }, policy, hosts }: ConditionFacts): ConditionOutcome | undefined {
  if (geo === undefined || policy.policy?.strategy.type !== "geoip") return undefined;
  if (geo.problem !== undefined) return outcome("GeoReady", "False", geo.problem);
  if (geo.isEmpty)
    return outcome("GeoReady", "False", {
      reason: "NoGeoData",
      message:
        "no GeoIP database or geo map is loaded, so answers contain all targets; " +
        "set MERIDIAN_GEOIP_DATABASE, or add geo.yaml to the ConfigMap named by MERIDIAN_GEOIP_CONFIG_MAP",
    });
  const targets = hosts.flatMap(({ exposed, views }) => [
    ...exposed.A,
    ...exposed.AAAA,
    ...views.flatMap((view) => view.targets),
  ]);
  const unlocated = [...new Set(targets)].filter((address) => geo.isLocated?.(address) === false).sort();
  if (unlocated.length > 0)
    return outcome("GeoReady", "False", {
      reason: "TargetsNotLocated",
      message: `no location is known for ${unlocated.join(", ")}, so no client is matched to these targets; add the clusters' networks to the geo map, or set MERIDIAN_GEOIP_FIELDS to fields that the database has`,
    });
  return outcome("GeoReady", "True", {
    reason: "GeoReady",
    message: "answers depend on the client's location",
  });
}

function strategyEffective({ snapshot, policy: { policy } }: ConditionFacts): ConditionOutcome | undefined {
  const problem = policy && ineffectiveStrategy(policy, snapshot.geoTags);
  if (problem !== undefined) return outcome("StrategyEffective", "False", problem);
  if (
    policy === undefined ||
    findCondition(snapshot.gslb.status?.conditions, "StrategyEffective") === undefined
  )
    return undefined;
  return outcome("StrategyEffective", "True", {
    reason: "StrategyEffective",
    message: "the strategy is in effect",
  });
}

function programmed({ snapshot, records }: ConditionFacts): ConditionOutcome {
  if (snapshot.endpointProblem !== undefined) return outcome("Programmed", "False", snapshot.endpointProblem);
  const { recordRefusals = [] } = snapshot;
  if (recordRefusals.length > 0) {
    const message = recordRefusals.map((refusal) => refusal.message).join("; ");
    return outcome("Programmed", "False", { reason: "RecordRefused", message });
  }
  if (snapshot.endpointRefusal !== undefined)
    return outcome("Programmed", "False", {
      reason: "WriteRefused",
      message: `the API server rejected the DNSEndpoint: ${snapshot.endpointRefusal}; DNS answers are not affected, but the DNSEndpoint is out of date`,
    });
  return records === undefined
    ? outcome("Programmed", "False", {
        reason: "NothingToPublish",
        message: "there are no records to publish; see the Accepted and ResolvedRefs conditions",
      })
    : outcome("Programmed", "True", {
        reason: "Programmed",
        message: "the DNSEndpoint is up to date",
      });
}

function outcome(
  type: GslbConditionType,
  status: ConditionOutcome["status"],
  why: { readonly reason: string; readonly message: string },
): ConditionOutcome {
  const { reason, message } = why;
  const isLong = message.length > messageLengthMax;
  return { type, status, reason, message: isLong ? `${message.slice(0, messageLengthMax)}...` : message };
}
