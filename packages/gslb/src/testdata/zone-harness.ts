import type { EventNote } from "@meridian/controller";
import type { DnsClient, Verdict } from "@meridian/dns";
import { conflict } from "@meridian/kube";
import type { Endpoint } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { parseOperatorConfig } from "../config/operator-config.ts";
import type { Drain } from "../decide/traffic/traffic-state.ts";
import { FleetLookup } from "../delegation/discovery/fleet-lookup.ts";
import type { OwnAddresses } from "../delegation/discovery/own-dns-addresses.ts";
import { ZoneMembers } from "../delegation/discovery/zone-members.ts";
import type { DelegatedZone, DelegationProvider } from "../delegation/providers/delegation-provider.ts";
import { ServedZones } from "../delegation/served-zones.ts";
import { ZoneBudget, type ZoneBudgetOptions } from "../delegation/zone-budget.ts";
import { ZoneDelegationController } from "../delegation/zone-delegation-controller.ts";
import type { ZonePair } from "../names/zone-names.ts";
import { zoneDelegationType } from "../resources/resource-types.ts";
import type { ZoneDelegation, ZoneDelegationStatus } from "../resources/zone-delegation.ts";

export interface ZoneHarnessOptions {
  readonly zones?: readonly ZoneDelegation[];
  readonly settings?: Readonly<Record<string, string>>;
  readonly provider?: DelegationProvider;
  /** The memory limit. Default: none. */
  readonly memoryBytes?: number;
  readonly drains?: readonly Drain[];
  /** Answers queries to edge servers and peers. By default they are unreachable. */
  readonly answer?: (question: {
    readonly name: string;
    readonly type: string;
    readonly servers: readonly Endpoint[];
  }) => Verdict;
  /** Prunes a written status, as the API server would. */
  readonly keep?: (status: ZoneDelegationStatus | undefined) => ZoneDelegationStatus | undefined;
}

/** A ZoneDelegation controller in simulated time, with in-memory dependencies. */
export interface ZoneHarness {
  readonly controller: ZoneDelegationController;
  readonly served: ServedZones;
  readonly members: ZoneMembers;
  readonly objects: Map<string, ZoneDelegation>;
  /** Every write, as `update name` or `status name`. */
  readonly writes: string[];
  readonly notes: EventNote[];
  /** The served zones and their NS sets. */
  readonly answered: Map<string, readonly string[]>;
  /** The addresses to which this cluster announced itself. */
  readonly announcedTo: string[];
  readonly own: { addresses: OwnAddresses; isAnswering: boolean; isSuspended?: boolean };
  /** While `isBehind` is set, the informer cache is stale and status writes conflict. */
  readonly informer: { isBehind: boolean };
  /** Advances simulated time. */
  readonly settle: (ms?: number) => Promise<void>;
  /** Edits an object as a user would, and enqueues it. */
  readonly change: (name: string, change: (zone: ZoneDelegation) => ZoneDelegation | undefined) => void;
  /** Requests deletion of an object. */
  readonly remove: (name: string) => void;
}

