import type { ControllerMeter, EventRecorder, KubeClient } from "@meridian/controller";
import type { Authority, DnsClient, TsigKey, WatchedFile } from "@meridian/dns";
import { deepEqual } from "@meridian/kube";
import type { Endpoint, Runtime } from "@meridian/runtime";
import type { OperatorConfig } from "../config/operator-config.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { ServedZones } from "./served-zones.ts";
import { CoreDnsConfigMap } from "./coredns-config-map.ts";
import { ZoneDelegationController } from "./zone-delegation-controller.ts";
import { localTargetsZone, nameServerName, type ZonePair } from "../decide/zone-names.ts";
import { canonicalName } from "../decide/dns-name.ts";
import { chooseProvider } from "./providers/choose-provider.ts";
import { delegationLabels } from "./providers/external-dns/delegation-endpoint.ts";
import type { EdgeServers } from "./discovery/edge-servers.ts";
import { FleetLookup } from "./discovery/fleet-lookup.ts";
import { UnknownPeers } from "./discovery/unknown-peers.ts";
import { LeftDelegations } from "./providers/external-dns/left-delegations.ts";
import { ownDnsAddresses, type OwnAddresses } from "./discovery/own-dns-addresses.ts";
import { UpdateKeys } from "./providers/rfc2136/update-keys.ts";
import type { ZoneMembers } from "./discovery/zone-members.ts";
import type { Instrumentation } from "../observability/instrumentation.ts";
import type { Peers } from "../peers/peers.ts";
import { lookUpAddresses, type AddressCache } from "../references/addresses/address-cache.ts";
import { dnsTypeLabel, type DnsEndpoint } from "../resources/dns-endpoint.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";

/** What zones are delegated and served with. */
export interface DelegationOptions {
  readonly config: OperatorConfig;
  readonly client: KubeClient;
  readonly dnsClient: DnsClient;
  readonly authority: Pick<Authority, "zone">;
  readonly cache: ClusterCache;
  readonly peers: Peers;
  readonly publisher: ZonePublisher;
  readonly members: ZoneMembers;
  readonly edgeServers: EdgeServers;
  readonly addresses: AddressCache;
  readonly events: EventRecorder;
  readonly meter?: ControllerMeter;
  readonly instrumentation: Pick<Instrumentation, "delegations" | "onWapiCall">;
  readonly tasks: TaskScope;
  /** Opens the file of keys that sign updates of parent zones. */
  readonly openFile?: (path: string) => WatchedFile;
  readonly proxyFor?: (origin: string) => string | undefined;
  /** The set of zones is another now. */
  readonly onZonesChanged: () => void;
}

/** The parts of an operator that have to do with zones and their parents. */
export interface Delegation {
  readonly zones: ZoneDelegationController;
  /** A server that may be a cluster's told that it is there. In a dynamic fleet it is looked for. */
  readonly meet: (zone: string, nameServer: string) => void;
  /** Starts what goes on beside the reconciles: call it once the zones answer. */
  readonly start: () => void;
  /** Takes the keys of parent zones that stand in Secrets now. */
  readonly setParentKeys: (keys: readonly TsigKey[]) => void;
}

/** The name under which the own DNS server's host names are looked up; no Gslb's key, since it has no slash. */
export const ownAddressKey = "own DNS server";
/** How often it is looked after what other clusters left, where the periodic reconcile is turned off. */
const periodSecondsDefault = 300;
const noUpdates = { keyFile: undefined, keyNames: new Map<string, string>(), unsigned: false };

