import { needsAttention } from "../src/decide/conditions/condition-types.ts";
import { isGeoTagConflict, namedHostsMax } from "../src/decide/difference.ts";
import { minReadyAnnotation } from "../src/resources/gslb-annotations.ts";
import { omitUndefined } from "../src/resources/omit-undefined.ts";
import { groupBy } from "../src/text/group-by.ts";
import { counted } from "../src/text/phrases.ts";
import {
  differenceIn,
  fewerAddressesText,
  isCacheOmission,
  isMapTruncation,
  isTooLarge,
} from "../src/text/stored-messages.ts";
import { budgetProblems } from "./budget-problems.ts";
import type { ClusterFacts } from "./cluster-facts.ts";
import { differenceProblems, geoTagProblems, withCauseOfAbsence } from "./difference-problems.ts";
import { flappingProblem } from "./flapping.ts";
import type { HostRow, Problem, RemovedHosts } from "./fleet-model.ts";
import { orphanReason, type GslbFault } from "./local-hosts.ts";
import { networkRemedy, peerProblems, witnessProblems } from "./peer-problems.ts";
import { replicaProblems } from "./replica-problems.ts";

/** By reason, or else by condition type. docs/reference/conditions.md has one for each reason. */
const gslbRemedies = new Map([
  ["Accepted", "Correct the field, annotation or host that the message names."],
  ["HostConflict", "Remove the host from one of the two Gslbs."],
  ["TooManyRecords", "Expose fewer addresses, or split the hosts across several Gslbs."],
  ["OverBudget", "Remove hosts or addresses, or raise the limits that the message names."],
  ["ResolvedRefs", "Create or correct the object that the message names, or spec.resourceRef."],
  [
    "TooComplex",
    "Simplify what the message names. Do not recreate the Gslb, whose status keeps its hosts served.",
  ],
  ["Programmed", "Delete or correct the conflicting DNSEndpoint."],
  ["TooManyPeerAddresses", "Expose fewer addresses at the peer, or raise this cluster's memory budget."],
  ["WriteRefused", "Check the operator's RBAC permissions, admission policies and quotas."],
  [
    "DeletionGrace",
    'Apply the Gslb again. If the deletion was intended, wait, or run "meridian end-grace HOST".',
  ],
  [orphanReason, "Apply the Gslb again, or delete the DNSEndpoint with the same name."],
  ["LongMap", "Remove unused entries from the field that the message names."],
  [
    "NotCached",
    "Delete unused objects in that namespace, or raise the limit that the message names. An object that fits returns within three minutes.",
  ],
  ["TooManyAddresses", "Expose fewer addresses."],
  ["TooLarge", "Split the hosts across several Gslbs."],
  ["Healthy", "Check the readiness of the Pods behind these Services, and the load balancer's address."],
  ["HealthCheckFailing", "Check the load balancer, the application and the check's annotations."],
  [
    "HealthChecksPassing",
    "Check the load balancer, the check's annotations and MERIDIAN_HEALTH_CHECK_NETWORKS.",
  ],
  ["PeersReachable", networkRemedy],
  ["PeersCarry", "Create the Gslb in the other cluster, unless this is intended."],
  ["GeoReady", "Configure or correct the GeoIP database or the geo map."],
  ["StrategyEffective", "Set primaryGeoTag or the weights to the geo tags of existing clusters."],
  ["NoAddress", "Check the load balancer's addresses, and any meridian/address-filter."],
  ["NoPeerKey", "Install the peer key in every cluster."],
  ["NoInternalNetworks", "Set meridian.internalClients.networks in the chart."],
  [
    "PeersEnforcePolicy",
    "Upgrade the named cluster and apply the same annotations there, or delete its Gslb.",
  ],
  [
    "PoliciesAgree",
    "Apply the same spec and annotations in every cluster. If they are the same already, upgrade the older clusters.",
  ],
]);
const zoneRemedies = new Map([
  ["OverBudget", "Delete unused ZoneDelegations, or raise the operator's memory limit."],
  ["Accepted", "Correct the ZoneDelegation, or its entry in DNS_ZONES."],
  ["Programmed", "Check the DNS provider's settings and this cluster's public DNS address."],
  ["PeersReachable", networkRemedy],
]);
/** The delegation still works in these states. */
const nameServerRemedies = new Map([
  [
    "NameServerDraining",
    "Keep the cluster running until the parent zone has changed; see docs/rules/delegation.md.",
  ],
  ["NameServerDrainRefused", "Undrain or repair another cluster before you take this one down."],
]);
const otherRemedy = "See docs/reference/conditions.md.";

/** A problem that follows from the hosts' rows. */
interface HostCheck extends Omit<Problem, "message"> {
  readonly text: string;
  readonly affects: (row: HostRow) => boolean;
}

