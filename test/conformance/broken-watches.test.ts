import assert from "node:assert/strict";
import { test } from "node:test";
import type { Informer } from "@meridian/controller";
import type { ConfigMap } from "@meridian/kube";
import { ApiFixture, everything } from "./api-fixture.ts";

/** A common watch failure, played between Meridian's API server and informer. */
interface Scenario {
  readonly name: string;
  readonly play: (fixture: ApiFixture, cache: Informer<ConfigMap>) => Promise<void>;
  /** Expected number of relists. */
  readonly resyncs: number;
  /** Expected number of expired resource versions. */
  readonly expired: number;
}

const scenarios: readonly Scenario[] = [
  {
    name: "a watch that the network cuts resumes without a relist",
    async play(fixture) {
      fixture.box.cutWatches("broken");
      fixture.write("b");
      await fixture.pass(5_000);
      fixture.box.cutWatches("clean");
      fixture.remove("a");
      await fixture.pass(5_000);
    },
    resyncs: 0,
    expired: 0,
  },
  {
    name: "truncated JSON is discarded, and no event is lost",
    async play(fixture) {
      await fixture.pass(2_000);
      fixture.write("b");
      fixture.box.cutWatches("inside");
      fixture.write("c");
      await fixture.pass(40_000);
    },
    resyncs: 0,
    expired: 0,
  },
  {
    name: "compaction while the client is disconnected causes a 410 and one relist",
    async play(fixture) {
      fixture.simulation.partition("client", "server");
      for (let at = 0; at < 5; at++) fixture.write("a");
      fixture.remove("a");
      fixture.write("b");
      await fixture.pass(100);
      fixture.tick();
      await fixture.pass(100);
      fixture.compact();
      await fixture.pass(120_000);
      fixture.simulation.heal();
      await fixture.pass(120_000);
    },
    resyncs: 1,
    expired: 1,
  },
  {
    name: "duplicate events change nothing",
    async play(fixture) {
      fixture.write("a");
      fixture.write("b");
      await fixture.pass(100);
      for (const back of [0, 0, 1, 1]) fixture.box.repeat(back);
      await fixture.pass(1_000);
    },
    resyncs: 0,
    expired: 0,
  },
  {
    name: "delayed events arrive in order",
    async play(fixture) {
      fixture.box.hold(10_000);
      for (const name of ["b", "c", "b", "d"]) fixture.write(name);
      fixture.remove("c");
      await fixture.pass(5_000);
      fixture.write("e");
      await fixture.pass(10_000);
    },
    resyncs: 0,
    expired: 0,
  },
  {
    name: "the watch resumes after the API server is killed and restarted from disk",
    async play(fixture) {
      fixture.write("b");
      await fixture.pass(1_000);
      fixture.crashServer("power");
      await fixture.pass(3_000);
      await fixture.startServer();
      fixture.write("c");
      await fixture.pass(60_000);
    },
    resyncs: 0,
    expired: 0,
  },
  {
    name: "compaction after an API server restart causes a relist",
    async play(fixture) {
      fixture.simulation.partition("client", "server");
      fixture.crashServer("process");
      await fixture.startServer();
      fixture.write("b");
      await fixture.pass(100);
      fixture.tick();
      await fixture.pass(100);
      fixture.compact();
      await fixture.pass(1_000);
      fixture.simulation.heal();
      await fixture.pass(120_000);
    },
    resyncs: 1,
    expired: 1,
  },
];

for (const scenario of scenarios) {
  test(scenario.name, async () => {
    const fixture = await ApiFixture.start({ seed: 1 });
    fixture.write("a");
    const cache = fixture.follow({});
    await fixture.simulation.run({ until: () => cache.connected });
    // A watch that ends within its first second counts as failed, so wait longer than that.
    await fixture.pass(2_000);
    await scenario.play(fixture, cache);
    await fixture.settle(new Map([[cache, everything]]));
    assert.deepEqual(
      { resyncs: cache.resyncs, expired: cache.status.expired },
      { resyncs: scenario.resyncs, expired: scenario.expired },
    );
    await fixture.stop();
  });
}

/** Faults that a real network cannot cause. They verify that the checker is able to fail. */
const planted: readonly { readonly fault: string; readonly plant: (fixture: ApiFixture) => void }[] = [
  {
    fault: "an event that is lost between two others",
    plant(fixture) {
      fixture.box.befallEvent({ do: "drop" });
      fixture.write("b");
      fixture.write("c");
    },
  },
  {
    fault: "an event for a write that never happened",
    plant(fixture) {
      const version = Math.max(...fixture.recorder.changes.map((change) => change.version)) + 1;
      const metadata = { name: "ghost", namespace: "default", uid: "u", resourceVersion: String(version) };
      const object = { apiVersion: "v1", kind: "ConfigMap", metadata, data: {} };
      fixture.box.forge(`${JSON.stringify({ type: "ADDED", object })}\n`);
    },
  },
];

for (const { fault, plant } of planted) {
  test(`the cache checker detects ${fault}`, async () => {
    const fixture = await ApiFixture.start({ seed: 1 });
    fixture.write("a");
    const cache = fixture.follow({});
    await fixture.simulation.run({ until: () => cache.connected });
    await assert.rejects(async () => {
      plant(fixture);
      await fixture.pass(1_000);
    }, /the cache differs from the store at/);
  });
}
