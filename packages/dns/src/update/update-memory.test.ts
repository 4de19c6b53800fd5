import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import { ReusedClient, silentLogger, type Disk } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { Simulation } from "@meridian/runtime/sim";
import { DnsError } from "../dns-error.ts";
import { loadZone } from "../testdata/case-zone.ts";
import { add, dataOf, openFixture, rcode, type UpdateFixture } from "../testdata/update-fixture.ts";
import { TransferMemory } from "../transfer/transfer-memory.ts";
import { WorkSlices } from "../zone/work-slices.ts";
import type { Zone } from "../zone/zone.ts";
import { composeUpdate, type UpdateChange, type UpdatePrerequisite } from "./compose-update.ts";
import { replayJournal } from "./journal-replay.ts";
import { UpdateJournal } from "./update-journal.ts";
import { UpdateServer } from "./update-server.ts";

const text =
  "$ORIGIN u.test.\n$TTL 60\n@ SOA ns host 1 60 60 60 60\n@ NS ns\nns A 192.0.2.1\nold A 192.0.2.2\n";
const limitBytes = 256 * 1024;
const limit = (bytes: number): TransferMemory => new TransferMemory({ limitBytes: () => bytes, remedy: "" });
const txt = (strings: number, letter = "x"): string => `"${letter.repeat(250)}" `.repeat(strings).trim();
const remove = (name: string): UpdateChange => ({ kind: "deleteName", name });
const contentOf = (zone: Zone): string => JSON.stringify([...zone.recordSets()]);

for (const [kind, change] of [
  ["small records", (at) => add(`h${at}.u.test`, "A", "192.0.2.1")],
  ["long names", (at) => add(`${`${"l".repeat(55)}.`.repeat(4)}h${at}.u.test`, "A", "192.0.2.1")],
  ["large records", (at) => add(`h${at}.u.test`, "TXT", txt(8))],
  ["records at the apex", (at) => add("u.test", "TXT", `"${at}" ${txt(1)}`)],
] as readonly (readonly [string, (at: number) => UpdateChange])[])
  test(`${kind} fill a zone's share of the memory, and the refused update is not journaled`, async () => {
    const memory = limit(limitBytes);
    const { zone, update, sim, node } = await openFixture({ text, memory });
    let accepted = 0;
    while (accepted < 2_000 && (await update(change(accepted))) === rcode.noError) accepted++;
    assert.equal(await update(change(accepted)), rcode.refused);
    assert.equal(zone.serial, 1 + accepted);
    assert.ok(memory.usedBytes > 0.8 * limitBytes && memory.usedBytes <= limitBytes, `${memory.usedBytes}`);

    const again = loadZone(text);
    const zones = [{ zone: again, journal: "u.test", rules: [] }];
    await sim.complete(
      UpdateServer.open(node.restart(), { authority: { zone() {} }, zones, memory: limit(1) }),
    );
    assert.equal(contentOf(again), contentOf(zone), "a journal over the limit is replayed in full");
  });

test("a zone over its limit accepts the updates that do not grow it", async () => {
  const { zone, update } = await openFixture({ text, memory: limit(1) });
  assert.equal(await update(add("old.u.test", "A", "192.0.2.3")), rcode.refused);
  assert.equal(await update(remove("old.u.test"), add("old.u.test", "A", "192.0.2.100")), rcode.noError);
  assert.deepEqual(dataOf(zone, "old.u.test", "A"), ["192.0.2.100"]);
  assert.equal(await update(remove("old.u.test")), rcode.noError);
});

test("deleted names make room, however often they are replaced, and other zones take it", async () => {
  const memory = limit(limitBytes);
  const { update } = await openFixture({ text, memory });
  const addName = (at: number): Promise<number> => update(add(`h${at}.u.test`, "TXT", txt(4)));
  let next = 0;
  while ((await addName(next)) === rcode.noError) next++;
  for (let at = 0; at < 1_000; at++) {
    await update(remove(`h${at}.u.test`));
    if (at >= 5) assert.equal(await addName(next++), rcode.noError, `${at}`);
  }
  memory.open(() => limitBytes / 4);
  assert.equal(await addName(next), rcode.refused);
});

