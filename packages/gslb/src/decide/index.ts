export { answeredTargets, decide } from "./strategy.ts";
export { decisionOf } from "./decision-record.ts";
export type { DecisionRecord, LocalRecord } from "./decision-record.ts";
export type { Drain, FleetState, TrafficState } from "./traffic/traffic-state.ts";
export type { TrafficSettings } from "./gslb-policy.ts";
export type { WhenAllDown } from "../policy/when-all-down.ts";
export type {
  DecideInput,
  Decision,
  Deferral,
  DeferralRule,
  Fallback,
  LocalTargets,
  Reason,
  ReasonRule,
} from "./decision.ts";
export type { Strategy } from "../policy/strategy-type.ts";
export { addressFamilies, familyOf, hasTargets, noTargets, splitFamilies } from "../names/address-family.ts";
export type { AddressFamily, FamilyTargets } from "../names/address-family.ts";
export {
  afterAnswer,
  expiresAt,
  rememberedView,
  sameView,
  unknownView,
  usableTargets,
  viewAt,
} from "./peer-view.ts";
export type {
  PeerAnswer,
  PersistedPeerView,
  /** @deprecated Use `PersistedPeerView`. */
  PersistedPeerView as PeerMemoryEntry,
  PeerState,
  PeerView,
} from "./peer-view.ts";
export { hostHealth, readyEndpoints } from "./health/health.ts";
export type { BackendHealth, HostHealth, MinReady, SliceEndpoints } from "./health/health.ts";
export type { ServiceHealthPolicy } from "../resources/gslb.ts";
export type { CheckedAddress, CheckVerdicts, HostCheck } from "./health/health-check-plan.ts";
export type { HealthCheck } from "./health/health-check-settings.ts";
export type { CheckFailure, CheckVerdict } from "./health/health-check-state.ts";
export type { ExplainedPeer, ExplainedService, Explanation } from "./explanation.ts";
export type { ExplainedChallenge } from "./acme-challenge.ts";
export { canonicalName, hostNameProblem, isInZone, zoneOf } from "../names/dns-name.ts";
export { isGeoTag, isSameTag } from "../names/geo-tag.ts";
export { balancedHostProblem, isLocalTargetsName, localTargetsName } from "../protocol/local-targets-name.ts";
export { publishedName } from "../protocol/published-host.ts";
export {
  defaultNameServerPrefix,
  geoTagOfNameServer,
  localTargetsZone,
  nameServerName,
  nameServerProblem,
  zoneObjectName,
  zoneOfLocalTargetsZone,
} from "../names/zone-names.ts";
export type { ZonePair } from "../names/zone-names.ts";
export { parseGslbPolicy, policyWarnings } from "./gslb-policy.ts";
export type { GslbPolicy, ParsedPolicy, PolicyProblem } from "./gslb-policy.ts";
export { weightGroups, weightLabels } from "./weight-labels.ts";
export type { WeightGroup } from "./weight-labels.ts";
export { decidedRecords, heldRecords, storedHosts } from "./host-records.ts";
export type { StoredHost } from "./host-records.ts";
export { planGslb } from "./plan-gslb.ts";
export type { GslbPlan } from "./plan-gslb.ts";
export type { HostPlan, RefusedHost } from "./host-plan.ts";
export type {
  BackendState,
  ExposedOutcome,
  GslbSnapshot,
  ReferenceFailure,
  ReferenceOutcome,
  Server,
  ServiceRef,
} from "./gslb-snapshot.ts";
export type { ConditionOutcome } from "./conditions/condition-types.ts";
export type { GslbConditionType } from "../resources/gslb.ts";
