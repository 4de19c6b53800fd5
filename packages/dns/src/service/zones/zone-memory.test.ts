import assert from "node:assert/strict";
import test from "node:test";
import { defaultWorkers, zoneLimits, type ZoneLimits } from "./zone-memory.ts";

const mebibyte = 2 ** 20;

/** A process with one worker by default, under 256 MiB. Sizes are in MiB. */
function limitsOf(
  { live = 0, garbage = 0, served = 0, workers = 1 },
  primaryZones = {},
  transfersIn = {},
): ZoneLimits {
  const collector = { release() {}, collectIfDue() {}, collectOnce() {}, collect: () => void (garbage = 0) };
  const memory = { limitBytes: 256 * mebibyte, neededBytes: () => (live + garbage) * mebibyte, collector };
  const settings = { workers, listen: [{ address: "127.0.0.1", port: 53 }], primaryZones, transfersIn };
  return zoneLimits({ clock: { after: () => () => {} }, memory }, settings, () => served * mebibyte);
}

test("primary and secondary zones each get what the others leave", () => {
  const { primary, secondary } = limitsOf({ served: 40 });
  secondary.open(() => 100 * mebibyte);
  assert.deepEqual([primary.limitBytes / mebibyte, secondary.limitBytes / mebibyte], [68, 128]);
});

test("a zone file is refused only if the process is at its limit without its garbage", () => {
  const refusal = /does not fit in the memory limit of 256 MiB; shrink the zone, or raise the memory limit$/;
  limitsOf({ live: 253, served: 100 }).checkLoad(100 * mebibyte, 0);
  limitsOf({ live: 200, garbage: 55 }).checkLoad(0, 0);
  assert.throws(() => limitsOf({ live: 254 }).checkLoad(0, 0), refusal);
  assert.throws(() => limitsOf({ live: 200 }).checkLoad(0, 54 * mebibyte), refusal);
});

test("a transfer within its share is refused if the process is near its limit without its garbage", () => {
  const hold = ({ secondary }: ZoneLimits): void => secondary.open(() => 0).hold(mebibyte);
  hold(limitsOf({ live: 200, garbage: 55 }));
  assert.throws(() => hold(limitsOf({ live: 245 })), /does not fit in the memory limit of 256 MiB/);
  hold(limitsOf({ live: 256 }, {}, { memoryMiB: 100 }));
});

test("a transfer leaves room for the workers until they have started", () => {
  const limits = limitsOf({ live: 230 });
  const hold = (): void => limits.secondary.open(() => 0).hold(mebibyte);
  {
    using _reserved = limits.reserveForWorkers();
    assert.throws(hold, { code: "TooLarge" });
  }
  hold();
});

test("primaryZones.memoryMiB replaces the measurement", () => {
  const limits = limitsOf({ live: 256, served: 20 }, { memoryMiB: 100 });
  limits.checkLoad(70 * mebibyte, 0);
  assert.throws(
    () => limits.checkLoad(71 * mebibyte, 0),
    /the 70 MiB available to it, of the 100 MiB for all primary zones; .* raise primaryZones.memoryMiB and restart$/,
  );
});

test("a refused secondary zone names the limit to raise", () => {
  const grow = (transfersIn: object) => () =>
    limitsOf({}, {}, transfersIn).secondary.checkRoom(200 * mebibyte);
  assert.throws(
    grow({}),
    /; shrink the zone, or raise the server's memory limit, which sets the default of transfersIn\.memoryMiB$/,
  );
  assert.throws(grow({ memoryMiB: 100 }), /; shrink the zone, or raise transfersIn\.memoryMiB and restart$/);
});

test("a small zone can be reloaded although a fixed limit is used up", () => {
  const limits = limitsOf({ served: 100 }, { memoryMiB: 100 });
  limits.checkLoad(mebibyte / 2, 0);
  assert.throws(() => limits.checkLoad(mebibyte, 0), { code: "TooLarge" });
});

