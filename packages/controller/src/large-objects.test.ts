import assert from "node:assert/strict";
import { test } from "node:test";
import { readBodyYielding } from "./large-objects.ts";

/** A body and a clock that the test drives. `take` fails on a chunk that starts with 0. */
function reading() {
  const taken: number[] = [];
  const turns = new Set<() => void>();
  const state = {
    isLarge: false,
    send: (_chunk: Uint8Array) => {},
    end: () => {},
    fail: (_error: Error) => {},
  };
  const body = {
    [Symbol.asyncIterator]: () => assert.fail("not iterated"),
    drain: (send: typeof state.send) =>
      new Promise<void>((end, fail) => Object.assign(state, { send, end, fail })),
  };
  const done = readBodyYielding(body, {
    clock: { after: (_ms, callback) => (turns.add(callback), () => void turns.delete(callback)) },
    isInLargeObject: () => state.isLarge,
    take: ([first]) => void taken.push(first || assert.fail("malformed")),
  });
  return { state, taken, turns, done, turn: () => [...turns].forEach((callback) => callback()) };
}

test("the chunks of a large object wait for a turn, and later ones do not overtake them", async () => {
  const { state, taken, turns, done, turn } = reading();
  const chunk = new Uint8Array(1);
  const send = (byte: number): void => state.send(chunk.fill(byte));
  send(1);
  state.isLarge = true;
  send(2);
  state.isLarge = false;
  send(3);
  assert.deepEqual(taken, [1]);
  turn();
  send(4);
  assert.deepEqual(taken, [1, 2, 3, 4]);
  state.isLarge = true;
  send(5);
  state.end();
  await done;
  assert.deepEqual([taken, turns.size], [[1, 2, 3, 4, 5], 0]);
});

test("no more than 4 MiB wait", () => {
  const { state, taken } = reading();
  state.isLarge = true;
  for (let count = 1; count <= 6; count++) state.send(new Uint8Array(2 ** 20).fill(count));
  assert.deepEqual(taken, [1, 2, 3, 4, 5]);
});

test("an error in a turn fails the read, and a failed body gets no further turn", async () => {
  const malformed = reading();
  malformed.state.isLarge = true;
  malformed.state.send(Uint8Array.of(0));
  malformed.turn();
  await assert.rejects(malformed.done, /malformed/);

  const broken = reading();
  broken.state.isLarge = true;
  broken.state.send(Uint8Array.of(1));
  broken.state.fail(new Error("reset"));
  await assert.rejects(broken.done, /reset/);
  assert.deepEqual([broken.taken, broken.turns.size], [[], 0]);
});
