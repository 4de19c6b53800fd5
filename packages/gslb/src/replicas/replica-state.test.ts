import assert from "node:assert/strict";
import { test } from "node:test";
import { outdatedPart, parseReplicaState, replicaText, type ReplicaState } from "./replica-state.ts";

const current: ReplicaState = {
  lostSeconds: 0,
  isCatchingUp: false,
  isRestored: false,
  view: "7/a",
  hosts: "h",
  answers: "1",
  contacts: [],
};
const lost = (lostSeconds: number) => ({ lostSeconds });
const restored = (seconds: number) => ({ ...lost(seconds), isRestored: true });
const catchingUp = { isCatchingUp: true };
const newView = { view: "8/b" };
const newAnswers = { answers: "2" };

for (const [name, own, sibling, expected] of [
  ["has lost the API server, but nothing has changed", lost(60), {}, undefined],
  ["has lost it, and the sibling publishes other targets", lost(7), newView, "view"],
  ["has lost it, and the sibling gives other answers", lost(7), newAnswers, "answers"],
  ["lost it together with the sibling", lost(63), { ...lost(60), ...newView, ...newAnswers }, undefined],
  ["lost it together with a sibling that has not noticed yet", lost(6), newView, undefined],
  ["lost it before the sibling did", lost(90), { ...lost(60), ...newView }, "view"],
  ["lost it after the sibling did", lost(60), { ...lost(90), ...newView }, undefined],
  ["has contact", {}, newView, undefined],
  ["is catching up", catchingUp, newView, "view"],
  ["is catching up like the sibling", catchingUp, { ...catchingUp, ...newView }, undefined],
  [
    "started during a total outage, and has another view",
    restored(90),
    { ...lost(60), ...newView },
    undefined,
  ],
  ["started during a total outage with old answers", restored(90), { ...lost(60), ...newAnswers }, "answers"],
  [
    "was cut off before a sibling saved its snapshot",
    lost(90),
    { ...restored(60), ...newView, ...newAnswers },
    "answers",
  ],
  [
    "started from a snapshot that is newer than the sibling",
    restored(60),
    { ...lost(90), ...newAnswers },
    undefined,
  ],
  ["was stopped just before the outage", restored(5), { ...lost(4), ...newAnswers }, "answers"],
  ["has restored targets that the sibling has withdrawn", restored(5), { ...lost(4), hosts: "i" }, "view"],
  ["started on a node that alone is cut off", restored(90), newView, "view"],
] as const)
  test(`a replica that ${name} is ${expected ? "" : "not "}outdated`, () =>
    assert.equal(outdatedPart({ ...current, ...own }, { ...current, ...sibling }), expected));

test("a replica's record is read back, and other text is not", () => {
  for (const state of [
    current,
    { ...current, ...catchingUp, serial: 1_800_000_000, contacts: ["eu", "za"] },
    { ...current, ...restored(90) },
  ])
    assert.deepEqual(parseReplicaState(replicaText(state)), state);
  for (const text of ["", '"lost=-1" "view=1" "answers=1"', '"lost=0"'])
    assert.equal(parseReplicaState(text), undefined);
});