test("the workers need more room beside many zones", () => {
  assert.equal(
    limitsOf({ live: 215, garbage: 30 }).roomProblem({ secondaries: 0, workerZones: 1 }),
    undefined,
  );
  assert.match(
    limitsOf({ live: 215 }).roomProblem({ secondaries: 0, workerZones: 6_000 })!,
    /UDP worker threads do not fit in .* 256 MiB; serve fewer/,
  );
  assert.equal(
    limitsOf({ live: 215 }, { memoryMiB: 100 }).roomProblem({ secondaries: 0, workerZones: 6_000 }),
    undefined,
  );
});

test("the default number of workers follows the cores, within half of the memory", () => {
  const workers = (cores: number, limitMiB: number, endpoints = 1): number =>
    defaultWorkers({ cores, limitBytes: limitMiB * mebibyte }, endpoints);
  assert.deepEqual(
    [workers(1, 4096), workers(32, 4096), workers(32, 256), workers(32, 256, 2), workers(32, 48)],
    [1, 31, 4, 2, 1],
  );
});

test("new secondary zones need room before they have any records", () => {
  const fits = (live: number, secondaries: number): boolean =>
    limitsOf({ live }).roomProblem({ secondaries, workerZones: 0 }) === undefined;
  assert.deepEqual([fits(100, 3_000), fits(100, 4_000), fits(256, 0)], [true, false, true]);
});

test("the workers need 28 MiB for the first and 18 MiB for each other, however much of the limit that is", () => {
  const problem = (workers: number, live: number) =>
    limitsOf({ live, workers }).roomProblem({ secondaries: 0, workerZones: 1 });
  for (const [workers, live] of [
    [1, 224],
    [4, 170],
    [8, 98],
  ] as const) {
    assert.equal(problem(workers, live), undefined);
    assert.match(problem(workers, live + 2)!, /UDP worker threads do not fit in .* 256 MiB/);
  }
});

test("a refusal suggests a change to the workers only if that would be enough", () => {
  const problem = (workers: number, live: number, { secondaries = 0, workerZones = 1 } = {}): string =>
    limitsOf({ live, workers }).roomProblem({ secondaries, workerZones })!;
  assert.match(problem(2, 215), /zones, lower workers from 2, or raise the memory limit$/);
  for (const workers of [1, 2]) {
    assert.match(problem(workers, 230), /zones, set datapath to dgram [^;]*, or raise the memory limit$/);
    assert.match(
      problem(workers, 230, { secondaries: 1_000 }),
      /; serve fewer or smaller zones, or raise the memory limit$/,
    );
  }
  assert.equal(
    problem(2, 230, { secondaries: 1_000, workerZones: 0 }),
    "the zones do not fit in the memory limit of 256 MiB; serve fewer or smaller zones, or raise the memory limit",
  );
});

test("DNS over HTTPS gets what the zones leave, and at least 16 MiB", () => {
  const mebibytes = (served: number): number => limitsOf({ served }).forTls().memoryBytes / mebibyte;
  assert.deepEqual([mebibytes(0), mebibytes(100), mebibytes(200)], [168, 68, 16]);
  assert.equal(limitsOf({}).forTls(2).memoryBytes, 84 * mebibyte);
});

test("DNS over HTTPS is short of memory near the limit, unless that is due to garbage", () => {
  assert.equal(limitsOf({ live: 230, garbage: 20 }).forTls().hasMemory(), true);
  assert.equal(limitsOf({ live: 240 }).forTls().hasMemory(), false);
});

test("after a failed check, TLS clients may use 4 MiB without another collection, but no more", () => {
  const state = { live: 240, collections: 0 };
  const collector = {
    release() {},
    collectIfDue() {},
    collectOnce() {},
    collect: () => {
      state.collections++;
    },
  };
  const memory = { limitBytes: 256 * mebibyte, neededBytes: () => state.live * mebibyte, collector };
  const settings = { workers: 1, listen: [], primaryZones: {} };
  const { hasMemory } = zoneLimits({ clock: { after: () => () => {} }, memory }, settings, () => 0).forTls();
  const results = [240, 243, 245, 247, 241].map((live) => {
    state.live = live;
    return hasMemory();
  });
  assert.deepEqual([results, state.collections], [[false, true, false, false, true], 3]);
});
