import type { Random } from "@meridian/runtime";
import { balancedZones, forTags, type BalancedZone, type ClusterKind, type Tag } from "./fleet-map.ts";
import { chance, pick } from "../../support/draws.ts";

/** The configuration of the fleet for one run. */
export interface FleetSettings {
  readonly tags: readonly Tag[];
  readonly kinds: Readonly<Record<Tag, ClusterKind>>;
  /** How many replicas each Meridian cluster runs. */
  readonly replicas: Readonly<Record<Tag, number>>;
  readonly zones: readonly BalancedZone[];
  /** The peer polling interval. */
  readonly periodMs: number;
  /** The peer discovery interval. */
  readonly zonePeriodMs: number;
  /** The timeout of one peer query. */
  readonly deadlineMs: number;
  /** The edge DNS server's port. Peers are queried on this port first, then on port 53. */
  readonly edgePort: number;
  readonly notify: boolean;
  /** Whether Meridian clusters write their own delegation records to the parent zones with dynamic updates. */
  readonly dynamicParent: boolean;
  /** Which clusters have the peer key. Two clusters that both have it use zone transfers. */
  readonly keyed: Readonly<Record<Tag, boolean>>;
  /** How long a cluster's own targets are still published after its operator has died. */
  readonly leaseMs: number;
  /** The grace period before a cluster withdraws its addresses after its load balancer has lost all of them. */
  readonly addressGraceMs: number;
  /** Which clusters' DNS servers have two addresses. */
  readonly secondAddress: Readonly<Record<Tag, boolean>>;
  /** Whether the clusters have a geo map. */
  readonly geoMap: boolean;
  /** The initial offset of each cluster's wall clock. */
  readonly skewMs: Readonly<Record<Tag, number>>;
  readonly historyRevisionsMin: number;
  readonly snapshotAfterBytes: number;
  /** Which clusters send heartbeats. The others only poll. */
  readonly heartbeats: Readonly<Record<Tag, boolean>>;
  /** How long peers keep a cluster's targets after a planned shutdown. */
  readonly restartWindowMs: number;
  /** Which clusters' administrators have enabled active health checks. */
  readonly healthChecks: Readonly<Record<Tag, boolean>>;
}

export function drawSettings(random: Random, tags: readonly Tag[]): FleetSettings {
  const skew = (): number => (chance(random, 0.5) ? 0 : Math.round((random.float() - 0.5) * 10_000));
  const kinds = drawKinds(random, tags);
  const hasK8gb = tags.some((tag) => kinds[tag] === "k8gb");
  return {
    tags,
    kinds,
    replicas: forTags(() => 1, tags),
    zones: balancedZones.filter((_zone, index) => index === 0 || chance(random, 0.3)),
    periodMs: pick(random, [5_000, 10_000, 15_000]),
    zonePeriodMs: 30_000,
    deadlineMs: pick(random, [500, 1_000, 2_000]),
    // On a port other than 53, each k8gb query to a healthy peer takes 4 s, so the fleet takes minutes to converge.
    edgePort: chance(random, hasK8gb ? 0.05 : 0.25) ? 1053 : 53,
    notify: chance(random, 0.8),
    dynamicParent: chance(random, 0.3),
    keyed: drawRollout(random, tags),
    leaseMs: 12_000,
    addressGraceMs: pick(random, [0, 0, 5_000]),
    secondAddress: forTags(() => chance(random, 0.3), tags),
    geoMap: chance(random, 0.7),
    skewMs: forTags(skew, tags),
    historyRevisionsMin: pick(random, [5, 50, 1_000]),
    snapshotAfterBytes: pick(random, [16_384, 131_072]),
    heartbeats: drawRollout(random, tags),
    restartWindowMs: 12_000,
    healthChecks: forTags(() => chance(random, 0.8), tags),
  };
}

/** In most fleets, all clusters have a feature or none does. The others model a rollout in progress. */
function drawRollout(random: Random, tags: readonly Tag[]): Readonly<Record<Tag, boolean>> {
  const probability = pick(random, [0, 1, 1, 0.6]);
  return forTags(() => chance(random, probability), tags);
}

/** Half of the fleets run only Meridian. In the others, some clusters (rarely all) run k8gb. */
function drawKinds(random: Random, tags: readonly Tag[]): Readonly<Record<Tag, ClusterKind>> {
  if (chance(random, 0.5)) return forTags(() => "meridian");
  if (chance(random, 0.05)) return forTags(() => "k8gb");
  const mixtures = [1, 2, 3, 4, 5, 6];
  const mixture = pick(random, mixtures);
  return forTags((_tag, index) => ((mixture >> index) & 1 ? "k8gb" : "meridian"), tags);
}