/** A cluster keeps a peer's host for a while if it cannot transfer the peer's zone. */
function isDeletedEverywhere({ state, roles }: HostRow): boolean {
  return state === "down" && Object.values(roles).every((role) => role === "absent");
}

const hostChecks: readonly HostCheck[] = [
  {
    affects: (row) => !row.noRecords && isDeletedEverywhere(row),
    text: "no cluster has a Gslb",
    severity: "warning",
    reason: "NoHealthyCluster",
    remedy:
      "If the host was removed by mistake, restore its Gslb, Ingress rule or route. Otherwise it is withdrawn within about 5 minutes, once all peers are reachable.",
  },
  {
    affects: ({ state, noRecords }) => state === "down" && noRecords === true,
    text: "no cluster has records",
    severity: "error",
    reason: "NoRecords",
    remedy: "Correct the problem that the Gslb's conditions report.",
  },
  {
    affects: (row) =>
      row.state === "down" && !row.noRecords && !row.belowMinReady && !isDeletedEverywhere(row),
    text: "no cluster is healthy",
    severity: "error",
    reason: "NoHealthyCluster",
    remedy: "Restore the application in at least one cluster.",
  },
  {
    affects: ({ noRecords, belowMinReady }) => !noRecords && belowMinReady === true,
    text: "no cluster is healthy",
    severity: "error",
    reason: "NoHealthyCluster",
    remedy: `Lower the Gslb's annotation ${minReadyAnnotation}, or add ready endpoints in at least one cluster.`,
  },
];

export function worstFirst(problems: readonly Problem[]): readonly Problem[] {
  return ["error", "warning"].flatMap((severity) => problems.filter((each) => each.severity === severity));
}

/** Everything that needs attention. What a stale cluster last reported is left out, because it may be over. */
export function fleetProblems(
  clusters: readonly ClusterFacts[],
  rows: readonly HostRow[],
  { flapping, removed }: { readonly flapping: readonly string[]; readonly removed: readonly RemovedHosts[] },
): readonly Problem[] {
  const current = clusters.filter(({ state }) => state === "reachable");
  const own = clusters.flatMap(({ problems }) => problems);
  const differences = differenceProblems(rows, current).map((problem) =>
    withCauseOfAbsence(problem, current),
  );
  // The published state has the same differences as the conditions, and their causes as data.
  const faultsOf = ({ gslbFaults, published }: ClusterFacts): readonly GslbFault[] =>
    gslbFaults.filter(
      ({ type }) => type !== "AnswersAgree" || (published === undefined && differences.length === 0),
    );
  return worstFirst([
    // A geo tag conflict causes most other problems.
    ...own.filter(({ reason }) => reason === "DuplicateGeoTag"),
    ...geoTagProblems(current, own),
    ...hostProblems(rows),
    ...removalProblems(removed),
    ...own.filter(({ reason }) => reason !== "DuplicateGeoTag"),
    ...current.flatMap(drainProblems),
    ...current.flatMap(keyProblems),
    ...peerProblems(current),
    ...witnessProblems(current),
    ...current.flatMap(replicaProblems),
    ...current.flatMap(budgetProblems),
    ...flapping.map(flappingProblem),
    ...differences,
    ...current.flatMap((cluster) => [...zoneProblems(cluster), ...gslbProblems(cluster, faultsOf(cluster))]),
  ]);
}

export function hostProblems(rows: readonly HostRow[]): readonly Problem[] {
  const drained = [...new Set(rows.flatMap(({ drainedServing = [] }) => drainedServing))].sort();
  const drainChecks = drained.map((cluster): HostCheck => ({
    affects: ({ drainedServing }) => drainedServing?.includes(cluster) === true,
    text: `${cluster} is drained but gets traffic`,
    severity: "warning",
    reason: "DrainedClusterServing",
    cluster,
    remedy: `Undrain or repair another cluster before you take ${cluster} down.`,
  }));
  return [...hostChecks, ...drainChecks].flatMap(({ affects, text, ...problem }) => {
    const hosts = rows.filter(affects).map(({ host }) => host);
    const subject = hosts.length === 1 ? hosts[0] : counted(hosts.length, "host");
    return hosts.length === 0 ? [] : [{ ...problem, message: `${text} for ${subject}`, ...sample(hosts) }];
  });
}

/** Errors, because someone who relies on such a drain may take down a cluster that still gets traffic. */
function drainProblems({ name, published }: ClusterFacts): readonly Problem[] {
  return (published?.refusedDrains ?? []).map(({ problem, configMaps, count }) => {
    const more = count > configMaps.length ? ` and ${count - configMaps.length} more` : "";
    return {
      severity: "error",
      reason: "DrainRefused",
      cluster: name,
      message: `${name} refuses ${counted(count, "drain")} (ConfigMap ${configMaps.join(", ")}${more}): ${problem}`,
      remedy:
        "A refused drain moves no traffic. Correct it before you take the cluster down, or delete it if it is not needed.",
    };
  });
}

