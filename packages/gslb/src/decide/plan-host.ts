import { objectKey } from "@meridian/kube";
import {
  addressesOf,
  filterTargets,
  hasTargets,
  isPrivateAddress,
  noTargets,
  publicTargets,
  withoutAddresses,
  type FamilyTargets,
} from "../names/address-family.ts";
import { canonicalName } from "../names/dns-name.ts";
import { internalAnswersAnnotation } from "../policy/internal-answers.ts";
import { isEligible } from "../policy/only-clusters.ts";
import type { TableFields } from "../policy/policy-table.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { minReadyAnnotation } from "../resources/gslb-annotations.ts";
import { truncatedList } from "../text/phrases.ts";
import { decideHost, type HostFacts } from "./decide-host.ts";
import { peerWithLiveGslb } from "./deletion-grace.ts";
import { fallbackNameProblem, withoutAlias } from "./fallback-name.ts";
import type { GslbPolicy } from "./gslb-policy.ts";
import type { GslbSnapshot, Server, ServiceRef } from "./gslb-snapshot.ts";
import { failsEverywhere, planCheck, withoutFailing, type HostCheck } from "./health/health-check-plan.ts";
import { checkText, type HealthCheck } from "./health/health-check-settings.ts";
import type { HealthHistory } from "./health/health-history.ts";
import { healthHistory, withHealthLabels } from "./health/health-labels.ts";
import { hostHealth, type BackendHealth, type HostHealth } from "./health/health.ts";
import { withMinimum } from "./health/min-ready.ts";
import { isWithdrawnEverywhere, withOutsideVerdicts } from "./health/outside-verdicts.ts";
import type { HostPlan } from "./host-plan.ts";
import {
  decidedRecords,
  haveTargets,
  heldRecords,
  inWrittenOrder,
  localTargetsRecords,
  withoutWithdrawnTargets,
  withSharedParts,
  type StoredHost,
} from "./host-records.ts";
import { expiresAt, viewAt } from "./peer-view.ts";
import { publishable, withSafeguards } from "./safeguards.ts";
import type { SharedValues } from "./shared-values.ts";
import { sealedReportText, withPrivateTargets } from "./traffic/private-targets.ts";
import { steadyTraffic } from "./traffic/traffic-state.ts";

export interface HostContext {
  readonly snapshot: GslbSnapshot;
  readonly policy: GslbPolicy | undefined;
  readonly healthCheck: HealthCheck | undefined;
  /** Read from the annotations even if the spec is invalid. */
  readonly settings: TableFields;
  readonly passesFilter: ((address: string) => boolean) | undefined;
  readonly zone: string;
  readonly exposed: FamilyTargets;
  readonly stored: (host: string) => StoredHost;
  readonly backend: GslbSnapshot["backend"];
  readonly shared: SharedValues;
  readonly isGone: boolean;
  /** The host's previous plan. */
  readonly before: HostPlan | undefined;
}

/** The part of a host's plan that does not depend on other clusters. */
type LocalHost = Omit<HostPlan, "published" | "views" | "deferrals" | "standing" | "decision" | "held">;

/** The part of a snapshot that changes when a peer fails or a cluster is drained. */
export type AnswerInputs = Pick<
  GslbSnapshot,
  "geoTag" | "views" | "fleet" | "hostState" | "cipher" | "observations" | "now"
>;

interface AnswerContext {
  readonly snapshot: AnswerInputs;
  readonly policy: GslbPolicy | undefined;
  readonly shared: SharedValues;
  readonly stored: StoredHost;
  readonly before: HostPlan | undefined;
}

export interface PlannedHost {
  readonly plan: HostPlan;
  readonly records: readonly DnsEndpointRecord[];
  /** The wall-clock times at which the plan may change without any other input changing. */
  readonly expiries: readonly number[];
}

