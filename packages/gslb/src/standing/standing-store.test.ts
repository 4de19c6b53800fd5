import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { EventEmitter } from "node:events";
import { configMapType, type ConfigMap } from "@meridian/kube";
import { Simulation } from "@meridian/runtime/sim";
import { ConfigMapWatcher } from "../cache/config-map-watcher.ts";
import type { Standing } from "../decide/traffic/standing.ts";
import { FakeObjects } from "../testdata/fake-objects.ts";
import { textHash } from "../text/text-hash.ts";
import { savedAtOf, standingConfigMap, withSavedAt } from "./standing-config-map.ts";
import { StandingStore, type StandingStoreOptions } from "./standing-store.ts";

function fakeLeadership(state: { isLeading: boolean; otherLeaderSeenAtMs: number }) {
  return Object.assign(new EventEmitter(), state, { unsaved: new Set(), isUnsavedByLeader: () => false });
}

test("a follower keeps nothing of a host that was deleted before the leader stored it", () => {
  const { runtime } = new Simulation({ seed: 1 }).node({ name: "follower", addresses: [] });
  const otherLeaderSeenAtMs = runtime.clock.monotonicMs() + 3_000;
  const leadership = fakeLeadership({ isLeading: false, otherLeaderSeenAtMs });
  const options = { client: new FakeObjects().client, namespace: "k8gb", leadership };
  const store = new StandingStore(runtime, options as unknown as StandingStoreOptions);
  store.set("host", "app.example.com", { own: {}, event: 0 });
  store.set("host", "app.example.com", undefined);
  store.followLeader();
  assert.equal(store.isOverruled("host", "app.example.com"), false);
});

/** A follower that has loaded one host as failed. */
function following(t: TestContext) {
  const host = "app.example.com";
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "follower", addresses: [] });
  const leadership = fakeLeadership({ isLeading: false, otherLeaderSeenAtMs: -Infinity });
  const options = { client: new FakeObjects().client, namespace: "k8gb", leadership };
  const store = new StandingStore(runtime, options as unknown as StandingStoreOptions);
  const run = t.mock.method(ConfigMapWatcher.prototype, "run", async () => {});
  void store.run(new AbortController().signal);
  const leaderStores = (phase: string, event = 0) => {
    const content = JSON.stringify({ format: 1, entries: { [`host/${host}`]: { own: { phase }, event } } });
    const name = `meridian-standing-${textHash(`host/${host}`) % 16}`;
    deliver(run.mock.calls[0]!.this as ConfigMapWatcher, { name, resourceVersion: content }, content);
  };
  leaderStores("failed");
  return {
    leadership,
    leaderStores,
    sets: (phase: Standing["phase"], event = 0) => store.set("host", host, { own: { phase }, event }),
    entryAfter: async (ms: number, { isLeaderAlive = true } = {}) => {
      await simulation.run({ untilMs: simulation.nowMs + ms });
      if (isLeaderAlive) leadership.otherLeaderSeenAtMs = runtime.clock.monotonicMs();
      store.followLeader();
      const { own, event } = store.get("host", host)!;
      return `${own.phase} ${event}`;
    },
  };
}

test("a follower adopts a new phase once its own informers have had time to catch up", async (t) => {
  const { leaderStores, entryAfter } = following(t);
  leaderStores("steady");
  assert.deepEqual([await entryAfter(400), await entryAfter(200)], ["failed 0", "steady 0"]);
});

test("a follower adopts a new phase when it is elected", async (t) => {
  const { leaderStores, leadership, entryAfter } = following(t);
  leaderStores("steady");
  leadership.emit("elected");
  assert.equal(await entryAfter(0), "steady 0");
});

test("a follower adopts an entry with its own phase at once", async (t) => {
  const { leaderStores, entryAfter } = following(t);
  leaderStores("failed", 1);
  assert.equal(await entryAfter(0), "failed 1");
});

test("a follower waits for its informers although it has changed the entry itself", async (t) => {
  const { leaderStores, sets, entryAfter } = following(t);
  sets("failed", 1);
  assert.equal(await entryAfter(1_900), "failed 1");
  leaderStores("steady", 1);
  assert.deepEqual([await entryAfter(400), await entryAfter(200)], ["failed 1", "steady 1"]);
});

test("a follower's wait starts again with each change by the leader", async (t) => {
  const { leaderStores, entryAfter } = following(t);
  leaderStores("waiting");
  assert.equal(await entryAfter(490), "failed 0");
  leaderStores("steady");
  assert.deepEqual([await entryAfter(400), await entryAfter(200)], ["failed 0", "steady 0"]);
});

test("a follower that has caught up keeps its later changes after the leader has crashed", async (t) => {
  const { leaderStores, sets, entryAfter } = following(t);
  leaderStores("steady", 1);
  sets("steady");
  assert.equal(await entryAfter(0), "steady 1");
  sets("failed", 1);
  sets("waiting", 1);
  assert.equal(await entryAfter(5_000, { isLeaderAlive: false }), "waiting 1");
});

