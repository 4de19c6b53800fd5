import assert from "node:assert/strict";
import { test } from "node:test";
import type { Runtime } from "@meridian/runtime";
import type { SimNode } from "@meridian/runtime/sim";
import * as fc from "fast-check";
import { ElectionHarness, type Runner } from "../testdata/election-harness.ts";

const runs = Number(process.env["MERIDIAN_RUNS"] ?? 60);
const seed = Number(process.env["MERIDIAN_SEED"] ?? 20_261_130);

const machines = ["a", "b", "c"] as const;
type Machine = (typeof machines)[number];

/** One step of a random program, acting on candidates, their nodes, the network or the server. */
type Act =
  | { readonly do: "pass"; readonly ms: number }
  | {
      readonly do:
        "stop" | "start" | "crash" | "pause" | "suspend" | "resume" | "cut" | "cut answers" | "heal";
      readonly machine: Machine;
    }
  | { readonly do: "jump"; readonly machine: Machine; readonly ms: number }
  | { readonly do: "slow"; readonly machine: Machine; readonly ms: number }
  | { readonly do: "server fails" | "server works" | "touch" };

const machine = fc.constantFrom(...machines);
const act: fc.Arbitrary<Act> = fc.oneof(
  {
    weight: 10,
    arbitrary: fc.record({
      do: fc.constant("pass" as const),
      ms: fc.constantFrom(7, 300, 1_900, 4_000, 9_000, 14_000, 31_000),
    }),
  },
  {
    weight: 12,
    arbitrary: fc.record({
      do: fc.constantFrom(
        "stop" as const,
        "start" as const,
        "crash" as const,
        "pause" as const,
        "suspend" as const,
        "resume" as const,
        "resume" as const,
        "cut" as const,
        "cut answers" as const,
        "heal" as const,
      ),
      machine,
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant("jump" as const),
      machine,
      ms: fc.constantFrom(-3_600_000, -8_000, 8_000, 3_600_000),
    }),
  },
  {
    weight: 5,
    arbitrary: fc.record({
      do: fc.constant("slow" as const),
      machine,
      ms: fc.constantFrom(5, 1_500, 3_000, 4_500),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      do: fc.constantFrom("server fails" as const, "server works" as const, "touch" as const),
    }),
  },
);

interface Scenario {
  readonly seed: number;
  /** The rate of each node's clock. */
  readonly rates: readonly number[];
  /** Whether leaders rely only on `term.signal` instead of checking `term.leading` before each action. */
  readonly trusting: boolean;
}

/** A node and the candidate that runs on it. */
class Place {
  readonly node: SimNode;
  readonly #harness: ElectionHarness;
  readonly #trusting: boolean;
  runner: Runner | undefined;
  /** The simulation time at which it last resumed from a pause. */
  resumedAtMs = -Infinity;
  suspended = false;

  constructor(harness: ElectionHarness, node: SimNode, trusting: boolean) {
    this.#harness = harness;
    this.node = node;
    this.#trusting = trusting;
  }

  start(): void {
    if (this.runner?.outcome() === "runs") return;
    if (!this.node.running) this.node.restart();
    this.runner = this.#harness.run(this.node);
  }

  crash(): void {
    this.runner = undefined;
    this.node.crash("process");
  }

  pause(kind: "process" | "machine"): void {
    if (this.node.paused || !this.node.running) return;
    this.suspended = kind === "machine";
    this.node.pause(kind);
  }

  resume(): void {
    if (!this.node.paused) return;
    this.node.resume();
    this.resumedAtMs = this.#harness.simulation.nowMs;
  }

