import type { FamilyTargets } from "../names/address-family.ts";
import type { Safeguards } from "../policy/strategy-type.ts";
import type { HostStanding } from "./decide-host.ts";
import type { BackendState, ServiceRef } from "./gslb-snapshot.ts";
import type { HostCheck } from "./health/health-check-plan.ts";
import type { HostHealth } from "./health/health.ts";
import type { PeerView } from "./peer-view.ts";
import type { Decision, Deferral } from "./decision.ts";

/** The inputs and the decision behind one host's records. */
export interface HostPlan {
  readonly host: string;
  readonly zone: string;
  readonly health: HostHealth;
  readonly services: readonly (ServiceRef & BackendState)[];
  /** Why no request reaches the Services. */
  readonly outage?: string;
  /** Descriptions of backends whose health cannot be checked. */
  readonly unverifiable?: readonly string[];
  /** The addresses of this cluster, whether it is healthy or not. */
  readonly exposed: FamilyTargets;
  /** The addresses that are not in `exposed` because the address filter rejects them. */
  readonly filteredOut?: readonly string[];
  /** Why the host's fallback name is not used. */
  readonly aliasProblem?: string;
  /** Set if the spec is invalid, so that there is no policy to read them from. */
  readonly safeguards?: Safeguards;
  /** The active check of `exposed`, if the Gslb has one. */
  readonly check?: HostCheck;
  /** True if the host is unhealthy only because every probed address, or every IPv4 one, fails the check. */
  readonly failsCheck?: boolean;
  /** The same for the probes of the outside observers. */
  readonly failsOutside?: boolean;
  /** True if the referenced object does not exist, so that `exposed` is only what it last had. */
  readonly isGone?: boolean;
  /** The addresses that this cluster publishes as `localtargets-<host>`. */
  readonly published: FamilyTargets;
  /** The peer views, with this Gslb's split-brain threshold applied. */
  readonly views: readonly PeerView[];
  /** See `LocalTargets.cause`. */
  readonly cause?: string;
  /** See `HostDecision.deferrals`. */
  readonly deferrals?: readonly Deferral[];
  /** Absent if the spec is invalid, unless the host has internal answers. */
  readonly standing?: HostStanding;
  /** Absent if the spec is invalid. */
  readonly decision?: Decision;
  /** True if the stored answer is served instead of the decision. */
  readonly held: boolean;
}

/** A host of a Gslb that was rejected. */
export interface RefusedHost {
  readonly host: string;
  readonly reason: "HostInvalid" | "HostOutsideZones" | "HostConflict" | "TooManyRecords";
  readonly message: string;
}

/** Whether a host is unhealthy only because some backends cannot be checked. */
export function isBlockedByUnverifiable(
  plan: Pick<HostPlan, "health" | "services" | "unverifiable" | "outage" | "failsCheck" | "failsOutside">,
): boolean {
  const { health, services, unverifiable, outage, failsCheck = false, failsOutside = false } = plan;
  if (
    unverifiable === undefined ||
    health === "Healthy" ||
    outage !== undefined ||
    failsCheck ||
    failsOutside
  )
    return false;
  return services.every(({ state, isUnverifiable = false }) => isUnverifiable || state === "healthy");
}