/** Assembles what serves zones and delegates them. */
export function assembleDelegation(runtime: Runtime, options: DelegationOptions): Delegation {
  const { config, client, dnsClient, cache, peers, publisher, members, edgeServers, events, tasks } = options;
  const configMap = new CoreDnsConfigMap(runtime, {
    ...{ client, namespace: config.podNamespace },
    zones: () => zones.zones,
  });
  const served = new ServedZones({
    ...{ publisher, peers, members, config },
    onChange: () => {
      configMap.touch();
      options.onZonesChanged();
    },
  });
  const updateKeys = new UpdateKeys(runtime, {
    config: config.provider.kind === "rfc2136" ? config.provider.rfc2136 : noUpdates,
    ...(options.openFile === undefined ? {} : { openFile: options.openFile }),
  });
  const chosen = chooseProvider({
    onWapiCall: options.instrumentation.onWapiCall,
    proxyFor: options.proxyFor,
    ...{ runtime, config, client, dnsClient, updateKeys, endpoints: cache.endpoints.lister },
    ...(options.openFile === undefined ? {} : { openFile: options.openFile }),
    edgeServers: () => edgeServers.endpoints,
  });
  const provider = chosen && options.instrumentation.delegations.over(chosen);
  const fleet = new FleetLookup({
    ...{ dnsClient, config, members, provider },
    edgeServers: () => edgeServers.endpoints,
  });
  const zones = new ZoneDelegationController(runtime, {
    ...{ client, dnsClient, cache, peers, served, events, config, members, fleet, provider },
    ...(options.meter === undefined ? {} : { meter: options.meter }),
    ownAddresses: told(runtime.log, () =>
      options.addresses.reading(ownAddressKey, (lookUp) =>
        ownDnsAddresses(config, {
          services: (namespace) => cache.services.lister.list(namespace),
          ingresses: () => cache.ingresses.lister.list(),
          lookUp,
        }),
      ),
    ),
    isAnswering: () => isAnswering,
    announce: (zone, servers) => announce(options, zone, servers),
  });
  let isAnswering = false;
  const met = new UnknownPeers(runtime.clock, {
    members,
    pair: (zone) => served.pair(zone),
    look(zone) {
      const name = served.holder(zone);
      if (name !== undefined) zones.controller.enqueue(name);
    },
  });
  tasks.signal.addEventListener("abort", () => met.close(), { once: true });
  const left = new LeftDelegations(runtime, {
    ...{ client, endpoints: () => cache.endpoints.lister.list(config.podNamespace) },
    isServed: (zone) => zones.zones.some((each) => canonicalName(each) === zone),
    lookUp: (name, signal) =>
      lookUpAddresses(name, {
        ...{ dnsClient, servers: edgeServers.endpoints, deadlineMs: config.peerDeadlineMs, signal },
      }),
    periodMs: (config.zonePeriodSeconds === 0 ? periodSecondsDefault : config.zonePeriodSeconds) * 1000,
  });
  return {
    zones,
    meet: (zone, nameServer) => met.meet(zone, nameServer),
    setParentKeys(keys) {
      updateKeys.setSecretKeys(keys);
      // What lacked a key need not wait for the period.
      if (config.provider.kind === "rfc2136") zones.enqueueAll();
    },
    start() {
      isAnswering = true;
      zones.enqueueAll();
      watchDelegations(cache, zones, config.podNamespace);
      tasks.start("resolve edge DNS servers", (signal) => edgeServers.run(signal));
      tasks.start("write the CoreDNS zone ConfigMap", (signal) => configMap.run(signal, tasks));
      if (config.provider.kind === "externalDns")
        tasks.start("clean up former delegations", (signal) => left.run(signal));
    },
  };
}

/** Logs in k8gb's words where the own DNS server is, whenever that is another. */
function told(log: Runtime["log"], look: () => OwnAddresses): () => OwnAddresses {
  let last: OwnAddresses | undefined;
  return () => {
    const found = look();
    const { addresses, problem } = found;
    if (!deepEqual(found, last)) {
      if (addresses === undefined) log.info("Waiting for IPs to be assigned", { problem });
      else log.info("available IPs", { addresses });
    }
    return (last = found);
  };
}

/** A delegation that somebody changed or deleted is put right at once. */
function watchDelegations(cache: ClusterCache, zones: ZoneDelegationController, namespace: string): void {
  const wake = ({ metadata }: DnsEndpoint): void => {
    const isOurs =
      metadata.namespace === namespace && metadata.labels?.[dnsTypeLabel] === delegationLabels[dnsTypeLabel];
    if (isOurs) zones.enqueueAll();
  };
  cache.endpoints.addHandler({
    onUpdate: (old, now) => {
      if (old.metadata.generation !== now.metadata.generation) wake(now);
    },
    onDelete: wake,
  });
}

/** Tells a peer that does not know this cluster that there is one: by a NOTIFY about its own view, which names its server. */
function announce(
  { authority, dnsClient, config, tasks }: DelegationOptions,
  zone: ZonePair,
  servers: readonly Endpoint[],
): void {
  const view = localTargetsZone(zone.loadBalancedZone);
  const soa = authority.zone(view)?.soa;
  if (soa === undefined || !config.notify) return;
  const mname = nameServerName(zone, config.geoTag, config.nameServerPrefix);
  tasks.start("greeting", async (signal) => {
    await dnsClient.notify({ zone: view, soa: { ...soa, mname }, servers, signal });
  });
}