  /** Whether the process would act as the leader right now. */
  acts(rate: number): boolean {
    const term = this.runner?.terms.at(-1);
    if (term === undefined || !this.node.running || this.node.paused) return false;
    if (!this.#trusting) return term.leading;
    // After a pause, the term's timer aborts the signal before any other timer fires. After a suspend, that takes up to
    // one second.
    const graceMs = this.suspended ? 1_001 / rate : 0;
    if (this.#harness.simulation.nowMs - this.resumedAtMs <= graceMs) return term.leading;
    return !term.signal.aborted;
  }
}

async function play(acts: readonly Act[], scenario: Scenario): Promise<{ readonly terms: number }> {
  const harness = await ElectionHarness.start(scenario.seed);
  const { simulation } = harness;
  const places = new Map<Machine, Place>(
    machines.map((name, index) => {
      const node = harness.machine(name, `10.0.0.${index + 2}`, scenario.rates[index] ?? 1);
      return [name, new Place(harness, node, scenario.trusting)];
    }),
  );
  const at = (name: Machine): Place => places.get(name) as Place;
  let terms = 0;
  simulation.onStep(() => {
    const leaders = machines.filter((name, index) => at(name).acts(scenario.rates[index] ?? 1));
    assert.ok(
      leaders.length <= 1,
      `${leaders.join(" and ")} lead at once at ${simulation.nowMs.toFixed(0)} ms`,
    );
  });
  const broken: Parameters<typeof perform>[1]["broken"] = async () => ({
    status: 503,
    headers: {},
    body: new Uint8Array(),
  });

  for (const place of places.values()) place.start();
  for (const step of acts) {
    await perform(step, { harness, at, broken });
    await harness.pass(0);
  }

  harness.instead = undefined;
  simulation.heal();
  for (const name of machines) {
    simulation.setLink(name, "server", { delayMs: { min: 1, max: 10 } });
    at(name).resume();
    at(name).node.skewMs = 0;
  }
  // Wait out half-open connections, the longest retry delay, and a dead leader's Lease.
  await harness.pass(180_000);
  for (const place of places.values()) place.start();
  await harness.pass(60_000);
  const leading = machines.filter((name) => at(name).runner?.elector.status.leading === true);
  assert.equal(leading.length, 1, "exactly one leader remains");
  assert.equal(harness.holder, at(leading[0] as Machine).runner?.elector.identity);
  terms = harness.lease?.spec?.leaseTransitions ?? 0;

  for (const { runner } of places.values()) {
    runner?.stop();
    if (runner !== undefined) await simulation.complete(runner.ended);
  }
  assert.equal(harness.holder, "", "a graceful shutdown releases the lease");
  return { terms };
}

async function perform(
  step: Act,
  {
    harness,
    at,
    broken,
  }: {
    readonly harness: ElectionHarness;
    readonly at: (name: Machine) => Place;
    readonly broken: NonNullable<Parameters<Runtime["network"]["serveHttp"]>[0]["handler"]>;
  },
): Promise<void> {
  const { simulation, apiServer } = harness;
  switch (step.do) {
    case "pass":
      return harness.pass(step.ms);
    case "start":
      return at(step.machine).start();
    case "stop":
      return at(step.machine).runner?.stop();
    case "crash":
      return at(step.machine).crash();
    case "pause":
      return at(step.machine).pause("process");
    case "suspend":
      return at(step.machine).pause("machine");
    case "resume":
      return at(step.machine).resume();
    case "cut":
      return simulation.partition(step.machine, "server");
    case "cut answers":
      return simulation.partition("server", step.machine, "one");
    case "heal":
      return simulation.heal(step.machine, "server");
    case "jump":
      at(step.machine).node.skewMs += step.ms;
      return;
    case "slow":
      return simulation.setLink(step.machine, "server", { delayMs: { min: step.ms / 2, max: step.ms } });
    case "server fails":
      harness.instead = broken;
      return;
    case "server works":
      harness.instead = undefined;
      return;
    case "touch": {
      const { lease } = harness;
      const labels = { touched: String(apiServer.version) };
      if (lease !== undefined) apiServer.put({ ...lease, metadata: { ...lease.metadata, labels } });
    }
  }
}

const program = fc.array(act, { minLength: 15, maxLength: 60, size: "max" });
// The renew deadline is two thirds of the lease duration, so clock rates may differ by almost that ratio.
const rates = fc.array(fc.constantFrom(0.85, 1, 1.2), { minLength: 3, maxLength: 3 });

test(`under any process, clock and network faults, terms never overlap and a leader emerges (${runs} programs, seed ${seed})`, async () => {
  let terms = 0;
  await fc.assert(
    fc.asyncProperty(
      program,
      fc.record({ seed: fc.nat(1_000_000), rates, trusting: fc.boolean() }),
      async (acts, scenario) => {
        terms += (await play(acts, scenario)).terms;
      },
    ),
    { numRuns: runs, seed },
  );
  assert.ok(terms >= runs, `the lease changed hands only ${terms} times`);
});

test("the overlap check detects clock drift beyond the tolerated ratio", async () => {
  // The leader's clock is so slow that its 10 s last longer than the others' 15 s.
  const scenario = { seed: 1, rates: [0.5, 1.2, 1.2], trusting: false };
  const acts: readonly Act[] = [
    { do: "stop", machine: "b" },
    { do: "stop", machine: "c" },
    { do: "pass", ms: 14_000 },
    { do: "start", machine: "b" },
    { do: "pass", ms: 4_000 },
    { do: "cut", machine: "a" },
    { do: "pass", ms: 31_000 },
  ];
  await assert.rejects(play(acts, scenario), /a and b lead at once/);
});
