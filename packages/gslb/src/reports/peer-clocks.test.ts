import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerSession } from "../peers/peer-session.ts";
import { PeerClocks } from "./peer-clocks.ts";

test("a peer's timers end at most 1 s early and 1.5 s late, and the estimate of its clock is stable", async () => {
  const session = { zone: "cloud.example.com", geoTag: "us" } as PeerSession;
  const now = 1_800_000_000_000;
  for (let skewMs = -4_000; skewMs <= 4_000; skewMs += 50) {
    const agesMs = [0, 500, 250, 0, 500];
    const clocks = new PeerClocks(
      { now: () => now, monotonicMs: () => 0 },
      {
        geoTag: "eu",
        peers: { sessions: () => [session] },
        query: async () => [`"us=${now + skewMs - agesMs.shift()!}"`],
      },
    );
    let changes = 0;
    clocks.on("change", () => changes++);
    while (agesMs.length > 0) {
      await clocks.read(session);
      const earlyMs = clocks.offsetOf(session) - skewMs;
      assert.ok(earlyMs <= 1_000 && earlyMs >= -1_500, `${earlyMs} ms early with a skew of ${skewMs} ms`);
    }
    assert.ok(changes <= 1, `${changes} changes with a skew of ${skewMs} ms`);
  }
});

test("one slow response leaves no lasting offset", async () => {
  const session = { zone: "cloud.example.com", geoTag: "us" } as PeerSession;
  const now = 1_800_000_000_000;
  const agesMs = [1_300, 400, 100];
  const clocks = new PeerClocks(
    { now: () => now, monotonicMs: () => 0 },
    {
      geoTag: "eu",
      peers: { sessions: () => [session] },
      query: async () => [`"us=${now - agesMs.shift()!}"`],
    },
  );
  const offsets = [];
  while (agesMs.length > 0) {
    await clocks.read(session);
    offsets.push(clocks.offsetOf(session));
  }
  assert.deepEqual(offsets, [-1_000, -1_000, 0]);
});