/** Plans the records of one accepted host of a Gslb. */
export function planHost(server: Server, context: HostContext): PlannedHost {
  const { snapshot, policy, healthCheck, zone, shared } = context;
  const { host, outage, unverifiable, downAddresses = {} } = server;
  const { exposed, filteredOut, emptyCause } = chosenAddresses(
    withoutAddresses(context.exposed, Object.keys(downAddresses)),
    context,
  );
  const aliasProblem =
    fallbackNameProblem(policy, { host, zone }) ??
    snapshot.aliasRefusals?.find(({ name }) => name === canonicalName(host))?.message;
  const stored = context.stored(host);
  const history = healthHistory(stored);
  const services = shared.of(server.services.map((service) => planService(service, history, context)));
  const states: BackendHealth[] = services.map(({ state }) => state);
  if (server.isServedWithoutService === true) states.push("healthy");
  let health: HostHealth = hostHealth(policy?.healthPolicy ?? "Any", states);
  if (outage !== undefined) health = "Unhealthy";
  const livePeer = peerWithLiveGslb({ host, zone }, context.settings, snapshot);
  const isGone = context.isGone || livePeer !== undefined;
  if (isGone) health = "NotFound";
  const check =
    healthCheck === undefined || context.isGone
      ? undefined
      : planCheck(healthCheck, {
          host,
          exposed,
          history,
          verdicts: snapshot.checks,
          probes: snapshot.probes,
        });
  const failsCheck = health === "Healthy" && check !== undefined && failsEverywhere(check);
  if (failsCheck) health = "Unhealthy";
  const local: LocalHost = {
    host,
    zone,
    health,
    services,
    exposed,
    ...(filteredOut.length > 0 && { filteredOut }),
    ...(aliasProblem && { aliasProblem }),
    ...(policy === undefined && { safeguards: context.settings }),
    ...(outage && { outage }),
    ...(unverifiable && { unverifiable }),
    ...(check && { check }),
    ...(failsCheck && { failsCheck }),
    ...(isGone && { isGone }),
  };
  const cause =
    livePeer === undefined
      ? health === "Healthy"
        ? emptyCause
        : unhealthyCause(local, context)
      : `its Gslb was deleted, and ${livePeer} still has one`;
  return answerHost(cause === undefined ? local : { ...local, cause }, {
    snapshot,
    policy,
    shared,
    stored,
    before: context.before,
  });
}

/** Applies the address filter. Without the peer key, a host with internal answers cannot use private addresses either. */
function chosenAddresses(
  all: FamilyTargets,
  { settings, passesFilter, snapshot }: HostContext,
): {
  readonly exposed: FamilyTargets;
  readonly filteredOut: readonly string[];
  readonly emptyCause?: string;
} {
  const passing = passesFilter === undefined ? all : filterTargets(all, passesFilter);
  const lacksKey = settings.hasInternalAnswers === true && snapshot.internalAnswersProblem === "NoPeerKey";
  const exposed = lacksKey ? publicTargets(passing) : passing;
  const filteredOut =
    passesFilter === undefined ? [] : addressesOf(all).filter((each) => !passesFilter(each));
  if (hasTargets(exposed) || !hasTargets(all)) return { exposed, filteredOut };
  const emptyCause = hasTargets(passing)
    ? `only private addresses, and ${internalAnswersAnnotation} needs the peer key to use them`
    : `no address that passes the address filter ${settings.addressFilter?.join()} (it has ${truncatedList(filteredOut, 3)})`;
  return { exposed, filteredOut, emptyCause };
}

function planService(
  { ports, ...service }: ServiceRef,
  history: HealthHistory,
  { backend, policy }: HostContext,
): HostPlan["services"][number] {
  // Under the policy All, each port must have endpoints, so the one with the fewest decides.
  const portSets = policy?.healthPolicy === "All" && ports ? ports.map((port) => [port]) : [ports];
  const state = portSets
    .map((each) => backend({ ...service, ...(each && { ports: each }) }))
    .reduce((a, b) => (b.readyEndpoints < a.readyEndpoints ? b : a));
  return { ...service, ...withMinimum(state, policy?.minReady, history.baselines.get(objectKey(service))) };
}

/** Applies the outside observers' verdicts, which depend on the other clusters. It replaces those of an earlier plan. */
function judgeFromOutside(
  planned: LocalHost,
  views: HostPlan["views"],
  { snapshot, stored }: AnswerContext,
): LocalHost {
  if (planned.check?.settings.isFromOutside !== true) return planned;
  const { failsOutside = false, cause: _cause, ...others } = planned;
  const local: LocalHost = failsOutside ? { ...others, health: "Healthy" } : planned;
  const observed = snapshot.observations?.(planned.host, planned.zone);
  const check = withOutsideVerdicts(planned.check, {
    self: snapshot.geoTag,
    observed,
    views,
    history: healthHistory(stored),
  });
  if (local.health !== "Healthy" || !isWithdrawnEverywhere(check.addresses)) return { ...local, check };
  const cause = `it fails the ${checkText(check.settings)} from outside the cluster`;
  return { ...local, check, health: "Unhealthy", failsOutside: true, cause };
}

