import { EventRecorder, type ControllerMeter, type KubeClient } from "@meridian/controller";
import type { Authority, DnsClient, LastGoodGeo, WatchedFile, ZoneTransferClient } from "@meridian/dns";
import { objectKey } from "@meridian/kube";
import type { Runtime, Tracer } from "@meridian/runtime";
import type { OperatorConfig } from "../config/operator-config.ts";
import { ClusterCache } from "../cache/cluster-cache.ts";
import { GslbController } from "../reconcile/gslb-controller.ts";
import { assembleDelegation, ownAddressKey, type Delegation } from "../delegation/wiring.ts";
import { EdgeServers, type ResolveHost } from "../delegation/discovery/edge-servers.ts";
import { ZoneMembers } from "../delegation/discovery/zone-members.ts";
import { assembleLegacy, type Legacy } from "../migration/wiring.ts";
import { ConfigMapPeerViewStore } from "../peers/peer-view-store.ts";
import { PeerViews } from "../peers/peer-views.ts";
import { Peers } from "../peers/peers.ts";
import { AddressCache } from "../references/addresses/address-cache.ts";
import { Instrumentation } from "../observability/instrumentation.ts";
import { assembleReplica, type Replica } from "./replica-wiring.ts";
import type { Gslb } from "../resources/gslb.ts";
import { TaskScope } from "../tasks/task-scope.ts";
import { readIndexedEndpoint } from "../publish/indexed-endpoint.ts";
import type { DnsKeys } from "../keys/dns-secrets.ts";
import { GeoLoader } from "../geoip/geo-loader.ts";
import { KeyExchanges } from "../keys/key-exchanges.ts";
import { KeyWatcher } from "../keys/key-watcher.ts";
import { KnownKeysStore } from "../keys/known-keys-store.ts";
import { SerialStore } from "../publish/serial-store.ts";
import { SignedZones, type SignedZonesOptions } from "../keys/signed-zones.ts";
import { ZonePublisher } from "../publish/zone-publisher.ts";

/** What an operator is made with. */
export interface OperatorOptions {
  /** The API server of the own cluster. */
  readonly client: KubeClient;
  readonly config: OperatorConfig;
  /** The own DNS server's zones; the operator adds, feeds and removes them, and takes over its `onNotify`. */
  readonly authority: Authority;
  /** Asks peers and edge servers; must leave from the cluster's own address. */
  readonly dnsClient: DnsClient;
  /** Fetches the views of peers that share the fleet's key. Absent: peers are asked host by host. */
  readonly transfers?: Pick<ZoneTransferClient, "fetchZone">;
  /** Signs zones for which there are keys in Secrets. Absent: nothing is signed. */
  readonly signing?: SignedZonesOptions;
  /** Called with the TSIG keys and cookie secrets in Secrets whenever they change: for a keyring and the authority. */
  readonly onKeys?: (keys: Pick<DnsKeys, "tsig" | "cookies">) => void;
  /** Where the controllers report to, for metrics. */
  readonly meter?: ControllerMeter;
  /** Where passes are traced to. Default: nowhere. */
  readonly tracer?: Tracer;
  /** Finds edge servers that are given by name. Absent, as in the simulator: those are left out. */
  readonly resolveHost?: ResolveHost;
  /** Opens the files that the settings name. Absent: there are none, as in the simulator. */
  readonly openFile?: (path: string) => WatchedFile;
  /** Selects the proxy for the Infoblox grid, for example with `environmentProxy`. Default: no proxy. */
  readonly proxyFor?: (origin: string) => string | undefined;
  /** What the operator before this one knew of geography: it stands in for sources that cannot be used. */
  readonly lastGoodGeo?: LastGoodGeo;
}

