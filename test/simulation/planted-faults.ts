import { forTags } from "./fleet/fleet-map.ts";
import type { FleetSettings } from "./fleet/fleet-settings.ts";
import type { FaultHooks } from "./fleet/fault-hooks.ts";
import { wrappedRuntime } from "./fleet/wrapped-runtime.ts";
import { forgettingWaits, PrivateDampingClient, PrivateDelayClient } from "./faults/private-histories.ts";
import { replyingToResponses, answeringOnlyEdns } from "./faults/wrong-answers.ts";
import {
  BackingOffClient,
  EmptyOnTimeoutClient,
  TargetDroppingClient,
  EmptyFirstAnswerClient,
  NoRelayClient,
  OneAddressClient,
  StaleAnswerClient,
  SerializingClient,
  StrictClient,
  StuckSerialClient,
} from "./faults/wrong-clients.ts";
import {
  droppingRejections,
  hidingFleetKey,
  droppingUnreachableSince,
  ignoringResourceVersions,
  losingEvents,
  allowingAnonymous,
  rewriting,
} from "./faults/wrong-handlers.ts";
import { nonSyncingDisk, watchingFromNow } from "./faults/wrong-storage.ts";
import {
  changingZones,
  withoutEmptyHosts,
  withoutGeoPolicy,
  withoutZeroWeights,
} from "./faults/wrong-zones.ts";
import { examples } from "./scenario/examples.ts";
import { replicaFamily, type Family } from "./scenario/families.ts";

/** A plausible bug, and the invariant whose checker must detect it. */
export interface PlantedFault {
  readonly name: string;
  readonly invariant: number;
  readonly plant: FaultHooks;
  /** Default: `generalFamily`. */
  readonly family?: Family;
  /** A seed that is known to trigger the bug. It is tried first. */
  readonly seed?: number;
  /** The fleet settings that the bug needs in order to have an effect. */
  readonly settings?: Partial<FleetSettings>;
}

const noneKeyed: Partial<FleetSettings> = { keyed: forTags(() => false) };
const allKeyed: Partial<FleetSettings> = { keyed: forTags(() => true) };
const allMeridian: Partial<FleetSettings> = { kinds: forTags(() => "meridian") };

const polling: Partial<FleetSettings> = { heartbeats: forTags(() => false) };
const heartbeats: Partial<FleetSettings> = { heartbeats: forTags(() => true) };

function replacing(pattern: string | RegExp, replacement: string): FaultHooks {
  return {
    runtime: (runtime) =>
      wrappedRuntime(runtime, { handler: (handler) => rewriting(handler, pattern, replacement) }),
  };
}

/** Renames the annotations and labels that start with `meridian/<name>`. */
function ignoring(name: string): FaultHooks {
  return replacing(`"meridian/${name}`, `"ignored/${name}`);
}

/** Rewrites one family of the peers' addresses as they are stored, which shows after a restart. */
function storingAddresses(family: "A" | "AAAA", addresses: readonly string[]): FaultHooks {
  const pattern = String.raw`(?<=\\"addresses\\":\{[^}]*\\"${family}\\":)\[[^\]]*\]`;
  return replacing(new RegExp(pattern, "g"), JSON.stringify(addresses).replaceAll('"', '\\"'));
}

