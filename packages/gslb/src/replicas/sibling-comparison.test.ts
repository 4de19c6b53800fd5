import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReplicaState } from "./replica-state.ts";
import { comparisonStep, isOutdated, type SiblingComparison } from "./sibling-comparison.ts";

const at = (serial: number, rest: Partial<ReplicaState> = {}): ReplicaState => ({
  lostSeconds: 0,
  isCatchingUp: false,
  isRestored: false,
  serial,
  view: String(serial),
  hosts: "h",
  answers: "1",
  contacts: [],
  ...rest,
});

type Round = readonly [own: ReplicaState, sibling: ReplicaState | undefined, reachesApiServer?: true];

const times = (count: number, round: Round): Round[] => Array.from({ length: count }, () => round);
const missed = times(3, [at(1), at(2)]);

/** One character per round, which are a second apart: `x` if the replica is muted, and `.` if it answers. */
function timeline(rounds: readonly Round[]): string {
  let state: SiblingComparison = {};
  return rounds
    .map(([own, sibling, reachesApiServer], index) => {
      const atMs = 1_000 * index;
      const contactAtMs = reachesApiServer ? atMs : -Infinity;
      state = comparisonStep(state, { own, sibling, servedSerial: Number(own.view), contactAtMs, atMs });
      return isOutdated(state, own) ? "x" : ".";
    })
    .join("");
}

const cases: readonly (readonly [string, readonly Round[], string])[] = [
  ["misses a change, and catches up", [...missed, [at(2), at(2)]], "..x."],
  ["is always one change behind a busy sibling", [1, 2, 3, 4].map((n) => [at(n), at(n + 1)]), "...."],
  ["catches up while the changes continue", [...missed, [at(5), at(6)]], "..x."],
  ["has a late watch, but reaches the API server", times(20, [at(1), at(2), true]), `${".".repeat(19)}x`],
  [
    "has a late watch after an outage",
    times(30, [at(1, { isCatchingUp: true }), at(2, { isCatchingUp: true }), true]),
    ".".repeat(30),
  ],
  [
    "regains the API server and loses the sibling",
    [...missed, [at(1), at(2), true], [at(1), undefined, true]],
    "..xx.",
  ],
  ["misses only the serial", times(3, [at(1, { view: "2" }), at(2)]), "..."],
  ["has other settings during a rollout", times(3, [at(2, { view: "1" }), at(2)]), "..."],
  ["has a sibling that reports no serial", times(3, [at(1), at(2, { serial: undefined })]), "..."],
  ["is catching up, but has the newer serial", [[at(2, { isCatchingUp: true }), at(1)]], "."],
  ["reads a restored backup, unlike a lost sibling", times(3, [at(1), at(2, { lostSeconds: 60 })]), "..."],
  [
    "gets the serial without the change",
    [...missed, ...times(10, [at(2, { view: "1" }), at(2)])],
    "..xxxxxxxxxx.",
  ],
  ["loses a response", [...missed, [at(1), undefined], [at(1), at(2)]], "..xxx"],
  [
    "loses both the sibling and the API server",
    [...missed, ...times(12, [at(1, { lostSeconds: 5 }), undefined]), [at(1), undefined]],
    "..xxxxxxxxxxxxx.",
  ],
  [
    "is cut off and differs only in its answers",
    times(5, [at(1, { lostSeconds: 9 }), at(1, { answers: "2" })]),
    "....x",
  ],
  [
    "starts from a snapshot with other answers",
    [[at(1, { lostSeconds: 9, isRestored: true }), at(1, { answers: "2" })]],
    "x",
  ],
];

for (const [name, rounds, expected] of cases)
  test(`muting of a replica that ${name}`, () => assert.equal(timeline(rounds), expected));
