import { controllerOf, objectKey, parseObjectKey, type Condition } from "@meridian/kube";
import { needsAttention } from "../src/decide/conditions/condition-types.ts";
import { decisionOf, type DecisionRecord } from "../src/decide/decision-record.ts";
import { parseGslbPolicy } from "../src/decide/gslb-policy.ts";
import type { HostHealth } from "../src/decide/health/health.ts";
import { allDownModeOf, storedHosts } from "../src/decide/host-records.ts";
import type { Decision } from "../src/decide/decision.ts";
import { splitFamilies, type FamilyTargets } from "../src/names/address-family.ts";
import { canonicalName } from "../src/names/dns-name.ts";
import type { PublishedPolicy } from "../src/policy/published-policy.ts";
import { addressObject } from "../src/references/reference-target.ts";
import { deletedGslbIn } from "../src/resources/deleted-gslb.ts";
import { hasStrategyLabel, isPeerOnlyEndpoint, type DnsEndpoint } from "../src/resources/dns-endpoint.ts";
import type { ServiceHealthPolicy, Gslb } from "../src/resources/gslb.ts";
import { parseDecisions } from "../src/status/decision-annotation.ts";
import {
  hasIncompleteStatus,
  hasOutdatedEndpoint,
  hostsIn,
  isCacheOmission,
  rejectedHostsIn,
} from "../src/text/stored-messages.ts";
import type { PublishedExplanation } from "./fleet-model.ts";

/** What one cluster's Gslb and DNSEndpoint say about a host. */
export interface LocalHost {
  readonly host: string;
  readonly gslb: { readonly namespace: string; readonly name: string } | undefined;
  /** The object that the addresses come from, such as `Ingress demo/app`. */
  readonly addressObject: string | undefined;
  /** Absent for k8gb, for older versions, and beyond the annotation's size limit. */
  readonly record: DecisionRecord | undefined;
  readonly decision: Decision | undefined;
  readonly policy: PublishedPolicy | undefined;
  /** Absent if the cluster has no Gslb for the host. */
  readonly health: HostHealth | undefined;
  readonly healthPolicy: ServiceHealthPolicy;
  readonly services: NonNullable<PublishedExplanation["health"]>["services"];
  /** The cluster's own addresses, whether it is healthy or not. */
  readonly exposed: FamilyTargets;
  /** Whether those addresses are published to peers. */
  readonly isPublished: boolean;
  /** What its DNS server answers. Absent if the host has no records. */
  readonly answer: FamilyTargets | undefined;
  /** The TTL of those records. They outlast a policy that has become invalid. */
  readonly ttlSeconds?: number | undefined;
  /** Whether the answer comes from the all-down policy. */
  readonly isAllDown: boolean;
  /** Whether the operator could not write the DNSEndpoint. It is then ignored, and only the Gslb's status counts. */
  readonly isEndpointOutdated: boolean;
  /** When the answer or its inputs last changed, in wall-clock milliseconds, if that is known. */
  readonly changedAt: number | undefined;
  readonly faults: readonly GslbFault[];
  /** When the deletion grace period ends, if the Gslb was deleted. */
  readonly graceUntil?: string | undefined;
}

/** A condition of a Gslb that needs attention. */
export interface GslbFault extends Pick<Condition, "type" | "status" | "reason" | "message"> {
  /** `namespace/name` */
  readonly gslb: string;
  readonly hosts: readonly string[];
  readonly since?: string;
  /** Whether the memory budget keeps hosts from being served, and not only addresses or checks. */
  readonly lacksHosts?: boolean;
}

export const orphanReason = "OrphanedDNSEndpoint";

/** The hosts and faults of one Gslb. */
export interface LocalHosts {
  readonly hosts: readonly LocalHost[];
  readonly faults: readonly GslbFault[];
}

/**
 * Reads the hosts of a Gslb and of the DNSEndpoint with the same name. Either may be missing or unreadable.
 *
 * @param hasDecisions false if the operator does not publish decisions, so that any annotation is a leftover
 */