function keyProblems({ name, published }: ClusterFacts): readonly Problem[] {
  return (published?.refusedSecrets ?? []).map((secret) => ({
    severity: "warning",
    reason: "KeysRefused",
    cluster: name,
    message: `the keys in the Secret ${secret} of ${name} are invalid`,
    remedy:
      "Correct the Secret; its KeysRefused event gives the cause. Each replica keeps the previous keys only until it restarts.",
  }));
}

function removalProblems(removed: readonly RemovedHosts[]): readonly Problem[] {
  if (removed.length === 0) return [];
  const hosts = removed.flatMap((each) => each.hosts).slice(0, namedHostsMax);
  const hostCount = removed.reduce((sum, each) => sum + each.hostCount, 0);
  return [
    {
      severity: "warning",
      reason: "HostRemoved",
      message: `${hostCount === 1 ? `${hosts[0]} is` : `${counted(hostCount, "host")} are`} no longer served`,
      remedy:
        "If a deletion was a mistake, apply the manifests again. If nothing was deleted, check the memory budget and the peer key. This warning ends an hour after the removal.",
      since: removed.at(-1)!.at,
      hosts,
      hostCount,
    },
  ];
}

/** One problem per reason and severity. `PeersReachable` is skipped if the published links already show it. */
export function gslbProblems(
  { name, published }: ClusterFacts,
  faults: readonly GslbFault[],
): readonly Problem[] {
  const shown = faults.filter(({ type }) => published === undefined || type !== "PeersReachable");
  return groupBy(shown, (fault) => `${fault.type} ${fault.reason} ${fault.lacksHosts === true}`).map(
    (group) => {
      const { gslb, type, reason, message } = group.reduce((a, b) => (b.gslb < a.gslb ? b : a));
      const more = group.length > 1 ? ` (and ${counted(group.length - 1, "more Gslb")})` : "";
      const isSplit = type === "AnswersAgree";
      const { text, remedy } = isSplit ? differenceIn(message) : { text: message };
      const failsCheck = faults.some((each) => each.gslb === gslb && each.reason === "HealthCheckFailing");
      const cause = type === "Healthy" && failsCheck ? "HealthCheckFailing" : causeOf(reason, message);
      return {
        severity: isSplit || group[0].lacksHosts ? "error" : "warning",
        reason: isSplit && !isGeoTagConflict({ cause: reason }) ? "AnswersDiffer" : reason,
        cluster: name,
        message: `Gslb ${gslb} in ${name}: ${text}${more}`,
        remedy: remedy ?? gslbRemedies.get(cause) ?? gslbRemedies.get(type) ?? otherRemedy,
        ...omitUndefined({ since: group.flatMap(({ since }) => since || []).sort()[0] }),
        // The status of such a Gslb lists only the hosts that were not refused.
        ...sample(reason === "OverBudget" ? [] : group.flatMap(({ hosts }) => hosts)),
      };
    },
  );
}

function zoneProblems({ name, published, zoneDelegations }: ClusterFacts): readonly Problem[] {
  const problems = zoneDelegations.flatMap(({ metadata, status }) =>
    (status?.conditions ?? [])
      .filter((each) => needsAttention(each) && (published === undefined || each.type !== "PeersReachable"))
      .map(({ type, status: value, reason, message, lastTransitionTime: since }): Problem => ({
        severity:
          value === "False" && type !== "PeersReachable" && !nameServerRemedies.has(reason)
            ? "error"
            : "warning",
        reason,
        cluster: name,
        message: `ZoneDelegation ${metadata.name} in ${name}: ${message}`,
        remedy:
          nameServerRemedies.get(reason) ?? zoneRemedies.get(reason) ?? zoneRemedies.get(type) ?? otherRemedy,
        since,
      })),
  );
  // Hundreds of zones can be refused.
  const [refused, ...others] = problems.filter(({ reason }) => reason === "OverBudget");
  if (refused === undefined || others.length === 0) return problems;
  const message = `${refused.message} (and ${counted(others.length, "more ZoneDelegation")})`;
  return [{ ...refused, message }, ...problems.filter(({ reason }) => reason !== "OverBudget")];
}

function sample(hosts: readonly string[]): Pick<Problem, "hosts" | "hostCount"> {
  return hosts.length === 0
    ? {}
    : { hosts: hosts.toSorted().slice(0, namedHostsMax), hostCount: hosts.length };
}

/** The key in `gslbRemedies`. Some reasons have several causes. */
function causeOf(reason: string, message: string): string {
  if (reason === "RecordRefused" && message.includes(fewerAddressesText)) return "TooManyAddresses";
  if (isMapTruncation(message)) return "LongMap";
  if (isCacheOmission(message)) return "NotCached";
  if (reason === "StatusTooLarge") return "TooLarge";
  return reason === "WriteRefused" && isTooLarge(message) ? "TooLarge" : reason;
}
