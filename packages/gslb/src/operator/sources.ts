import { EventRecorder } from "@meridian/controller";
import type { Endpoint, Runtime } from "@meridian/runtime";
import { LastingDifferences } from "../agreement/lasting-differences.ts";
import { BudgetLedger } from "../budget/budget-ledger.ts";
import { EndpointAdmission } from "../budget/endpoint-admission.ts";
import { staticDemandOf } from "../budget/endpoint-cost.ts";
import { CacheBudget } from "../cache/budget/cache-budget.ts";
import { ClusterCache } from "../cache/cluster-cache.ts";
import { ConfigMapWatcher, type ConfigMapWatcherOptions } from "../cache/config-map-watcher.ts";
import { graceLabel } from "../cache/grace-record.ts";
import { HealthChecks } from "../checks/health-checks.ts";
import { pollingIntervalMs } from "../config/operator-config.ts";
import { EdgeServers } from "../delegation/discovery/edge-servers.ts";
import { lookUpDelegation } from "../delegation/discovery/parent-delegation.ts";
import { ZoneMembers } from "../delegation/discovery/zone-members.ts";
import { ServedZones } from "../delegation/served-zones.ts";
import { ZoneBudget } from "../delegation/zone-budget.ts";
import { TrafficTracker } from "../fleet/traffic-tracker.ts";
import { GeoLoader } from "../geoip/geo-loader.ts";
import { GraceStore } from "../grace/grace-store.ts";
import { KeyWatcher } from "../keys/key-watcher.ts";
import { OutsideChecks } from "../outside/outside-checks.ts";
import type { PeerSession } from "../peers/peer-session.ts";
import { ConfigMapPeerViewStore } from "../peers/peer-view-store.ts";
import { PeerViews } from "../peers/peer-views.ts";
import { Peers } from "../peers/peers.ts";
import { queryText } from "../peers/query-text.ts";
import { ViewLimit } from "../peers/view-limit.ts";
import { readIndexedEndpoint } from "../publish/indexed-endpoint.ts";
import { RecordProblems } from "../publish/record-problems.ts";
import { serialsName, SerialStore } from "../publish/serial-store.ts";
import { AddressCache } from "../references/addresses/address-cache.ts";
import { dnsReplicasIn, otherReplicas, readySiblings, type DnsReplica } from "../replicas/dns-replicas.ts";
import { Leadership } from "../replicas/leadership.ts";
import {
  replicaQuery,
  replicaTextQuery,
  type QueryReplica,
  type QueryReplicaText,
} from "../replicas/query-replica.ts";
import { drainAnnotations } from "../reports/drain-move.ts";
import { drainLabel } from "../reports/drain-object.ts";
import { failbackLabel } from "../reports/failback-object.ts";
import { PeerClocks, type PeerClocksOptions } from "../reports/peer-clocks.ts";
import { PeerReports } from "../reports/peer-reports.ts";
import { trimRequest } from "../reports/request-fields.ts";
import { HostStates } from "../standing/host-states.ts";
import { RetainedAddresses } from "../standing/retained-addresses.ts";
import { StandingStore } from "../standing/standing-store.ts";
import { StandingTracker } from "../standing/standing-tracker.ts";
import { leaseCandidate } from "../state/leader-lease.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { createNetworkBudgets, type NetworkBudgets } from "./network-budgets.ts";
import type { OperatorOptions } from "./options.ts";

/** The state that controllers read. A source emits an event when it changes, and knows nothing of its consumers. */
export interface Sources {
  readonly cache: ClusterCache;
  /** `undefined` if memory is not limited. */
  readonly budget: BudgetLedger | undefined;
  readonly zoneBudget: ZoneBudget | undefined;
  readonly networkBudgets: NetworkBudgets | undefined;
  readonly endpointAdmission: EndpointAdmission | undefined;
  readonly events: EventRecorder;
  readonly leadership: Leadership;
  /** This cluster's replicas, including this one. */
  readonly replicas: () => readonly DnsReplica[];
  /** The DNS endpoints of the other replicas, ready or not. */
  readonly otherReplicas: () => readonly Endpoint[];
  /** The DNS endpoints of the other ready replicas. */
  readonly siblings: () => readonly Endpoint[];
  readonly queryReplica: QueryReplica;
  readonly queryReplicaText: QueryReplicaText;
  readonly keys: KeyWatcher;
  readonly geo: GeoLoader;
  readonly edgeServers: EdgeServers;
  readonly addresses: AddressCache;
  readonly checks: HealthChecks;
  readonly outside: OutsideChecks;
  readonly viewStore: ConfigMapPeerViewStore;
  readonly views: PeerViews;
  readonly peers: Peers;
  readonly query: PeerClocksOptions["query"];
  readonly drains: ConfigMapWatcher;
  readonly failbackWatcher: ConfigMapWatcher;
  readonly graceWatcher: ConfigMapWatcher;
  readonly graceStore: GraceStore;
  readonly clocks: PeerClocks;
  readonly standingStore: StandingStore;
  readonly hostStates: HostStates;
  readonly standings: StandingTracker;
  readonly reports: PeerReports;
  readonly fleet: TrafficTracker;
  readonly members: ZoneMembers;
  readonly servedZones: ServedZones;
  readonly recordProblems: RecordProblems;
  readonly serials: SerialStore;
  readonly serialWatcher: ConfigMapWatcher;
  readonly differences: LastingDifferences;
}

