import assert from "node:assert/strict";
import { test } from "node:test";
import { sharesOf } from "./answer-shares.ts";

const picks = new Map([
  ["eu", { A: ["192.0.2.1"], AAAA: [] }],
  ["us", { A: ["192.0.2.2"], AAAA: [] }],
  ["za", { A: ["192.0.2.3", "192.0.2.4", "192.0.2.5"], AAAA: [] }],
]);

function shares(weight: Readonly<Record<string, number>>): unknown {
  const strategy = { type: "roundRobin", weight } as const;
  const policy = { strategy, strategyName: "roundRobin", ttlSeconds: 30, splitBrainThresholdSeconds: 0 };
  return sharesOf([{ picks, local: { policy } }]);
}

test("shares follow the DNS server's weight groups", () => {
  assert.deepEqual(shares({ eu: 3, us: 1, za: 0 }), { eu: 0.75, us: 0.25 });
  assert.deepEqual(shares({ eu: 2 }), { eu: 0.5, us: 0.125, za: 0.375 });
  assert.deepEqual(shares({ eu: 0, us: 0, za: 0 }), { eu: 0.2, us: 0.2, za: 0.6 });
});
