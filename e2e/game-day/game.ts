import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "@meridian/runtime";
import { chance, integer, pick, shuffled } from "../../test/support/draws.ts";
import { settles } from "./answers.ts";
import { linksOf, type GameFleet, type GameFleetOptions } from "./game-fleet.ts";
import type { Host } from "./hosts.ts";

const faults = ["isolation", "one-way cut", "repeated cuts", "SIGKILL", "SIGSTOP", "SIGTERM"] as const;
type Fault = (typeof faults)[number];

/** Plays rounds of random faults and changes on a fleet, and checks after each that all clusters give one answer. */
export class Game {
  /** What has been done so far, for the error message. */
  readonly steps: string[] = [];
  readonly #fleet: GameFleet;
  readonly #options: GameFleetOptions;
  readonly #random: Random;
  /** The clusters whose application is down, by host. */
  readonly #unhealthy: ReadonlyMap<string, Set<string>>;
  /** The cluster that stores the drain, by drained cluster. */
  readonly #drains = new Map<string, string>();
  #nextFaults: Fault[] = [];

  constructor(fleet: GameFleet, options: GameFleetOptions, random: Random) {
    this.#fleet = fleet;
    this.#options = options;
    this.#random = random;
    this.#unhealthy = new Map(options.hosts.map(({ name }) => [name, new Set()]));
  }

  /** Any six rounds from the start have every kind of fault. */
  async playRound(): Promise<void> {
    const { names } = this.#fleet;
    if (this.#nextFaults.length === 0) this.#nextFaults = [...shuffled(this.#random, faults)];
    if (chance(this.#random, 0.2)) {
      this.steps.push("meridian failback --all");
      await this.#fleet.failBackAll();
    }
    await this.#change(names);
    await this.#inject(this.#nextFaults.pop()!, pick(this.#random, names));
    this.steps.push("the fault has ended");
    await settles("all clusters agree", async () => {
      for (const host of this.#options.hosts)
        this.#assertUsable(host, await this.#fleet.commonAnswer(host.name, names));
    });
  }

  async #inject(fault: Fault, cluster: string): Promise<void> {
    const fleet = this.#fleet;
    const others = fleet.names.filter((name) => name !== cluster);
    // Peers notice an outage after about 2 s, so some faults end just before or after their verdict.
    const forMs = integer(this.#random, 1_500, 4_000);
    this.steps.push(`${fault} of ${cluster} for ${forMs} ms`);
    switch (fault) {
      case "isolation":
        await fleet.cut(linksOf(cluster, [...others, ...(chance(this.#random, 0.5) ? ["parent"] : [])]));
        await Promise.all([sleep(forMs), this.#change(fleet.names)]);
        await this.#assertAgree(others);
        return fleet.heal();
      case "one-way cut": {
        const targets = shuffled(this.#random, others).slice(0, integer(this.#random, 1, others.length));
        this.steps.push(`packets to ${targets.join(", ")} are dropped`);
        await fleet.cut(targets.map((target) => [cluster, target]));
        await Promise.all([sleep(forMs), this.#change(fleet.names)]);
        return fleet.heal();
      }
      case "repeated cuts":
        for (let count = 0; count < 3; count++) {
          await sleep(1_000);
          await fleet.cut(linksOf(cluster, others));
          await sleep(Math.max(forMs, 3_000));
          await fleet.heal();
        }
        return;
      case "SIGKILL":
      case "SIGSTOP":
      case "SIGTERM": {
        await fleet.stop(cluster, fault);
        await Promise.all([sleep(forMs), this.#change(others)]);
        await this.#assertAgree(others);
        return fleet.resume(cluster);
      }
    }
  }

  /** Changes objects in the clusters that are running. */
  async #change(running: readonly string[]): Promise<void> {
    const random = this.#random;
    for (const host of this.#options.hosts) {
      if (chance(random, 0.6)) await this.#flipHealth(pick(random, running), host);
      if (chance(random, 0.1)) await this.#recreate(pick(random, running), host);
    }
    if (chance(random, 0.4)) await this.#toggleDrain(pick(random, this.#fleet.names), running);
  }

  async #flipHealth(cluster: string, { name }: Host): Promise<void> {
    const unhealthy = this.#unhealthy.get(name)!;
    const ready = unhealthy.delete(cluster);
    if (!ready) unhealthy.add(cluster);
    this.steps.push(`${name} is ${ready ? "up" : "down"} in ${cluster}`);
    await this.#fleet.at(cluster).setReady(name, ready);
  }

  async #recreate(cluster: string, host: Host): Promise<void> {
    this.steps.push(`the Gslb ${host.name} is recreated in ${cluster}`);
    await this.#fleet.at(cluster).deleteGslb(host.name);
    await sleep(integer(this.#random, 0, 500));
    await this.#fleet.at(cluster).createGslb(host);
  }

  async #toggleDrain(cluster: string, running: readonly string[]): Promise<void> {
    // Without the key, a cluster can drain only itself.
    const store = this.#drains.get(cluster) ?? (this.#options.hasKey ? pick(this.#random, running) : cluster);
    if (!running.includes(store)) return;
    if (this.#drains.delete(cluster)) {
      this.steps.push(`${store} undrains ${cluster}`);
      return this.#fleet.at(store).undrain(cluster);
    }
    const forMs = pick(this.#random, [3_000, 8_000, 600_000]);
    this.steps.push(`${store} drains ${cluster} for ${forMs} ms`);
    this.#drains.set(cluster, store);
    await this.#fleet.at(store).drain(cluster, forMs);
  }

  /** The clusters that a fault has spared reach the same peers, so they must agree while it lasts. */
  async #assertAgree(clusters: readonly string[]): Promise<void> {
    if (clusters.length < 2) return;
    await settles(`${clusters.join(", ")} agree`, async () => {
      for (const { name } of this.#options.hosts) await this.#fleet.commonAnswer(name, clusters);
    });
  }

  /** Equal answers are not enough: they must not be errors, lack an address family or name an unhealthy cluster. */
  #assertUsable({ name, annotations = {} }: Host, answer: string): void {
    const { names } = this.#fleet;
    const healthy = names.filter((cluster) => !this.#unhealthy.get(name)!.has(cluster));
    const allowed = healthy.length === 0 && "meridian/when-all-down" in annotations ? names : healthy;
    const clusters = answer === "" ? [] : answer.split(" ");
    const message = `${name} is answered from [${answer}] while [${healthy.join(" ")}] are healthy`;
    assert.ok(
      clusters.every((cluster) => allowed.includes(cluster)),
      message,
    );
    assert.equal(clusters.length > 0, allowed.length > 0, message);
    if ("meridian/failover-order" in annotations) assert.ok(clusters.length <= 1, message);
  }
}
