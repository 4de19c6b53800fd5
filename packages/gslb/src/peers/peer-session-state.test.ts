import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerAnswer } from "../decide/peer-view.ts";
import type { AddressFamily } from "../names/address-family.ts";
import {
  initialPeerSessionState,
  orderedServers,
  peerSessionStep,
  type PeerSessionEffect,
  type PeerSessionInput,
  type PeerSessionStep,
} from "./peer-session-state.ts";
import type { ViewCheck } from "./view-check.ts";

const first = { address: "10.0.0.1", port: 53 };
const second = { address: "10.0.0.2", port: 53 };
const answered: PeerAnswer = { kind: "answered", targets: [], verdict: "NODATA" };
const failed: PeerAnswer = { kind: "failed", verdict: "query timed out" };
const current = {
  kind: "transferred",
  change: undefined,
  verdict: "serial 7",
  server: second,
  isBehind: false,
} as const;
const unsigned = { kind: "not transferable", serial: 7, isAuthenticated: false, server: second } as const;
const timeout = { kind: "unreachable", verdict: "query timed out" } as const;

function serialCheck(check: ViewCheck, { canTransfer = true, isViewDropped = false } = {}): PeerSessionInput {
  return { seen: "serial check", check, canTransfer, isViewDropped, order: 1, atMs: 0 };
}

function hostAnswer(family: AddressFamily, answer: PeerAnswer, isTrusted = true): PeerSessionInput {
  return { seen: "host answer", result: { host: "app", family, answer, order: 1 }, isTrusted, atMs: 0 };
}

const inputs = {
  servers: { seen: "servers", servers: [first, second] },
  "no servers": { seen: "servers", servers: [] },
  "new key": { seen: "key changed", hasKey: true },
  "no key": { seen: "key changed", hasKey: false },
  poll: { seen: "poll started", order: 1, atMs: 0 },
  "fall back": { seen: "transfer unavailable" },
  "signed notify": { seen: "signed notify" },
  "notify check": { seen: "notify check started" },
  polled: { seen: "all hosts polled", serial: 7 },
  transfer: serialCheck(current),
  "new targets": serialCheck({
    ...current,
    change: { hosts: new Set(["app"]), declaredHostsChanged: false, metadataChanged: false },
  }),
  "new host": serialCheck({
    ...current,
    change: { hosts: new Set(["app"]), declaredHostsChanged: true, metadataChanged: false },
  }),
  "lagging replica": serialCheck({ ...current, isBehind: true }),
  unsigned: serialCheck(unsigned),
  "view dropped": serialCheck(unsigned, { isViewDropped: true }),
  timeout: serialCheck(timeout),
  "keyless timeout": serialCheck(timeout, { canTransfer: false }),
  A: hostAnswer("A", answered),
  "A failed": hostAnswer("A", failed),
  AAAA: hostAnswer("AAAA", answered),
  "AAAA failed": hostAnswer("AAAA", failed),
  "untrusted A": hostAnswer("A", answered, false),
  "untrusted A failed": hostAnswer("A", failed, false),
} satisfies Record<string, PeerSessionInput>;

type InputName = keyof typeof inputs;

/** Feeds the inputs to a new session and returns the last step. */
function run(...names: readonly InputName[]): PeerSessionStep {
  return names.reduce<PeerSessionStep>(({ state }, name) => peerSessionStep(state, inputs[name]), {
    state: initialPeerSessionState,
    effects: [],
  });
}

function effectText(effect: PeerSessionEffect): string {
  if (effect.do !== "record transferred") return effect.do;
  return `record ${effect.hosts === "all" ? "all" : `[${[...effect.hosts].join()}]`}`;
}

const stop = "stop host polling";
const fail = "fail all hosts";
const report = "report declared hosts";

/** Each row has the inputs, the resulting reachability and fetch mode, and the effects of the last input. */
const cases: readonly (readonly [readonly InputName[], string, ...string[]])[] = [
  [["poll"], "unknown undecided"],
  [["servers"], "unknown undecided", "poll now"],
  [["servers", "servers"], "unknown undecided"],
  [["no servers"], "unknown undecided", "poll now"],
  [["transfer", "no servers", "poll"], "unreachable undecided", stop, fail],
  [["transfer", "new key"], "reachable transfer", "poll now"],
  [["transfer", "no key"], "reachable undecided", "poll now"],

  [["transfer"], "reachable transfer", stop, "record all", report],
  [["fall back", "new targets"], "reachable transfer", stop, "record all", report],
  [["transfer", "transfer"], "reachable transfer", stop, "record []"],
  [["transfer", "new targets"], "reachable transfer", stop, "record [app]"],
  [["transfer", "new host"], "reachable transfer", stop, "record [app]", report],
  [["transfer", "lagging replica"], "reachable transfer", stop, "record []", "check again soon"],
  [["transfer", "unsigned"], "reachable undecided"],
  [["transfer", "view dropped"], "reachable undecided", report],
  [["transfer", "A failed"], "reachable transfer"],

  [["fall back"], "unknown polling", report],
  [["fall back", "fall back"], "unknown polling"],
  [["fall back", "unsigned"], "reachable polling"],
  [["fall back", "A"], "reachable polling", "record answer", report],
  [["fall back", "A", "A"], "reachable polling", "record answer"],
  [["fall back", "A", "A failed"], "unreachable polling", "record answer"],
  [["fall back", "A", "AAAA failed"], "reachable polling", "record answer"],
  [["fall back", "AAAA"], "unknown polling", "record answer"],
  [["fall back", "untrusted A"], "unknown polling"],
  [["fall back", "untrusted A failed"], "unreachable polling", "record answer"],
  [["fall back", "keyless timeout"], "unreachable polling"],
  [["fall back", "timeout"], "unreachable undecided", stop, fail],

  // Hosts are marked as failed once per poll, unless an answer came in between.
  [["transfer", "timeout"], "unreachable undecided", stop, fail],
  [["timeout", "timeout"], "unreachable undecided", stop],
  [["timeout", "poll", "timeout"], "unreachable undecided", stop, fail],
  [["timeout", "AAAA", "timeout"], "unreachable undecided", stop, fail],
  [["timeout", "unsigned", "timeout"], "unreachable undecided", stop, fail],
  [["timeout", "transfer"], "reachable transfer", stop, "record all", report],
];

for (const [names, expected, ...expectedEffects] of cases) {
  test(`${names.join(", ")} leads to ${expected}`, () => {
    const { state, effects } = run(...names);
    assert.equal(`${state.reachability.status} ${state.fetch.mode}`, expected);
    assert.deepEqual(effects.map(effectText), expectedEffects);
  });
}

test("the server that responded last is queried first", () => {
  assert.deepEqual(orderedServers(run("servers").state), [first, second]);
  assert.deepEqual(orderedServers(run("servers", "transfer").state), [second, first]);
});

test("a change of servers or key affects only the next poll", () => {
  assert.equal(run("servers").state.isReconfigured, true);
  assert.equal(run("servers", "poll").state.isReconfigured, false);
  assert.equal(run("servers", "poll", "new key").state.isReconfigured, true);
});

test("a signed NOTIFY affects only the next check", () => {
  assert.equal(run("signed notify").state.hasSignedNotify, true);
  assert.equal(run("signed notify", "notify check").state.hasSignedNotify, false);
});

test("an outage resets servesView but keeps the polled serial", () => {
  assert.equal(run("unsigned").state.servesView, true);
  const { state } = run("unsigned", "fall back", "polled", "timeout");
  assert.deepEqual([state.servesView, state.polledSerial], [false, 7]);
});
