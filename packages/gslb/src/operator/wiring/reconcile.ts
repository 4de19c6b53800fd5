import type { EventRecorder } from "@meridian/controller";
import type { Runtime } from "@meridian/runtime";
import { GslbAdmission } from "../../budget/gslb-admission.ts";
import { PeerOnlyAdmission } from "../../budget/peer-only-admission.ts";
import type { TrafficState } from "../../decide/traffic/traffic-state.ts";
import { ownAddressKey } from "../../delegation/discovery/own-dns-addresses.ts";
import type { Instrumentation } from "../../observability/instrumentation.ts";
import { strategyKind } from "../../policy/strategy-table.ts";
import { GslbController } from "../../reconcile/gslb-controller.ts";
import { PeerOnlyHosts } from "../../reconcile/peer-only-hosts.ts";
import { SnapshotBuilder } from "../../reconcile/snapshot-builder.ts";
import { countedPeers } from "../../resources/record-cost.ts";
import { namespaceOf } from "../../tasks/namespace-of.ts";
import type { TaskScope } from "../../tasks/task-scope.ts";
import type { OperatorOptions } from "../options.ts";
import type { Sources } from "../sources.ts";

/** The controllers that plan records: one for this cluster's Gslbs, and one for hosts that only peers declare. */
export interface Reconcilers {
  readonly gslbs: GslbController;
  readonly peerOnlyHosts: PeerOnlyHosts;
}

type Options = Pick<OperatorOptions, "client" | "config" | "meter" | "tracer">;

interface Inputs extends Omit<Sources, "keys" | "edgeServers" | "viewStore"> {
  readonly tasks: TaskScope;
  readonly instrumentation: Instrumentation;
  /** Records events on Gslbs of either API group. */
  readonly gslbEvents: Pick<EventRecorder, "record">;
}

/** Builds both controllers and subscribes them to the sources. triggers.ts subscribes them to the informers. */
export function assembleReconcilers(runtime: Runtime, options: Options, inputs: Inputs): Reconcilers {
  const { client, config, meter, tracer } = options;
  const { cache, peers, views, members, servedZones, geo, leadership, recordProblems, hostStates } = inputs;
  const zones = (): readonly string[] => servedZones.zones;
  const fleet = (zone: string): TrafficState => inputs.fleet.of(zone);
  const isLeader = (): boolean => leadership.isLeading;
  const { budget } = inputs;
  const peerOnlyAdmission = budget && new PeerOnlyAdmission(budget, cache.budget);

  const peerOnlyHosts = new PeerOnlyHosts(runtime, {
    slices: () => gslbs.slices,
    client,
    namespace: config.podNamespace,
    geoTag: config.geoTag,
    peers,
    views,
    fleet,
    cipher: () => peers.cipher,
    hostStates,
    endpoints: cache.endpoints.lister,
    zones,
    zoneObject: (zone) => cache.zoneDelegation(zone),
    admission: peerOnlyAdmission,
    events: inputs.events,
    tasks: inputs.tasks,
    isLeader,
    meter,
  });
  const snapshots = new SnapshotBuilder(runtime.clock, {
    cache,
    views,
    fleet,
    hostState: (host) => hostStates.get(host),
    checks: inputs.checks,
    observations: (host, zone) => inputs.outside.of(host, zone),
    addresses: inputs.addresses,
    geoTag: config.geoTag,
    geoTags: () => members.geoTags,
    isFleetOpen: members.areDynamic,
    exposedOverride: config.exposedAddresses,
    addressGraceSeconds: config.addressGraceSeconds,
    zones,
    geo: () => geo.availability && { ...geo.availability, isLocated: (address) => geo.isLocated(address) },
    recordRefusals: (key) => recordProblems.of(key),
    aliasRefusals: (key) => recordProblems.of(key, "fallbackName"),
    cipher: () => peers.cipher,
    internalAnswersProblem() {
      if (peers.key === undefined) return "NoPeerKey";
      return config.internalClients?.networks.length ? undefined : "NoInternalNetworks";
    },
    addressFilter: config.addressFilter,
    differences: (host, zone) => inputs.differences.ofHost(host, zone),
  });
  const gslbs: GslbController = new GslbController(runtime, {
    client,
    cache,
    events: inputs.gslbEvents,
    snapshots,
    peers: peerOnlyHosts,
    admission:
      peerOnlyAdmission &&
      new GslbAdmission(budget, peerOnlyAdmission, {
        peerCount: () => countedPeers(config.budget!.peerCount, members.peerCount),
        runsChecks: inputs.checks.isEnabled,
      }),
    hostStates,
    zones,
    isLeader,
    observer: inputs.instrumentation,
    tracer,
    meter,
  });

  views.namespaceOf = (host) => namespaceOf(gslbs.claims.holder(host) ?? "");
  subscribe({ gslbs, peerOnlyHosts }, inputs);
  return { gslbs, peerOnlyHosts };
}

