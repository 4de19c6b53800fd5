import { ownField, type Condition } from "@meridian/kube";
import { splitFamilies, type FamilyTargets } from "../names/address-family.ts";
import { canonicalName } from "../names/dns-name.ts";
import { addressTest } from "../policy/address-filter.ts";
import { AnnotationReader } from "../policy/annotation-reader.ts";
import type { InheritedSettings } from "../policy/policy-setting.ts";
import { settingsOf } from "../policy/published-policy.ts";
import { isLocalTargetsName } from "../protocol/local-targets-name.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import type { GslbServer, GslbStatus } from "../resources/gslb.ts";
import { hostServicesMax, lastAddresses } from "../resources/status-limits.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import { usabilityTest, type AddressTest } from "./address-preference.ts";
import { admitHosts } from "./admit-hosts.ts";
import { storedSettings } from "./answer-labels.ts";
import { answeredPicks, weightsOf } from "./answer-shares.ts";
import { withAliases, withConditions, type ConditionOutcome } from "./conditions/condition-types.ts";
import { gslbConditions, missingGslbGraceEnd } from "./conditions/gslb-conditions.ts";
import { policyDifference, type PolicyDifference } from "./conditions/policies-agree.ts";
import { annotatedSettings, parseGslbPolicy, type ParsedPolicy } from "./gslb-policy.ts";
import type { BackendState, EndpointProblem, ExposedOutcome, GslbSnapshot, Server } from "./gslb-snapshot.ts";
import { readHealthCheck } from "./health/health-check-settings.ts";
import { healthHistory } from "./health/health-labels.ts";
import type { HostPlan } from "./host-plan.ts";
import { allDownModeOf, storedHosts, type StoredHost } from "./host-records.ts";
import { nextOutageReportAt, peerHasGslb } from "./peer-view.ts";
import { answerHost, planHost, type AnswerInputs } from "./plan-host.ts";
import { SharedValues } from "./shared-values.ts";
import { overwriteProblem } from "./static-records.ts";
import { answeredClusters } from "./strategy.ts";

/** The desired records and status of a Gslb, with the decisions behind them. */
export interface GslbPlan {
  /** All records of the DNSEndpoint. `undefined` if none is needed, or the Gslb may not write it. */
  readonly records: readonly DnsEndpointRecord[] | undefined;
  readonly status: GslbStatus;
  /** Milliseconds until the Gslb must be planned again, because a peer's targets, a drain or a delay expire. */
  readonly afterMs?: number;
  readonly policy: ParsedPolicy;
  /** One per accepted host. */
  readonly hosts: readonly HostPlan[];
  /** Why the DNS server does not serve some of `records`, by canonical name. */
  readonly recordRefusals?: ReadonlyMap<string, string>;
  /** Set while peers publish another policy for a host. */
  readonly policyDifference?: PolicyDifference;
}

/** Other writers' conditions are kept up to this number. Each is compared with all others, and can be a metric series. */
const keptConditionsMax = 100;

/**
 * Plans a Gslb's records and status from a snapshot. It is pure and does not throw: problems with the object become
 * conditions, and whatever can still be served is served.
 *
 * @param before the Gslb's previous plan, from which grace periods continue
 */
export function planGslb(snapshot: GslbSnapshot, before?: GslbPlan): GslbPlan {
  return finish(planInSteps(snapshot, before, {}));
}

export interface PlanOptions {
  /** Called in the step that plans a host. */
  readonly onHost?: (host: HostPlan, policy: ParsedPolicy) => void;
  /** Default: only the hosts of this plan share values. */
  readonly shared?: SharedValues;
}

