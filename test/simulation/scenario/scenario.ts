import type { Random } from "@meridian/runtime";
import { endpointCount, type Application } from "../fleet/application.ts";
import { between, chance, integer, pick, shuffled } from "../../support/draws.ts";
import type { Fleet } from "../fleet/fleet.ts";
import type { FleetSettings } from "../fleet/fleet-settings.ts";
import { clientName, dnsAddressesOf, forTags, parentName, type Tag } from "../fleet/fleet-map.ts";
import { specOf, type HostPolicy } from "../fleet/host-policy.ts";
import { drawBadObject } from "./bad-objects.ts";
import { drawApplications, drawStrategy } from "./draw-applications.ts";
import { drawPolicy } from "./draw-traffic.ts";
import { crash, cut } from "./events.ts";
import { drawOperations } from "./operations.ts";
import type { Step } from "./step.ts";

/** The timeline of one run. */
export interface Scenario {
  readonly applications: readonly Application[];
  /** The steps that create the initial state. */
  readonly initial: readonly Step[];
  /** Sorted by time. */
  readonly steps: readonly Step[];
  /** When all faults are cleared and changes stop. */
  readonly repairMs: number;
}

/** The time that the fleet gets to settle before the first step. */
export const settlingMs = 12_000;

/** The length of the period in which faults start. Short scenarios cover more configurations per hour. */
const faultPeriodMs = { long: { min: 60_000, max: 120_000 }, short: { min: 10_000, max: 40_000 } };
export type ScenarioLength = keyof typeof faultPeriodMs;

const kinds = [
  "flip",
  "edit",
  "readdress",
  "recreate",
  "bad",
  "cut",
  "degrade",
  "dnsFault",
  "crash",
  "watches",
  "compact",
  "clock",
  "disk",
  "tamper",
  "address",
  "hang",
  "operator",
] as const;
type Kind = (typeof kinds)[number];

/** Generates a scenario. Each enables a random subset of fault kinds, which finds more bugs than enabling all. */
export function drawScenario({ simulation, settings }: Fleet, length: ScenarioLength): Scenario {
  const random = simulation.random("timeline");
  const applications = drawApplications(random, settings);
  const policyRandom = simulation.random("policies");
  return new ScenarioGenerator(random, { settings, applications, policyRandom }).draw(length);
}

interface Wanted {
  ready: boolean;
  readyCount: number;
  targets: readonly string[];
  strategy: HostPolicy | undefined;
}

class ScenarioGenerator {
  readonly #random: Random;
  /** A separate stream, so that a new annotation or operation does not change the faults of every seed. */
  readonly #policyRandom: Random;
  readonly #isCalm: boolean;
  readonly #hasAnnotations: boolean;
  readonly #hasHealthChecks: boolean;
  readonly #settings: FleetSettings;
  readonly #meridianTags: readonly Tag[];
  readonly #k8gbTags: readonly Tag[];
  /** The applications that the scenario changes at random. */
  readonly #applications: readonly Application[];
  /** An application that only fails over and back, because random changes rarely leave time for a failback delay. */
  readonly #failingBack: Application | undefined;
  readonly #steps: Step[] = [];
  readonly #wanted = new Map<string, Wanted>();
  readonly #enabled: readonly Kind[];
  readonly #clockMovedMs = new Map<Tag, number>();
  #badCount = 0;

