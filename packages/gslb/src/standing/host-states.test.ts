import assert from "node:assert/strict";
import { test } from "node:test";
import type { HostState } from "../decide/traffic/standing.ts";
import { HostStates } from "./host-states.ts";

const state: HostState = { own: { phase: "steady" }, event: 0 };

function open(stored = new Map<string, unknown>()): HostStates {
  return new HostStates(
    { now: () => 10_000 },
    {
      get: (_kind, name) => stored.get(name) as never,
      set: (_kind, name, value) => void (value === undefined ? stored.delete(name) : stored.set(name, value)),
      names: () => [...stored.keys()],
      isOverruled: () => false,
    },
  );
}

test("only the newest 2,000 hosts that no cluster declares are kept", () => {
  const states = open();
  const createAndDelete = (host: string): void => {
    states.set(host, { state }, undefined);
    states.release(host);
  };
  createAndDelete("restored");
  states.set("restored", { state }, undefined);
  for (let index = 0; index < 2_100; index++) createAndDelete(`h${index}`);
  assert.deepEqual(
    ["restored", "h99", "h100"].filter((host) => states.get(host)),
    ["restored", "h100"],
  );
  assert.equal(states.reports.size, 2_000);
});

test("after a restart, the hosts that were deleted first are dropped first", () => {
  const stored = new Map<string, HostState>();
  for (let deletedAt = 2_000; deletedAt >= 0; deletedAt--)
    stored.set(`h${deletedAt}`, { ...state, deletedAt });
  open(stored).releaseUnused(() => false);
  assert.deepEqual([stored.size, stored.has("h0")], [2_000, false]);
});