/** Replaces the records of `count` names with shorter ones in each round. Returns the first error code. */
async function shrink({ update }: UpdateFixture, count: number, rounds: number): Promise<number> {
  for (let round = 0; round < rounds; round++) {
    const data = `${txt(3)} "${"x".repeat(240 - 16 * round)}"`;
    for (let first = 0; first < count; first += 50) {
      const names = Array.from({ length: 50 }, (_, at) => `h${first + at}.u.test`);
      const code = await update(...names.flatMap((name) => [remove(name), add(name, "TXT", data)]));
      if (code !== rcode.noError) return code;
    }
  }
  return rcode.noError;
}

test("a zone whose records keep changing size is compacted, and its old memory is released", async () => {
  let releasedBytes = 0;
  const onRelease = (bytes: number): void => void (releasedBytes += bytes);
  const memory = new TransferMemory({ limitBytes: () => 10 * 2 ** 20, remedy: "", onRelease });
  const fixture = await openFixture({ text, memory });
  const { tree } = fixture.zone;
  assert.equal(await shrink(fixture, 1_000, 7), rcode.noError);
  assert.ok(fixture.zone.tree.usedOctets < 4 * 2 ** 20, `${fixture.zone.tree.usedOctets}`);
  assert.ok(releasedBytes > 0.95 * tree.usedOctets, `${releasedBytes}`);
  assert.equal(fixture.zone.nameCount, 1_003);
});

test("a zone is not compacted while an outgoing transfer reads it", async (context) => {
  const fixture = await openFixture({ text, memory: limit(32 * 2 ** 20) });
  const { zone, update, sim, node } = fixture;
  const { tree } = zone;
  const isReplacedAfterUpdate = async (): Promise<boolean> => {
    assert.equal(await update(remove("old.u.test")), rcode.noError);
    await sim.complete(node.runtime.clock.sleep(1_000));
    return zone.tree !== tree;
  };
  {
    // Blocks count as free only after the last snapshot ends, so make the zone sparse under an earlier one.
    using _earlier = zone.snapshot();
    assert.equal(await shrink(fixture, 1_000, 7), rcode.noError);
    await isReplacedAfterUpdate();
  }
  {
    using _transfer = zone.snapshot();
    assert.equal(await isReplacedAfterUpdate(), false);
  }
  {
    let transfer: Disposable | undefined;
    const copy = tree.copy.bind(tree);
    const startTransferDuringCopy = function* () {
      transfer = zone.snapshot();
      return yield* copy();
    };
    context.mock.method(tree, "copy", startTransferDuringCopy, { times: 1 });
    assert.equal(await isReplacedAfterUpdate(), false);
    transfer![Symbol.dispose]();
  }
  assert.equal(await isReplacedAfterUpdate(), true);
});

test("a zone without room for compaction stops growing from smaller records, but accepts deletions", async () => {
  const memory = limit(12 * 2 ** 20);
  const fixture = await openFixture({ text, memory });
  const { zone, update } = fixture;
  assert.equal(await shrink(fixture, 4_000, 10), rcode.refused);
  assert.ok(zone.tree.usedOctets <= memory.limitBytes, `${zone.tree.usedOctets}`);
  const names = Array.from({ length: 50 }, (_, at) => `h${at}.u.test`);
  const sameSize = (name: string) => add(name, "TXT", dataOf(zone, name, "TXT")[0]!.replace("x", "y"));
  assert.equal(await update(...names.flatMap((name) => [remove(name), sameSize(name)])), rcode.noError);
  assert.equal(await update(...names.map(remove)), rcode.noError);
});