export const plantedFaults: readonly PlantedFault[] = [
  {
    name: "an unreachable peer's last answer is treated as fresh",
    invariant: 1,
    seed: 43,
    settings: { ...noneKeyed, ...polling },
    plant: { dnsClient: (runtime, { dns }) => new StaleAnswerClient(runtime, { from: dns.address }) },
  },
  {
    name: "an unreachable peer is treated as having no targets",
    invariant: 2,
    seed: 20,
    settings: { ...noneKeyed, ...polling },
    plant: { dnsClient: (runtime, { dns }) => new EmptyOnTimeoutClient(runtime, { from: dns.address }) },
  },
  {
    name: "a peer's last target is dropped",
    invariant: 3,
    settings: noneKeyed,
    plant: { dnsClient: (runtime, { dns }) => new TargetDroppingClient(runtime, { from: dns.address }) },
  },
  {
    name: "a restart forgets when peers became unreachable",
    invariant: 1,
    seed: 43,
    settings: { ...noneKeyed, ...allMeridian, ...polling, periodMs: 5_000, deadlineMs: 500 },
    plant: { runtime: (runtime) => wrappedRuntime(runtime, { handler: droppingUnreachableSince }) },
  },
  {
    name: "a peer's first answer after a start is treated as empty, causing a failover",
    invariant: 3,
    seed: 9,
    settings: noneKeyed,
    plant: { dnsClient: (runtime, { dns }) => new EmptyFirstAnswerClient(runtime, { from: dns.address }) },
  },
  {
    name: "retries to a failed peer back off without limit",
    invariant: 4,
    seed: 43,
    settings: { ...noneKeyed, ...polling },
    plant: { dnsClient: (runtime, { dns }) => new BackingOffClient(runtime, { from: dns.address }) },
  },
  {
    name: "queries to an unreachable peer block all other queries",
    invariant: 4,
    seed: 6,
    settings: noneKeyed,
    plant: { dnsClient: (runtime, { dns }) => new SerializingClient(runtime, { from: dns.address }) },
  },
  {
    name: "a watch occasionally drops an event",
    invariant: 5,
    plant: {
      runtime: (runtime) => wrappedRuntime(runtime, { handler: (handler) => losingEvents(runtime, handler) }),
    },
  },
  {
    name: "a broken watch resumes from the latest version instead of the last one seen",
    invariant: 5,
    plant: { storage: (storage) => watchingFromNow(storage) },
  },
  {
    name: "the disk acknowledges a sync too early",
    invariant: 6,
    plant: { runtime: (runtime) => wrappedRuntime(runtime, { disk: nonSyncingDisk }) },
  },
  {
    name: "a write ignores its resource version",
    invariant: 6,
    plant: { runtime: (runtime) => wrappedRuntime(runtime, { handler: ignoringResourceVersions }) },
  },
  {
    name: "the status of a rejected object is never written",
    invariant: 7,
    seed: 2,
    plant: {
      runtime: (runtime, tag) =>
        wrappedRuntime(runtime, { handler: (handler) => droppingRejections(handler, tag) }),
    },
  },
  {
    name: "a request without a token is treated as the administrator's",
    invariant: 8,
    plant: {
      runtime: (runtime, tag) =>
        wrappedRuntime(runtime, { handler: (handler) => allowingAnonymous(handler, tag) }),
    },
  },
  {
    name: "the DNS server replies to responses",
    invariant: 8,
    plant: { runtime: (runtime) => wrappedRuntime(runtime, { answer: replyingToResponses }) },
  },
  {
    name: "a host without healthy targets gets NXDOMAIN",
    invariant: 2,
    plant: { authority: changingZones(withoutEmptyHosts) },
  },
  {
    name: "k8gb's answers are rejected as not authoritative",
    invariant: 4,
    settings: { ...noneKeyed, kinds: forTags((tag) => (tag === "eu" ? "k8gb" : "meridian")) },
    plant: { dnsClient: (runtime, { dns }) => new StrictClient(runtime, { from: dns.address }) },
  },
  {
    name: "responses without EDNS are truncated, and k8gb does not retry over TCP",
    invariant: 3,
    settings: { kinds: forTags((tag) => (tag === "eu" ? "k8gb" : "meridian")), edgePort: 53 },
    plant: { runtime: (runtime) => wrappedRuntime(runtime, { answer: answeringOnlyEdns }) },
  },
  {
    name: "only one of a peer's addresses is queried",
    invariant: 4,
    seed: 7,
    settings: { ...noneKeyed, ...polling, secondAddress: forTags(() => true) },
    plant: { dnsClient: (runtime, { dns }) => new OneAddressClient(runtime, { from: dns.address }) },
  },
  {
    name: "every client gets all addresses of a geoip host",
    invariant: 3,
    settings: { geoMap: true },
    plant: { authority: changingZones(withoutGeoPolicy) },
  },
  {
    name: "a cluster with weight 0 is selected",
    invariant: 3,
    seed: 6,
    plant: { authority: changingZones(withoutZeroWeights) },
  },
  {
    name: "the serial of a peer's zone never changes",
    invariant: 3,
    settings: { ...allKeyed, ...allMeridian },
    plant: { dnsClient: (runtime, { dns }) => new StuckSerialClient(runtime, { from: dns.address }) },
  },
  {
    name: "a host that only peers have a Gslb for is not answered",
    invariant: 2,
    seed: 47,
    settings: { ...allKeyed, ...allMeridian },
    plant: { runtime: (runtime) => wrappedRuntime(runtime, { handler: hidingFleetKey }) },
  },
  {
    name: "the lease never expires",
    invariant: 1,
    seed: 14,
    plant: { operatorDeath: ({ authority }) => authority.lease?.renew(3_600_000) },
  },
  { name: "the failover order is ignored", invariant: 3, seed: 6, plant: ignoring("failover-order") },
  { name: "the failback delay is ignored", invariant: 3, seed: 3, plant: ignoring("failback-delay") },
  {
    name: "an isolation of the primary for 3 s makes its peers delay it",
    invariant: 3,
    family: examples["isolated-primary"],
    plant: { dnsClient: (runtime, { dns }) => new PrivateDelayClient(runtime, { from: dns.address }) },
    settings: noneKeyed,
  },
  {
    name: "an isolated standby delays the primary",
    invariant: 3,
    family: examples["isolated-standby"],
    plant: { dnsClient: (runtime, { dns }) => new PrivateDelayClient(runtime, { from: dns.address }) },
    settings: noneKeyed,
  },
  {
    name: "two clusters with a flapping link damp each other",
    invariant: 3,
    family: examples["flapping-link"],
    plant: { dnsClient: (runtime, { dns }) => new PrivateDampingClient(runtime, { from: dns.address }) },
    settings: noneKeyed,
  },
  {
    name: "a delay is lost with a recreated Gslb",
    invariant: 3,
    family: examples["recreated-gslb"],
    plant: { authority: forgettingWaits },
  },
  {
    name: "a failback request is ignored",
    invariant: 3,
    family: examples["recreated-gslb"],
    plant: ignoring('failback"'),
  },
  { name: "the weights annotation is ignored", invariant: 3, seed: 43, plant: ignoring("weights") },
  { name: "the last healthy targets are not kept", invariant: 3, seed: 14, plant: ignoring("when-all-down") },
  {
    name: "an address that a remembered peer had replaced is answered",
    invariant: 1,
    family: examples["remembered-peer"],
    plant: storingAddresses("A", ["198.18.16.1"]),
  },
  {
    name: "a remembered peer loses its IPv6 addresses",
    invariant: 2,
    family: examples["remembered-peer"],
    plant: storingAddresses("AAAA", []),
  },
  {
    name: "only one of a remembered peer's IPv4 addresses is answered",
    invariant: 3,
    family: examples["remembered-peer"],
    plant: storingAddresses("A", ["198.18.16.2"]),
  },
  {
    name: "an address that the all-down policy does not name is answered",
    invariant: 1,
    seed: 5,
    plant: replacing('fallback-addresses":"', 'fallback-addresses":"203.0.113.99,'),
  },
  { name: "the minimum of ready endpoints is ignored", invariant: 4, seed: 2, plant: ignoring("min-ready") },
  { name: "a failed health check is ignored", invariant: 1, seed: 61, plant: ignoring("health-check") },
  {
    name: "health checks probe any network",
    invariant: 8,
    seed: 47,
    plant: { environment: { MERIDIAN_HEALTH_CHECK_NETWORKS: "198.18.0.0/15,2001:db8::/32" } },
  },
  {
    name: "a replica that has lost the API server does not find its sibling, and keeps answering",
    invariant: 3,
    family: replicaFamily,
    seed: 5,
    plant: replacing('"coredns"', '"other"'),
  },
  { name: "a drain is ignored", invariant: 3, seed: 2, plant: ignoring("drain") },
  { name: "a drain never expires", invariant: 3, seed: 25, plant: replacing(/,"until":"[^"]+"/g, "") },
  {
    name: "an invalid annotation is not reported",
    invariant: 7,
    seed: 1,
    plant: replacing(/annotation meridian\/[a-z-]+/g, "an annotation"),
  },
  {
    name: "differing policies are not reported",
    invariant: 7,
    seed: 74,
    plant: replacing('"PoliciesAgree"', '"Hidden"'),
  },
  {
    name: "a dead peer is noticed only by polling",
    invariant: 9,
    seed: 2,
    settings: heartbeats,
    plant: { environment: { MERIDIAN_HEARTBEAT_MS: "0" } },
  },
  {
    name: "one cut link causes a failover",
    invariant: 9,
    seed: 51,
    settings: { ...allKeyed, ...allMeridian, ...heartbeats },
    plant: { dnsClient: (runtime, { dns }) => new NoRelayClient(runtime, { from: dns.address }) },
  },
  {
    name: "a planned restart causes a failover",
    invariant: 9,
    seed: 26,
    plant: { environment: { MERIDIAN_RESTART_WINDOW_SECONDS: "0" } },
  },
  {
    name: "a challenge stays in its own cluster",
    invariant: 10,
    seed: 16,
    settings: { ...allKeyed, ...allMeridian },
    plant: { runtime: (runtime) => wrappedRuntime(runtime, { handler: hidingFleetKey }) },
  },
  {
    name: "a tenant's challenge for another namespace's host is served",
    invariant: 10,
    seed: 2,
    plant: { environment: { MERIDIAN_ACME_NAMESPACES: "other-tenant" } },
  },
];