/** Like `planGslb`, with a step per host. Each host is planned from the state that the snapshot shows during its step. */
export function* planInSteps(
  snapshot: GslbSnapshot,
  before: GslbPlan | undefined,
  { onHost, shared = new SharedValues() }: PlanOptions,
): Steps<GslbPlan> {
  const { gslb, reference, now } = snapshot;
  const inherited = inheritedSettings(snapshot);
  const policy = parseGslbPolicy(gslb, snapshot.geoTags, inherited);
  const settings =
    policy.policy === undefined ? annotatedSettings(gslb, inherited) : settingsOf(policy.policy);
  const servers = reference.kind === "resolved" ? reference.servers : lastServers(snapshot);
  const stored = storedHosts(snapshot.stored ?? []);
  yield;
  const passesFilter = settings.addressFilter && addressTest(settings.addressFilter);
  const addresses = addressesByHost(snapshot, stored);
  const { accepted, refused } = yield* admitHosts(servers, snapshot, { addresses, passesFilter });

  const isGone = reference.kind === "failed" && reference.gone;
  const backend = memoizedBackends(snapshot);
  // The check does not depend on the spec, so an invalid spec does not bring a failing address back.
  const healthCheck =
    policy.policy?.healthCheck ?? readHealthCheck(new AnnotationReader(gslb.metadata.annotations));
  const previous = new Map(before?.hosts.map((host) => [host.host, host]));
  const hosts: HostPlan[] = [];
  const records: DnsEndpointRecord[] = [];
  const hostExpiries = new Set<number | undefined>();
  for (const { server, zone, exposed } of accepted) {
    const host = planHost(server, {
      snapshot,
      policy: policy.policy,
      healthCheck,
      settings,
      passesFilter,
      zone,
      exposed,
      stored,
      backend,
      shared,
      isGone,
      before: previous.get(server.host),
    });
    hosts.push(host.plan);
    records.push(...host.records);
    for (const at of host.expiries) hostExpiries.add(at);
    hostExpiries.add(nextOutageReportAt(host.plan.views, now));
    onHost?.(host.plan, policy);
    yield;
  }

  const { written, endpointProblem } = endpointWrite(snapshot, records, policy);
  const exposed = [...new Set(hosts.map(({ host }) => exposedOf(snapshot, host)))];
  if (exposed.length === 0) exposed.push(snapshot.exposed);
  const difference = yield* policyDifference(policy.policy, hosts, {
    before: before?.policyDifference,
    now,
    fleet: snapshot.fleet,
  });
  yield;
  const conditions = yield* gslbConditions({
    snapshot,
    exposed,
    policy,
    hosts,
    refused,
    records: written,
    endpointProblem,
    hostCount: servers.length,
    policyDifference: difference,
  });
  const kept = keptConditions(snapshot, { policy, hosts }, conditions);
  yield;
  const healthy = written === undefined ? {} : yield* healthyRecords(written, snapshot);
  const answeredFrom = written && (yield* answeringClusters(hosts, snapshot, policy));
  const { serviceHealth, servers: statusServers } = yield* hostStatuses(hosts, snapshot, shared);
  const proxies = reference.kind === "resolved" ? reference.proxies : gslb.status?.proxies;
  const status: GslbStatus = {
    geoTag: snapshot.geoTag,
    healthyRecords: healthy,
    serviceHealth,
    hosts: hosts.map((host) => host.host).join(", "),
    ...(answeredFrom && { answeredFrom }),
    ...(reference.overBudgetHosts !== undefined && { overBudgetHosts: reference.overBudgetHosts }),
    loadBalancer: { exposedIps: exposedIps(snapshot, hosts) },
    servers: statusServers,
    ...(proxies && { proxies }),
    ...(snapshot.gateways && { gateways: snapshot.gateways }),
    conditions: withAliases(
      withConditions(kept, conditions, {
        generation: gslb.metadata.generation,
        now,
      }),
    ).map((condition) => shared.of(condition)),
    ...(gslb.metadata.generation === undefined ? {} : { observedGeneration: gslb.metadata.generation }),
  };
  yield;
  const expiries = [
    ...hostExpiries,
    ...exposed.map((each) => each.kept && now + each.kept.forMs),
    missingGslbGraceEnd(hosts, snapshot),
    difference !== undefined && difference.reportAt > now ? difference.reportAt : undefined,
  ].filter((at) => at !== undefined);
  const refusals = (snapshot.recordRefusals ?? []).map(({ name, message }) => [name, message] as const);
  return {
    records: written,
    status,
    ...(expiries.length === 0 ? {} : { afterMs: Math.max(1, Math.min(...expiries) - now) }),
    policy,
    hosts,
    ...(refusals.length > 0 && { recordRefusals: new Map(refusals) }),
    ...(difference && { policyDifference: difference }),
  };
}

/** The records to write and serve, if there are any and the DNSEndpoint is free for them. */
function endpointWrite(
  { gslb, stored, endpointProblem, staticRecords = [] }: GslbSnapshot,
  records: readonly DnsEndpointRecord[],
  { policy }: ParsedPolicy,
): { readonly written?: readonly DnsEndpointRecord[]; readonly endpointProblem?: EndpointProblem } {
  if (endpointProblem !== undefined) return { endpointProblem };
  if (records.length === 0 && stored === undefined) return {};
  // Static records stay until the Gslb has a valid spec and records to replace them with.
  if (staticRecords.length > 0 && (records.length === 0 || policy === undefined)) return {};
  const message = overwriteProblem(gslb, staticRecords, records);
  return message === undefined
    ? { written: records }
    : { endpointProblem: { reason: "DNSEndpointNotOwned", message } };
}

