import assert from "node:assert/strict";
import { test } from "node:test";
import { delegated } from "../testdata/parent-harness.ts";
import type { ParentDelegation } from "./discovery/parent-delegation.ts";
import { ZoneWithdrawal, type WithdrawalStep } from "./zone-withdrawal.ts";

const signal = new AbortController().signal;
const eu = delegated("eu", {});

/**
 * A withdrawal whose provider finishes at once. The parent delegates to `nameServers`, or is unreachable if that is
 * absent.
 */
function openWithdrawal() {
  const harness: { nowMs: number; nameServers: readonly string[] | undefined } = {
    nowMs: 0,
    nameServers: [],
  };
  const withdrawal = new ZoneWithdrawal(
    { monotonicMs: () => harness.nowMs },
    {
      provider: { name: "fake", ensure: async () => {}, withdraw: async () => "withdrawn" },
      fleet: {
        async delegation(): Promise<ParentDelegation> {
          const { nameServers } = harness;
          return nameServers === undefined
            ? { state: "failed", verdict: "no reply in time" }
            : {
                state: "known",
                nameServers,
                ttlSeconds: 60,
                glue: new Map(),
                server: { address: "192.0.2.53", port: 53 },
                isReferral: true,
              };
        },
      },
    },
  );
  return { harness, step: () => withdrawal.step(eu, signal), withdrawal };
}

function textOf(step: WithdrawalStep): string {
  return step.state === "waiting" ? step.message : step.state;
}

test("a withdrawal waits up to ten minutes for the parent, then for the longest TTL seen", async () => {
  const { harness, step } = openWithdrawal();
  harness.nameServers = [eu.ownNameServer];
  assert.match(textOf(await step()), /still delegates/);
  harness.nowMs = 599_999;
  assert.match(textOf(await step()), /still delegates/);
  harness.nowMs = 600_000;
  assert.deepEqual(await step(), {
    state: "waiting",
    afterMs: 60_000,
    message: `serving ${eu.loadBalancedZone} until the delegation expires from resolver caches`,
  });
  harness.nowMs = 660_000;
  assert.deepEqual(await step(), { state: "done" });
});

test("a completed withdrawal is remembered for a while, but not for a later zone of the same name", async () => {
  const { harness, step, withdrawal } = openWithdrawal();
  await step();
  harness.nowMs = 60_000;
  assert.equal((await step()).state, "done");
  assert.equal((await step()).state, "done");
  harness.nowMs = 60_000 + 600_001;
  assert.equal((await step()).state, "waiting");
  withdrawal.forget(eu);
  harness.nowMs += 60_000;
  assert.equal((await step()).state, "waiting", "a zone that was delegated again starts over");
});

test("an unreachable parent is polled for two minutes after its last answer", async () => {
  const { harness, step } = openWithdrawal();
  harness.nameServers = undefined;
  const blind = /failed to check whether .* still delegates .*: no reply in time/;
  assert.match(textOf(await step()), blind);
  harness.nowMs = 60_000;
  harness.nameServers = [eu.ownNameServer];
  assert.match(textOf(await step()), /still delegates/);
  harness.nowMs = 179_999;
  harness.nameServers = undefined;
  assert.match(textOf(await step()), blind);
  harness.nowMs = 180_000;
  assert.match(textOf(await step()), /until the delegation expires/);
  harness.nowMs += 60_000;
  assert.deepEqual(await step(), { state: "done" });
});

test("an intermittently reachable parent is polled for ten minutes in total", async () => {
  const { harness, step } = openWithdrawal();
  for (; harness.nowMs < 600_000; harness.nowMs += 100_000) {
    harness.nameServers = harness.nowMs % 200_000 === 0 ? [eu.ownNameServer] : undefined;
    assert.match(textOf(await step()), /still delegates/);
  }
  assert.match(textOf(await step()), /until the delegation expires/);
});
