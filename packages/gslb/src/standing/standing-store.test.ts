import assert from "node:assert/strict";
import { test } from "node:test";
import { EventEmitter } from "node:events";
import type { ConfigMap } from "@meridian/kube";
import { Simulation } from "@meridian/runtime/sim";
import { ConfigMapWatcher } from "../cache/config-map-watcher.ts";
import { FakeObjects } from "../testdata/fake-objects.ts";
import { textHash } from "../text/text-hash.ts";
import { StandingStore, type StandingStoreOptions } from "./standing-store.ts";

test("a follower keeps nothing of a host that was deleted before the leader stored it", () => {
  const { runtime } = new Simulation({ seed: 1 }).node({ name: "follower", addresses: [] });
  const otherLeaderSeenAtMs = runtime.clock.monotonicMs() + 3_000;
  const leadership = Object.assign(new EventEmitter(), { isLeading: false, otherLeaderSeenAtMs });
  const options = { client: new FakeObjects().client, namespace: "k8gb", leadership };
  const store = new StandingStore(runtime, options as unknown as StandingStoreOptions);
  store.set("host", "app.example.com", { own: {}, event: 0 });
  store.set("host", "app.example.com", undefined);
  store.followLeader();
  assert.equal(store.isOverruled("host", "app.example.com"), false);
});

/** Fills one ConfigMap with 200 large hosts, and then adds a small one. */
function overfilled(isLeading: boolean) {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "replica", addresses: [] });
  const otherLeaderSeenAtMs = runtime.clock.monotonicMs() + 3_000;
  const leadership = Object.assign(new EventEmitter(), { isLeading, otherLeaderSeenAtMs });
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
  const deliver = (content: string, resourceVersion: string) => {
    const watcher = run.mock.calls[0]!.this as ConfigMapWatcher;
    Object.defineProperty(watcher, "metadata", {
      value: [{ name: "meridian-standing-0", resourceVersion }],
      configurable: true,
    });
    watcher.get = () => ({ data: { "standing.json": content } }) as unknown as ConfigMap;
    watcher.emit("change");
    follower.followLeader();
    return follower.names("host").length;
  };
  // The follower has not seen the loss of the peers yet, so its own entries would all fit.
  for (const host of large) follower.set("host", host, { own: {}, event: 0 });
  assert.equal(deliver(text, "1"), 201);
  assert.equal(deliver('{"format":1,"entries":{},"isFull":true}', "2"), 201);
  assert.equal(deliver('{"format":1,"entries":{}}', "3"), 0);
});

test("hosts with equal entries share one parsed value", () => {
  const { store, small, large } = overfilled(true);
  assert.equal(new Set([...large, small].map((host) => store.get("host", host))).size, 2);
});