test("a full zone that is too small to compact accepts the deletion of one address", async () => {
  const memory = limit(limitBytes);
  const { zone, update } = await openFixture({ text: `${text}old A 192.0.2.3\n`, memory });
  const names = Array.from({ length: 200 }, (_, at) => `_acme-challenge.h${at}.u.test`);
  assert.equal(await update(...names.map((name) => add(name, "TXT", "x".repeat(43)))), rcode.noError);
  memory.open(() => limitBytes);
  assert.equal(await update(...names.map(remove)), rcode.noError);
  assert.equal(
    await update({ kind: "deleteRecord", name: "old.u.test", type: "A", data: "192.0.2.3" }),
    rcode.noError,
  );
  assert.deepEqual(dataOf(zone, "old.u.test", "A"), ["192.0.2.2"]);
});

test("a failed zone compaction is logged as such, and the journal is still compacted", async (context) => {
  const { zone, update, sim, node } = await openFixture({ text });
  context.mock.method(zone.tree, "isSparse", () => true);
  context.mock.method(zone, "compactInSteps", () => {
    throw new RangeError("allocation failed");
  });
  const warn = context.mock.method(node.runtime.log, "warn");
  const compactJournal = context.mock.method(UpdateJournal.prototype, "compactIfLarge");
  assert.equal(await update(remove("old.u.test")), rcode.noError);
  await sim.complete(node.runtime.clock.sleep(1));
  assert.match(warn.mock.calls[0]!.arguments[0], /^failed to compact the zone;/);
  assert.equal(compactJournal.mock.callCount(), 1);
});

test("a large entry stops taking room once its records are deleted", async () => {
  const memory = limit(8 * 2 ** 20);
  const { update } = await openFixture({ text, memory });
  const names = Array.from({ length: 8 }, (_, at) => `large${at}.u.test`);
  for (const name of names) await update(add(name, "TXT", txt(200)));
  const addToAll = (host: number) => update(...names.map((name) => add(name, "A", `192.0.2.${host}`)));
  // An entry that triggers a compaction does not stay in the journal.
  for (let host = 1; host < 9 && memory.usedBytes <= memory.limitBytes; host++) await addToAll(host);
  await update(...names.map(remove));
  const addSmall = () => update(add("small.u.test", "A", "192.0.2.1"));
  assert.deepEqual([await addSmall(), await addSmall()], [rcode.refused, rcode.noError]);
});

const wideNames = Array.from({ length: 150 }, (_, at) => `h${at}.u.test`);
const wideText = text + wideNames.map((name) => `$GENERATE 1-1000 ${name}. AAAA 2001:db8::$\n`).join("");

test("a small update to names with many records is refused if it cannot be processed in the limit", async () => {
  const memory = limit(8 * 2 ** 20);
  const { zone, update } = await openFixture({ text: wideText, memory });
  const { usedBytes } = memory;
  const addTo = (names: readonly string[]) => update(...names.map((name) => add(name, "TXT", "x")));
  assert.equal(await update(...wideNames.map((name) => add(name, "AAAA", "2001:db8::"))), rcode.refused);
  assert.deepEqual([zone.serial, memory.usedBytes], [1, usedBytes]);
  assert.equal(await addTo(wideNames.slice(0, 40)), rcode.noError, "temporary memory is not growth");
  const deletions = wideNames.slice(40).map(remove);
  {
    using _listener = zone.observe(() => {});
    assert.equal(await update(...deletions), rcode.refused, "the delta lists each record");
  }
  assert.equal(await update(...deletions), rcode.noError);
});

test("the memory for an update is checked while its names are read", async (context) => {
  const checkMemory = (): void => {
    throw new DnsError("TooLarge", "no room");
  };
  const { zone, update } = await openFixture({ text: wideText, checkMemory });
  // Decoding copies each record once, and each name has 1,000.
  const reads = context.mock.method(zone.tree.view.octets, "slice");
  assert.equal(await update(...wideNames.map((name) => add(name, "TXT", "x"))), rcode.refused);
  assert.ok(reads.mock.callCount() > 0 && reads.mock.callCount() < 10_000, `${reads.mock.callCount()}`);
  assert.equal(await update(add("h0.u.test", "TXT", "x")), rcode.noError);
});

