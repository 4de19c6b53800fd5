import assert from "node:assert/strict";
import test from "node:test";
import { at, lines, makeZone, primaryNode, put, serveZone, setup } from "../testdata/secondary-fixture.ts";
import type { ZoneDelta } from "../zone/wire-record.ts";
import { TransferMemory } from "./transfer-memory.ts";

test("a restarted secondary serves its saved copy immediately, unless it has expired", async () => {
  const { sim, node, logs, open } = setup(4);
  const zone = makeZone();
  const primary = await primaryNode(sim, 2, zone);
  const first = await open([at(2)], { copyFolder: "zones" });
  await sim.run({ until: () => first.zone.ready, untilMs: 5_000 });
  await sim.run({ untilMs: sim.nowMs + 1_000 });
  primary.crash();
  node.restart();
  const second = await open([at(2)], { copyFolder: "zones" });
  assert.equal(second.state.at, "current");
  assert.deepEqual(lines(second.zone), lines(zone));
  await sim.run({ untilMs: sim.nowMs + 200_000 });
  node.restart();
  const third = await open([at(2)], { copyFolder: "zones" });
  assert.ok(third.zone.ready, "the copy has not expired yet");
  await sim.run({ untilMs: sim.nowMs + 110_000 });
  assert.equal(third.state.at, "expired");
  node.restart();
  const fourth = await open([at(2)], { copyFolder: "zones" });
  assert.deepEqual([fourth.state.at, fourth.zone.ready], ["expired", false]);
  assert.deepEqual(
    logs
      .filter(({ message }) => message === "loaded the secondary zone from disk")
      .map(({ fields }) => fields),
    [false, false, true].map((expired) => ({ zone: "p.test", serial: 10, expired })),
  );
});

test("the previous copy stays if the zone cannot be saved in a new folder", async (t) => {
  const { sim, node, open } = setup();
  await primaryNode(sim, 2, makeZone(10));
  const secondary = await open([at(2)], { copyFolder: "zones" });
  await sim.run({ untilMs: 1_000 });
  t.mock.method(node.runtime.disk, "replace", () => Promise.reject(new Error("read-only")));
  secondary.reconfigure({ primaries: [at(2)], copyFolder: "typo" });
  await sim.run({ untilMs: 2_000 });
  assert.equal((await open([at(9)], { copyFolder: "zones" })).state.serial, 10);
});

test("the copy in a new folder is loaded by an empty zone, and replaced by a served one", async () => {
  const { sim, open } = setup();
  await primaryNode(sim, 2, makeZone(10));
  await primaryNode(sim, 3, makeZone(11));
  await open([at(2)], { copyFolder: "zones" });
  const [empty, newer] = [await open([at(9)]), await open([at(3)])];
  await sim.run({ untilMs: 1_000 });
  empty.reconfigure({ primaries: [at(9)], copyFolder: "zones" });
  await sim.run({ untilMs: 2_000 });
  newer.reconfigure({ primaries: [at(9)], copyFolder: "zones" });
  await sim.complete(newer[Symbol.asyncDispose]());
  const restarted = await open([at(9)], { copyFolder: "zones" });
  assert.deepEqual([empty.state.serial, newer.state.serial, restarted.state.serial], [10, 11, 11]);
});

test("a change of folder leaves no outdated copy, even if the zone is closed or changed again meanwhile", async () => {
  const { sim, node, open } = setup();
  await primaryNode(sim, 2, makeZone(10));
  await primaryNode(sim, 3, makeZone(11));
  const folders = ["first", "second", "third"];
  const outdated = [
    await open([at(2)], { copyFolder: "second" }),
    await open([at(2)], { copyFolder: "third" }),
  ];
  const secondary = await open([at(3)], { copyFolder: "first" });
  await sim.run({ untilMs: 1_000 });
  for (const each of outdated) await sim.complete(each[Symbol.asyncDispose]());
  const { disk } = node.runtime;
  let closed: Promise<void> | undefined;
  let filesInSave: Promise<readonly string[]> | undefined;
  const replace = test.mock.method(disk, "replace", async (path: string, content: Uint8Array) => {
    replace.mock.restore();
    await (filesInSave = disk.list("second"));
    secondary.reconfigure({ primaries: [at(3)], copyFolder: "third" });
    closed = secondary[Symbol.asyncDispose]();
    await disk.replace(path, content);
  });
  secondary.reconfigure({ primaries: [at(3)], copyFolder: "second" });
  await sim.run({ untilMs: 5_000 });
  await closed;
  assert.deepEqual(await filesInSave, [], "a crash during the save would leave the outdated copy");
  const serials = [];
  for (const copyFolder of folders) serials.push((await open([at(9)], { copyFolder })).state.serial);
  assert.deepEqual(serials, [undefined, undefined, 11]);
});