export function localHosts(
  gslb: Gslb | undefined,
  stored: DnsEndpoint | undefined,
  hasDecisions: boolean,
): LocalHosts {
  const isEndpointOutdated = gslb !== undefined && hasOutdatedEndpoint(gslb);
  const endpoint = isEndpointOutdated ? undefined : stored;
  const isOrphaned = gslb === undefined && endpoint !== undefined && hasLostOwner(endpoint);
  const parsed = hasDecisions && endpoint !== undefined && !isOrphaned ? parseDecisions(endpoint) : "missing";
  const entries = endpoint?.spec?.endpoints ?? [];
  const storedOf = storedHosts(entries);
  const status = gslb?.status;
  const healths = byHost(Object.entries(status?.serviceHealth ?? {}));
  // A host is known from its DNS records, from the Gslb's status or from its decision.
  const records = new Map<string, DecisionRecord | undefined>();
  for (const { dnsName = "" } of entries.filter(hasStrategyLabel))
    records.set(canonicalName(dnsName), undefined);
  for (const host of healths.keys()) records.set(host, undefined);
  if (typeof parsed !== "string") for (const record of parsed) records.set(record.host, record);
  // Parsing thousands of Gslbs is slow, and unnecessary if every host has a decision.
  const needsGslb = gslb !== undefined && [...records.values()].some((record) => record?.local === undefined);
  const policy = needsGslb ? parseGslbPolicy(gslb).policy : undefined;
  const servers = needsGslb ? (status?.servers ?? []) : [];
  const services = byHost(servers.map((server) => [server.host ?? "", server.services]));
  // Without a DNSEndpoint, the Gslb's status is the only source of the answer.
  const statusAnswers = byHost(endpoint === undefined ? Object.entries(status?.healthyRecords ?? {}) : []);
  const deleted = deletedGslbIn(endpoint);
  const faults = [
    ...(gslb ? faultsOf(gslb, healths) : deleted ? [graceFault(deleted, [...records.keys()])] : []),
    ...(isOrphaned ? [orphanFault(endpoint, [...records.keys()])] : []),
  ];
  const { namespace = "", name = "" } = deleted
    ? parseObjectKey(deleted.key)
    : ((gslb ?? endpoint)?.metadata ?? {});
  const writtenAt = endpoint && lastWriteOf(endpoint);
  // An incomplete status omits hosts of the Gslb. Those without `localtargets-` records are unhealthy.
  const unlistedHealth = gslb !== undefined && hasIncompleteStatus(gslb) ? "Unhealthy" : undefined;
  const hosts = [...records].map(([host, record]): LocalHost => {
    const local = record?.local;
    const { answers, published } = storedOf(host);
    // The status omits a host that is answered with no addresses.
    const reported = statusAnswers.get(host) ?? (isEndpointOutdated ? [] : undefined);
    const addresses = answers.length > 0 ? answers.flatMap(({ targets }) => targets ?? []) : reported;
    const health = local?.health ?? healthOf(healths.get(host), published) ?? unlistedHealth;
    return {
      host,
      gslb: health === undefined ? undefined : { namespace, name },
      addressObject: local && addressObject(gslb, local.source),
      record,
      decision: record && decisionOf(record),
      policy: record === undefined ? policy : record.policy,
      health,
      healthPolicy: local?.healthPolicy ?? policy?.healthPolicy ?? "Any",
      services: local?.services ?? services.get(host) ?? [],
      exposed:
        local?.targets ?? splitFamilies([...published, ...(status?.loadBalancer?.exposedIps ?? [])]).targets,
      isPublished: local?.published ?? (endpoint === undefined ? health === "Healthy" : published.length > 0),
      answer: addresses ? splitFamilies(addresses.toSorted()).targets : undefined,
      ttlSeconds: answers[0]?.recordTTL,
      isAllDown: answers.some((each) => allDownModeOf(each) !== undefined),
      isEndpointOutdated,
      changedAt: record?.at ?? writtenAt,
      faults,
      graceUntil: gslb ? undefined : deleted?.until,
    };
  });
  return { hosts, faults };
}

