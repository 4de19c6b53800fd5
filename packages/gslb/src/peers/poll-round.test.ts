import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { PollRound } from "./poll-round.ts";

const hosts = Array.from({ length: 200 }, (_, index) => `h${index}.example.com`);

async function dueTimes(initial: readonly string[], atHalfTime = (_round: PollRound) => {}) {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "eu", addresses: [] }).runtime;
  const times: { host: string; atMs: number }[] = [];
  const round = new PollRound(clock, {
    hosts: initial,
    startMs: clock.monotonicMs(),
    windowMs: 10_000,
    onDue: (due) => times.push(...due.map((host) => ({ host, atMs: Math.round(simulation.nowMs) }))),
  });
  clock.after(5_010, () => atHalfTime(round));
  await simulation.run({ untilMs: 10_000 });
  return times;
}

test("each host is due once, and an added host at the same time unless that has passed", async () => {
  const all = await dueTimes(hosts);
  assert.deepEqual(all.map(({ host }) => host).sort(), hosts.toSorted());
  const added = await dueTimes([], (round) => hosts.forEach((host) => round.add(host)));
  const untilStop = await dueTimes(hosts, (round) => round.stop());
  assert.deepEqual([...untilStop, ...added], all);
  assert.ok(added.length > 70 && untilStop.length > 70);
});
