import assert from "node:assert/strict";
import { test } from "node:test";
import { changeCause, type AnswerState } from "./answer-change.ts";

const state = (more: Partial<AnswerState> = {}): AnswerState => ({
  standings: new Map([["eu", "healthy"]]),
  deleted: [],
  picked: new Map([["eu", 1]]),
  fallback: undefined,
  shares: { eu: 1 },
  settings: { strategy: "failover" },
  ...more,
});
const down = state({ standings: new Map([["eu", "unhealthy"]]), picked: new Map(), shares: {} });

test("a changed annotation is named, whether or not the answer changes", () => {
  const settings = { strategy: "failover", "meridian/address-filter": "public" };
  const expected = { cause: "PolicyChanged", note: "meridian/address-filter: unset → public" };
  assert.deepEqual(changeCause(state(), state({ settings })), expected);
  assert.deepEqual(changeCause(state(), state({ settings, picked: new Map([["eu", 2]]) })), expected);
  assert.equal(changeCause(state(), state()), undefined);
});

test("a fallback name and a slow start are noted with their cause", () => {
  assert.deepEqual(changeCause(state(), { ...down, fallback: 1, fallbackName: "sorry.example.net" }), {
    cause: "Unhealthy",
    cluster: "eu",
    note: "the fallback name sorry.example.net is answered",
  });
  assert.deepEqual(changeCause(down, state({ standings: new Map([["eu", "starting"]]) })), {
    cause: "Healthy",
    cluster: "eu",
    note: "its slow start began",
  });
});
