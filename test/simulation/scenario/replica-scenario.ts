import type { Random } from "@meridian/runtime";
import { between, chance, integer, pick, shuffled } from "../../support/draws.ts";
import type { Fleet } from "../fleet/fleet.ts";
import { forTags, type Tag } from "../fleet/fleet-map.ts";
import type { FleetSettings } from "../fleet/fleet-settings.ts";
import { drawHost, drawSkews, meridianFleet, scenarioOf, type Host } from "./agreement-scenario.ts";
import { cut, failback, outage, readdress, recreation, type Period } from "./events.ts";
import { drain } from "./operations.ts";
import {
  apiOutage,
  lostApiServer,
  replicaCrash,
  replicaPause,
  rollout,
  type ReplicaId,
} from "./replica-events.ts";
import { settlingMs, type Scenario } from "./scenario.ts";
import type { Step } from "./step.ts";

const faultPeriodMs = 200_000;

/** Two or three clusters with two or three replicas each. A third of the fleets lack the peer key. */
export function drawReplicaSettings(seed: number, random: Random): Partial<FleetSettings> {
  const isKeyed = seed % 3 !== 0;
  return {
    ...meridianFleet(2 + (seed % 2)),
    replicas: forTags(() => pick(random, [2, 2, 3])),
    secondAddress: forTags(() => false),
    // The default skews are a few seconds at most, which is hard to tell from network delay.
    ...(chance(random, 0.5) && { skewMs: drawSkews(random) }),
    keyed: forTags(() => isKeyed),
    ...(!isKeyed && { periodMs: 5_000 }),
  };
}

/** What an episode is drawn from. */
interface Stage {
  readonly random: Random;
  readonly tags: readonly Tag[];
  readonly hosts: readonly Host[];
  readonly replica: ReplicaId;
  readonly period: Period;
  /** Unique in the scenario. */
  readonly id: number;
}

/** Generates faults of one replica or API server at a time, each with a change that the fleet must follow meanwhile. */
export function drawReplicaScenario({ simulation, tags, settings }: Fleet): Scenario {
  const random = simulation.random("timeline");
  const order = shuffled(random, tags);
  const hosts = [0, 1].map((index) => drawHost(random, order, index));
  const steps: Step[] = [];
  for (let atMs = settlingMs, id = 0; atMs < faultPeriodMs; id++) {
    const tag = chance(random, 0.5) ? order[0]! : pick(random, tags);
    const replica = { tag, index: integer(random, 0, settings.replicas[tag] - 1) };
    const period = { atMs, forMs: between(random, 20_000, 40_000) };
    const episode = pick(random, episodes)({ random, tags, hosts, replica, period, id });
    steps.push(...episode);
    atMs = Math.max(...episode.map((step) => step.atMs)) + between(random, 20_000, 30_000);
  }
  return scenarioOf(hosts, tags, steps);
}

/** A change in one of `tags`, which starts in the first 8 s of the stage's period. */
function change(stage: Stage, tags: readonly Tag[]): readonly Step[] {
  const { random, hosts, id } = stage;
  const tag =
    tags.includes(stage.replica.tag) && chance(random, 0.6) ? stage.replica.tag : pick(random, tags);
  const { application, policy } = pick(random, hosts);
  const atMs = stage.period.atMs + between(random, 0, 8_000);
  const period = { atMs, forMs: between(random, 3_000, 20_000) };
  const applications = hosts.map((host) => host.application);
  const others = stage.tags.filter((other) => other !== tag);
  const changes = [
    () => outage(period, { tag, application }),
    () => outage(period, { tag, application: hosts[0]!.application }),
    () => recreation(period, { tag, application }, policy),
    () => [readdress(atMs, { tag, application }, application.targets[tag].slice(id % 2))],
    () => [failback(atMs, `failback-${id}`, { issuer: tag, host: undefined })],
    () =>
      drain(
        { random, applications, tags: stage.tags, meridianTags: [tag], hasHealthChecks: false },
        { atMs, id },
      ),
    () => cut(period, { from: [tag], to: others }),
  ];
  return pick(random, changes)();
}

const episodes: readonly ((stage: Stage) => readonly Step[])[] = [
  (stage) => [
    ...replicaCrash(stage.period, stage.replica, pick(stage.random, ["power", "process"] as const)),
    ...change(stage, stage.tags),
  ],
  (stage) => [...replicaPause(stage.period, stage.replica), ...change(stage, stage.tags)],
  (stage) => [...rollout(stage.period, stage.replica), ...change(stage, stage.tags)],
  (stage) => [...lostApiServer(stage.period, stage.replica), ...change(stage, stage.tags)],
  // The change comes before the replica can notice the loss, which may also end before then.
  ({ random, hosts, replica, period }) => [
    ...lostApiServer({ ...period, forMs: between(random, 1_000, 10_000) }, replica),
    ...outage(
      { ...period, atMs: period.atMs + between(random, 0, 1_000) },
      { tag: replica.tag, application: pick(random, hosts).application },
    ),
  ],
  // Nothing can be written to an API server that is down, so the change is in another cluster.
  (stage) => [
    ...apiOutage(stage.period, stage.replica.tag),
    ...replicaCrash({ atMs: stage.period.atMs + 5_000, forMs: 2_000 }, stage.replica, "process"),
    ...change(
      stage,
      stage.tags.filter((tag) => tag !== stage.replica.tag),
    ),
  ],
  // The replica misses a change, and restarts from a snapshot that lacks it.
  ({ random, hosts, replica, period }) => {
    const { atMs, forMs } = period;
    const downMs = between(random, 2_000, 8_000);
    const application = { tag: replica.tag, application: pick(random, hosts).application };
    return [
      ...replicaCrash({ atMs, forMs: downMs + between(random, 500, 5_000) }, replica, "process"),
      ...outage({ atMs: atMs + 500, forMs: downMs + forMs + 15_000 }, application),
      ...apiOutage({ atMs: atMs + downMs, forMs }, replica.tag),
    ];
  },
];
