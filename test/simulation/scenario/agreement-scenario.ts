import type { Random } from "@meridian/runtime";
import type { Application } from "../fleet/application.ts";
import { between, chance, integer, pick, shuffled } from "../../support/draws.ts";
import type { Fleet } from "../fleet/fleet.ts";
import {
  allTags,
  balancedZones,
  forTags,
  parentName,
  targetsOf,
  zoneName,
  type Tag,
} from "../fleet/fleet-map.ts";
import type { FleetSettings } from "../fleet/fleet-settings.ts";
import type { HostPolicy } from "../fleet/host-policy.ts";
import {
  crash,
  cut,
  deploy,
  failback,
  outage,
  pause,
  readdress,
  recreation,
  repeated,
  type Period,
} from "./events.ts";
import { drain, plannedRestart } from "./operations.ts";
import { settlingMs, type Scenario } from "./scenario.ts";
import type { Step } from "./step.ts";

/** Two clocks must stay within the 300 s that TSIG tolerates. */
const skewMsMax = 140_000;
const faultPeriodMs = 150_000;

/** A fleet that only runs Meridian, with the peer key, NOTIFY and heartbeats. */
export function meridianFleet(size: number): Partial<FleetSettings> {
  return {
    tags: allTags.slice(0, size),
    kinds: forTags(() => "meridian"),
    keyed: forTags(() => true),
    heartbeats: forTags(() => true),
    notify: true,
    zones: balancedZones.slice(0, 1),
    edgePort: 53,
    dynamicParent: false,
    addressGraceMs: 0,
  };
}

/** Consecutive seeds cycle through the sizes. Some fleets lack the peer key, NOTIFY or heartbeats. */
export function drawAgreementSettings(seed: number, random: Random): Partial<FleetSettings> {
  const lacking = chance(random, 0.35)
    ? pick(random, ["key", "key", "key", "notify", "heartbeats"])
    : undefined;
  return {
    ...meridianFleet([2, 3, 2, 3, 4, 5][seed % 6]!),
    keyed: forTags(() => lacking !== "key"),
    notify: lacking !== "notify",
    heartbeats: forTags(() => lacking !== "heartbeats"),
    ...(lacking !== undefined && { periodMs: 5_000 }),
    skewMs: drawSkews(random),
  };
}

export function drawSkews(random: Random): FleetSettings["skewMs"] {
  return forTags(() => integer(random, -1, 1) * integer(random, 0, skewMsMax));
}

export interface Host {
  readonly application: Application;
  readonly policy: HostPolicy;
}

/** What an episode is drawn from. */
interface Stage {
  readonly random: Random;
  readonly tags: readonly Tag[];
  readonly hosts: readonly Host[];
  /** The cluster and the host that it affects, and the other clusters. */
  readonly tag: Tag;
  readonly host: Host;
  readonly others: readonly Tag[];
  readonly atMs: number;
  /** Unique in the scenario. */
  readonly id: number;
}

/**
 * Generates episodes of faults for hosts with equal policies. The fleet usually gets a break after each, because the
 * guarantee of one answer applies only 5 s after the last change.
 */
export function drawAgreementScenario({ simulation, tags }: Fleet): Scenario {
  const random = simulation.random("timeline");
  const order = shuffled(random, tags);
  const hosts = [0, 1, 2].map((index) => drawHost(random, order, index));
  const steps: Step[] = [];
  for (let atMs = settlingMs, id = 0; atMs < faultPeriodMs; id++) {
    const tag = chance(random, 0.4) ? order[0]! : pick(random, tags);
    const others = shuffled(random, tags).filter((other) => other !== tag);
    const episode = pick(
      random,
      episodes,
    )({ random, tags, hosts, tag, host: pick(random, hosts), others, atMs, id });
    steps.push(...episode);
    const endMs = Math.min(atMs + 45_000, Math.max(...episode.map((step) => step.atMs)));
    atMs = chance(random, 0.25)
      ? between(random, atMs, endMs + 2_000)
      : endMs + between(random, 6_000, 16_000);
  }
  return scenarioOf(hosts, tags, steps);
}

/** Deploys every host in every cluster, and then runs the steps in order of time. */
export function scenarioOf(
  hosts: readonly Host[],
  tags: readonly Tag[],
  unsorted: readonly Step[],
): Scenario {
  const steps = unsorted.toSorted((a, b) => a.atMs - b.atMs);
  return {
    applications: hosts.map(({ application }) => application),
    initial: hosts.flatMap(({ application, policy }) =>
      tags.map((tag) => deploy({ tag, application }, policy)),
    ),
    steps,
    repairMs: steps.at(-1)!.atMs + 1_000,
  };
}

