import { deepEqual, findCondition } from "@meridian/kube";
import type { Endpoint, Runtime } from "@meridian/runtime";
import type { ClusterCache } from "../../cache/cluster-cache.ts";
import { CoreDnsConfigMap } from "../../delegation/coredns-config-map.ts";
import { FleetLookup } from "../../delegation/discovery/fleet-lookup.ts";
import {
  ipSourceSelector,
  ownAddressKey,
  ownDnsAddresses,
  type OwnAddresses,
} from "../../delegation/discovery/own-dns-addresses.ts";
import { UnknownPeers } from "../../delegation/discovery/unknown-peers.ts";
import { chooseProvider } from "../../delegation/providers/choose-provider.ts";
import { delegationLabels } from "../../delegation/providers/external-dns/delegation-endpoint.ts";
import { FormerDelegations } from "../../delegation/providers/external-dns/former-delegations.ts";
import { UpdateKeys } from "../../delegation/providers/rfc2136/update-keys.ts";
import { ZoneDelegationController } from "../../delegation/zone-delegation-controller.ts";
import { canonicalName } from "../../names/dns-name.ts";
import { localTargetsZone, nameServerName, type ZonePair } from "../../names/zone-names.ts";
import type { Instrumentation } from "../../observability/instrumentation.ts";
import { lookUpAddresses } from "../../references/addresses/address-cache.ts";
import { dnsTypeLabel } from "../../resources/dns-endpoint.ts";
import { ingressObjects } from "../../resources/object-kind.ts";
import type { TaskScope } from "../../tasks/task-scope.ts";
import type { OperatorOptions } from "../options.ts";
import type { Sources } from "../sources.ts";

/** The parts that find the other clusters and write the delegation into the parent zone. */
export interface Delegation {
  readonly zones: ZoneDelegationController;
  /** Starts delegating. Call it once the zones answer, so that no resolver is sent here too early. */
  readonly start: () => void;
}

type Options = Pick<
  OperatorOptions,
  "config" | "client" | "dnsClient" | "authority" | "meter" | "openFile" | "proxyFor"
>;

interface Inputs extends Pick<
  Sources,
  | "cache"
  | "events"
  | "keys"
  | "peers"
  | "members"
  | "servedZones"
  | "edgeServers"
  | "addresses"
  | "fleet"
  | "zoneBudget"
  | "leadership"
> {
  readonly tasks: TaskScope;
  /** Ends when shutdown begins. */
  readonly provisioning: TaskScope;
  readonly instrumentation: Pick<Instrumentation, "delegations" | "onWapiCall">;
}

/** How often former delegations are cleaned up if the periodic ZoneDelegation reconcile is off. */
const cleanUpSecondsDefault = 300;
/** Changes in the reachability of peers within this time cause one reconcile. */
const reachabilityDelayMs = 1_000;
const noUpdates = { keyFile: undefined, keyNames: new Map<string, string>(), unsigned: false };

/** Builds the ZoneDelegation controller with its provider, and subscribes it to the sources. */
export function assembleDelegation(runtime: Runtime, options: Options, inputs: Inputs): Delegation {
  const { config, client, dnsClient, meter, openFile, proxyFor } = options;
  const { cache, peers, members, servedZones, addresses, tasks, provisioning, instrumentation } = inputs;
  const namespace = config.podNamespace;
  const edgeServers = (): readonly Endpoint[] => inputs.edgeServers.endpoints;

  const updateKeys = new UpdateKeys(runtime, {
    config: config.provider.kind === "rfc2136" ? config.provider.rfc2136 : noUpdates,
    openFile,
  });
  const chosen = chooseProvider({
    runtime,
    config,
    client,
    dnsClient,
    updateKeys,
    endpoints: cache.endpoints.lister,
    edgeServers,
    openFile,
    proxyFor,
    onWapiCall: instrumentation.onWapiCall,
  });
  const provider = chosen && instrumentation.delegations.over(chosen);

  let isAnswering = false;
  const zones = new ZoneDelegationController(runtime, {
    client,
    cache,
    peers,
    served: servedZones,
    budget: inputs.zoneBudget,
    drains: (zone) => inputs.fleet.of(zone).drains,
    events: inputs.events,
    config,
    members,
    fleet: new FleetLookup({ dnsClient, config, members, provider, edgeServers, log: runtime.log }),
    provider,
    meter,
    ownAddresses: loggingChanges(runtime.log, () =>
      addresses.reading(ownAddressKey, (lookUp) =>
        ownDnsAddresses(config, {
          services: (inNamespace) => cache.services.lister.list(inNamespace),
          labelledIngresses: () => cache.matching({ kind: ingressObjects, selector: ipSourceSelector }),
          ingress: (key) => cache.get(ingressObjects, key),
          lookUp,
        }),
      ),
    ),
    isAnswering: () => isAnswering && !provisioning.signal.aborted,
    isSuspended: () => inputs.leadership.isSuspended,
    announce: (zone, servers) => announce({ ...options, tasks }, zone, servers),
  });
  const unknownPeers = new UnknownPeers(runtime.clock, {
    members,
    pair: (zone) => servedZones.pair(zone),
    discover(zone) {
      const name = servedZones.holder(zone);
      if (name !== undefined) zones.controller.enqueue(name);
    },
  });
  const configMap = new CoreDnsConfigMap(runtime, { client, namespace, zones: () => servedZones.zones });
  const left = new FormerDelegations(runtime, {
    client,
    endpoints: () => cache.endpoints.lister.list(namespace),
    isServed: (zone) => servedZones.zones.some((each) => canonicalName(each) === zone),
    lookUp: (name, signal) =>
      lookUpAddresses(name, { dnsClient, servers: edgeServers(), deadlineMs: config.peerDeadlineMs, signal }),
    periodMs: (config.zonePeriodSeconds === 0 ? cleanUpSecondsDefault : config.zonePeriodSeconds) * 1000,
  });

  servedZones.on("change", () => configMap.touch());
  peers.on("unknownPeer", (zone, nameServer) => unknownPeers.handle(zone, nameServer));
  inputs.leadership.on("resumed", () => zones.enqueueAll());
  peers.on("transferChange", () => zones.enqueueAll());
  watchReachability(inputs, zones);
  watchNameServerDrains(inputs, zones);
  addresses.on("change", (key) => {
    if (key === ownAddressKey) zones.enqueueAll();
  });
  inputs.keys.on("change", ({ parent }) => {
    updateKeys.setSecretKeys(parent);
    // Retry at once any update that failed for lack of a key.
    if (config.provider.kind === "rfc2136") zones.enqueueAll();
  });
  tasks.signal.addEventListener("abort", () => unknownPeers.close(), { once: true });

  return {
    zones,
    start() {
      isAnswering = true;
      zones.enqueueAll();
      watchDelegations(cache, zones, namespace);
      tasks.start("resolve edge DNS servers", (signal) => inputs.edgeServers.run(signal));
      provisioning.start("write the CoreDNS zone ConfigMap", (signal) => configMap.run(signal, provisioning));
      if (config.provider.kind === "externalDns")
        provisioning.start("clean up former delegations", (signal) => left.run(signal));
    },
  };
}