/** Plans a host's records from its local state, which is known, and the state of the fleet. */
export function answerHost(planned: LocalHost, context: AnswerContext): PlannedHost {
  const { snapshot, policy, shared, stored, before } = context;
  const threshold = policy?.splitBrainThresholdSeconds ?? 0;
  const views = shared.of(snapshot.views(planned.host).map((view) => viewAt(view, threshold, snapshot.now)));
  const local = judgeFromOutside(planned, views, context);
  const { host, zone, health, cause } = local;
  const usable = withoutFailing(local.exposed, local.check);
  const safeguards = policy?.strategy ?? local.safeguards ?? {};
  const healthy = health === "Healthy" ? usable : noTargets;
  const published = publishable(healthy, safeguards, snapshot.geoTag);
  const unpublished = [
    ...(safeguards.hasInternalAnswers === true ? addressesOf(local.exposed).filter(isPrivateAddress) : []),
    ...(local.filteredOut ?? []),
  ];
  const held = withSafeguards(heldRecords(stored, healthy, unpublished), safeguards, { published, views });
  if (policy === undefined)
    return keepAnswer({ ...local, published, views, held: true }, { held, healthy }, context);

  const facts: HostFacts = {
    host,
    policy: local.aliasProblem === undefined ? policy : withoutAlias(policy),
    self: snapshot.geoTag,
    local: {
      healthy: health === "Healthy",
      cause,
      targets: usable,
      addresses: local.isGone === true ? noTargets : local.exposed,
      lacksBackend: health === "NotFound" || undefined,
    },
    views,
    fleet: snapshot.fleet?.(zone) ?? steadyTraffic,
    cipher: snapshot.cipher,
    state: snapshot.hostState?.(host),
    stored: stored.answers,
    now: snapshot.now,
  };
  const { labels, deadlines, ...decided } = decideHost(facts, shared);
  const { decision } = decided;
  const expiries = [...decided.views.flatMap((view) => expiresAt(view, threshold) ?? []), ...deadlines];
  // Serve a non-empty stored answer until every peer has been queried, so that a restart does not cause a failover.
  // A new host's first answers are not worth keeping, because they were planned without some peers too.
  const wasProvisional = before !== undefined && !before.held && hasUnknown(before.views);
  const isHeld = hasUnknown(views) && haveTargets(held) && !wasProvisional;
  const records = isHeld
    ? inWrittenOrder([...localTargetsRecords({ host, zone }, policy.ttlSeconds, published), ...held])
    : decidedRecords(host, policy, { published, decision, zone, labels });
  return {
    plan: { ...local, ...decided, held: isHeld, published },
    records: withSharedParts(withHealthLabels(records, local, stored), shared),
    expiries,
  };
}

/** Without a valid strategy, keeps serving the previous answer, minus the targets that are down. */
function keepAnswer(
  plan: HostPlan,
  { held, healthy }: { readonly held: readonly DnsEndpointRecord[]; readonly healthy: FamilyTargets },
  { snapshot, stored }: AnswerContext,
): PlannedHost {
  const { host, published, safeguards = {} } = plan;
  const isSealed = safeguards.hasInternalAnswers === true;
  const targets = isEligible(safeguards, snapshot.geoTag) ? healthy : noTargets;
  const views = isSealed ? withPrivateTargets(host, plan.views, snapshot.cipher) : plan.views;
  const own =
    stored.answers.length > 0 ? localTargetsRecords(plan, stored.answers[0]!.recordTTL ?? 0, published) : [];
  const alive = withoutWithdrawnTargets(held, { published: targets, views });
  const state = snapshot.hostState?.(host);
  // The private targets must follow the host's health, as the public ones do.
  const standing = isSealed && {
    state,
    reportText: sealedReportText(host, { ...state?.own, targets }, snapshot.cipher),
  };
  return {
    plan: { ...plan, ...(standing && { standing }) },
    records: withHealthLabels(inWrittenOrder([...own, ...alive]), plan, stored),
    expiries: [],
  };
}

function hasUnknown(views: HostPlan["views"]): boolean {
  return views.some(({ state }) => state === "unknown");
}

/** Why a host is unhealthy, unless the cause is simply that it has no healthy backend. */
function unhealthyCause(
  { services, outage, unverifiable, check, failsCheck }: LocalHost,
  { isGone }: HostContext,
): string | undefined {
  if (failsCheck === true && check !== undefined)
    return `every ${failingScope(check)}address fails the ${checkText(check.settings)}`;
  if (isGone) return "the referenced object does not exist";
  if (outage !== undefined) return "its Gateway, proxy or load balancer is unavailable";
  if (services.some((service) => service.requiredEndpoints !== undefined))
    return `fewer endpoints are ready than ${minReadyAnnotation} requires`;
  if (services.some(({ state }) => state === "healthy"))
    return "serviceHealthPolicy is All and only some backends are healthy";
  return unverifiable && "no backend is known to be healthy and some cannot be checked";
}

function failingScope({ addresses }: HostCheck): string {
  if (addresses.some(({ state }) => state === "notAllowed")) return "probed ";
  return addresses.every(({ state }) => state === "failing") ? "" : "IPv4 ";
}
