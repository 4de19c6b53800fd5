import assert from "node:assert/strict";
import test from "node:test";
import type { Disk, LogFields, Runtime } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { DnsError } from "../dns-error.ts";
import { concatenate } from "../message/octets.ts";
import { loadZone } from "../testdata/case-zone.ts";
import type { Zone } from "../zone/zone.ts";
import { encodeEntry, type JournalEntry, type JournalHead } from "./journal-entry.ts";
import { replayJournal } from "./journal-replay.ts";
import { UpdateServer } from "./update-server.ts";

const path = "zones/u.test.journal";
const file = (): Zone =>
  loadZone("$ORIGIN u.test.\n$TTL 60\n@ SOA ns host 1 60 60 60 60\n@ NS ns\nns A 192.0.2.1\n");
const head: JournalHead = { format: "meridian update journal 1", origin: "u.test", baseSerial: 1 };
const change = (index: number): JournalEntry => {
  const name = `n${index % 1_000}.u.test`;
  const set = { name, type: "A", ttl: 60, data: [`192.0.2.${index % 250}`] };
  return { serial: 2 + index, owners: [[name, [set]]] };
};

/** Wraps a runtime so that its clock advances 3 ms on every read, simulating CPU-bound work. */
function busy(
  sim: Simulation,
  runtime: Runtime,
): { readonly runtime: Runtime; readonly lines: LogFields[]; readonly yields: () => number } {
  const lines: LogFields[] = [];
  let aheadMs = 0;
  let yields = 0;
  const { clock, log } = runtime;
  return {
    lines,
    yields: () => yields,
    runtime: {
      ...runtime,
      log: { ...log, info: (_message, fields = {}) => lines.push(fields) },
      clock: {
        now: () => clock.now(),
        after: (ms, callback) => clock.after(ms, callback),
        monotonicMs: () => sim.nowMs + (aheadMs += 3),
        sleep: (ms, signal) => (yields++, clock.sleep(ms, signal)),
      },
    },
  };
}

async function written(disk: Disk, ...entries: readonly (JournalHead | JournalEntry)[]): Promise<Uint8Array> {
  const content = concatenate(entries.map(encodeEntry));
  await disk.replace(path, content);
  return content;
}

const many = Array.from({ length: 5_000 }, (_, index) => change(index));

test("replaying a large journal yields, logs progress, and applies the last entry of each owner", async () => {
  const sim = new Simulation({ seed: 1 });
  const { runtime } = sim.node({ name: "a", addresses: ["10.0.0.1"] });
  await sim.complete(written(runtime.disk, head, ...many));
  const fixture = busy(sim, runtime);
  const zone = file();
  const { owners } = await sim.complete(replayJournal(fixture.runtime, { path, zone }));
  assert.equal(owners.size, 1_000);
  assert.equal(zone.serial, 5_001);
  for (const index of [4_000, 4_321, 4_999])
    assert.deepEqual(zone.recordSetsOf(`n${index % 1_000}.u.test`)[0]?.data, [`192.0.2.${index % 250}`]);
  assert.ok(fixture.yields() > 1_000, `${fixture.yields()} turns`);
  assert.ok(fixture.lines.length >= 2, "progress is logged");
  assert.deepEqual(Object.keys(fixture.lines[0]!), ["path", "zone", "octetsRead", "ofOctets"]);
});

test("an aborted replay stops and writes nothing", async () => {
  const sim = new Simulation({ seed: 1 });
  const { runtime } = sim.node({ name: "a", addresses: ["10.0.0.1"] });
  const content = await sim.complete(written(runtime.disk, head, ...many));
  const fixture = busy(sim, runtime);
  const stop = new AbortController();
  runtime.clock.after(5, () => stop.abort(new Error("told to stop")));
  const updates = await sim.complete(
    UpdateServer.open(fixture.runtime, { authority: { zone: () => undefined }, zones: [] }),
  );
  const added = updates.add({ zone: file(), journal: path, rules: [] }, stop.signal);
  await assert.rejects(sim.complete(added), /told to stop/);
  assert.ok(fixture.yields() < 1_000, `${fixture.yields()} turns`);
  assert.deepEqual(await sim.complete(runtime.disk.read(path)), content);
});

test("checkJournal reports the same problems as a startup and writes nothing", async () => {
  const sim = new Simulation({ seed: 1 });
  const { runtime } = sim.node({ name: "a", addresses: ["10.0.0.1"] });
  const { disk } = runtime;
  const check = (zone = file()): ReturnType<typeof UpdateServer.checkJournal> =>
    sim.complete(UpdateServer.checkJournal(runtime, { path, zone }));
  assert.deepEqual(await sim.complete(disk.read(path)), undefined);
  assert.equal((await check()).wholeOctets, 0);
  assert.deepEqual(await sim.complete(disk.read(path)), undefined, "no journal is created");

  const whole = await sim.complete(written(disk, head, change(1), change(2)));
  const zone = file();
  assert.equal((await check(zone)).tornOctets, 0);
  assert.equal(zone.serial, 4);

  const firstOctets = encodeEntry(head).length;
  const damaged = whole.slice();
  damaged[firstOctets + 20]! ^= 1;
  const strange = Uint8Array.of(
    ...encodeEntry(head),
    ...encodeEntry({
      serial: 2,
      owners: [["x.u.test", [{ name: "x.u.test", type: "A", ttl: 1, data: ["no"] }]]],
    }),
  );
  const cases = [
    [whole.slice(0, -3), undefined],
    [damaged, new RegExp(`${path} of zone u.test is corrupt at byte ${firstOctets} of ${whole.length}`)],
    [strange, /one of its records cannot be applied to zone u.test/],
  ] as const;
  for (const [content, message] of cases) {
    await sim.complete(disk.replace(path, content));
    if (message === undefined) {
      const lastOctets = encodeEntry(change(2)).length;
      const { wholeOctets, tornOctets } = await check();
      assert.deepEqual([wholeOctets, tornOctets], [whole.length - lastOctets, lastOctets - 3]);
    } else {
      await assert.rejects(check(), (error: Error & { code?: string }) => {
        assert.equal(error.code, "BadJournal");
        assert.match(error.message, message);
        return true;
      });
    }
    assert.deepEqual(await sim.complete(disk.read(path)), content);
  }
});

test("a journal that does not fit is left unchanged, and the error names the zone and the limit", async () => {
  const sim = new Simulation({ seed: 1 });
  const { runtime } = sim.node({ name: "a", addresses: ["10.0.0.1"] });
  const content = concatenate([await sim.complete(written(runtime.disk, head, ...many)), Uint8Array.of(1)]);
  await sim.complete(runtime.disk.replace(path, content));
  const zone = file();
  const checkMemory = (): void => {
    if (zone.nameCount > 500) throw new DnsError("TooLarge", "the limit is reached");
  };
  const zones = [{ zone, journal: path, rules: [] }];
  await assert.rejects(
    sim.complete(UpdateServer.open(runtime, { authority: { zone() {} }, zones, checkMemory })),
    {
      code: "TooLarge",
      message: /of zone u.test, the limit is reached. The journal is unchanged$/,
    },
  );
  assert.ok(zone.nameCount < 1_000, `${zone.nameCount}`);
  assert.deepEqual(await sim.complete(runtime.disk.read(path)), content);
});