  constructor(
    random: Random,
    of: {
      readonly settings: FleetSettings;
      readonly applications: readonly Application[];
      readonly policyRandom: Random;
    },
  ) {
    this.#policyRandom = of.policyRandom;
    this.#hasAnnotations = chance(of.policyRandom, 0.7);
    this.#hasHealthChecks = this.#hasAnnotations && chance(of.policyRandom, 0.3);
    this.#random = random;
    this.#settings = of.settings;
    const hasFailback = this.#hasAnnotations && of.applications.length > 2 && chance(of.policyRandom, 0.5);
    this.#applications = hasFailback ? of.applications.slice(0, -1) : of.applications;
    this.#failingBack = hasFailback ? of.applications.at(-1) : undefined;
    this.#meridianTags = of.settings.tags.filter((tag) => of.settings.kinds[tag] === "meridian");
    this.#k8gbTags = of.settings.tags.filter((tag) => of.settings.kinds[tag] === "k8gb");
    // Overlapping faults make most expectations about a delay, damping or a restart uncertain, so some scenarios have few.
    this.#isCalm = chance(of.policyRandom, 0.2);
    const enabled = kinds.filter((kind) => chance(random, 0.6) && this.#isPossible(kind) && !this.#isCalm);
    // Health changes give the checkers something to observe, so they are three times as likely.
    this.#enabled = ["flip", "flip", "flip", "edit", ...enabled];
  }

  /** Some faults apply only to Meridian, only to k8gb, or only to a server with two addresses. */
  #isPossible(kind: Kind): boolean {
    const needsMeridian = ["bad", "watches", "compact", "clock", "disk", "operator"].includes(kind);
    if (needsMeridian) return this.#meridianTags.length > 0;
    if (kind === "hang") return this.#k8gbTags.length > 0;
    return kind !== "address" || this.#settings.tags.some((tag) => this.#settings.secondAddress[tag]);
  }