/**
 * The records that `planGslb` would return if only the fleet had changed since a plan. It needs no Kubernetes objects and
 * builds no status, which makes it several times cheaper.
 */
export function* replanRecords(
  { hosts, policy: parsed }: GslbPlan,
  { current, snapshot }: { readonly current: readonly DnsEndpointRecord[]; readonly snapshot: AnswerInputs },
  { onHost, shared = new SharedValues() }: PlanOptions,
): Steps<readonly DnsEndpointRecord[]> {
  const { policy } = parsed;
  const stored = storedHosts(current);
  const records: DnsEndpointRecord[] = [];
  for (const before of hosts) {
    const host = answerHost(before, { snapshot, policy, shared, stored: stored(before.host), before });
    records.push(...host.records);
    onHost?.(host.plan, parsed);
    yield;
  }
  return records;
}

/** Why a Gslb's reference is too complex, if it is. */
export function complexityProblem(plan: GslbPlan | undefined): string | undefined {
  return plan?.status.conditions?.find(
    ({ type, reason }) => type === "ResolvedRefs" && reason === "TooComplex",
  )?.message;
}

/**
 * Drops obsolete conditions: `GeoReady` once the strategy is not `geoip`, `PeersCarry` once all peers have answered and
 * none reports its hosts, `Diverted` once no answer is diverted, and `HealthChecksPassing` once there is no check.
 */
function keptConditions(
  { gslb }: GslbSnapshot,
  { policy: { policy }, hosts }: { readonly policy: ParsedPolicy; readonly hosts: readonly HostPlan[] },
  outcomes: readonly ConditionOutcome[],
): readonly Condition[] | undefined {
  const hasGeo = policy === undefined || policy.strategy.type === "geoip";
  const mayReport = hosts.some(({ views }) =>
    views.some(
      (view) => peerHasGslb(view) !== undefined || (view.state !== "fresh" && view.state !== "empty"),
    ),
  );
  const ownTypes = new Set<string>(outcomes.map(({ type }) => type));
  const isKept = new Map([
    ["GeoReady", hasGeo],
    ["PeersCarry", mayReport],
    ["HealthChecksPassing", ownTypes.has("HealthChecksPassing")],
    [
      "Diverted",
      ownTypes.has("Diverted") || hosts.some(({ held, decision }) => held && decision !== undefined),
    ],
  ]);
  return gslb.status?.conditions?.filter(
    ({ type }, index) => isKept.get(type) ?? (index < keptConditionsMax || ownTypes.has(type)),
  );
}

function* hostStatuses(
  hosts: readonly HostPlan[],
  { reference }: GslbSnapshot,
  shared: SharedValues,
): Steps<Required<Pick<GslbStatus, "serviceHealth" | "servers">>> {
  const servers: GslbServer[] = [];
  for (const { host, services, outage } of hosts) {
    // Omit the Services unless `status.proxies` shows this outage, or the host would be published once the reference fails.
    const isCutOff =
      outage !== undefined && reference.kind === "resolved" && reference.downByProxy?.has(host) !== true;
    const reachable = services.filter(({ isRefused = false }) => !isRefused && !isCutOff);
    servers.push({
      host,
      services: shared.of(reachable.map(({ name, namespace }) => ({ name, namespace }))),
    });
    yield;
  }
  return { servers, serviceHealth: Object.fromEntries(hosts.map(({ host, health }) => [host, health])) };
}

/** While an answer is held, the previous value stays, so that a restart writes no status. */
function* answeringClusters(
  hosts: readonly HostPlan[],
  { gslb }: GslbSnapshot,
  { policy }: ParsedPolicy,
): Steps<string | undefined> {
  if (hosts.some(({ held }) => held)) return gslb.status?.answeredFrom;
  const geoTags = new Set<string>();
  for (const { decision } of hosts) {
    const picks = answeredPicks(answeredClusters(decision!), weightsOf({ policy, decision }));
    for (const geoTag of picks.keys()) geoTags.add(geoTag);
    yield;
  }
  return [...geoTags].sort().join(", ");
}

