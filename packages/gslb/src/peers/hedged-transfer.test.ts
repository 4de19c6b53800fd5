import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { hedgedTransfer, type TransferAttempt } from "./hedged-transfer.ts";

/** When a connection's transfer starts, if it does, and how long it lasts after that. */
type Connection = { startMs?: number; endMs: number };

const frozen = { endMs: 2_000 };
const refused = { endMs: 10 };
const quick = { startMs: 20, endMs: 10 };

async function run(connections: readonly Connection[], abortAtMs = 60_000) {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "client", addresses: ["10.0.0.1"] }).runtime;
  const signals: AbortSignal[] = [];
  const attempt: TransferAttempt = async ({ signal, onStart }) => {
    const index = signals.push(signal) - 1;
    const { startMs, endMs }: Connection = connections[index] ?? frozen;
    if (startMs !== undefined) await clock.sleep(startMs, signal).then(onStart);
    await clock.sleep(endMs, signal);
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
  ["connections to frozen and crashed replicas are bypassed", [frozen, refused, quick], 2, 230, 3],
  ["a slow start is still used", [{ startMs: 250, endMs: 10 }], 0, 260, 3],
  [
    "a transfer outlasts the first connection's timeout",
    [frozen, { startMs: 20, endMs: 5_000 }],
    1,
    5_120,
    2,
  ],
  ["blocked TCP costs one timeout and eight connections", [], 0, 2_000, 8],
  ["a refusal is returned at once", [refused], 0, 10, 1],
] as const)
  test(name, async () =>
    assert.deepEqual(await run(connections), {
      result: { kind: "unreachable", reason: `connection ${used}` },
      atMs,
      opened,
    }),
  );

test("an aborted transfer rejects with the signal's reason", () => assert.rejects(run([], 250), /stopped/));
