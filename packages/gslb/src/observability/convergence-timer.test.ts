import assert from "node:assert/strict";
import { test } from "node:test";
import { ConvergenceTimer } from "./convergence-timer.ts";

function timed(): { timer: ConvergenceTimer; advance: (ms: number) => void; reported: string[] } {
  let nowMs = 0;
  const reported: string[] = [];
  const timer = new ConvergenceTimer({ monotonicMs: () => nowMs });
  timer.listener = (cause, seconds) => reported.push(`${cause} ${seconds}`);
  return { timer, reported, advance: (ms) => (nowMs += ms) };
}

test("the time from the first change to the answer is reported once", () => {
  const { timer, advance, reported } = timed();
  timer.begin("demo/app", "endpoints");
  advance(10);
  timer.begin("demo/app", "peer");
  timer.decided("demo/app", true);
  timer.decided("demo/app", false);
  advance(15);
  timer.served("demo/app");
  timer.served("demo/app");
  assert.deepEqual(reported, ["endpoints 0.025"]);
});

test("nothing is reported for an unchanged answer, an answer without a cause, or a deleted Gslb", () => {
  const { timer, reported } = timed();
  timer.begin("demo/app", "peer");
  timer.decided("demo/app", false);
  timer.served("demo/app");
  timer.decided("demo/other", true);
  timer.served("demo/other");
  timer.begin("demo/third", "peer");
  timer.decided("demo/third", true);
  timer.forget("demo/third");
  timer.served("demo/third");
  assert.deepEqual(reported, []);
});
