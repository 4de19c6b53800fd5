import assert from "node:assert/strict";
import test from "node:test";
import {
  at,
  largeName,
  lines,
  makeZone,
  memoryOf,
  primaryNode,
  serveZone,
  setup,
} from "../testdata/secondary-fixture.ts";
import type { Zone } from "../zone/zone.ts";
import { TransferMemory } from "./transfer-memory.ts";
import { ZoneTransferClient } from "./zone-transfer-client.ts";

/** Adds a record that takes about 16 KiB in a zone, by default. */
function putLarge(zone: Zone, index: number, strings = 60): void {
  const name = largeName(index);
  zone.replace(
    new Map([[name, [{ name, type: "TXT", ttl: 60, data: [`"${"x".repeat(250)}" `.repeat(strings)] }]]]),
  );
}

/** A zone of about 3 MiB. */
function makeLargeZone(): Zone {
  const zone = makeZone();
  for (let index = 0; index < 200; index++) putLarge(zone, index);
  return zone;
}

test("a zone over the memory limit is refused with backoff, and accepted once it fits", async () => {
  const { sim, node, open } = setup();
  const zone = makeZone();
  await primaryNode(sim, 2, zone);
  const memory = memoryOf(1);
  const transfers = new ZoneTransferClient(node.runtime);
  const secondary = await open([at(2)], { memory, transfers });
  await sim.run({ until: () => secondary.zone.ready, untilMs: 5_000 });
  const good = lines(secondary.zone);
  for (let index = 0; index < 100; index++) putLarge(zone, index);
  for (let second = 0; second < 60; second++) {
    secondary.takeNotify({ from: at(2) });
    await sim.run({ untilMs: sim.nowMs + 1_000 });
  }
  assert.ok(transfers.counters.failed <= 5, `${transfers.counters.failed} downloads`);
  assert.match(secondary.state.problem!, /needs more than the 0\.9 MiB available to it.*; raise it$/);
  assert.deepEqual([secondary.isOversized, secondary.zone.ready, lines(secondary.zone)], [true, true, good]);

  for (let index = 1; index < 100; index++) zone.replace(new Map([[largeName(index), []]]));
  await sim.run({ until: () => !secondary.isOversized, untilMs: sim.nowMs + 300_000 });
  assert.deepEqual(lines(secondary.zone), lines(zone));
  await sim.complete(secondary[Symbol.asyncDispose]());
  assert.equal(memory.usedBytes, 0);
});

test("small IXFRs cannot grow a zone past the memory limit", async () => {
  const { sim, open } = setup();
  const zone = makeZone();
  await primaryNode(sim, 2, zone);
  const memory = memoryOf(1);
  const secondary = await open([at(2)], { memory });
  for (let index = 0; index < 100; index++) {
    putLarge(zone, index);
    secondary.takeNotify({ from: at(2) });
    await sim.run({ untilMs: sim.nowMs + 1_100 });
  }
  assert.ok(secondary.state.transfers > 30 && secondary.isOversized);
  assert.ok(memory.usedBytes < memory.limitBytes);
});

test("memory that IXFRs have freed is reclaimed before it causes a refusal", async () => {
  const { sim, node, open } = setup();
  const zone = makeZone();
  await primaryNode(sim, 2, zone);
  const secondary = await open([at(2)], {
    memory: memoryOf(24),
    transfers: new ZoneTransferClient(node.runtime),
  });
  // Each round frees 150 blocks of a size that no later round needs. Together they take over 24 MiB.
  for (let strings = 20; strings < 240; strings = Math.ceil(strings * 1.2))
    for (let index = 0; index < 150; index++) {
      putLarge(zone, index, strings);
      if (index % 5 < 4) continue;
      secondary.refresh();
      await sim.run({ untilMs: sim.nowMs + 1_000 });
      assert.deepEqual([secondary.state.problem, secondary.zone.serial], [undefined, zone.serial]);
    }
  assert.deepEqual(lines(secondary.zone), lines(zone));
});

test("a refusal names the memory of the served version, and how to release it", async () => {
  const { sim, open } = setup();
  const zone = makeLargeZone();
  await primaryNode(sim, 2, zone);
  const secondary = await open([at(2)], { memory: memoryOf(6) });
  await sim.run({ untilMs: 5_000 });
  for (let index = 0; index < 200; index++) {
    putLarge(zone, index, index < 32 ? 1 : 61);
    if (index >= 32) continue;
    secondary.refresh();
    await sim.run({ untilMs: sim.nowMs + 1_000 });
  }
  await sim.run({ until: () => secondary.isOversized, untilMs: sim.nowMs + 70_000 });
  assert.match(
    secondary.state.problem!,
    /served version, which takes 3\.\d MiB, including 0\.5 MiB freed.*restart/,
  );
});

for (const restarts of [false, true])
  test(`an expired zone that fits only once is transferred again${restarts ? " after a restart" : ""}`, async () => {
    const { sim, node, open } = setup();
    const [zone, sameZone] = [makeZone(), makeZone()];
    for (const each of [zone, sameZone]) for (let index = 0; index < 200; index++) putLarge(each, index);
    const primary = await primaryNode(sim, 2, zone);
    const start = () => open([at(2)], { memory: memoryOf(6), copyFolder: "zones" });
    let secondary = await start();
    await sim.run({ untilMs: 5_000 });
    primary.crash();
    await sim.run({ untilMs: 400_000 });
    if (restarts) {
      node.restart();
      secondary = await start();
    }
    assert.deepEqual([secondary.state.at, secondary.state.serial], ["expired", zone.serial]);
    primary.restart();
    await sim.complete(serveZone(primary, 2, sameZone));
    await sim.run({ untilMs: sim.nowMs + 30_000 });
    assert.deepEqual([secondary.state.problem, secondary.zone.ready], [undefined, true]);
    assert.deepEqual(lines(secondary.zone), lines(zone));
  });