/** Creates the sources. None of them runs yet. */
export function createSources(runtime: Runtime, options: OperatorOptions, tasks: TaskScope): Sources {
  const { client, config, authority, dnsClient } = options;
  const { geoTag, peerGeoTags, nameServerPrefix, podNamespace: namespace } = config;
  const deadlineMs = config.peerDeadlineMs;
  const periodMs = pollingIntervalMs(config);

  // This cluster.
  const events = new EventRecorder(runtime, { client, component: "gslb-controller" });
  const cacheBudget =
    config.budget &&
    new CacheBudget(runtime, {
      limits: config.budget,
      exemptNamespace: namespace,
      staticDemandOf,
      events,
      geoTags: [geoTag, ...peerGeoTags],
    });
  const budget = config.budget && new BudgetLedger(runtime, config.budget);
  cacheBudget?.on("charge", (bytes, wantedBytes) => budget?.setCacheBytes(bytes, wantedBytes));
  const { deletionGraceSeconds } = config;
  const cache = new ClusterCache(runtime, { client, tasks, budget: cacheBudget, deletionGraceSeconds });
  const networkBudgets = createNetworkBudgets(runtime, { config, cache, events });
  const endpointAdmission =
    budget &&
    new EndpointAdmission({
      ledger: budget,
      events,
      decode: (key) => readIndexedEndpoint(key, cache),
      versionOf: (key) => cache.endpoints.versionOf(key),
    });
  const watchConfigMaps = (selector: ConfigMapWatcherOptions["selector"]): ConfigMapWatcher =>
    new ConfigMapWatcher(runtime, { client, namespace, selector });
  const election = config.leaderElection
    ? { client, namespace, candidate: leaseCandidate(geoTag, options.hostname) }
    : undefined;
  const leadership = new Leadership(runtime, { election });
  const graceWatcher = watchConfigMaps({ labelSelector: graceLabel });
  const graceStore = new GraceStore(runtime, {
    client,
    namespace,
    gslbs: cache.gslbs,
    watcher: graceWatcher,
    leadership,
    events,
  });
  const keys = new KeyWatcher(runtime, { client, namespace, events });
  const { openFile, lastGoodGeo: lastGood, resolveHost, transfers } = options;
  const geo = new GeoLoader(runtime, {
    config: config.geo,
    client,
    namespace,
    authority,
    openFile,
    lastGood,
  });

  // The edge DNS servers.
  const edgeServers = new EdgeServers(runtime, { servers: config.edgeDnsServers, resolveHost, periodMs });
  const servers = () => edgeServers.endpoints;
  const limit = networkBudgets?.["name-addresses"];
  const addresses = new AddressCache(runtime, { dnsClient, servers, deadlineMs, periodMs, tasks, limit });

  // The other clusters.
  const viewStore = new ConfigMapPeerViewStore(runtime, {
    client,
    namespace,
    totalBytes: config.budget?.totalBytes,
  });
  const viewLimit =
    networkBudgets &&
    new ViewLimit(networkBudgets["peer-addresses"], () => ({
      geoTags: members.geoTags,
      cipher: peers.cipher,
    }));
  const views = new PeerViews(runtime.clock, viewStore, viewLimit);
  const peers: Peers = new Peers(runtime, {
    dnsClient,
    transfers,
    views,
    tasks,
    geoTag,
    peerGeoTags,
    nameServerPrefix,
    witnesses: config.witnesses,
    deadlineMs,
    periodMs,
    heartbeatMs: config.heartbeatMs,
    restartWindowSeconds: config.restartWindowSeconds,
    followsSerial: config.notify,
    requiresAuthentication: config.peerProof === "required",
    memory: networkBudgets?.["peer-zones"],
  });
  const areDynamic = config.areGeoTagsDynamic;
  const zoneBudget =
    config.budget &&
    new ZoneBudget(runtime.log, { limits: config.budget, configured: config.zones, zones: cache.zones });
  const peersThatFit = zoneBudget && (() => zoneBudget.peersPerZoneMax);
  const members = new ZoneMembers({ geoTag, peerGeoTags, nameServerPrefix, areDynamic, peersThatFit });
  members.on("change", () => cacheBudget?.setPeerCount(members.peerCount));
  const servedZones = new ServedZones({ peers, members, config });

  // Active health checks, from inside and outside this cluster.
  const checkOptions = { config: config.healthChecks, tasks };
  const checks = new HealthChecks(runtime, checkOptions);
  const outside = new OutsideChecks(runtime, {
    self: geoTag,
    isWitness: false,
    zones: () => servedZones.zones,
    peers,
    witnesses: config.witnesses ?? [],
    checks: new HealthChecks(runtime, { ...checkOptions, sharesSlotsWith: checks, keyField: "peer" }),
    dnsClient,
    transfers,
    deadlineMs,
    budgets: networkBudgets,
    isWithheld: () => authority.lease?.isOver === true,
    tasks,
  });

  // The fleet as a whole.
  const watchRequests = (label: string, annotations: readonly string[]): ConfigMapWatcher =>
    new ConfigMapWatcher(runtime, {
      client,
      namespace,
      selector: { labelSelector: label },
      transform: (object) => trimRequest(object, label, annotations),
      batchesChanges: true,
    });
  const drains = watchRequests(drainLabel, drainAnnotations);
  const failbackWatcher = watchRequests(failbackLabel, []);
  const query = (session: PeerSession, name: string) =>
    queryText(session, { dnsClient, name, deadlineMs, signal: tasks.signal });
  const clocks = new PeerClocks(runtime.clock, { geoTag, peers, query });
  const reports = new PeerReports(runtime.clock, { peers, clocks, query, tasks });
  const standingStore = new StandingStore(runtime, { client, namespace, leadership });
  const retained = networkBudgets && new RetainedAddresses(runtime.log, networkBudgets["peer-addresses"]);
  const hostStates = new HostStates(runtime.clock, standingStore, retained);
  const parentResponds = async (zone: string, signal: AbortSignal): Promise<boolean> => {
    const lookup = { dnsClient, edgeServers: servers(), deadlineMs, signal };
    return (await lookUpDelegation(servedZones.pair(zone)!, lookup)).state === "known";
  };
  const replicas = () => dnsReplicasIn(cache, namespace);
  const siblings = () => readySiblings(replicas(), options.hostname);
  const queryReplicaText = replicaTextQuery(dnsClient, () =>
    config.peerProof === "required" ? peers.key : undefined,
  );
  const queryReplica = replicaQuery(queryReplicaText);
  const standings = new StandingTracker(runtime, {
    siblings,
    queryReplica,
    geoTag,
    peers,
    reports,
    clocks,
    servedZones,
    failbackWatcher,
    store: standingStore,
    hostStates,
    leadership,
    tasks,
    pollingLagMs: (config.heartbeatMs ?? 0) === 0 ? periodMs : 0,
    parentResponds: config.edgeDnsServers.length === 0 ? undefined : parentResponds,
  });
  const fleet = new TrafficTracker(runtime.clock, {
    geoTag,
    watcher: drains,
    standings,
    clocks,
    reports,
    peers,
    members,
    servedZones,
    tasks,
  });

  keys.on("change", (found) => {
    options.onKeys?.(found);
    peers.setKeys(found.tsig);
    fleet.refresh();
  });

  return {
    cache,
    budget,
    zoneBudget,
    networkBudgets,
    endpointAdmission,
    events,
    leadership,
    replicas,
    otherReplicas: () => otherReplicas(replicas(), options.hostname),
    siblings,
    queryReplica,
    queryReplicaText,
    keys,
    geo,
    edgeServers,
    addresses,
    checks,
    outside,
    viewStore,
    views,
    peers,
    query,
    drains,
    failbackWatcher,
    graceWatcher,
    graceStore,
    clocks,
    standingStore,
    hostStates,
    standings,
    reports,
    fleet,
    members,
    servedZones,
    recordProblems: new RecordProblems(),
    serials: new SerialStore(runtime.clock, client, namespace),
    serialWatcher: watchConfigMaps({ fieldSelector: `metadata.name=${serialsName}` }),
    differences: new LastingDifferences(),
  };
}