test("prerequisites and deletions of whole RRsets decode no records", async () => {
  const checkMemory = (): void => assert.fail("megabytes of records were decoded");
  const { send, update } = await openFixture({ text: wideText, checkMemory });
  const check = (prerequisiteOf: (name: string) => UpdatePrerequisite) =>
    send(composeUpdate({ zone: "u.test", prerequisites: wideNames.map(prerequisiteOf), changes: [] }));
  assert.equal(await check((name) => ({ kind: "nameInUse", name })), rcode.noError);
  assert.equal(await check((name) => ({ kind: "setExists", name, type: "AAAA" })), rcode.noError);
  assert.equal(await check((name) => ({ kind: "setAbsent", name, type: "A" })), rcode.noError);
  const data = ["2001:db8::1"];
  assert.equal(await check((name) => ({ kind: "setEquals", name, type: "AAAA", data })), rcode.nxRRset);
  assert.equal(await update(...wideNames.map(remove)), rcode.noError);
  assert.equal(await check((name) => ({ kind: "nameNotInUse", name })), rcode.noError);
});

/** Opens a server for `z0.test` and so on. Its `send` signs each message with a new MAC, unless it is given one. */
async function openZones(count: number, memory: TransferMemory) {
  const sim = new Simulation({ seed: 1 });
  const { runtime } = sim.node({ name: "server", addresses: ["10.0.0.1"] });
  const writes = { active: 0, activeMax: 0 };
  const openLog: Disk["openLog"] = async () => ({
    ...{ sizeBytes: 0, sync: async () => {}, truncate: async () => {}, close: async () => {} },
    async append() {
      writes.activeMax = Math.max(writes.activeMax, ++writes.active);
      await runtime.clock.sleep(1);
      writes.active--;
    },
  });
  const disk = { read: async () => undefined, replace: async () => {}, openLog } as unknown as Disk;
  const zones = Array.from({ length: count }, (_, at) => ({
    zone: loadZone(text.replace("u.test", `z${at}.test`)),
    journal: `z${at}`,
    rules: [{ key: "k", match: "subdomain" } as const],
  }));
  const server = await sim.complete(
    UpdateServer.open({ ...runtime, disk }, { authority: { zone() {} }, zones, memory }),
  );
  const client = new ReusedClient("tcp", { address: "10.0.0.9", port: 4_000 });
  const request = { client, key: "k", octetsMax: 512, signal: new AbortController().signal };
  let macs = 0;
  const send = async (message: Uint8Array, mac = ++macs): Promise<number> => {
    const validUntilSeconds = Math.floor(runtime.clock.now() / 1000) + 300;
    const signature = { mac: new Uint8Array(Uint32Array.of(mac).buffer), validUntilSeconds };
    for await (const answer of server.handle({ ...request, message, signature })) return answer[3]! & 15;
    throw new Error("no response");
  };
  return { sim, clock: runtime.clock, server, send, writes, zones };
}

const servFail = 2;
const addText = (at: number, data: string): Uint8Array =>
  composeUpdate({ zone: `z${at}.test`, prerequisites: [], changes: [add(`z${at}.test`, "TXT", data)] });

test("the queues of all zones share a limit in bytes, and few large updates are processed at once", async () => {
  const { sim, send, writes } = await openZones(100, limit(32 * 2 ** 20));
  const messages = Array.from({ length: 100 }, (_, at) => addText(at, txt(120)));
  const codes = await sim.complete(Promise.all(messages.map((message) => send(message))));
  assert.deepEqual(codes, [...Array<number>(66).fill(rcode.noError), ...Array<number>(34).fill(servFail)]);
  assert.ok(writes.activeMax > 1 && writes.activeMax <= 3, `${writes.activeMax}`);
  assert.equal(await sim.complete(send(messages[99]!, 100)), rcode.noError, "a retransmission applies");
});

