import { Fleet } from "../fleet/fleet.ts";
import {
  balancedZones,
  defaultTags,
  forTags,
  ownerOf,
  type ClusterKind,
  type Tag,
} from "../fleet/fleet-map.ts";
import type { FleetSettings } from "../fleet/fleet-settings.ts";
import { K8gbObserver } from "../k8gb/k8gb-observer.ts";
import { packQueries, targetsIn } from "../observation/direct-query.ts";
import { MeridianObserver } from "../observation/meridian-observer.ts";
import type { ClusterObserver } from "../observation/cluster-observer.ts";
import { allPartitions, applyPartition } from "./partitions.ts";
import { applicationOf, matrixCases, primary } from "./matrix-cases.ts";

/** The clusters in each answer, indexed by partition, case and queried cluster. */
export type Matrix = readonly (readonly Readonly<Record<Tag, readonly Tag[]>>[])[];

export interface MatrixRun {
  readonly kind: ClusterKind;
  readonly splitBrainThresholdSeconds?: number;
}

/** The wait after each partition and each repair. It exceeds all polling intervals and timeouts. */
const settleMs = { meridian: 25_000, k8gb: 90_000 };

/** Runs a fleet of one kind through every partition, and records each cluster's answers once they have settled. */
export async function runMatrix(run: MatrixRun): Promise<Matrix> {
  const fleet = new Fleet({ seed: 1, plant: {}, settings: settingsOf(run.kind), onViolation: fail });
  const { simulation } = fleet;
  await simulation.complete(fleet.start());
  for (const tag of defaultTags)
    for (const [index, { strategy, isPrimaryHealthy }] of matrixCases.entries()) {
      const application = applicationOf(index);
      const threshold = run.splitBrainThresholdSeconds;
      fleet.member(tag).user.want({
        application,
        ready: tag !== primary || isPrimaryHealthy,
        targets: application.targets[tag],
        strategy: {
          ...strategy,
          dnsTtlSeconds: 5,
          ...(threshold === undefined ? {} : { splitBrainThresholdSeconds: threshold }),
        },
      });
    }
  const settle = (): Promise<void> => simulation.run({ untilMs: simulation.nowMs + settleMs[run.kind] });
  const rows: Readonly<Record<Tag, readonly Tag[]>>[][] = [];
  for (const partition of allPartitions()) {
    await settle();
    applyPartition(partition, fleet.paths);
    await settle();
    rows.push(answersOf(fleet));
    applyPartition(allPartitions()[0]!, fleet.paths);
  }
  return rows;
}

function answersOf(fleet: Fleet): Readonly<Record<Tag, readonly Tag[]>>[] {
  const applications = matrixCases.map((_case, index) => applicationOf(index));
  return applications.map((application) => {
    const answered = (tag: Tag): readonly Tag[] => {
      const answer = observerOf(fleet, tag).answer(application, packQueries(application.queryName));
      const owners = new Set(targetsIn(answer).map(ownerOf));
      return defaultTags.filter((each) => owners.has(each));
    };
    return forTags(answered, defaultTags);
  });
}

function observerOf(fleet: Fleet, tag: Tag): ClusterObserver {
  const k8gb = fleet.k8gbClusters.get(tag);
  if (k8gb !== undefined) return new K8gbObserver(k8gb);
  return new MeridianObserver(fleet.cluster(tag), {
    zones: fleet.settings.zones.map(({ name }) => name),
    applications: [],
  });
}

function settingsOf(kind: ClusterKind): Partial<FleetSettings> {
  return {
    kinds: forTags(() => kind),
    zones: balancedZones.slice(0, 1),
    periodMs: 5_000,
    zonePeriodMs: 10_000,
    deadlineMs: 500,
    edgePort: 53,
    notify: true,
    dynamicParent: false,
    keyed: forTags(() => true),
    leaseMs: 30_000,
    addressGraceMs: 0,
    secondAddress: forTags(() => false),
    geoMap: false,
    heartbeats: forTags(() => true),
    skewMs: forTags(() => 0),
  };
}

function fail(invariant: number, message: string): void {
  throw new Error(`invariant ${invariant}: ${message}`);
}
