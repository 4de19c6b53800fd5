import assert from "node:assert/strict";
import { test } from "node:test";
import type { Verdict } from "@meridian/dns";
import { heartbeatReport, initialMonitorState, type MonitorState } from "./peer-monitor-state.ts";
import { monitorStep, type MonitorFacts, type MonitorInput } from "./peer-monitor-step.ts";
import { afterAttempt, type RepeatDecision, type Repeats } from "./query-repeats.ts";

const facts: MonitorFacts = {
  atMs: 0,
  heartbeatMs: 500,
  periodMs: 30_000,
  restartWindowSeconds: 30,
  reachability: { status: "reachable", sinceMs: 0, lastResponseMs: 0 },
  isKeyed: true,
  isTransferred: true,
  isChecking: false,
};

const initial = initialMonitorState(0);
const withLink = (status: MonitorState["liveness"]["status"]): MonitorState => ({
  ...initial,
  liveness: { ...initial.liveness, status },
  last: { kind: "data", sinceMs: 0, serial: 1, lacksView: false },
  answersQueries: true,
});
const alive = withLink("alive");
const lastRetry = withLink("suspect");
const dead: MonitorState = { ...withLink("dead"), isDeclaredDead: true };
const grace = { endsAtMs: 0, isIndirect: false };
const overdue = { ...grace, endsAtMs: -5_000 };
const restarting: MonitorState = { ...withLink("dead"), restartWindow: grace };

function soa(serial: number, refresh = 30): Verdict {
  const records = [{ type: "SOA", data: `ns. hostmaster. ${serial} ${refresh} 5 20 30` }];
  return { state: "answered", outcome: "data", records } as unknown as Verdict;
}
const response = (verdict: Verdict): MonitorInput => ({
  seen: "heartbeat response",
  verdict,
  sentAtMs: 0,
  missed: 0,
});
const key = {} as never;
const signedAnnouncement: MonitorInput = {
  seen: "answer",
  question: { type: "SOA", key },
  verdict: soa(1, 0),
};
const heartbeatTimer: MonitorInput = { seen: "timer", timer: "heartbeat" };
const windowTimer: MonitorInput = { seen: "timer", timer: "restartWindow" };
const contact = { via: "za", source: "", validForMs: 2_000, isViewCurrent: true };

const transitions: readonly (readonly [
  string,
  MonitorState,
  MonitorInput,
  status: string,
  effects: string,
])[] = [
  [
    "an address starts the heartbeat",
    initial,
    { seen: "servers", hasAddress: true },
    "unknown",
    "send probe",
  ],
  ["losing the address stops it", alive, { seen: "servers", hasAddress: false }, "unknown", "cancel probes"],
  [
    "a dead link is a verdict",
    lastRetry,
    heartbeatTimer,
    "dead",
    "send probe, declare dead, update relaying",
  ],
  [
    "a relay postpones it",
    { ...lastRetry, relayGrace: grace },
    heartbeatTimer,
    "suspect",
    "send probe, update relaying",
  ],
  ["a relay revokes it", dead, { seen: "relayed contact", contact }, "suspect", "use relayed view"],
  [
    "a peer that returns is refreshed",
    dead,
    response(soa(1)),
    "alive",
    "prefer server, resend SOA queries, refresh, update relaying",
  ],
  ["a newer serial is followed", alive, response(soa(2)), "alive", "prefer server, follow serial"],
  [
    "an unsigned announcement is confirmed",
    alive,
    response(soa(1, 0)),
    "alive",
    "prefer server, confirm restart",
  ],
  ["a signed one starts the window", alive, signedAnnouncement, "restarting", "log restart"],
  ["an ordinary SOA ends it", { ...alive, restartWindow: grace }, response(soa(1)), "alive", "prefer server"],
  ["its end is a verdict", restarting, windowTimer, "dead", "declare dead"],
  ["unless a relay reaches the peer", { ...restarting, relayGrace: grace }, windowTimer, "suspect", ""],
  ["a stall extends it", { ...restarting, restartWindow: overdue }, windowTimer, "restarting", ""],
  [
    "but only once",
    { ...restarting, restartWindow: { ...overdue, isExtended: true } },
    windowTimer,
    "dead",
    "declare dead",
  ],
];

for (const [name, before, input, status, effects] of transitions)
  test(`peer monitor: ${name}`, () => {
    const step = monitorStep(before, input, facts);
    const performed = step.effects.map((effect) => effect.do).filter((each) => each !== "set timer");
    assert.deepEqual([heartbeatReport(step.state).status, performed.join(", ")], [status, effects]);
  });

const none: Repeats = { losses: 0, stalls: 0 };
const timeouts: readonly (readonly [string, MonitorState, tookMs: number, Repeats, RepeatDecision["do"]])[] =
  [
    ["on a clean link", { ...alive, lastHeardAtMs: 1_600 }, 2_000, none, "return"],
    ["while nothing else is answered", { ...alive, lastHeardAtMs: -100 }, 2_000, none, "repeat"],
    ["while the peer is suspect", lastRetry, 2_000, none, "repeat"],
    ["after two repeats", lastRetry, 2_000, { ...none, losses: 2 }, "return"],
    ["during a stall", { ...alive, lastHeardAtMs: 5_000 }, 5_000, none, "repeat"],
    ["after eight stalls", { ...alive, lastHeardAtMs: 5_000 }, 5_000, { ...none, stalls: 8 }, "return"],
    ["in a restart window", restarting, 2_000, none, "wait"],
    ["after the verdict", dead, 5_000, none, "return"],
  ];

for (const [name, state, endedAtMs, repeats, decision] of timeouts)
  test(`a query that times out ${name}: ${decision}`, () => {
    const verdict = { state: "unreachable" } as Verdict;
    const attempt = {
      question: { type: "A", deadlineMs: 2_000 },
      verdict,
      sentAtMs: 0,
      endedAtMs,
      wasInGrace: false,
    };
    assert.equal(afterAttempt(state, attempt, repeats).do, decision);
  });