  draw(length: ScenarioLength): Scenario {
    const initial = this.#applications.flatMap((application) => {
      const policies = this.#drawPolicies(application);
      return this.#settings.tags.map((tag) => {
        const targets = this.#drawTargets(tag, application);
        this.#wanted.set(`${tag} ${application.name}`, {
          ready: chance(this.#random, 0.8),
          readyCount: this.#drawReadyCount(),
          targets,
          strategy: policies[tag],
        });
        return this.#apply(0, tag, application);
      });
    });
    if (this.#failingBack !== undefined) initial.push(...this.#failBack(this.#failingBack));
    const endMs = settlingMs + between(this.#random, faultPeriodMs[length].min, faultPeriodMs[length].max);
    const pauseMsMax = pick(this.#random, [1_500, 3_000, 6_000]) * (this.#isCalm ? 4 : 1);
    for (let atMs = settlingMs; atMs < endMs; atMs += between(this.#random, 100, pauseMsMax)) {
      this.#add(pick(this.#random, this.#enabled), atMs);
    }
    const applications = [
      ...this.#applications,
      ...(this.#failingBack === undefined ? [] : [this.#failingBack]),
    ];
    const operations = drawOperations(
      {
        random: this.#policyRandom,
        applications,
        tags: this.#settings.tags,
        meridianTags: this.#meridianTags,
        hasHealthChecks: this.#hasHealthChecks,
      },
      { fromMs: settlingMs, untilMs: endMs },
    );
    const steps = [...this.#steps, ...operations].sort((a, b) => a.atMs - b.atMs);
    // A short scenario waits for its last step. Otherwise no fault would outlast a split-brain threshold.
    const repairMs = 1_000 + (length === "short" ? steps.at(-1)!.atMs : endMs);
    return { applications, initial, steps, repairMs };
  }

  #add(kind: Kind, atMs: number): void {
    switch (kind) {
      case "flip":
        return this.#flip(atMs);
      case "edit":
        return this.#edit(atMs);
      case "readdress":
        return this.#readdress(atMs);
      case "recreate":
        return this.#recreate(atMs);
      case "bad":
        return this.#bad(atMs);
      case "cut":
        return this.#cut(atMs);
      case "degrade":
        return this.#degrade(atMs);
      case "dnsFault":
        return this.#dnsFault(atMs);
      case "crash":
        return this.#crash(atMs);
      case "watches":
        return this.#onCluster(atMs, "break all watches of", (fleet, tag) =>
          fleet.cluster(tag).breakWatches(),
        );
      case "compact":
        return this.#onCluster(atMs, "compact the history of", (fleet, tag) => fleet.cluster(tag).compact());
      case "clock":
        return this.#clock(atMs);
      case "disk":
        return this.#disk(atMs);
      case "tamper":
        return this.#tamper(atMs);
      case "address":
        return this.#address(atMs);
      case "hang":
        return this.#hang(atMs);
      case "operator":
        return this.#operator(atMs);
    }
  }

  #flip(atMs: number): void {
    const tag = pick(this.#random, this.#settings.tags);
    const application = pick(this.#random, this.#applications);
    const wanted = this.#wanted.get(`${tag} ${application.name}`)!;
    wanted.ready = !wanted.ready;
    wanted.readyCount = this.#drawReadyCount();
    this.#steps.push(this.#apply(atMs, tag, application));
  }

  /** Makes the primary fail once and recover. Returns the steps that create the application. */
  #failBack(application: Application): readonly Step[] {
    const random = this.#policyRandom;
    const order = shuffled(random, this.#settings.tags);
    const primary = order[0]!;
    const spec = { type: "failover", primaryGeoTag: primary };
    const initial = this.#settings.tags.map((tag) => {
      const strategy = this.#k8gbTags.includes(tag)
        ? spec
        : { ...spec, traffic: { order, failbackDelaySeconds: 30 } };
      const wanted = { ready: true, readyCount: endpointCount, targets: application.targets[tag], strategy };
      this.#wanted.set(`${tag} ${application.name}`, wanted);
      return this.#apply(0, tag, application);
    });
    let atMs = 2 * settlingMs;
    for (const ready of [false, true]) {
      this.#wanted.get(`${primary} ${application.name}`)!.ready = ready;
      this.#steps.push(this.#apply((atMs += between(random, 1_000, 25_000)), primary, application));
    }
    return initial;
  }

  #drawReadyCount(): number {
    return chance(this.#policyRandom, 0.6) ? endpointCount : integer(this.#policyRandom, 1, endpointCount);
  }

  /** One strategy for all clusters. Its annotations occasionally differ, and k8gb ignores them. */
  #drawPolicies({ targets }: Application): Readonly<Record<Tag, HostPolicy>> {
    const { tags } = this.#settings;
    const spec = drawStrategy(this.#random, tags);
    if (!this.#hasAnnotations) return forTags(() => spec);
    const random = this.#policyRandom;
    // Probing dozens of addresses would only cost time.
    const mayBeChecked =
      this.#hasHealthChecks && this.#settings.tags.every((tag) => targets[tag].length <= 4);
    const common = drawPolicy(random, spec, { tags, mayBeChecked });
    return forTags((tag) => {
      if (this.#k8gbTags.includes(tag)) return specOf(common);
      return chance(random, 0.1) ? drawPolicy(random, spec, { tags, mayBeChecked }) : common;
    }, tags);
  }

  /** Changes a load balancer's addresses, possibly to none. */
  #readdress(atMs: number): void {
    const tag = pick(this.#random, this.#settings.tags);
    const application = pick(this.#random, this.#applications);
    this.#wanted.get(`${tag} ${application.name}`)!.targets = this.#drawTargets(tag, application);
    this.#steps.push(this.#apply(atMs, tag, application));
  }

  #drawTargets(tag: Tag, application: Application): readonly string[] {
    const all = application.targets[tag];
    return chance(this.#random, 0.6) ? all : all.filter(() => chance(this.#random, 0.6));
  }

  /** Applies a new strategy to all clusters, each after a delay of up to 2 s. */
  #edit(atMs: number): void {
    const application = pick(this.#random, this.#applications);
    const policies = this.#drawPolicies(application);
    for (const tag of this.#settings.tags) {
      const wanted = this.#wanted.get(`${tag} ${application.name}`)!;
      if (wanted.strategy === undefined) continue;
      wanted.strategy = policies[tag];
      this.#steps.push(this.#apply(atMs + between(this.#random, 0, 2_000), tag, application));
    }
  }

  /**
   * Deletes a Gslb in one cluster and recreates it later. Skips the first application, whose host a conflicting Gslb
   * could take.
   */
  #recreate(atMs: number): void {
    const application = pick(this.#random, this.#applications.slice(1));
    const tag = pick(this.#random, this.#settings.tags);
    const wanted = this.#wanted.get(`${tag} ${application.name}`)!;
    const { strategy } = wanted;
    if (strategy === undefined) return;
    wanted.strategy = undefined;
    this.#steps.push(this.#apply(atMs, tag, application));
    wanted.strategy = strategy;
    this.#steps.push(this.#apply(atMs + between(this.#random, 10, 30_000), tag, application));
  }

  #apply(atMs: number, tag: Tag, application: Application): Step {
    const wanted = { application, ...this.#wanted.get(`${tag} ${application.name}`)! };
    const { ready, readyCount, targets, strategy } = wanted;
    const text =
      `${tag} sets ${application.host} to ${ready ? readyCount : 0} ready endpoints at ${targets.join(" ") || "no address"}, ` +
      JSON.stringify(strategy ?? "no Gslb");
    return { atMs, text, act: (fleet) => fleet.member(tag).user.want(wanted) };
  }

  #bad(atMs: number): void {
    const tag = pick(this.#random, this.#meridianTags);
    const bad = drawBadObject(this.#random, `bad-${this.#badCount++}`, this.#applications.slice(0, 1));
    this.#steps.push({
      atMs,
      text: `create ${bad.name} in ${tag}: ${bad.about}`,
      act: (fleet) => fleet.cluster(tag).user.addBad(bad),
    });
    if (chance(this.#random, 0.5)) return;
    this.#steps.push({
      atMs: atMs + between(this.#random, 100, 40_000),
      text: `delete ${bad.name} in ${tag}`,
      act: (fleet) => fleet.cluster(tag).user.removeBad(bad.name),
    });
  }

  #cut(atMs: number): void {
    const [a, b] = this.#pair();
    const both = chance(this.#random, 0.6);
    this.#steps.push(...cut({ atMs, forMs: this.#durationMs() }, { from: [a], to: [b], isOneWay: !both }));
  }

  #degrade(atMs: number): void {
    const [a, b] = this.#pair();
    const quality = {
      delayMs: { min: 1, max: pick(this.#random, [20, 200, 900]) },
      loss: pick(this.#random, [0, 0.05, 0.3]),
      duplication: pick(this.#random, [0, 0.3]),
    };
    const untilMs = atMs + this.#durationMs();
    this.#steps.push(
      {
        atMs,
        text: `degrade the link between ${a} and ${b}: ${JSON.stringify(quality)}`,
        act: ({ paths }) => paths.degrade(a, b, quality),
      },
      {
        atMs: untilMs,
        text: `restore the link between ${a} and ${b}`,
        act: ({ paths }) => paths.restore(a, b),
      },
    );
  }

  #dnsFault(atMs: number): void {
    const tag = pick(this.#random, this.#settings.tags);
    const fault = pick(this.#random, ["drop", "servfail"] as const);
    const setFault = (value: typeof fault | undefined) => (fleet: Fleet) => {
      fleet.member(tag).dnsFault = value;
    };
    this.#steps.push(
      { atMs, text: `the DNS server of ${tag} fails (${fault})`, act: setFault(fault) },
      {
        atMs: atMs + this.#durationMs(),
        text: `the DNS server of ${tag} recovers`,
        act: setFault(undefined),
      },
    );
  }

  #crash(atMs: number): void {
    const tag = pick(this.#random, this.#settings.tags);
    const kind = pick(this.#random, ["power", "process"] as const);
    const downMs = pick(this.#random, [between(this.#random, 1, 300), between(this.#random, 300, 25_000)]);
    this.#steps.push(...crash({ atMs, forMs: downMs }, tag, kind));
  }

  #clock(atMs: number): void {
    const tag = pick(this.#random, this.#meridianTags);
    const before = this.#clockMovedMs.get(tag) ?? 0;
    // The older Gslb wins a host conflict, so the clock must not go back far enough to backdate a conflicting one.
    const hasConflicts = this.#enabled.includes("bad");
    const byMs = Math.max(integer(this.#random, -60_000, 60_000), hasConflicts ? -8_000 - before : -Infinity);
    this.#clockMovedMs.set(tag, before + byMs);
    this.#steps.push({
      atMs,
      text: `the clock of ${tag} jumps by ${byMs} ms`,
      act: (fleet) => fleet.cluster(tag).moveClock(byMs),
    });
  }

  #disk(atMs: number): void {
    const tag = pick(this.#random, this.#meridianTags);
    const endMs = atMs + between(this.#random, 100, 20_000);
    this.#steps.push(
      { atMs, text: `the disk of ${tag} fails`, act: (fleet) => fleet.cluster(tag).breakDisk() },
      {
        atMs: endMs,
        text: `the disk of ${tag} is repaired`,
        act: (fleet) => {
          const cluster = fleet.cluster(tag);
          if (!cluster.isDiskBroken) return;
          cluster.crash("process");
          void cluster.start();
        },
      },
    );
  }

  #tamper(atMs: number): void {
    const tag = pick(this.#random, this.#settings.tags);
    const application = pick(this.#random, this.#applications);
    const how = pick(this.#random, ["delete", "edit"] as const);
    this.#steps.push({
      atMs,
      text: `a user ${how}s the DNSEndpoint of ${application.name} in ${tag}`,
      act: (fleet) => void fleet.member(tag).user.tamper(application, how),
    });
  }

  /** Drops all traffic to one address of a DNS server that has two. */
  #address(atMs: number): void {
    const tag = pick(
      this.#random,
      this.#settings.tags.filter((each) => this.#settings.secondAddress[each]),
    );
    const address = pick(this.#random, dnsAddressesOf(tag, this.#settings));
    const set = (value: string | undefined) => (fleet: Fleet) => {
      fleet.member(tag).deadAddress = value;
    };
    this.#steps.push(
      { atMs, text: `address ${address} of ${tag} stops responding`, act: set(address) },
      { atMs: atMs + this.#durationMs(), text: `all addresses of ${tag} respond again`, act: set(undefined) },
    );
  }

  /** Suspends a k8gb operator while its DNS server keeps answering. */
  #hang(atMs: number): void {
    const tag = pick(this.#random, this.#k8gbTags);
    const hang = (isHanging: boolean) => (fleet: Fleet) => fleet.k8gbClusters.get(tag)?.hang(isHanging);
    this.#steps.push(
      { atMs, text: `the operator of ${tag} hangs`, act: hang(true) },
      { atMs: atMs + this.#durationMs(), text: `the operator of ${tag} resumes`, act: hang(false) },
    );
  }

  /** Kills a Meridian operator while its DNS server keeps answering, and restarts the cluster later. */
  #operator(atMs: number): void {
    const tag = pick(this.#random, this.#meridianTags);
    this.#steps.push(
      { atMs, text: `the operator of ${tag} dies`, act: (fleet) => fleet.cluster(tag).killOperator() },
      {
        atMs: atMs + this.#durationMs(),
        text: `${tag} restarts`,
        act: (fleet) => {
          const cluster = fleet.cluster(tag);
          if (cluster.operatorDiedAtMs === undefined) return;
          cluster.crash("process");
          void cluster.start();
        },
      },
    );
  }

  #onCluster(atMs: number, what: string, act: (fleet: Fleet, tag: Tag) => void): void {
    const tag = pick(this.#random, this.#meridianTags);
    this.#steps.push({ atMs, text: `${what} ${tag}`, act: (fleet) => act(fleet, tag) });
  }

  /** Picks a cluster and another node, which is usually also a cluster. */
  #pair(): readonly [string, string] {
    const a = pick(this.#random, this.#settings.tags);
    const others = [
      ...this.#settings.tags.filter((tag) => tag !== a),
      ...this.#settings.tags.filter((tag) => tag !== a),
      clientName,
      parentName,
    ];
    return [a, pick(this.#random, others)];
  }

  #durationMs(): number {
    return pick(this.#random, [between(this.#random, 50, 2_000), between(this.#random, 2_000, 50_000)]);
  }
}
