import { hasTargets, noTargets, type FamilyTargets } from "../names/address-family.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { minReadyAnnotation } from "../resources/gslb-annotations.ts";
import { decideHost } from "./decide-host.ts";
import type { GslbPolicy } from "./gslb-policy.ts";
import type { BackendState, GslbSnapshot, Server } from "./gslb-snapshot.ts";
import { planCheck, withFailureLabels, withoutFailing } from "./health/health-check-plan.ts";
import { checkText, type HealthCheck } from "./health/health-check-settings.ts";
import {
  hostHealth,
  requiredEndpoints,
  type BackendHealth,
  type HostHealth,
  type MinReady,
} from "./health/health.ts";
import type { HostPlan } from "./host-plan.ts";
import {
  decidedRecords,
  haveTargets,
  heldRecords,
  inWrittenOrder,
  localTargetsRecords,
  withoutWithdrawnTargets,
  type StoredHost,
} from "./host-records.ts";
import { expiresAt, viewAt } from "./peer-view.ts";
import { steadyTraffic } from "./traffic/traffic-state.ts";

export interface HostContext {
  readonly snapshot: GslbSnapshot;
  readonly policy: GslbPolicy | undefined;
  readonly healthCheck: HealthCheck | undefined;
  readonly zone: string;
  readonly exposed: FamilyTargets;
  readonly stored: (host: string) => StoredHost;
  readonly backend: GslbSnapshot["backend"];
  readonly isGone: boolean;
  /** The host's previous plan. */
  readonly before: HostPlan | undefined;
}

/** The part of a host's plan that does not depend on other clusters. */
type LocalHost = Omit<HostPlan, "published" | "views" | "deferrals" | "standing" | "decision" | "held">;

/** The part of a snapshot that changes when a peer fails or a cluster is drained. */
export type AnswerInputs = Pick<GslbSnapshot, "geoTag" | "views" | "fleet" | "hostState" | "now">;

interface AnswerContext {
  readonly snapshot: AnswerInputs;
  readonly policy: GslbPolicy | undefined;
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
  const { snapshot, policy, healthCheck, zone, exposed } = context;
  const { host, outage, unverifiable } = server;
  const services = server.services.map((service) => ({
    ...service,
    ...withMinimum(context.backend(service), policy?.minReady),
  }));
  const states: BackendHealth[] = services.map(({ state }) => state);
  if (server.isServedWithoutService === true) states.push("healthy");
  let health: HostHealth = hostHealth(policy?.healthPolicy ?? "Any", states);
  if (outage !== undefined) health = "Unhealthy";
  if (context.isGone) health = "NotFound";
  const stored = context.stored(host);
  const check =
    healthCheck === undefined || context.isGone
      ? undefined
      : planCheck(healthCheck, { host, exposed, stored: stored.answers, verdicts: snapshot.checks });
  const usable = withoutFailing(exposed, check);
  // Most clients have no IPv6, so IPv6 addresses alone must not keep a dual-stack cluster in use.
  const family = exposed.A.length > 0 ? "A" : "AAAA";
  const failsCheck = health === "Healthy" && exposed[family].length > 0 && usable[family].length === 0;
  if (failsCheck) health = "Unhealthy";
  const local: LocalHost = {
    host,
    zone,
    health,
    services,
    exposed,
    ...(outage && { outage }),
    ...(unverifiable && { unverifiable }),
    ...(check && { check }),
    ...(failsCheck && { failsCheck }),
    ...(context.isGone && { isGone: true }),
  };
  const cause = unhealthyCause(local, context);
  return answerHost(cause === undefined ? local : { ...local, cause }, {
    snapshot,
    policy,
    stored,
    before: context.before,
  });
}

/** Plans a host's records from its local state, which is known, and the state of the fleet. */
export function answerHost(local: LocalHost, context: AnswerContext): PlannedHost {
  const { snapshot, policy, stored, before } = context;
  const { host, zone, health, cause } = local;
  const usable = withoutFailing(local.exposed, local.check);
  const published = health === "Healthy" ? usable : noTargets;
  const threshold = policy?.splitBrainThresholdSeconds ?? 0;
  const views = snapshot.views(host).map((view) => viewAt(view, threshold, snapshot.now));
  const held = heldRecords(stored, published);
  if (policy === undefined) {
    // Without a valid strategy, keep serving the previous answer, minus the targets that are down.
    const ttlSeconds = stored.answers[0]?.recordTTL ?? 0;
    const own = stored.answers.length > 0 ? localTargetsRecords({ host, zone }, ttlSeconds, published) : [];
    const alive = withoutWithdrawnTargets(held, { published, views });
    return {
      plan: { ...local, published, views, held: true },
      records: withFailureLabels(inWrittenOrder([...own, ...alive]), local),
      expiries: [],
    };
  }

  const { labels, deadlines, ...decided } = decideHost({
    host,
    policy,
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
    state: snapshot.hostState?.(host),
    stored: stored.answers,
    now: snapshot.now,
  });
  const { decision } = decided;
  const expiries = [...views.flatMap((view) => expiresAt(view, threshold) ?? []), ...deadlines];
  // Serve a non-empty stored answer until every peer has been queried, so that a restart does not cause a failover.
  // A new host's first answers are not worth keeping, because they were planned without some peers too.
  const wasProvisional = before !== undefined && !before.held && hasUnknown(before.views);
  const isHeld = hasUnknown(views) && haveTargets(held) && !wasProvisional;
  const records = isHeld
    ? inWrittenOrder([...localTargetsRecords({ host, zone }, policy.ttlSeconds, published), ...held])
    : decidedRecords(host, policy, { published, decision, zone, labels });
  return {
    plan: { ...local, ...decided, held: isHeld, published },
    records: withFailureLabels(records, local),
    expiries,
  };
}

function hasUnknown(views: HostPlan["views"]): boolean {
  return views.some(({ state }) => state === "unknown");
}

/** Why a host is unhealthy, unless the cause is simply that it has no healthy backend. */
function unhealthyCause(
  { health, services, exposed, outage, unverifiable, check, failsCheck }: LocalHost,
  { isGone }: HostContext,
): string | undefined {
  if (health === "Healthy") return undefined;
  if (failsCheck === true && check !== undefined)
    return `every ${hasTargets(withoutFailing(exposed, check)) ? "IPv4 " : ""}address fails the ${checkText(check.settings)}`;
  if (isGone) return "the referenced object does not exist";
  if (outage !== undefined) return "its Gateway, proxy or load balancer is unavailable";
  if (services.some((service) => service.requiredEndpoints !== undefined))
    return `fewer endpoints are ready than ${minReadyAnnotation} requires`;
  if (services.some(({ state }) => state === "healthy"))
    return "serviceHealthPolicy is All and only some backends are healthy";
  return unverifiable && "no backend is known to be healthy and some cannot be checked";
}

function withMinimum(backend: BackendState, minReady: MinReady | undefined): BackendState {
  const { state, readyEndpoints, unreadyEndpoints = 0 } = backend;
  if (minReady === undefined || state !== "healthy") return backend;
  const required = requiredEndpoints(minReady, readyEndpoints + unreadyEndpoints);
  return readyEndpoints >= required
    ? backend
    : { ...backend, state: "unhealthy", requiredEndpoints: required };
}
