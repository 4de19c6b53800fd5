import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { BacklogMonitor } from "./backlog-monitor.ts";

/** The server stores an event every 100 ms for a minute, and the watch takes `eventMs` for each. */
async function follow({ eventMs, bytes = 2 ** 20, failures = 0 }: Record<string, number>) {
  let nowMs = 0;
  let checks = 0;
  const monitor = new BacklogMonitor({ monotonicMs: () => nowMs }, async () => {
    if (++checks <= failures) throw new Error("unreachable");
    return String(Math.floor(nowMs / 100));
  });
  for (let version = 1; version <= 600; version++) {
    nowMs = Math.max(nowMs + eventMs!, 100 * version);
    if (monitor.isLate({ start: 0, end: bytes, version })) return { checks, lagMs: nowMs - 100 * version };
    await turn();
  }
  return { checks, lagMs: undefined };
}

test("a watch that keeps up is never late, and is checked at most once per second", async () => {
  assert.deepEqual(await follow({ eventMs: 90 }), { checks: 60, lagMs: undefined });
});

test("a slow watch is late once it lags by more than 2 s, even if some checks fail", async () => {
  for (const eventMs of [120, 200, 1_000])
    for (const failures of [0, 1]) {
      const { lagMs = NaN } = await follow({ eventMs, failures });
      assert.ok(lagMs > 2_000 && lagMs < 12_000, `${lagMs} ms at ${eventMs} ms per event`);
    }
});

test("small objects cause no checks", async () => {
  assert.deepEqual(await follow({ eventMs: 1_000, bytes: 16_000 }), { checks: 0, lagMs: undefined });
});