test("zones share the memory limit, and each leaves some of it to the others", () => {
  const memory = memoryOf(8);
  const [first, second] = [memory.open(() => 0), memory.open(() => 0)];
  first.hold(7 * 2 ** 20);
  second.hold(2 ** 19);
  assert.throws(() => second.hold(2 ** 20), { code: "TooLarge" });
  first.release();
  second.hold(2 ** 20);
});

test("a served zone warns once when other zones leave too little for its next start", async () => {
  const { sim, node, logs, open } = setup();
  await primaryNode(sim, 2, makeLargeZone());
  const start = (memory: TransferMemory) => open([at(2)], { memory, copyFolder: "zones" });
  let otherMiB = 0;
  const crowded = () => {
    const memory = memoryOf(8);
    return { memory, other: memory.open(() => otherMiB * 2 ** 20) };
  };
  const { memory, other } = crowded();
  await start(memory);
  const warningsAfterRefreshes = async () => {
    await sim.run({ untilMs: sim.nowMs + 200_000 });
    return logs.filter((line) => JSON.stringify(line).includes("a restart may refuse"));
  };
  assert.deepEqual(await warningsAfterRefreshes(), []);
  // Another zone's transfer does not count, because it ends.
  other.hold(4 * 2 ** 20);
  otherMiB = 1;
  assert.deepEqual(await warningsAfterRefreshes(), []);
  other.release();
  otherMiB = 5;
  const warnings = await warningsAfterRefreshes();
  assert.equal(warnings.length, 1);
  assert.match(JSON.stringify(warnings), /p\.test.*needs more than the 2\.6 MiB available to it.*; raise it/);
  node.restart();
  assert.equal((await start(crowded().memory)).zone.ready, false);
});

test("a saved copy is read in parts, and only as far as the zone fits", async () => {
  const { sim, node, open } = setup();
  const zone = makeLargeZone();
  await primaryNode(sim, 2, zone);
  await open([at(2)], { copyFolder: "zones" });
  await sim.run({ untilMs: 5_000 });
  node.restart();
  const { disk } = node.runtime;
  const file = (await sim.complete(disk.read("zones/p.test.axfr")))!;
  let readBytes = 0;
  disk.openReader = async () => ({
    sizeBytes: file.length,
    async read(from, length) {
      readBytes += length;
      return file.slice(from, from + length);
    },
    [Symbol.asyncDispose]: async () => {},
  });
  const refused = await open([at(9)], { memory: memoryOf(1), copyFolder: "zones" });
  assert.equal(refused.state.at, "empty");
  assert.ok(readBytes > 0 && readBytes < 2 ** 20, `${readBytes} of ${file.length} bytes`);
  // The zone fits, but not beside its file.
  const loaded = await open([at(9)], { memory: memoryOf(5), copyFolder: "zones" });
  assert.deepEqual(lines(loaded.zone), lines(zone));
});

test("the process's memory is measured throughout a transfer, a save and a load", async () => {
  const { sim, open } = setup();
  const zone = makeLargeZone();
  await primaryNode(sim, 2, zone);
  let checks = 0;
  const checkMemory = (): void => {
    checks++;
  };
  const memory = new TransferMemory({ limitBytes: () => Infinity, remedy: "", checkMemory });
  const assertMeasured = (work: string): void => {
    assert.ok(checks >= 10 && checks <= 30, `${checks} checks in a ${work} of 3 MiB`);
    checks = 0;
  };
  const secondary = await open([at(2)], { memory });
  await sim.run({ untilMs: 5_000 });
  assertMeasured("transfer");
  secondary.reconfigure({ primaries: [at(2)], copyFolder: "zones" });
  await sim.run({ untilMs: 10_000 });
  assertMeasured("save");
  await open([at(9)], { memory, copyFolder: "zones" });
  assertMeasured("load");
});

for (const limits of [{ recordsMax: 10 }, { octetsMax: 400 }])
  test(`a first message over ${Object.keys(limits).join()} is reported as too large, also after an IXFR`, async () => {
    const { sim, node, logs, open } = setup();
    const zone = makeZone();
    await primaryNode(sim, 2, zone);
    const transfers = new ZoneTransferClient(node.runtime, limits);
    const loaded = await open([at(2)], { transfers });
    await sim.run({ until: () => loaded.zone.ready, untilMs: 5_000 });
    for (let index = 0; index < 20; index++) putLarge(zone, index, 1);
    loaded.takeNotify({ from: at(2) });
    const empty = await open([at(2)], { transfers });
    await sim.run({ untilMs: sim.nowMs + 3_000 });
    assert.deepEqual([loaded.zone.ready, loaded.isOversized, empty.isOversized], [true, true, true]);
    assert.equal(logs.filter(({ message }) => message.endsWith("transfer that is too large")).length, 2);
  });
