import type { Application } from "../../test/simulation/fleet/application.ts";
import { between, pick } from "../../test/support/draws.ts";
import type { FleetCluster } from "../../test/simulation/fleet/fleet-cluster.ts";
import { allTags, balancedZones, forTags, parentName } from "../../test/simulation/fleet/fleet-map.ts";
import type { FleetSettings } from "../../test/simulation/fleet/fleet-settings.ts";
import { Fleet } from "../../test/simulation/fleet/fleet.ts";
import { applicationOf } from "../../test/simulation/matrix/matrix-cases.ts";
import { RemovalCounter } from "./removal-counter.ts";

export interface SimulatedPlan {
  readonly clusters: 2 | 3;
  readonly hasKey: boolean;
  readonly hasHeartbeats: boolean;
  readonly hours: number;
  readonly seed: number;
}

const hourMs = 3_600_000;
const lossyLink = { loss: 0.05, delayMs: { min: 130, max: 170 } };
const pauseMs = 1_000;
const maxPauseIntervalMs = 20_000;
const rolloutIntervalMs = 1_200_000;
/** With the startup that follows, this is within the default restart window of 30 s. */
const maxDowntimeMs = 15_000;

/**
 * Runs healthy clusters on virtual time with packet loss, slow links, process pauses and rolling restarts, and counts
 * how often one of them is removed from an answer.
 */
export async function simulateDay(
  plan: SimulatedPlan,
  report: (text: string) => void,
): Promise<Record<string, number>> {
  const applications = [applicationOf(0), applicationOf(1), applicationOf(2)];
  const { fleet, clusters } = await startFleet(plan, applications);
  const { simulation } = fleet;
  const removals = new RemovalCounter(clusters, applications, (text) => {
    // Polling alone has hundreds.
    if (plan.hasHeartbeats) report(`at ${(simulation.nowMs / 1000).toFixed(1)} s, ${text}`);
  });
  removals.update();
  if (removals.total > 0) throw new Error("the simulated fleet did not converge before the faults began");
  simulation.onStep(() => removals.update());

  const names = [...clusters.map(({ tag }) => tag), parentName];
  for (const a of names) for (const b of names) if (a < b) fleet.paths.degrade(a, b, lossyLink);
  const pauses = schedulePauses(fleet, clusters);
  const random = simulation.random("restarts");
  const startMs = simulation.nowMs;
  const rollouts = Math.ceil((plan.hours * hourMs) / rolloutIntervalMs);
  for (let rollout = 1; rollout <= rollouts; rollout++) {
    for (const cluster of clusters) {
      await advance(fleet, between(random, 0, 10_000));
      await simulation.complete(cluster.shutDown());
      await advance(fleet, between(random, 0, maxDowntimeMs));
      await simulation.complete(cluster.start(), { untilMs: simulation.nowMs + rolloutIntervalMs });
    }
    await simulation.run({ untilMs: startMs + Math.min(plan.hours * hourMs, rollout * rolloutIntervalMs) });
    const hours = (rollout * rolloutIntervalMs) / hourMs;
    if (hours % 2 === 0) report(`${hours} of ${plan.hours} h, ${removals.total} false failovers`);
  }
  return {
    hours: (simulation.nowMs - startMs) / hourMs,
    pauses: pauses.count,
    restarts: rollouts * clusters.length,
    failovers: removals.total,
    whileRestarting: removals.whileRestarting,
  };
}

async function startFleet(
  plan: SimulatedPlan,
  applications: readonly Application[],
): Promise<{ readonly fleet: Fleet; readonly clusters: readonly FleetCluster[] }> {
  const fleet = new Fleet({
    seed: plan.seed,
    settings: defaultSettings(plan),
    plant: {},
    onViolation: (invariant, message) => {
      throw new Error(`invariant ${invariant}: ${message}`);
    },
  });
  await fleet.simulation.complete(fleet.start());
  const clusters = [...fleet.clusters.values()];
  const strategy = { type: "roundRobin", dnsTtlSeconds: 5 } as const;
  for (const { tag, user } of clusters)
    for (const application of applications)
      user.want({ application, ready: true, targets: application.targets[tag], strategy });
  await advance(fleet, 2 * fleet.settings.periodMs);
  return { fleet, clusters };
}

/** Pauses one cluster after another, also during restarts. */
function schedulePauses({ simulation }: Fleet, clusters: readonly FleetCluster[]): { count: number } {
  const random = simulation.random("pauses");
  const pauses = { count: 0 };
  const scheduleNext = (): void => {
    simulation.schedule(simulation.nowMs + between(random, 0, maxPauseIntervalMs), () => {
      const { node } = pick(random, clusters);
      if (!node.running) return scheduleNext();
      node.pause();
      pauses.count += 1;
      simulation.schedule(simulation.nowMs + pauseMs, () => {
        if (node.running) node.resume();
        scheduleNext();
      });
    });
  };
  scheduleNext();
  return pauses;
}

function advance({ simulation }: Fleet, ms: number): Promise<void> {
  return simulation.run({ untilMs: simulation.nowMs + ms });
}

/** The operator's default intervals and timeouts, in place of the shorter ones that the simulator selects. */
function defaultSettings({ clusters, hasKey, hasHeartbeats }: SimulatedPlan): Partial<FleetSettings> {
  return {
    tags: allTags.slice(0, clusters),
    kinds: forTags(() => "meridian"),
    keyed: forTags(() => hasKey),
    heartbeats: forTags(() => hasHeartbeats),
    zones: balancedZones.slice(0, 1),
    periodMs: 30_000,
    zonePeriodMs: 300_000,
    deadlineMs: 2_000,
    leaseMs: 30_000,
    restartWindowMs: 30_000,
    edgePort: 53,
    notify: true,
    dynamicParent: false,
    secondAddress: forTags(() => false),
    healthChecks: forTags(() => false),
    geoMap: false,
  };
}