/** The condition with which the cluster reports that a peer answers differently for this host. */
export function reportedDifference({ host, faults }: LocalHost): GslbFault | undefined {
  return faults.find(({ type, hosts }) => type === "AnswersAgree" && hosts.includes(host));
}

function lastWriteOf({ metadata }: DnsEndpoint): number | undefined {
  const entries = (metadata.managedFields ?? []) as readonly { readonly time?: string }[];
  const times = entries.map(({ time = "" }) => Date.parse(time)).filter(Number.isFinite);
  return times.length === 0 ? undefined : Math.max(...times);
}

function byHost<T>(entries: readonly (readonly [string, T])[]): ReadonlyMap<string, T> {
  return new Map(entries.map(([host, value]) => [canonicalName(host), value]));
}

/** Without a readable Gslb, only a healthy host can be recognized: by its `localtargets-` records. */
function healthOf(reported: string | undefined, published: readonly string[]): HostHealth | undefined {
  if (reported === undefined) return published.length > 0 ? "Healthy" : undefined;
  return reported === "Healthy" || reported === "NotFound" ? reported : "Unhealthy";
}

function graceFault(
  { key, deletedAt, until }: NonNullable<ReturnType<typeof deletedGslbIn>>,
  hosts: readonly string[],
): GslbFault {
  const message = `it was deleted, and its grace period ends at ${until}`;
  return {
    gslb: key,
    type: "DeletionGrace",
    status: "True",
    reason: "DeletionGrace",
    message,
    hosts,
    since: deletedAt,
  };
}

/** Whether an operator wrote the DNSEndpoint for a Gslb, and `--cascade=orphan` then removed its owner. */
function hasLostOwner(endpoint: DnsEndpoint): boolean {
  return (
    controllerOf(endpoint) === undefined &&
    !isPeerOnlyEndpoint(endpoint) &&
    deletedGslbIn(endpoint) === undefined &&
    parseDecisions(endpoint) !== "missing"
  );
}

function orphanFault({ metadata }: DnsEndpoint, hosts: readonly string[]): GslbFault {
  return {
    gslb: objectKey(metadata),
    type: orphanReason,
    status: "True",
    reason: orphanReason,
    message: "it was deleted, but the records of its DNSEndpoint are still served regardless of health",
    hosts,
  };
}

function faultsOf({ metadata, status }: Gslb, healths: ReadonlyMap<string, string>): readonly GslbFault[] {
  const gslb = objectKey(metadata);
  const hosts = [...healths.keys()];
  const unhealthy = hosts.filter((host) => healths.get(host) !== "Healthy");
  if (status?.conditions === undefined) {
    // k8gb's CRDs have no conditions.
    const message = `no healthy backend for ${unhealthy.join(", ")}`;
    return unhealthy.length === 0
      ? []
      : [{ gslb, type: "Healthy", status: "False", reason: "Unhealthy", message, hosts: unhealthy }];
  }
  const affectedHosts = (type: string, message: string): readonly string[] => {
    if (type === "AnswersAgree") return hostsIn(message, hosts);
    const named =
      type === "Accepted" ? rejectedHostsIn(message).map(canonicalName) : type === "Healthy" ? unhealthy : [];
    return named.length > 0 ? named : hosts;
  };
  // The count is missing under an outdated CRD, and while an embedded Ingress is rejected.
  const refusesHosts = (reason: string): boolean =>
    status.overBudgetHosts === undefined ? reason === "OverBudget" : status.overBudgetHosts > 0;
  return status.conditions
    .filter(needsAttention)
    .map(({ type, status: value, reason, message, lastTransitionTime }) => ({
      gslb,
      since: lastTransitionTime,
      type,
      status: value,
      reason,
      message,
      hosts: affectedHosts(type, message),
      lacksHosts:
        (type === "Accepted" && refusesHosts(reason)) || (hosts.length === 0 && isCacheOmission(message)),
    }));
}