function subscribe({ gslbs, peerOnlyHosts }: Reconcilers, inputs: Inputs): void {
  inputs.views.on("change", (host) => {
    const key = gslbs.enqueueHost(host);
    if (key !== undefined) inputs.instrumentation.convergence.begin(key, "peer");
    peerOnlyHosts.touchHost(host);
  });
  inputs.peers.on("declaredHostsChange", (zone) => peerOnlyHosts.touchZone(zone));
  const replan = (host: string): void => {
    gslbs.enqueueHost(host);
    peerOnlyHosts.touchHost(host);
  };
  inputs.fleet.on("failbackChange", () => inputs.hostStates.delayedHosts.forEach(replan));
  inputs.standingStore.on("adopt", (kind, host) => kind === "host" && replan(host));
  inputs.fleet.on("change", (zone, hosts) => {
    if (hosts === "all") {
      gslbs.enqueueAll();
      return peerOnlyHosts.touchHostsOf(zone);
    }
    hosts.forEach(replan);
  });
  inputs.cache.gslbs.on("change", (key) => gslbs.controller.enqueue(key));
  inputs.members.on("change", () => gslbs.enqueueAll());
  const replanAll = (): void => {
    gslbs.enqueueAll();
    peerOnlyHosts.touchAll();
  };
  inputs.servedZones.on("change", replanAll);
  inputs.peers.on("keyChange", replanAll);
  inputs.addresses.on("change", (key) => {
    if (key !== ownAddressKey) gslbs.enqueueUrgent(key);
  });
  inputs.budget?.on("change", (kind, key) => {
    if (kind === "Gslb") gslbs.controller.enqueue(key);
    else if (kind === "Zone") peerOnlyHosts.touchZone(key);
  });
  inputs.checks.on("change", (key) => gslbs.enqueueUrgent(key));
  inputs.outside.on("change", (host) => gslbs.enqueueHost(host));
  const seen = new WeakSet<object>();
  gslbs.on("records", (key) => {
    const hosts = gslbs.plans.get(key)?.plan.hosts ?? [];
    // Ignore repeated events for one plan. Restarting these jobs would move them to the back of the queue, and could starve them.
    if (hosts.length > 0 && seen.has(hosts)) return;
    seen.add(hosts);
    gslbs.slices.replace(`${key} checks`, inputs.checks.setInSteps(key, hosts));
    // Jobs are queued by the text before the slash. With the prefix, peers learn of a withdrawal without waiting for
    // the namespace's other plans.
    gslbs.slices.replace(`outside checks of ${key}`, inputs.outside.setInSteps(key, hosts));
  });
  inputs.geo.on("change", () =>
    gslbs.enqueueWhere((gslb) => strategyKind(gslb.spec?.strategy?.type)?.usesLocation === true),
  );
  inputs.recordProblems.on("change", (key) => {
    if (gslbs.plans.get(key) !== undefined) gslbs.controller.enqueue(key);
  });
  inputs.leadership.on("elected", () => {
    gslbs.enqueueAll();
    peerOnlyHosts.enqueueAll();
  });
}
