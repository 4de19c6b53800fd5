import assert from "node:assert/strict";
import { test } from "node:test";
import type { HostState } from "../decide/traffic/standing.ts";
import { HostStates } from "./host-states.ts";
import { RetainedAddresses } from "./retained-addresses.ts";

const state: HostState = { own: { phase: "steady" }, event: 0 };

function open(stored = new Map<string, unknown>(), retained?: RetainedAddresses): HostStates {
  return new HostStates(
    { now: () => 10_000 },
    {
      get: (_kind, name) => stored.get(name) as never,
      set: (_kind, name, value) => {
        if (value === undefined) stored.delete(name);
        else stored.set(name, value);
      },
      names: () => [...stored.keys()],
      isOverruled: () => false,
    },
    retained,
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

test("a k8gb peer's last addresses are retained only up to the limit, and a deleted host frees its part", () => {
  const warnings: string[] = [];
  const states = open(
    new Map(),
    new RetainedAddresses({ warn: (text) => warnings.push(text) }, { addressesMax: 200 }),
  );
  const addresses = { A: Array.from({ length: 100 }, (_, index) => `192.0.2.${index}`), AAAA: [] };
  const retain = (host: string) => {
    states.set(host, { state: { ...state, peers: { us: { isObserved: true, addresses } } } }, undefined);
    return states.get(host)?.peers?.["us"]?.addresses?.A.length;
  };
  assert.deepEqual(["a", "b", "c", "a", "d"].map(retain), [100, 100, 4, 100, 4]);
  states.release("b");
  assert.deepEqual([retain("c"), warnings.length], [100, 1]);
});

test("a replica retains the addresses that the leader does, whatever room it has itself", () => {
  const withAddresses = (length: number): HostState => {
    const addresses = { A: Array.from({ length }, (_, index) => `192.0.2.${index}`), AAAA: [] };
    return { ...state, peers: { us: { isObserved: true, addresses } } };
  };
  for (const addressesMax of [0, 1_000])
    for (const ofLeader of [withAddresses(4), withAddresses(100)]) {
      const retained = new RetainedAddresses({ warn() {} }, { addressesMax });
      assert.deepEqual(
        retained.admit("a", withAddresses(100), () => ({ ...ofLeader, isOverruled: true })),
        ofLeader,
      );
    }
});
