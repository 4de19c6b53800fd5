import assert from "node:assert/strict";
import { test } from "node:test";
import type { WatchResponse } from "./messages.ts";
import { RevisionAssembler } from "./revision-assembler.ts";

test("a revision that spans fragments is returned whole, and no fragment looks like a progress notification", () => {
  const assembler = new RevisionAssembler();
  const receive = (fragment: boolean, revisions: number[]) => {
    const events = revisions.map((modRevision) => ({ kv: { modRevision } }));
    return assembler
      .complete({ fragment, events } as unknown as WatchResponse)
      ?.events.map(({ kv }) => kv.modRevision);
  };
  assert.deepEqual(receive(true, [1, 2]), [1]);
  assert.equal(receive(true, [2]), undefined);
  assert.deepEqual(receive(false, [2, 3]), [2, 2, 2, 3]);
  assert.deepEqual(receive(false, []), []);
});
