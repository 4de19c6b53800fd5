import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { unpackHosts } from "../state/stored-history.ts";
import { HistoryRecorder, type HistoryRecorderOptions } from "./history-recorder.ts";

async function start() {
  const simulation = new Simulation({ seed: 1 });
  const gslbs = Object.assign(new EventEmitter(), { plans: new Map(), claims: { holder() {} } });
  const recorder = new HistoryRecorder(simulation.node({ name: "eu", addresses: [] }).runtime.clock, {
    geoTag: "eu",
    gslbs,
    cache: { gslbs: { records: new Map() } },
    peerOnlyHosts: { on() {}, keys: [], hostsOf: () => [] },
    fleet: { on() {}, zones: [], failbacks: [] },
    publisher: { zoneOf() {} },
  } as unknown as HistoryRecorderOptions);
  const removed: number[] = [];
  recorder.on("removed", ({ length }) => removed.push(length));
  void recorder.run(new AbortController().signal);
  await recorder.started;
  return { simulation, gslbs, recorder, removed };
}

test("each round keeps at most 16 unread plans of deleted Gslbs, with 1,000 hosts", async () => {
  const { simulation, gslbs, removed } = await start();
  for (const length of [1, 300]) {
    for (let index = 0; index < 20; index++) {
      const key = `demo/g${index}`;
      const hosts = Array.from({ length }, (_, host) => ({ host: `h${host}.g${index}.test` }));
      gslbs.plans.set(key, { plan: { hosts, records: [], policy: {} } });
      gslbs.emit("records", key);
      gslbs.plans.delete(key);
      gslbs.emit("records", key);
    }
    await simulation.run({ untilMs: simulation.nowMs + 5_000 });
  }
  assert.deepEqual(removed, [16, 900]);
});

test("each round keeps at most 5,000 hosts of superseded plans, and always the latest plan", async () => {
  const { simulation, gslbs, recorder, removed } = await start();
  for (const version of "abcd") {
    const hosts = Array.from({ length: 2_000 }, (_, host) => ({ host: `${version}${host}.test` }));
    gslbs.plans.set("demo/large", { plan: { hosts, records: [], policy: {} } });
    gslbs.emit("records", "demo/large");
  }
  await simulation.run({ untilMs: simulation.nowMs + 5_000 });
  assert.deepEqual([removed, unpackHosts(recorder.history.hosts)?.[0]], [[4_000], "d0.test"]);
});

test("the 100 latest removed hosts are reported", async () => {
  const { simulation, gslbs, recorder } = await start();
  for (const version of "abcd") {
    const hosts = Array.from({ length: 60 }, (_, host) => ({ host: `${version}${host}.test` }));
    gslbs.plans.set("demo/app", { plan: { hosts, records: [], policy: {} } });
    gslbs.emit("records", "demo/app");
    await simulation.run({ untilMs: simulation.nowMs + 120_000 });
  }
  assert.equal(recorder.removed.map(([host]) => host[0]).join(""), "c".repeat(60) + "b".repeat(40));
});