/** After a failed lookup the hosts stay claimed as they last were, so that peers can still serve them. */
function lastServers({ gslb, reference }: GslbSnapshot): readonly Server[] {
  // Tenants may be able to write the status. Each repeat of a host would copy the stored records of all the others.
  const seen = new Set([""]);
  return (gslb.status?.servers ?? []).flatMap(({ host = "", services = [] }) => {
    if (seen.has(canonicalName(host))) return [];
    seen.add(canonicalName(host));
    const wasHealthy = gslb.status?.serviceHealth[host] === "Healthy";
    return [
      {
        host,
        services: services.slice(0, hostServicesMax),
        isServedWithoutService: wasHealthy && services.length === 0,
        // Skip hosts without Services: once unhealthy, they could not recover.
        ...(services.length > 0 && reference.kind === "failed" && reference.proxyHealth?.(host)),
      },
    ];
  });
}

function exposedOf({ exposed }: GslbSnapshot, host: string): ExposedOutcome {
  return exposed.hosts?.get(host) ?? exposed;
}

function inheritedSettings({ stored, addressFilter }: GslbSnapshot): InheritedSettings {
  return { ...storedSettings(stored), defaultAddressFilter: addressFilter };
}

/** Tests whether a plan for this snapshot could serve an address. */
export function usableAddresses(snapshot: GslbSnapshot): AddressTest {
  const { gslb, reference } = snapshot;
  const { addressFilter } = annotatedSettings(gslb, inheritedSettings(snapshot));
  const servers = reference.kind === "resolved" ? reference.servers : lastServers(snapshot);
  return usabilityTest(servers, addressFilter && addressTest(addressFilter));
}

/** This cluster's addresses for each host. `status.loadBalancer` holds the last known ones only while all hosts share them. */
function addressesByHost(
  snapshot: GslbSnapshot,
  stored: (host: string) => StoredHost,
): (host: string) => FamilyTargets {
  const shared = sharedAddresses(snapshot);
  return (host) => {
    const own = snapshot.exposed.hosts?.get(host);
    if (own === undefined) return shared;
    const { failures, outsideFailures } = healthHistory(stored(host));
    return exposedOrLast(own, [...stored(host).published, ...failures.keys(), ...outsideFailures]);
  };
}

function sharedAddresses({ gslb, exposed }: GslbSnapshot): FamilyTargets {
  return exposedOrLast(exposed, lastAddresses(gslb.status));
}

/** Falls back to the last known addresses if the current ones, or those of one family, are unknown. */
function exposedOrLast(
  { targets, unknownFamily }: ExposedOutcome,
  lastKnown: readonly string[],
): FamilyTargets {
  if (targets !== undefined && unknownFamily === undefined) return targets;
  const last = splitFamilies(lastKnown).targets;
  if (targets === undefined || unknownFamily === undefined) return last;
  return { ...targets, [unknownFamily]: [...new Set([...targets[unknownFamily], ...last[unknownFamily]])] };
}

function exposedIps(snapshot: GslbSnapshot, hosts: readonly HostPlan[]): readonly string[] {
  const all =
    snapshot.exposed.hosts === undefined ? [sharedAddresses(snapshot)] : hosts.map(({ exposed }) => exposed);
  return [...new Set([...all.flatMap(({ A }) => A), ...all.flatMap(({ AAAA }) => AAAA)])];
}

/** Memoizes Service health. Many hosts may share a Service, and each check scans all its endpoints. */
function memoizedBackends({ backend }: GslbSnapshot): GslbSnapshot["backend"] {
  const known = new Map<string, BackendState>();
  return (service) => {
    if (service.isRefused === true) return { state: "notFound", readyEndpoints: 0 };
    const key = `${service.namespace}/${service.name} ${service.ports?.join()}`;
    const state = known.get(key) ?? backend(service);
    known.set(key, state);
    return state;
  };
}

function* healthyRecords(
  records: readonly DnsEndpointRecord[],
  { recordRefusals = [] }: GslbSnapshot,
): Steps<Record<string, readonly string[]>> {
  const refused = new Set(recordRefusals.map(({ name }) => name));
  const healthy: Record<string, readonly string[]> = {};
  const isIpv6 = ({ recordType }: DnsEndpointRecord): boolean => recordType === "AAAA";
  for (const record of [...records.filter((each) => !isIpv6(each)), ...records.filter(isIpv6)]) {
    const name = record.dnsName ?? "";
    const targets = allDownModeOf(record) === undefined ? (record.targets ?? []) : [];
    if (targets.length > 0 && !isLocalTargetsName(name) && !refused.has(canonicalName(name)))
      healthy[name] = ownField(healthy, name)?.concat(targets) ?? targets;
    yield;
  }
  return healthy;
}
