import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import type { PersistedPeerView } from "../decide/peer-view.ts";
import { AddressLimit } from "../resources/address-limit.ts";
import type { PeerViewStore, ViewKey } from "./peer-view-store.ts";
import { PeerViews } from "./peer-views.ts";
import { ViewLimit } from "./view-limit.ts";

/** An in-memory store. */
class MapStore implements PeerViewStore {
  readonly entries = new Map<string, PersistedPeerView>();
  get(key: ViewKey): PersistedPeerView | undefined {
    return this.entries.get(text(key));
  }
  set(key: ViewKey, entry: PersistedPeerView | undefined): void {
    if (entry === undefined) this.entries.delete(text(key));
    else this.entries.set(text(key), entry);
  }
}

const text = ({ zone, geoTag, host, family }: ViewKey): string => `${zone} ${geoTag} ${host} ${family}`;

/** A manual clock. Passing time moves both clocks; a jump moves only the wall clock. */
class ManualClock {
  wallMs = 0;
  risingMs = 7;
  now(): number {
    return this.wallMs;
  }
  monotonicMs(): number {
    return this.risingMs;
  }
  advance(ms: number): void {
    this.wallMs += ms;
    this.risingMs += ms;
  }
}

function views(
  memory = new MapStore(),
  clock = new ManualClock(),
): {
  readonly views: PeerViews;
  readonly changed: string[];
  readonly memory: MapStore;
} {
  const changed: string[] = [];
  const made = new PeerViews(clock, memory);
  made.on("change", (host) => changed.push(host));
  made.setPeers("x", ["us"]);
  return { views: made, changed, memory };
}

const key: ViewKey = { zone: "x", geoTag: "us", host: "app.x", family: "A" };
const fresh = { kind: "answered", targets: ["192.0.2.1"], verdict: "1 of type A" } as const;
const failed = { kind: "failed", verdict: "silence" } as const;
const stateOf = (made: PeerViews): readonly string[] =>
  made.of("App.x").map(({ family, state, targets }) => `${family} ${state} ${targets.join()}`);

test("a new host has an unknown view per peer and family, and is reported as new once", () => {
  const { views: made } = views();
  assert.equal(made.add("App.x", { zone: "x", thresholdSeconds: 0 }), true);
  assert.equal(made.add("app.x", { zone: "x", thresholdSeconds: 0 }), false);
  assert.deepEqual(stateOf(made), ["A unknown ", "AAAA unknown "]);
  assert.deepEqual(made.hosts("x"), ["app.x"]);
  assert.deepEqual(made.of("other.x"), []);
});

test("a changed answer emits a change, and an identical one does not", () => {
  const { views: made, changed } = views();
  made.add("app.x", { zone: "x", thresholdSeconds: 0 });
  made.record(key, fresh, 1);
  made.record(key, fresh, 2);
  assert.deepEqual(changed, ["app.x"]);
  made.record(key, failed, 3);
  assert.deepEqual(changed, ["app.x", "app.x"]);
});

test("an answer to an earlier query does not replace the answer to a later one", () => {
  const { views: made } = views();
  made.add("app.x", { zone: "x", thresholdSeconds: 0 });
  made.record(key, fresh, 2);
  made.record(key, failed, 1);
  assert.deepEqual(stateOf(made)[0], "A fresh 192.0.2.1");
});

test("targets and unreachableSince are persisted only for hosts with a threshold", () => {
  const memory = new MapStore();
  const clock = new ManualClock();
  const { views: made } = views(memory, clock);
  made.add("app.x", { zone: "x", thresholdSeconds: 0 });
  made.record(key, fresh, 1);
  assert.equal(memory.entries.size, 0);
  made.add("app.x", { zone: "x", thresholdSeconds: 60 });
  assert.deepEqual([...memory.entries], [["x us app.x A", { targets: ["192.0.2.1"] }]]);
  clock.advance(5000);
  made.record(key, failed, 2);
  assert.deepEqual(memory.get(key), { targets: ["192.0.2.1"], unreachableSince: 5000 });

  clock.advance(4000);
  const restarted = views(memory, clock).views;
  restarted.add("app.x", { zone: "x", thresholdSeconds: 60 });
  restarted.record(key, failed, 1);
  assert.equal(restarted.of("app.x")[0]?.unreachableSince, 5000);
  assert.deepEqual(restarted.of("app.x")[0]?.targets, ["192.0.2.1"]);

  restarted.remove("app.x");
  assert.equal(memory.entries.size, 0);
});

test("a wall clock jump does not change how long a peer has been unreachable", () => {
  for (const jumpMs of [-3_600_000, 3_600_000]) {
    const memory = new MapStore();
    const clock = new ManualClock();
    const { views: made } = views(memory, clock);
    made.add("app.x", { zone: "x", thresholdSeconds: 60 });
    made.record(key, fresh, 1);
    clock.advance(5000);
    made.record(key, failed, 2);
    clock.advance(10_000);
    clock.wallMs += jumpMs;
    assert.equal(clock.now() - made.of("app.x")[0]!.unreachableSince!, 10_000);
    made.record(key, failed, 3);
    assert.equal(clock.now() - memory.get(key)!.unreachableSince!, 10_000);

    clock.advance(1000);
    const restarted = views(memory, clock).views;
    restarted.add("app.x", { zone: "x", thresholdSeconds: 60 });
    assert.equal(clock.now() - restarted.of("app.x")[0]!.unreachableSince!, 11_000);
  }
});