/** Creates the harness and starts its controller. */
export function openZoneHarness(options: ZoneHarnessOptions = {}): ZoneHarness {
  const { zones = [], settings = {}, provider, keep = (status) => status } = options;
  const config = parseOperatorConfig(
    {
      CLUSTER_GEO_TAG: "eu",
      EDGE_DNS_SERVERS: "192.0.2.53",
      ...settings,
    },
    undefined,
    options.memoryBytes,
  ).config!;
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const objects = new Map(zones.map((zone) => [zone.metadata.name!, zone]));
  const writes: string[] = [];
  const notes: EventNote[] = [];
  const answered = new Map<string, readonly string[]>();
  const announcedTo: string[] = [];
  const own: ZoneHarness["own"] = { addresses: { addresses: ["192.0.2.1"] }, isAnswering: true };
  const informer = { isBehind: false };
  const lister = {
    get: (name: string) => objects.get(name),
    list: () => [...objects.values()],
    keys: () => objects.keys(),
  };
  const addSummaries: ZoneBudgetOptions["zones"]["addSummaries"] = (_name, summaryOf) => ({
    get size() {
      return objects.size;
    },
    get: (name) => summaryOf(objects.get(name)!),
    values: () => new Map(Array.from(objects, ([name, zone]) => [name, summaryOf(zone)])).values(),
  });
  const { geoTag, peerGeoTags, nameServerPrefix, areGeoTagsDynamic: areDynamic } = config;
  const budget =
    config.budget &&
    new ZoneBudget(runtime.log, { limits: config.budget, configured: config.zones, zones: { addSummaries } });
  const peersThatFit = budget && (() => budget.peersPerZoneMax);
  const members = new ZoneMembers({ geoTag, peerGeoTags, nameServerPrefix, areDynamic, peersThatFit });
  const served = new ServedZones({
    peers: { addZone() {}, removeZone() {}, setPeers() {} },
    members,
    config,
  });
  served.on("serve", ({ loadBalancedZone: zone }) => answered.set(zone, answered.get(zone) ?? []));
  served.on("remove", (zone) => answered.delete(zone));
  served.on("nameServers", (zone, names) => answered.set(zone, names));
  const dnsClient: Pick<DnsClient, "query"> = {
    query: async (question) => options.answer?.(question) ?? { state: "unreachable", reason: "no network" },
  };
  const fleet = new FleetLookup({
    edgeServers: () => [{ address: "192.0.2.53", port: 53 }],
    config,
    dnsClient,
    members,
    provider,
  });
  const put = (kind: string, zone: ZoneDelegation): void => {
    const name = zone.metadata.name!;
    writes.push(`${kind} ${name}`);
    const isGone =
      zone.metadata.deletionTimestamp !== undefined && (zone.metadata.finalizers ?? []).length === 0;
    if (isGone) objects.delete(name);
    else objects.set(name, zone);
    controller.controller.enqueue(name);
  };
  const controller: ZoneDelegationController = new ZoneDelegationController(runtime, {
    client: {
      update: async <T>(_type: unknown, object: T): Promise<T> => {
        put("update", object as ZoneDelegation);
        return object;
      },
      updateStatus: async <T>(_type: unknown, object: T): Promise<T> => {
        const zone = object as ZoneDelegation;
        const { status: _status, ...rest } = zone;
        const kept = keep(zone.status);
        const stored = kept === undefined ? rest : { ...rest, status: kept };
        writes.push(`status ${zone.metadata.name}`);
        if (informer.isBehind) throw conflict(zoneDelegationType, zone.metadata.name!, "it was changed");
        objects.set(zone.metadata.name!, stored);
        return stored as T;
      },
    },
    cache: { zones: { lister } },
    peers: { setServers() {}, sessions: () => [] },
    events: { record: (_about, note) => void notes.push(note) },
    served,
    budget,
    drains: () => options.drains ?? [],
    config,
    members,
    fleet,
    provider,
    ownAddresses: () => own.addresses,
    isAnswering: () => own.isAnswering,
    isSuspended: () => own.isSuspended === true,
    announce: (_zone: ZonePair, servers) => void announcedTo.push(...servers.map(({ address }) => address)),
  });
  void controller.controller.run(new AbortController().signal);
  for (const name of objects.keys()) controller.controller.enqueue(name);
  const change: ZoneHarness["change"] = (name, changed) => {
    const zone = changed(objects.get(name)!);
    if (zone === undefined) objects.delete(name);
    else {
      const { generation = 1 } = zone.metadata;
      objects.set(name, { ...zone, metadata: { ...zone.metadata, generation: generation + 1 } });
    }
    controller.controller.enqueue(name);
  };
  return {
    controller,
    served,
    members,
    objects,
    writes,
    notes,
    answered,
    announcedTo,
    own,
    informer,
    change,
    settle: (ms = 1000) =>
      simulation.complete(runtime.clock.sleep(ms), { untilMs: simulation.nowMs + ms + 1000 }),
    remove: (name) =>
      change(name, (zone) => {
        if ((zone.metadata.finalizers ?? []).length === 0) return undefined;
        const deletionTimestamp = "2026-01-01T00:00:00Z";
        return { ...zone, metadata: { ...zone.metadata, deletionTimestamp } };
      }),
  };
}

/** A provider that records its calls and can be made to fail. */
export class FakeProvider implements DelegationProvider {
  readonly name: string = "fake";
  /** What is delegated, by zone. */
  readonly delegated: Map<string, DelegatedZone> = new Map();
  readonly calls: string[] = [];
  failure: Error | undefined;
  waits = false;

  async ensure(zone: DelegatedZone): Promise<void> {
    this.calls.push(`ensure ${zone.parentZone} ${zone.loadBalancedZone}`);
    if (this.failure !== undefined) throw this.failure;
    this.delegated.set(`${zone.parentZone} ${zone.loadBalancedZone}`, zone);
  }

  async withdraw(zone: DelegatedZone): Promise<"withdrawn" | "waiting"> {
    this.calls.push(`withdraw ${zone.parentZone} ${zone.loadBalancedZone}${zone.isLast ? " last" : ""}`);
    if (this.failure !== undefined) throw this.failure;
    if (this.waits) return "waiting";
    this.delegated.delete(`${zone.parentZone} ${zone.loadBalancedZone}`);
    return "withdrawn";
  }
}