/** Logs this cluster's DNS addresses whenever they change, with the same messages as k8gb. */
function loggingChanges(log: Runtime["log"], look: () => OwnAddresses): () => OwnAddresses {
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

/** Reconciles a zone soon after one of its peers is lost, returns, or changes its relay. */
function watchReachability({ peers, servedZones, cache }: Inputs, zones: ZoneDelegationController): void {
  const reconcileSoon = (name: string | undefined): void => {
    if (name !== undefined) zones.controller.enqueueAfter(name, reachabilityDelayMs);
  };
  peers.on("relayChange", ({ zone }) => reconcileSoon(servedZones.holder(zone)));
  peers.on("reachabilityChange", ({ zone, contact }) => {
    const name = servedZones.holder(zone);
    const stored = name === undefined ? undefined : cache.zones.lister.get(name)?.status;
    // A false condition names the lost peers, so only a true one can already be up to date.
    const isUpToDate = contact.isUp && findCondition(stored?.conditions, "PeersReachable")?.status === "True";
    if (!isUpToDate) reconcileSoon(name);
  });
}

/** Reconciles a zone when the drain of one of its name servers starts or ends. */
function watchNameServerDrains({ fleet, servedZones }: Inputs, zones: ZoneDelegationController): void {
  let before = new Map<string, string>();
  fleet.on("refresh", () => {
    const now = new Map(
      [...fleet.zones.keys()].map((zone) => [zone, zones.nameServers.requested(zone).join()]),
    );
    for (const [zone, requested] of now) {
      const name = servedZones.holder(zone);
      if (name !== undefined && requested !== (before.get(zone) ?? "")) zones.controller.enqueue(name);
    }
    before = now;
  });
}

/** Reconciles at once when a delegation's DNSEndpoint is edited or deleted. */
function watchDelegations(cache: ClusterCache, zones: ZoneDelegationController, namespace: string): void {
  const generations = new Map<string, number | undefined>();
  cache.endpoints.addHandler({
    // By key, so that the DNSEndpoints of other namespaces are not decoded.
    onKey({ key, event }) {
      if (!key.startsWith(`${namespace}/`)) return;
      const metadata = event === "delete" ? undefined : cache.endpoints.getOnce(key)?.metadata;
      if (metadata !== undefined && metadata.labels?.[dnsTypeLabel] === delegationLabels[dnsTypeLabel]) {
        if (event === "update" && metadata.generation !== generations.get(key)) zones.enqueueAll();
        generations.set(key, metadata.generation);
      } else if (generations.delete(key)) zones.enqueueAll();
    },
  });
}

/** Announces this cluster to a peer that does not know it, with a NOTIFY whose MNAME is this cluster's name server. */
function announce(
  { authority, dnsClient, config, tasks }: Options & Pick<Inputs, "tasks">,
  zone: ZonePair,
  servers: readonly Endpoint[],
): void {
  const view = localTargetsZone(zone.loadBalancedZone);
  const soa = authority.zone(view)?.soa;
  if (soa === undefined || !config.notify) return;
  const mname = nameServerName(zone, config.geoTag, config.nameServerPrefix);
  tasks.start("announce this cluster", async (signal) => {
    await dnsClient.notify({ zone: view, soa: { ...soa, mname }, servers, signal });
  });
}
