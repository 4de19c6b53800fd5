import assert from "node:assert/strict";
import { test } from "node:test";
import * as testing from "@meridian/controller/testing";
import { afterAnswer, sameView, unknownView } from "@meridian/gslb/decide";
import { receiveBufferBytesAsked, requestedReceiveBufferBytes } from "@meridian/runtime/node";

// The aliases of docs/upgrade.md, "Deprecated names". The export report covers those of types.

test("a deprecated export is the same value as its replacement", () => {
  assert.equal(testing.ApiTruth, testing.FakeApiServer);
  assert.equal(testing.checkCopies, testing.checkInformers);
  assert.equal(testing.playProgram, testing.runProgram);
  assert.equal(receiveBufferBytesAsked, requestedReceiveBufferBytes);
  const { truth, apiServer } = testing.testApi({ types: [] });
  assert.equal(truth, apiServer);
});

test("a peer view accepts hasGslb or carried, and has both", () => {
  for (const field of [{ hasGslb: false }, { carried: false }]) {
    const answer = { kind: "answered", targets: [], verdict: "", ...field } as const;
    const view = afterAnswer(unknownView("us", "A"), answer, 0);
    assert.deepEqual([view.hasGslb, view.carried], [false, false]);
    assert.ok(!sameView(view, { ...view, carried: true }), "a caller can still override carried");
  }
});
