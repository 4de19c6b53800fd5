import assert from "node:assert/strict";
import { test } from "node:test";
import { OutdatedAnswers } from "./outdated-answers.ts";

test("a failover is waiting if the fleet or a small flow has changed, until it is reconciled", () => {
  const outdated = new OutdatedAnswers();
  for (let at = 0; at < 50; at++) outdated.onLocalChange(`tenant/app${at}`, "tenant");
  assert.equal(outdated.hasWaitingFailover, false);
  outdated.onLocalChange("demo/app", "all edits");
  outdated.onLocalChange("demo/app", "demo");
  assert.equal(outdated.hasWaitingFailover, true);
  outdated.deleteLocalChange("demo/app");
  assert.equal(outdated.hasWaitingFailover, false);
  outdated.onFleetChange("tenant/app0");
  assert.equal(outdated.hasWaitingFailover, true);
});

test("a promoted failover is waiting until it leaves the work queue", () => {
  const outdated = new OutdatedAnswers();
  outdated.onLocalChange("demo/app", "demo");
  assert.deepEqual([outdated.nextToPromote("tenant/app"), outdated.hasWaitingFailover], ["demo/app", true]);
  outdated.delete("demo/app");
  assert.equal(outdated.hasWaitingFailover, false);
});