test("an update that does not fit during another zone's compaction can be retransmitted", async (context) => {
  let bytes = Infinity;
  const memory = new TransferMemory({ limitBytes: () => bytes, remedy: "" });
  const { sim, clock, send, zones } = await openZones(2, memory);
  const { zone } = zones[0]!;
  const name = "large.z0.test";
  zone.replace(new Map([[name, [{ name, type: "TXT", ttl: 60, data: [txt(200)] }]]]), { serial: 2 });
  context.mock.method(zone.tree, "isSparse", () => true);
  context.mock.method(WorkSlices.prototype, "finish", () => clock.sleep(1_000));
  const notes = context.mock.method(UpdateJournal.prototype, "note");
  assert.equal(await sim.complete(send(addText(0, "x"))), rcode.noError);
  await sim.complete(clock.sleep(10));
  bytes = memory.usedBytes;
  assert.equal(await sim.complete(send(addText(1, "x"), 100)), servFail);
  assert.equal(notes.mock.callCount(), 0, "the result is not journaled");
  await sim.complete(clock.sleep(1_000));
  assert.equal(await sim.complete(send(addText(1, "x"), 100)), rcode.noError);
  bytes = 1;
  assert.equal(await sim.complete(send(addText(1, "y"))), rcode.refused);
});

test("the replay caches of all zones share the limit, and forget nothing before it expires", async () => {
  const memory = limit(limitBytes);
  const { sim, clock, server, send } = await openZones(3, memory);
  const messages = [0, 1].map((at) => addText(at, "x"));
  const fill = async (): Promise<number> => {
    let sent = 0;
    while (sent < 30_000 && (await send(messages[sent % 2]!)) === rcode.noError) sent++;
    return sent;
  };
  const accepted = await sim.complete(fill());
  assert.ok(accepted > 16_384 && accepted < 18_000, `${accepted}`);
  assert.equal(await sim.complete(send(messages[0]!)), servFail);
  const counters = { ...server.counters };
  assert.equal(await sim.complete(send(messages[0]!, 1)), rcode.noError);
  assert.deepEqual(server.counters, counters, "the oldest update is still recognized");
  assert.equal(
    await sim.complete(send(composeUpdate({ zone: "z2.test", prerequisites: [], changes: [] }))),
    rcode.noError,
  );

  await sim.complete(clock.sleep(301_000));
  assert.ok(memory.usedBytes < limitBytes / 8, "idle zones release their expired results");
  assert.equal(await sim.complete(send(messages[0]!)), rcode.noError);
});

test("a journal on a real disk is compacted and replayed without holding the whole file", async (context) => {
  const folder = await mkdtemp(join(tmpdir(), "meridian-journal-"));
  context.after(() => rm(folder, { recursive: true }));
  const runtime = nodeRuntime({ dataFolder: folder, log: silentLogger });
  const [path, zone] = ["journal", loadZone(text)];
  const { journal } = await UpdateJournal.open(runtime, { path, zone });
  const read = context.mock.method(runtime.disk, "read");
  const replace = context.mock.method(runtime.disk, "replace");
  const set = async (names: readonly string[], data?: string): Promise<void> => {
    const owners = new Map(
      names.map((name) => [name, data === undefined ? [] : [{ name, type: "TXT", ttl: 60, data: [data] }]]),
    );
    await journal.append({ owners, step: {} }, { serial: zone.serial + 1 });
    zone.replace(owners, { serial: zone.serial + 1 });
  };
  const replay = async (): Promise<number> => {
    const again = loadZone(text);
    const { owners, wholeOctets } = await replayJournal(runtime, { path, zone: again });
    assert.equal(contentOf(again), contentOf(zone));
    assert.equal(owners.size, 20, "19 added names, and the one that was deleted from the file");
    return wholeOctets;
  };
  const names = Array.from({ length: 20 }, (_, at) => `h${at}.u.test`);
  await set(names, txt(200));
  for (const name of names) await set([name], txt(200, "y"));
  await set(["old.u.test", "h0.u.test"]);
  assert.ok((await replay()) > 2_000_000);
  await journal.compactIfLarge({ slices: new WorkSlices(runtime.clock), seen: [] });
  await journal[Symbol.asyncDispose]();
  assert.ok((await replay()) < 1_000_000);
  assert.deepEqual([read.mock.callCount(), replace.mock.callCount()], [0, 0]);
});