/** Makes a watcher report one ConfigMap. */
function deliver(watcher: ConfigMapWatcher, metadata: ConfigMap["metadata"], content: string): void {
  Object.defineProperty(watcher, "metadata", { value: [metadata], configurable: true });
  watcher.get = () => ({ metadata, data: { "standing.json": content } }) as unknown as ConfigMap;
  watcher.emit("change");
}

/** Fills one ConfigMap with 200 large hosts, and then adds a small one. */
function overfilled(isLeading: boolean) {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "replica", addresses: [] });
  const otherLeaderSeenAtMs = runtime.clock.monotonicMs() + 3_000;
  const leadership = fakeLeadership({ isLeading, otherLeaderSeenAtMs });
  const server = new FakeObjects();
  const options = { client: server.client, namespace: "k8gb", leadership };
  const store = new StandingStore(runtime, options as unknown as StandingStoreOptions);
  const [small = "", ...large] = Array.from({ length: 4_000 }, (_, index) => `h${index}.test`)
    .filter((host) => textHash(`host/${host}`) % 16 === 0)
    .slice(0, 201);
  const addresses = {
    A: [],
    AAAA: Array.from({ length: 100 }, (_, index) => `2001:db8:1111:2222:3333:4444:5555:${index + 1}`),
  };
  for (const host of large)
    store.set("host", host, { own: {}, event: 0, peers: { us: { addresses }, za: { addresses } } });
  store.set("host", small, { own: { phase: "steady" }, event: 0 });
  return { simulation, server, store, small, large };
}

test("a full ConfigMap omits its largest hosts, and a follower keeps its own entries for those", async (t) => {
  const { simulation, server, store, small, large } = overfilled(true);
  void store.run(new AbortController().signal);
  await simulation.run({ untilMs: 100 });
  const text = (server.objects.get("configmaps k8gb/meridian-standing-0") as ConfigMap).data![
    "standing.json"
  ]!;
  const { entries } = JSON.parse(text);
  assert.ok(text.length > 1e6 && text.length <= 2 ** 20);
  assert.equal(entries[`host/${small}`].own.phase, "steady");

  const follower = overfilled(false).store;
  const run = t.mock.method(ConfigMapWatcher.prototype, "run", async () => {});
  void follower.run(new AbortController().signal);
  const hostsAfter = (content: string, resourceVersion: string) => {
    const watcher = run.mock.calls[0]!.this as ConfigMapWatcher;
    deliver(watcher, { name: "meridian-standing-0", resourceVersion }, content);
    follower.followLeader();
    return follower.names("host").length;
  };
  // The follower has not seen the loss of the peers yet, so its own entries would all fit.
  for (const host of large) follower.set("host", host, { own: {}, event: 0 });
  assert.equal(hostsAfter(text, "1"), 201);
  assert.equal(hostsAfter('{"format":1,"entries":{},"isFull":true}', "2"), 201);
  assert.equal(hostsAfter('{"format":1,"entries":{}}', "3"), 0);
});

test("hosts with equal entries share one parsed value", () => {
  const { store, small, large } = overfilled(true);
  assert.equal(new Set([...large, small].map((host) => store.get("host", host))).size, 2);
});

test("a follower undoes an older copy, unless the ConfigMap has been written since", async (t) => {
  const ref = { namespace: "k8gb", name: "meridian-standing-0" };
  const versionAt = (savedAt: number): ConfigMap => {
    const entries = new Map([["host/app.test", JSON.stringify({ own: {}, event: savedAt })]]);
    return withSavedAt(standingConfigMap(ref, { entries, isFull: false }), savedAt);
  };
  const run = t.mock.method(ConfigMapWatcher.prototype, "run", async () => {});
  for (const [live, expected] of [
    [1, 2],
    [3, 3],
  ] as const) {
    const simulation = new Simulation({ seed: 1 });
    const { runtime } = simulation.node({ name: "follower", addresses: [] });
    const server = new FakeObjects();
    await server.client.create(configMapType, versionAt(live));
    const leadership = fakeLeadership({ isLeading: false, otherLeaderSeenAtMs: -Infinity });
    const options = { client: server.client, namespace: "k8gb", leadership };
    void new StandingStore(runtime, options as unknown as StandingStoreOptions).run(
      new AbortController().signal,
    );
    const watcher = run.mock.calls.at(-1)!.this as ConfigMapWatcher;
    for (const savedAt of [2, 1]) {
      const { metadata, data } = versionAt(savedAt);
      deliver(watcher, { ...metadata, resourceVersion: String(savedAt) }, data!["standing.json"]!);
    }
    await simulation.run({ untilMs: 1_000 });
    const stored = server.objects.get("configmaps k8gb/meridian-standing-0") as ConfigMap;
    assert.deepEqual([savedAtOf(stored), stored.data], [expected, versionAt(expected).data]);
  }
});