for (const [copyFolder, saves] of [
  ["other", 1],
  ["link", 2],
] as const)
  test(`a move to the folder "${copyFolder}" saves again only if that is a link to the previous one`, async (t) => {
    const { sim, node, open } = setup();
    await primaryNode(sim, 2, makeZone(10));
    const { disk } = node.runtime;
    const [read, replace, remove] = [disk.read.bind(disk), disk.replace.bind(disk), disk.remove.bind(disk)];
    const target = (path: string): string => path.replace(/^link/, "zones");
    t.mock.method(disk, "read", (path: string) => read(target(path)));
    t.mock.method(disk, "remove", (path: string) => remove(target(path)));
    const writes = t.mock.method(disk, "replace", (path: string, bytes: Uint8Array) =>
      replace(target(path), bytes),
    );
    const secondary = await open([at(2)], { copyFolder: "zones" });
    await sim.run({ untilMs: 1_000 });
    secondary.reconfigure({ primaries: [at(2)], copyFolder });
    await sim.run({ untilMs: 2_000 });
    assert.equal((await open([at(9)], { copyFolder })).state.serial, 10);
    await sim.run({ untilMs: 130_000 });
    const paths = writes.mock.calls.map((call) => call.arguments[0]);
    assert.equal(paths.filter((path) => path === `${copyFolder}/p.test.axfr`).length, saves);
  });

test("a failed save removes the outdated copy, and is retried", async () => {
  const { sim, node, open } = setup();
  const zone = makeZone();
  await primaryNode(sim, 2, zone);
  await open([at(2)], { copyFolder: "zones" });
  await sim.run({ untilMs: 1_000 });
  const savedSerial = async () => (await open([at(9)], { copyFolder: "zones" })).state.serial;
  assert.equal(await savedSerial(), 10);
  const replace = test.mock.method(node.runtime.disk, "replace", () => Promise.reject(new Error("ENOSPC")));
  put(zone, "www.p.test", ["192.0.2.2"]);
  await sim.run({ untilMs: 70_000 });
  assert.equal(await savedSerial(), undefined);
  replace.mock.restore();
  await sim.run({ untilMs: 140_000 });
  assert.equal(await savedSerial(), zone.serial);
});

for (const [trigger, withinMs] of [
  ["refresh", 10_000],
  ["reconfigure", 100],
  ["the backoff", 400_000],
] as const)
  test(`a saved copy that did not fit is loaded after ${trigger}, once there is room`, async () => {
    const { sim, logs, open } = setup();
    const zone = makeZone();
    zone.setSoa({ expire: 86_400 });
    await primaryNode(sim, 2, zone);
    await open([at(2)], { copyFolder: "zones" });
    await sim.run({ untilMs: 1_000 });
    let limitBytes = 0;
    const memory = new TransferMemory({ limitBytes: () => limitBytes, remedy: "" });
    const secondary = await open([at(9)], { copyFolder: "zones", memory });
    await sim.run({ untilMs: 1_000_000 });
    // A refresh in progress must not swallow the trigger.
    const { checks } = secondary.state;
    await sim.run({ until: () => secondary.state.checks > checks, untilMs: 1_100_000 });
    assert.equal(secondary.state.at, "empty");
    limitBytes = 2 ** 20;
    if (trigger === "refresh") secondary.refresh();
    if (trigger === "reconfigure") secondary.reconfigure({ primaries: [at(8)], copyFolder: "zones" });
    await sim.run({ untilMs: sim.nowMs + withinMs });
    assert.deepEqual([secondary.zone.ready, lines(secondary.zone)], [true, lines(zone)]);
    assert.equal(logs.filter(({ message }) => message.startsWith("failed to load")).length, 1);
  });

test("a saved copy that did not fit is not loaded while a primary answers, because both might not fit", async () => {
  const { sim, logs, open } = setup();
  await primaryNode(sim, 2, makeZone(10));
  await primaryNode(sim, 3, makeZone(11));
  await open([at(2)], { copyFolder: "zones" });
  await sim.run({ untilMs: 1_000 });
  let limitBytes = 0;
  const memory = new TransferMemory({ limitBytes: () => limitBytes, remedy: "" });
  const secondary = await open([at(3)], { copyFolder: "zones", memory });
  await sim.run({ untilMs: 2_000 });
  limitBytes = 2 ** 20;
  secondary.refresh();
  await sim.run({ untilMs: 900_000 });
  assert.equal(secondary.state.serial, 11);
  assert.deepEqual(
    logs.filter(({ message }) => message.startsWith("loaded the secondary zone from disk")),
    [],
  );
});

