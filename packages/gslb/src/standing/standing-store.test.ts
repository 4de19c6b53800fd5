import assert from "node:assert/strict";
import { test } from "node:test";
import { EventEmitter } from "node:events";
import { Simulation } from "@meridian/runtime/sim";
import { FakeObjects } from "../testdata/fake-objects.ts";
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
