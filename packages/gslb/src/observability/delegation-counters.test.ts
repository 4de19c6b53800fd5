import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger, type Logger } from "@meridian/runtime";
import type { DelegatedZone } from "../delegation/providers/delegation-provider.ts";
import { FakeProvider } from "../testdata/zone-harness.ts";
import { DelegationCounters } from "./delegation-counters.ts";

const { signal } = new AbortController();
const zone: DelegatedZone = {
  loadBalancedZone: "a.x",
  parentZone: "x",
  nameServers: ["gslb-ns-eu-a.x"],
  isLast: false,
  ttlSeconds: 30,
  ownNameServer: "gslb-ns-eu-a.x",
  ownAddresses: { A: ["192.0.2.1"], AAAA: [] },
};

test("provider calls are counted and logged with k8gb's messages", async () => {
  const lines: string[] = [];
  const take =
    (level: string) =>
    (message: string): void =>
      void lines.push(`${level} ${message}`);
  const log: Logger = {
    error: take("error"),
    warn: take("warn"),
    info: take("info"),
    debug: take("debug"),
    child: () => log,
  };
  const counters = new DelegationCounters(log);
  const provider = new FakeProvider();
  const counted = counters.over(provider);
  await counted.ensure(zone, signal);
  await counted.withdraw(zone, signal);
  await counted.withdraw({ ...zone, isLast: true }, signal);
  assert.deepEqual(lines, [
    "debug Calling DNS provider",
    "info Removing Glue A",
    "info Removing delegated zone from edge DNS",
  ]);
  provider.failure = new Error("no");
  await assert.rejects(counted.ensure(zone, signal), /no/);
  assert.deepEqual(
    [...counters.of(["a.x"])],
    [{ zone: "a.x", provider: "fake", ensured: 1, failed: 1, withdrawn: 2 }],
  );
});

test("the counters of a removed zone are deleted, and others are kept", async () => {
  const counters = new DelegationCounters(silentLogger);
  const counted = counters.over(new FakeProvider());
  await counted.ensure(zone, signal);
  await counted.ensure({ ...zone, loadBalancedZone: "b.x" }, signal);
  const [, other] = counters.of(["B.x", "a.x"]);
  assert.deepEqual([...counters.of(["B.x"])], [other]);
  assert.equal(other?.zone, "b.x");
  assert.deepEqual([...counters.of(["a.x", "b.x"])], [other], "a zone that is added again starts from zero");
});

test("an aborted call does not count as a failure", async () => {
  const counters = new DelegationCounters(silentLogger);
  const provider = new FakeProvider();
  const counted = counters.over(provider);
  await counted.ensure(zone, signal);
  provider.failure = new Error("the operator was stopped");
  await assert.rejects(counted.ensure(zone, AbortSignal.abort(provider.failure)), /stopped/);
  await assert.rejects(counted.withdraw(zone, AbortSignal.abort(provider.failure)), /stopped/);
  assert.deepEqual(
    [...counters.of(["a.x"])].map(({ ensured, failed }) => [ensured, failed]),
    [[1, 0]],
  );
});