test("a saved copy that did not fit never replaces a transferred version", async () => {
  const { sim, node, open } = setup();
  const { disk } = node.runtime;
  await primaryNode(sim, 2, makeZone(10));
  const newer = await primaryNode(sim, 3, makeZone(11));
  await open([at(2)], { copyFolder: "zones" });
  await sim.run({ untilMs: 1_000 });
  const older = (await sim.complete(disk.read("zones/p.test.axfr")))!;
  let limitBytes = 0;
  const memory = new TransferMemory({ limitBytes: () => limitBytes, remedy: "" });
  const secondary = await open([at(3)], { copyFolder: "zones", memory });
  limitBytes = 2 ** 20;
  await sim.run({ untilMs: 2_000 });
  newer.crash();
  await sim.complete(disk.replace("zones/p.test.axfr", older));
  secondary.refresh();
  await sim.run({ untilMs: 20_000 });
  assert.equal(secondary.state.serial, 11);
});

test("a corrupt saved copy is ignored, with a warning", async () => {
  const { sim, node, logs, open } = setup();
  const zone = makeZone();
  await primaryNode(sim, 2, zone);
  const first = await open([at(2)], { copyFolder: "zones" });
  await sim.run({ until: () => first.zone.ready, untilMs: 5_000 });
  await sim.run({ untilMs: sim.nowMs + 1_000 });
  const copy = (await sim.complete(node.runtime.disk.read("zones/p.test.axfr")))!;
  for (const damaged of [
    copy.subarray(0, copy.length - 1),
    new Uint8Array(),
    copy.map((octet, at_) => octet ^ (at_ === 14 ? 0xff : 0)),
  ]) {
    await sim.complete(node.runtime.disk.replace("zones/p.test.axfr", damaged));
    const next = await open([at(9)], { copyFolder: "zones" });
    assert.equal(next.state.at, "empty");
    await sim.complete(next[Symbol.asyncDispose]());
  }
  // An empty file counts as missing.
  assert.equal(
    logs.filter((line) => /p\.test\.axfr is truncated or corrupt/.test(JSON.stringify(line))).length,
    2,
  );
});

test("setting the clock back does not extend the life of a saved copy beyond one expire time", async () => {
  const { sim, node, open } = setup();
  const primary = await primaryNode(sim, 2, makeZone());
  const first = await open([at(2)], { copyFolder: "zones" });
  await sim.run({ until: () => first.zone.ready, untilMs: 5_000 });
  await sim.run({ untilMs: sim.nowMs + 1_000 });
  primary.crash();
  node.restart();
  node.skewMs = -86_400_000;
  const second = await open([at(2)], { copyFolder: "zones" });
  assert.equal(second.state.at, "current");
  await sim.run({ untilMs: sim.nowMs + 310_000 });
  assert.equal(second.state.at, "expired");
});

test("the empty zone that remains after expiry is neither saved nor the base of a delta", async () => {
  const { sim, node, open } = setup();
  const zone = makeZone();
  const primary = await primaryNode(sim, 2, zone);
  // The zone expires before its second version is due to be saved.
  zone.setSoa({ refresh: 5, retry: 2, expire: 15 });
  const secondary = await open([at(2)], { copyFolder: "zones" });
  await sim.run({ untilMs: 1_000 });
  const readCopy = () => sim.complete(node.runtime.disk.read("zones/p.test.axfr"));
  const saved = await readCopy();
  put(zone, "new.p.test", ["192.0.2.9"]);
  secondary.refresh();
  await sim.run({ untilMs: 2_000 });
  const deltas: ZoneDelta[] = [];
  using _listening = secondary.zone.observe((delta) => void deltas.push(delta));
  primary.crash();
  await sim.run({ untilMs: 100_000 });
  assert.deepEqual([secondary.state.serial, secondary.zone.nameCount], [zone.serial, 1]);
  assert.deepEqual(await readCopy(), saved);
  primary.restart();
  await sim.complete(serveZone(primary, 2, makeZone(20)));
  await sim.run({ untilMs: 130_000 });
  assert.deepEqual(
    deltas.map(({ isAnew }) => isAnew),
    [true, true],
  );
});
