export { startOperator } from "./operator/operator.ts";
export type { Operator, OperatorReplica } from "./operator/operator.ts";
export type { OperatorOptions } from "./operator/options.ts";
export type { ResolveHost } from "./delegation/discovery/edge-servers.ts";
export { lookUpDelegation } from "./delegation/discovery/parent-delegation.ts";
export type { DelegationLookup, ParentDelegation } from "./delegation/discovery/parent-delegation.ts";
export { lookUpAddresses } from "./references/addresses/address-cache.ts";
export { parseServerAddress } from "./config/environment-reader.ts";
export { parseOperatorConfig } from "./config/operator-config.ts";
export type { OperatorConfig, ParsedOperatorConfig } from "./config/operator-config.ts";
export { registerGslbMetrics } from "./observability/gslb-metrics.ts";
export { streamedMetrics } from "./observability/streamed-metrics.ts";
export { registerSnapshotMetrics } from "./snapshot/snapshot-metrics.ts";
export type { ProgramVersion } from "./observability/gslb-metrics.ts";
export type { BalancerReadings } from "./observability/metric-sources.ts";
export { settingDefinitions, settingKey } from "./config/setting-definitions.ts";
export type { SettingDefinition } from "./config/setting-definitions.ts";
export type { ConfigProblem, ServerAddress, SettingOrigins } from "./config/environment-reader.ts";
export type { TracingConfig } from "./config/tracing-config.ts";
export type { ConfiguredZone } from "./config/dns-zones.ts";
export { customResourceDefinitions } from "./resources/custom-resource-definitions.ts";
export { operatorPermissions } from "./resources/operator-permissions.ts";
export type { OperatorPermissions, PermissionRule } from "./resources/operator-permissions.ts";
export { dnsEndpointType, gslbType, legacyGslbType, zoneDelegationType } from "./resources/resource-types.ts";
export type { DnsEndpoint, DnsEndpointRecord } from "./resources/dns-endpoint.ts";
export type { ExplainedChallenge, ExplainedPeer, ExplainedService, Explanation } from "./decide/index.ts";
export { dnsKeysLabel } from "./keys/dns-secrets.ts";
export { peerKeyName } from "./keys/peer-key.ts";
export type { DnsKeys } from "./keys/dns-secrets.ts";
export type { SignedZonesOptions } from "./keys/signed-zones.ts";
export { viewTransferServer } from "./publish/view-transfer-server.ts";
export { drainConfigMap, drainLabel, isDrainConfigMap, parseDrain } from "./reports/drain-object.ts";
export type { DrainSpec, ParsedDrain } from "./reports/drain-object.ts";
export { failbackConfigMap, failbackLabel, localFailbacks } from "./reports/failback-object.ts";
export type { FailbackRequest } from "./protocol/cluster-report.ts";
export type { FailbackSpec, LocalFailback } from "./reports/failback-object.ts";
export { ignoredDrainText } from "./fleet/drain-events.ts";
export { localDrains } from "./fleet/local-drains.ts";
export type { DrainContext, LocalDrain } from "./fleet/local-drains.ts";
export { operatorLeaseName } from "./state/leader-lease.ts";
export { fleetStateName, parseClusterState } from "./state/cluster-state.ts";
export type {
  ClusterState,
  PeerAuthentication,
  PeerLinkState,
  RejectedWrites,
  ReplicaFault,
  ZoneState,
} from "./state/cluster-state.ts";
export type { OverBudgetObject } from "./resources/budget-reading.ts";
export { RejectedWriteTracker } from "./status/rejected-writes.ts";
export { parseDecisions } from "./status/decision-annotation.ts";
export type { Unreadable } from "./resources/stored-json.ts";
export { parseFleetState } from "./fleet/fleet-state-object.ts";
export type { StoredFleetState, StoredMembership } from "./fleet/fleet-state-object.ts";
export type { FleetReports, PeerReport } from "./reports/peer-reports.ts";
export type {
  ClusterReport,
  LegacyOutage,
  ReportedDrain,
  ReportedOutage,
} from "./protocol/cluster-report.ts";
export { FleetReader, readFleet } from "../diagnosis/reader/fleet-reader.ts";
export type {
  FleetReaderOptions,
  FleetView,
  Diagnosis,
  ReadCluster,
} from "../diagnosis/reader/fleet-reader.ts";
export type * from "../diagnosis/plan/plan-model.ts";
export type { ClusterSource, ReaderRuntime } from "../diagnosis/reader/cluster-watch.ts";
export type { Denial } from "../diagnosis/reader/collection.ts";
export type { OperatorLiveness } from "../diagnosis/reader/lease-monitor.ts";
export { defaultOperatorNamespace, findOperatorNamespaces } from "../diagnosis/reader/operator-namespace.ts";
export type { OperatorSearch } from "../diagnosis/reader/operator-namespace.ts";
export type { Gslb } from "./resources/gslb.ts";
export type { ZoneDelegation } from "./resources/zone-delegation.ts";
