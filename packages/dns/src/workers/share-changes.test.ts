import assert from "node:assert/strict";
import { test } from "node:test";
import type { SharedAuthority } from "../server/shared-authority.ts";
import { FollowedShare, SentZones } from "./share-changes.ts";

const sharing = (generations: Record<string, number>) =>
  ({
    zones: Object.entries(generations).map(([origin, generation]) => ({
      origin,
      generation,
      memory: { byteLength: generation },
    })),
  }) as unknown as SharedAuthority;

test("a change has only the new and replaced zones, and a worker arrives at the same state", () => {
  const states = [
    { a: 1, b: 2 },
    { a: 1, b: 2, c: 3 },
    { a: 4, c: 3 },
    { a: 4, c: 3, b: 5 },
  ].map(sharing);
  const sent = new SentZones(states[0]!);
  const changes = states.slice(1).map((state) => sent.update(state));
  assert.deepEqual(
    changes.map(({ shared, removedOrigins }) => [shared.zones.map(({ origin }) => origin), removedOrigins]),
    [
      [["c"], []],
      [["a"], ["b"]],
      [["b"], []],
    ],
  );
  const followed = new FollowedShare(states[0]!);
  for (const change of changes) followed.apply(change);
  assert.deepEqual([followed.take(), followed.take()], [states.at(-1), undefined]);
});

test("a change of one zone leaves the others, and releases the memory of its previous version", () => {
  const sent = new SentZones(sharing({ a: 1, b: 2 }));
  const updates = [
    sent.update(sharing({ a: 3 }), "a"),
    sent.update(sharing({}), "b"),
    sent.update(sharing({ a: 3 })),
  ];
  assert.deepEqual(
    updates.map(({ shared, removedOrigins, releasedBytes }) => [
      shared.zones.length,
      removedOrigins,
      releasedBytes,
    ]),
    [
      [1, [], 1],
      [0, ["b"], 2],
      [0, [], 0],
    ],
  );
});

test("new geo data releases the memory of the previous data", () => {
  const [large, small] = [100, 1].map(
    (byteLength) => ({ zones: [], geo: { trie: { byteLength } } }) as unknown as SharedAuthority,
  );
  const sent = new SentZones(large!);
  const released = [large!, small!, small!].map((shared) => sent.update(shared).releasedBytes);
  assert.deepEqual(released, [0, 100, 0]);
});