/** The first host always has a failback delay. */
export function drawHost(random: Random, order: readonly Tag[], index: number): Host {
  const name = `app-${index}`;
  const host = `${name}.${zoneName}`;
  const families = (): { v4: number; v6: number } => ({ v4: 2, v6: chance(random, 0.3) ? 1 : 0 });
  const targets = forTags((tag) => targetsOf(tag, index, families()), order);
  const isFailover = index === 0 || chance(random, 0.6);
  const hasDelay = index === 0 || (isFailover && chance(random, 0.5));
  const whenAllDown = pick(random, [undefined, "all", "last-healthy"] as const);
  const policy: HostPolicy = {
    ...(isFailover ? { type: "failover", primaryGeoTag: order[0]! } : { type: "roundRobin" }),
    dnsTtlSeconds: 5,
    ...(index > 0 && chance(random, 0.4) && { splitBrainThresholdSeconds: pick(random, [5, 15]) }),
    traffic: {
      ...(isFailover && chance(random, 0.7) && { order }),
      ...(hasDelay && { failbackDelaySeconds: pick(random, [20, 45, 300, "manual"] as const) }),
      ...(whenAllDown && { whenAllDown }),
    },
  };
  return { application: { name, host, queryName: host, zone: zoneName, targets }, policy };
}

type Episode = (stage: Stage) => readonly Step[];

const short = ({ random, atMs }: Stage): Period => ({ atMs, forMs: between(random, 500, 8_000) });
const long = ({ random, atMs }: Stage): Period => ({ atMs, forMs: between(random, 25_000, 45_000) });

/** An isolation, a single link or a split of the fleet, in one direction or both. */
function drawCut({ random, tag, others }: Stage): (period: Period) => readonly Step[] {
  const [near, far] = pick(random, [
    [[tag], others],
    [[tag], others],
    [[tag], [...others, parentName]],
    [[tag], others.slice(0, 1)],
    [[tag, ...others.slice(2, 3)], others.toSpliced(2, 1)],
  ]);
  const sides = chance(random, 0.5) ? { from: near, to: far } : { from: far, to: near };
  const isOneWay = chance(random, 0.3);
  return (period) => cut(period, { ...sides, isOneWay });
}

function drawStop({ random, tag }: Stage): (period: Period) => readonly Step[] {
  const kind = pick(random, ["pause", "pause", "power", "process"] as const);
  return (period) => (kind === "pause" ? pause(period, tag) : crash(period, tag, kind));
}

function flapping({ random, atMs }: Stage, fault: (period: Period) => readonly Step[]): readonly Step[] {
  const period = { atMs, forMs: between(random, 2_500, 4_500) };
  return repeated(period, { times: integer(random, 3, 4), gapMs: between(random, 2_000, 7_000) }, fault);
}

/** The application fails in every cluster in turn, and changes an address meanwhile. */
const totalOutage: Episode = ({ random, tag, others, host: { application }, atMs }) => {
  const stepMs = pick(random, [0, 500, 7_000]);
  const allDownMs = atMs + stepMs * others.length;
  const targets = application.targets[tag].slice(1);
  return [
    ...[...others, tag].flatMap((each, index) => {
      const startMs = atMs + index * stepMs;
      const forMs = allDownMs - startMs + between(random, 16_000, 24_000);
      return outage({ atMs: startMs, forMs }, { tag: each, application });
    }),
    readdress(allDownMs + 7_000, { tag, application }, targets),
  ];
};

const failbackRequest: Episode = ({ random, tags, host, atMs, id }) => [
  failback(atMs, `failback-${id}`, {
    issuer: pick(random, tags),
    host: chance(random, 0.5) ? host.application.host : undefined,
  }),
];

function operation(draw: typeof drain): Episode {
  return ({ random, tags, hosts, atMs, id }) => {
    const applications = hosts.map(({ application }) => application);
    return draw({ random, applications, tags, meridianTags: tags, hasHealthChecks: false }, { atMs, id });
  };
}

const episodes: readonly Episode[] = [
  (stage) => drawCut(stage)(short(stage)),
  (stage) => drawCut(stage)(short(stage)),
  (stage) => drawCut(stage)(long(stage)),
  (stage) => flapping(stage, drawCut(stage)),
  (stage) => drawStop(stage)(short(stage)),
  (stage) => drawStop(stage)(pick(stage.random, [short, long])(stage)),
  (stage) => flapping(stage, drawStop(stage)),
  (stage) => outage(short(stage), { tag: stage.tag, application: stage.hosts[0]!.application }),
  (stage) => outage(short(stage), { tag: stage.tag, application: stage.host.application }),
  (stage) =>
    recreation(short(stage), { tag: stage.tag, application: stage.host.application }, stage.host.policy),
  totalOutage,
  failbackRequest,
  operation(drain),
  operation(plannedRestart),
];