test("the views of a removed peer are dropped", () => {
  const { views: made, changed } = views();
  made.add("app.x", { zone: "x", thresholdSeconds: 0 });
  made.setPeers("x", ["za"]);
  assert.deepEqual([...new Set(made.of("app.x").map((view) => view.geoTag))], ["za"]);
  assert.deepEqual(changed, ["app.x"]);
  made.record(key, fresh, 1);
  assert.deepEqual(stateOf(made), ["A unknown ", "AAAA unknown "]);
  made.removeZone("x");
  assert.deepEqual(made.of("app.x"), []);
});

test("a removed peer's persisted targets are not used when it returns", () => {
  const { views: made, memory } = views();
  made.add("app.x", { zone: "x", thresholdSeconds: 60 });
  made.record(key, fresh, 1);
  made.record({ ...key, family: "AAAA" }, { ...fresh, targets: ["2001:db8::1"] }, 2);
  assert.equal(memory.entries.size, 2);
  made.setPeers("x", ["za"]);
  assert.deepEqual([...memory.entries], []);
  made.setPeers("x", ["us"]);
  assert.deepEqual(stateOf(made), ["A unknown ", "AAAA unknown "]);
});

test("an unreachable peer's view keeps the time at which it was last confirmed", () => {
  const clock = new ManualClock();
  const { views: made } = views(new MapStore(), clock);
  made.add("app.x", { zone: "x", thresholdSeconds: 0 });
  made.record(key, fresh, 1);
  clock.advance(120_000);
  made.confirm("x", "us");
  clock.advance(4_000);
  made.record(key, failed, 2);
  assert.equal(made.of("app.x")[0]!.asOf, 120_000);
});

test("a failure for many hosts keeps each one's targets and times, and shares equal views", () => {
  const clock = new ManualClock();
  const { views: made, changed, memory } = views(new MapStore(), clock);
  const answer = (host: string, target: string, order = 1): void => {
    made.add(host, { zone: "x", thresholdSeconds: host === "b.x" ? 60 : 0 });
    made.record({ ...key, host }, { ...fresh, targets: [target] }, order);
    clock.advance(1000);
  };
  answer("a.x", "192.0.2.1");
  answer("b.x", "192.0.2.1");
  answer("c.x", "192.0.2.2");
  made.confirm("x", "us");
  clock.advance(1000);
  answer("d.x", "192.0.2.2");
  answer("e.x", "192.0.2.2", 3);
  changed.length = 0;

  const hosts = made.hosts("x");
  made.recordAll(hosts, { zone: "x", geoTag: "us", order: 2, answerOf: () => failed });
  const after = hosts.map((host) => made.of(host)[0]!);
  assert.deepEqual(
    after.map(({ state, targets, asOf }) => `${state} ${targets.join()} ${asOf}`),
    [
      "unreachable 192.0.2.1 3000",
      "unreachable 192.0.2.1 3000",
      "unreachable 192.0.2.2 3000",
      "unreachable 192.0.2.2 4000",
      "fresh 192.0.2.2 5000",
    ],
  );
  assert.equal(after[0], after[1]);
  assert.deepEqual(changed, hosts);
  assert.deepEqual([...memory.entries], [["x us b.x A", { targets: ["192.0.2.1"], unreachableSince: 6000 }]]);
});

test("a peer's link follows its A views through every kind of change", () => {
  const { views: made } = views();
  const link = (zone = "x"): string | undefined => made.linkOf(zone, "us")?.reachability;
  const add = (host: string, zone = "x", hasReport = false): boolean =>
    made.add(host, { zone, thresholdSeconds: 0, hasReport });
  assert.equal(link(), undefined);
  add("app.x");
  add("web.x");
  made.record(key, failed, 1);
  made.record({ ...key, family: "AAAA" }, fresh, 1);
  assert.equal(link(), "unknown");
  made.record({ ...key, host: "web.x" }, fresh, 2);
  assert.equal(link(), "reachable");
  add("web.x", "x", true);
  assert.equal(link(), "unknown", "the report has not been queried");

  made.setPeers("web.x", ["us"]);
  add("web.x", "web.x");
  assert.deepEqual(made.linkOf("x", "us"), { reachability: "unreachable", reason: "silence" });
  assert.equal(link("web.x"), "unknown");
  made.setPeers("x", []);
  assert.equal(link(), undefined);
  made.setPeers("x", ["us"]);
  assert.equal(link(), "unknown");
  made.remove("app.x");
  made.removeZone("web.x");
  assert.deepEqual([link(), link("web.x")], [undefined, undefined]);
});

test("only the largest hosts lose addresses, and the same ones in any order of the answers", () => {
  const { runtime } = new Simulation({ seed: 1 }).node({ name: "eu", addresses: [] });
  const viewsAfter = (sizes: number[]) => {
    const made = new PeerViews(
      new ManualClock(),
      new MapStore(),
      new ViewLimit(new AddressLimit(runtime, { source: "peers", cacheBytes: () => 100 * 256 }), () => ({
        geoTags: [],
        cipher: undefined,
      })),
    );
    made.setPeers("x", ["us"]);
    for (const size of sizes) {
      const targets = Array.from({ length: size }, (_, index) => `192.0.2.${index}`);
      made.add(`h${size}.x`, { zone: "x", thresholdSeconds: 0 });
      made.record({ ...key, host: `h${size}.x` }, { ...fresh, targets }, 1);
    }
    return [20, 70, 200].map((size) => made.of(`h${size}.x`)[0]!);
  };
  const limited = viewsAfter([20, 70, 200]);
  assert.deepEqual(
    limited.map(({ targets, truncatedFrom }) => [targets.length, truncatedFrom]),
    [
      [20, undefined],
      [32, 70],
      [32, 200],
    ],
  );
  assert.deepEqual(viewsAfter([200, 70, 20]), limited);
});
