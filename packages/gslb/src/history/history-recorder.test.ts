import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { HistoryRecorder, type HistoryRecorderOptions } from "./history-recorder.ts";

test("each round keeps at most 16 unread plans of deleted Gslbs, with 1,000 hosts", async () => {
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
