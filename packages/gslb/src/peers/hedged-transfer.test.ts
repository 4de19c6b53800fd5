import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { hedgedTransfer, type TransferAttempt } from "./hedged-transfer.ts";

/** When a connection's transfer starts, if it does, and how long it lasts after that. */
type Connection = { startMs?: number; endMs: number; rcode?: string };

const frozen = { endMs: 2_000 };
const reset = { endMs: 10 };
const quick = { startMs: 20, endMs: 10 };

async function run(connections: readonly Connection[], abortAtMs = 60_000) {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "client", addresses: ["10.0.0.1"] }).runtime;
  const signals: AbortSignal[] = [];
  const attempt: TransferAttempt = async ({ signal, onStart }) => {
    const index = signals.push(signal) - 1;
    const { startMs, endMs, rcode }: Connection = connections[index] ?? frozen;
    if (startMs !== undefined) await clock.sleep(startMs, signal).then(onStart);
    await clock.sleep(endMs, signal);
    if (rcode !== undefined) return { kind: "refused", rcode };
    return { kind: "unreachable", reason: `connection ${index}` };
  };
  const stop = new AbortController();
  clock.after(abortAtMs, () => stop.abort(new Error("stopped")));
  const transfer = hedgedTransfer(attempt, { clock, delayMs: 100, signal: stop.signal });
  const result = await simulation.complete(transfer, { untilMs: 30_000 });
  const atMs = Math.round(simulation.nowMs);
  await simulation.run({ untilMs: 30_000 });
  assert.ok(signals.every(({ aborted }) => aborted));
  return { result, atMs, opened: signals.length };
}

for (const [name, connections, used, atMs, opened] of [
  ["a working server gets one connection", [quick], 0, 30, 1],
  ["a long transfer is not repeated once it has started", [{ startMs: 20, endMs: 5_000 }], 0, 5_020, 1],
  ["connections to frozen and crashed replicas are bypassed", [frozen, reset, quick], 2, 140, 3],
  ["a slow start is still used", [{ startMs: 250, endMs: 10 }], 0, 260, 3],
  [
    "a transfer outlasts the first connection's timeout",
    [frozen, { startMs: 20, endMs: 5_000 }],
    1,
    5_120,
    2,
  ],
  ["blocked TCP costs one timeout and eight connections", [], 0, 2_000, 8],
  ["a connection to a muted replica is replaced at once", [reset, reset, quick], 2, 50, 3],
  [
    "a connection to a starting replica is replaced at once",
    [{ endMs: 10, rcode: "SERVFAIL" }, quick],
    1,
    40,
    2,
  ],
  ["rejected TCP costs eight connections and no timeout", Array.from({ length: 9 }, () => reset), 7, 80, 8],
  [
    "resets of later connections do not cancel one that is about to start",
    [{ startMs: 250, endMs: 10 }, ...Array.from({ length: 7 }, () => reset)],
    0,
    260,
    8,
  ],
] as const)
  test(name, async () =>
    assert.deepEqual(await run(connections), {
      result: { kind: "unreachable", reason: `connection ${used}` },
      atMs,
      opened,
    }),
  );

test("a refusal that every replica would give is returned at once", async () => {
  const { atMs, opened } = await run([{ endMs: 10, rcode: "REFUSED" }]);
  assert.deepEqual({ atMs, opened }, { atMs: 10, opened: 1 });
});

test("an aborted transfer rejects with the signal's reason", () => assert.rejects(run([], 250), /stopped/));