/** The parts of an operator, as they are put together before anything runs. */
export interface OperatorParts {
  readonly tasks: TaskScope;
  readonly cache: ClusterCache;
  readonly memory: ConfigMapPeerViewStore;
  readonly members: ZoneMembers;
  readonly views: PeerViews;
  readonly peers: Peers;
  readonly events: EventRecorder;
  readonly publisher: ZonePublisher;
  readonly geo: GeoLoader;
  readonly keys: KeyWatcher;
  readonly knownKeys: KnownKeysStore;
  readonly keyExchanges: KeyExchanges | undefined;
  readonly delegation: Delegation;
  readonly zones: Delegation["zones"];
  readonly edgeServers: EdgeServers;
  readonly gslbs: GslbController;
  readonly replica: Replica;
  readonly instrumentation: Instrumentation;
  readonly legacy: Legacy;
}

/** How often peers are asked where the periodic reconcile is turned off. */
const periodSecondsDefault = 30;

/** Puts an operator's parts together; the background work of all of them is in `tasks`. */
export function assembleOperator(
  runtime: Runtime,
  options: OperatorOptions,
  tasks: TaskScope,
): OperatorParts {
  const { client, config, authority, dnsClient } = options;
  const metered = options.meter === undefined ? {} : { meter: options.meter };
  const periodMs = (config.periodSeconds === 0 ? periodSecondsDefault : config.periodSeconds) * 1000;
  const deadlineMs = config.peerDeadlineMs;
  const { resolveHost } = options;
  const edgeServers = new EdgeServers(runtime, { servers: config.edgeDnsServers, resolveHost, periodMs });
  const cache = new ClusterCache(runtime, { client, tasks });
  const events = new EventRecorder(runtime, { client, component: "gslb-controller" });
  const instrumentation = new Instrumentation(runtime, config);
  const memory = new ConfigMapPeerViewStore(runtime, { client, namespace: config.podNamespace });
  const views = new PeerViews(runtime.clock, memory, (host) => {
    const key = gslbs.enqueueHost(host);
    if (key !== undefined) instrumentation.convergence.begin(key, "peer");
    peerOnlyHosts.touchHost(host);
  });
  const { geoTag, peerGeoTags, nameServerPrefix, nameServerTtlSeconds, notify } = config;
  const members = new ZoneMembers({
    ...{ geoTag, peerGeoTags, nameServerPrefix, areDynamic: config.areGeoTagsDynamic },
    onChange: () => enqueueGslbs(cache, gslbs),
  });
  const { geoTags } = members;
  const peers = new Peers(runtime, {
    dnsClient,
    views,
    tasks,
    geoTag,
    peerGeoTags,
    nameServerPrefix,
    deadlineMs,
    periodMs,
    onStranger: (zone, nameServer) => delegation.meet(zone, nameServer),
    onDeclaredHostsChange: (zone) => peerOnlyHosts.touchZone(zone),
    onAuthenticated: (session) => publisher.notifyPeer(session),
    onTransferChange: () => zones.enqueueAll(),
    requiresAuthentication: config.peerProof === "required",
    ...(options.transfers === undefined ? {} : { transfers: options.transfers }),
  });
  const addresses = new AddressCache(runtime, {
    dnsClient,
    servers: () => edgeServers.endpoints,
    deadlineMs,
    periodMs,
    tasks,
    onChange: (key) => (key === ownAddressKey ? zones.enqueueAll() : gslbs.controller.enqueue(key)),
  });
  const store = new SerialStore(client, config.podNamespace);
  const read = (key: string): ReturnType<typeof readIndexedEndpoint> => {
    const ofFleet = peerOnlyHosts.read(key);
    return ofFleet === "none" ? undefined : (ofFleet ?? gslbs.read(key) ?? readIndexedEndpoint(key, cache));
  };
  const knownKeys = new KnownKeysStore(runtime.log, { client, namespace: config.podNamespace });
  const signed = options.signing && new SignedZones(runtime, { ...options.signing, memory: knownKeys });
  const publisher = new ZonePublisher(runtime, {
    ...(signed === undefined ? {} : { signed }),
    ...{ authority, dnsClient, store, peers, events, tasks, geoTag, geoTags },
    ...{ nameServerPrefix, nameServerTtlSeconds, notify, read, answerModes: config.answerModes },
    onServed: (key) => instrumentation.convergence.served(key),
    onRefusals: (key) => {
      if (gslbs.latest(key) !== undefined) gslbs.controller.enqueue(key);
    },
  });
  const geo = new GeoLoader(runtime, {
    ...{ config: config.geo, client, namespace: config.podNamespace, authority },
    lastGood: options.lastGoodGeo,
    ...(options.openFile === undefined ? {} : { openFile: options.openFile }),
    onChange: () => enqueueGslbs(cache, gslbs, (gslb) => gslb.spec?.strategy?.type === "geoip"),
  });
  const keys = new KeyWatcher(runtime, {
    ...{ client, namespace: config.podNamespace, events },
    onKeys: (found) => {
      options.onKeys?.(found);
      signed?.setKeys(found.signing);
      peers.setKeys(found.tsig);
      keyExchanges?.setKeys(found.tsig);
      delegation.setParentKeys(found.parent);
    },
  });
  const keyExchanges =
    signed &&
    new KeyExchanges(runtime, {
      ...{ dnsClient, signed, memory: knownKeys, deadlineMs, periodMs },
      edgeServers: () => edgeServers.endpoints,
      peers: (zone) => {
        const servers = new Map(peers.sessions(zone).map((session) => [session.geoTag, session.servers]));
        return new Map(members.of(zone).map((tag) => [tag, servers.get(tag) ?? []]));
      },
    });
  const delegation = assembleDelegation(runtime, {
    ...{ config, client, dnsClient, authority, cache, peers, publisher, members, edgeServers },
    ...{ addresses, events, tasks, instrumentation, ...metered },
    ...(options.openFile === undefined ? {} : { openFile: options.openFile }),
    ...(options.proxyFor === undefined ? {} : { proxyFor: options.proxyFor }),
    onZonesChanged: () => {
      enqueueGslbs(cache, gslbs);
      peerOnlyHosts.touchAll();
    },
  });
  const { zones } = delegation;
  const replica = assembleReplica(runtime, {
    ...{ config, client, authority, dnsClient, cache, peers, views, events, tasks, ...metered },
    publisher: () => publisher,
    zones: () => zones.zones,
    gslbs: () => gslbs,
    onLead: () => {
      enqueueGslbs(cache, gslbs);
      legacy.migration.enqueueAll();
    },
  });
  const isWriting = (): boolean => replica.leading.isLeading;
  const legacy = assembleLegacy(runtime, { client, cache, tasks, events, isWriting, ...metered });
  const { peerOnlyHosts } = replica;
  const gslbs = new GslbController(runtime, {
    ...{
      client,
      cache,
      peers: peerOnlyHosts,
      views,
      addresses,
      events: legacy.events,
      geoTag,
      isWriting,
      observer: instrumentation,
      ...(options.tracer === undefined ? {} : { tracer: options.tracer }),
      ...metered,
    },
    get geoTags() {
      return members.geoTags;
    },
    isFleetOpen: members.areDynamic,
    exposedOverride: config.exposedAddresses,
    addressGraceSeconds: config.addressGraceSeconds,
    zones: () => zones.zones,
    geo: () => geo.knowledge && { ...geo.knowledge, isLocated: (address) => geo.isLocated(address) },
    recordRefusals: (key) => publisher.refusals(key),
    onRecords(key) {
      peerOnlyHosts.handOver(gslbs.latest(key)?.plan.records ?? []);
      publisher.touch(key);
    },
  });
  return {
    tasks,
    cache,
    memory,
    members,
    views,
    peers,
    events,
    publisher,
    geo,
    keys,
    knownKeys,
    keyExchanges,
    ...{ delegation, zones, edgeServers, gslbs, replica, instrumentation, legacy },
  };
}

/** Asks for a reconcile of every Gslb, or of those that are meant. */
export function enqueueGslbs(
  cache: ClusterCache,
  gslbs: GslbController,
  isMeant?: (gslb: Gslb) => boolean,
): void {
  const { lister } = cache.gslbs;
  // Unlike `list`, `keys` decodes no object.
  const keys =
    isMeant === undefined
      ? lister.keys()
      : lister
          .list()
          .filter(isMeant)
          .map(({ metadata }) => objectKey(metadata));
  for (const key of keys) gslbs.controller.enqueue(key);
}
