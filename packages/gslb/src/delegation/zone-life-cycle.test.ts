import assert from "node:assert/strict";
import { test } from "node:test";
import { answersFrom, type ZoneAnswers } from "../testdata/zone-answers.ts";
import {
  conditionOf,
  finalized,
  peersKnown,
  serversOf,
  withPeers,
  zoneDelegation,
} from "../testdata/zone-samples.ts";
import { FakeProvider, openZoneHarness } from "../testdata/zone-harness.ts";

/** The answers of a parent that has no delegation. */
const undelegated = answersFrom(new Map([["x NS", ["ns.x."]]]));

test("a zone is served until its delegation is withdrawn, gone from the parent, and expired from caches", async () => {
  const provider = new FakeProvider();
  const answers: ZoneAnswers = new Map(peersKnown);
  const harness = openZoneHarness({
    zones: [finalized(zoneDelegation("a-x", "a.x"))],
    settings: withPeers,
    answer: answersFrom(answers),
    provider,
  });
  const { objects, answered, settle, remove } = harness;
  await settle();
  provider.waits = true;
  remove("a-x");
  await settle(100_000);
  assert.match(
    conditionOf(objects.get("a-x"), "Programmed"),
    /^False Withdrawing: waiting for fake to remove/,
  );
  assert.deepEqual(
    answered.get("a.x"),
    ["gslb-ns-us-a.x", "gslb-ns-za-a.x"],
    "this cluster's server has left the NS set",
  );

  provider.waits = false;
  await settle(100_000);
  assert.match(conditionOf(objects.get("a-x"), "Programmed"), /^False Withdrawing: x still delegates a.x/);
  answers.set("a.x NS", ["gslb-ns-us-a.x.", "gslb-ns-za-a.x."]);
  await settle(5_000);
  assert.match(conditionOf(objects.get("a-x"), "Programmed"), /^False Withdrawing: serving a.x until/);
  assert.ok(answered.has("a.x"));
  assert.ok(objects.has("a-x"));
  await settle(31_000);
  assert.equal(objects.has("a-x"), false);
  assert.equal(answered.has("a.x"), false);
  assert.ok(provider.calls.includes("withdraw x a.x"), "others are left, so it is not the last");
});

test("a withdrawal waits for no other cluster, and the last cluster removes the whole delegation", async () => {
  for (const isLast of [false, true]) {
    const provider = new FakeProvider();
    const answers: ZoneAnswers = new Map([...peersKnown, ["a.x NS", ["gslb-ns-us-a.x."]]]);
    if (isLast) for (const tag of ["us", "za"]) answers.delete(`gslb-ns-${tag}-a.x A`);
    const { objects, settle, remove } = openZoneHarness({
      zones: [finalized(zoneDelegation("a-x", "a.x"))],
      settings: withPeers,
      answer: answersFrom(answers),
      provider,
    });
    await settle();
    remove("a-x");
    await settle(40_000);
    assert.equal(objects.has("a-x"), false);
    assert.equal(provider.calls.includes("withdraw x a.x last"), isLast);
  }
});

test("an IPv6-only peer and the delegation are kept if AAAA lookups fail", async () => {
  const provider = new FakeProvider();
  const answers: ZoneAnswers = new Map([
    ["x NS", ["ns.x."]],
    ["a.x NS", ["gslb-ns-eu-a.x.", "gslb-ns-us-a.x."]],
    ["gslb-ns-us-a.x A", []],
    ["gslb-ns-us-a.x AAAA", ["2001:db8::1"]],
  ]);
  const { objects, members, answered, settle, remove } = openZoneHarness({
    zones: [finalized(zoneDelegation("a-x", "a.x"))],
    settings: { MERIDIAN_GEO_TAGS: "dynamic" },
    answer: answersFrom(answers),
    provider,
  });
  await settle();
  answers.set("gslb-ns-us-a.x AAAA", "fail");
  await settle(600_000);
  assert.deepEqual(serversOf(objects.get("a-x")), ["gslb-ns-eu-a.x 192.0.2.1", "gslb-ns-us-a.x 2001:db8::1"]);
  assert.deepEqual(members.of("a.x"), ["us"]);
  assert.deepEqual(provider.delegated.get("x a.x")?.nameServers, ["gslb-ns-eu-a.x", "gslb-ns-us-a.x"]);
  assert.deepEqual(answered.get("a.x"), ["gslb-ns-eu-a.x", "gslb-ns-us-a.x"]);
  remove("a-x");
  await settle(10_000);
  assert.deepEqual(
    provider.calls.filter((call) => call.endsWith("last")),
    [],
  );
});

test("a cluster whose peer lookups fail does not remove the peers' delegation", async () => {
  const provider = new FakeProvider();
  const { objects, settle, remove } = openZoneHarness({
    zones: [finalized(zoneDelegation("a-x", "a.x"))],
    settings: withPeers,
    provider,
  });
  await settle();
  remove("a-x");
  // The parent is unreachable too, so it is assumed to delegate for two more minutes, plus 30 s for caches.
  await settle(145_000);
  assert.ok(objects.has("a-x"));
  await settle(15_000);
  assert.equal(objects.has("a-x"), false);
  assert.ok(!provider.calls.some((call) => call.endsWith("last")));
});

test("the object is kept and the zone is served until a failing provider succeeds", async () => {
  const provider = new FakeProvider();
  const { objects, answered, settle, remove } = openZoneHarness({
    zones: [finalized(zoneDelegation("a-x", "a.x"))],
    answer: undelegated,
    provider,
  });
  await settle();
  provider.failure = new Error("the grid is down");
  remove("a-x");
  await settle(600_000);
  assert.match(conditionOf(objects.get("a-x"), "Programmed"), /^False Withdrawing: fake: the grid is down/);
  assert.ok(answered.has("a.x"));
  provider.failure = undefined;
  await settle(60_000);
  assert.equal(objects.has("a-x"), false);
});

test("a failing provider is retried at least every ZONE_DELEGATION_RECOVERY_SECONDS", async () => {
  const provider = new FakeProvider();
  provider.failure = new Error("no route");
  const { settle } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: { ZONE_DELEGATION_RECOVERY_SECONDS: "5" },
    provider,
  });
  await settle(7_200_000);
  const before = provider.calls.length;
  await settle(60_000);
  assert.ok(provider.calls.length - before >= 11, `${provider.calls.length - before} tries in a minute`);
  provider.failure = undefined;
  await settle(5_500);
  assert.deepEqual([...provider.delegated.keys()], ["x a.x"]);
});

test("without doFinalize the object is deleted at once and the parent is unchanged", async () => {
  const provider = new FakeProvider();
  const { objects, answered, settle, remove } = openZoneHarness({
    zones: [finalized(zoneDelegation("a-x", "a.x"), false)],
    provider,
  });
  await settle();
  remove("a-x");
  await settle();
  assert.equal(objects.has("a-x"), false);
  assert.equal(answered.has("a.x"), false);
  assert.ok(provider.delegated.has("x a.x"));
});

test("renaming the zone leaves no records behind, even if the operator was not running", async () => {
  for (const isLast of [true, false]) {
    const provider = new FakeProvider();
    const first = openZoneHarness({ zones: [finalized(zoneDelegation("z", "a.x"))], provider });
    await first.settle();
    const changed = first.objects.get("z")!;
    // No other cluster serves the new zone yet.
    const answers: ZoneAnswers = new Map([["x NS", ["ns.x."]]]);
    if (!isLast) answers.set("gslb-ns-us-a.x A", ["198.51.100.1"]);
    const second = openZoneHarness({
      zones: [{ ...changed, spec: { ...changed.spec!, loadBalancedZone: "b.x" } }],
      settings: withPeers,
      answer: answersFrom(answers),
      provider,
    });
    await second.settle();
    assert.deepEqual([...second.answered.keys()].sort(), ["a.x", "b.x"], "the old one until it is forgotten");
    await second.settle(60_000);
    assert.deepEqual([...second.answered.keys()], ["b.x"]);
    assert.deepEqual([...provider.delegated.keys()], ["x b.x"]);
    assert.equal(provider.calls.includes("withdraw x a.x last"), isLast);
    assert.equal(second.objects.get("z")?.metadata.annotations?.["meridian/delegated"], "x:b.x");
  }
});

test("a zone whose parent changes is withdrawn from the old parent and served throughout", async () => {
  const provider = new FakeProvider();
  const { objects, answered, settle, change } = openZoneHarness({
    zones: [zoneDelegation("z", "a.b.x")],
    provider,
  });
  await settle();
  change("z", (zone) => ({ ...zone, spec: { ...zone.spec!, parentZone: "b.x" } }));
  await settle();
  assert.deepEqual([...provider.delegated.keys()], ["b.x a.b.x"]);
  assert.deepEqual([...answered.keys()], ["a.b.x"]);
  assert.deepEqual(serversOf(objects.get("z")), ["gslb-ns-eu-a.b.x 192.0.2.1"]);
});

test("two zones can share a name server name, and withdrawing one keeps it for the other", async () => {
  const provider = new FakeProvider();
  const { answered, settle, remove } = openZoneHarness({
    zones: [finalized(zoneDelegation("dots", "a.b.x")), finalized(zoneDelegation("dashes", "a-b.x"))],
    answer: undelegated,
    provider,
  });
  await settle();
  assert.deepEqual([...answered.keys()].sort(), ["a-b.x", "a.b.x"]);
  assert.equal(provider.delegated.get("x a.b.x")?.ownNameServer, "gslb-ns-eu-a-b.x");
  assert.equal(provider.delegated.get("x a-b.x")?.isNameServerShared, true);
  remove("dots");
  await settle(60_000);
  assert.deepEqual([...answered.keys()], ["a-b.x"]);
  assert.deepEqual([...provider.delegated.keys()], ["x a-b.x"]);
});

test("deleting a rejected object does not withdraw the delegation of the zone's owner", async () => {
  const provider = new FakeProvider();
  const second = finalized(zoneDelegation("second", "a.x"));
  const { objects, answered, settle } = openZoneHarness({
    zones: [
      finalized(zoneDelegation("first", "a.x")),
      {
        ...second,
        metadata: {
          ...second.metadata,
          finalizers: ["k8gb.io/finalizer"],
          deletionTimestamp: "2026-01-01T00:00:00Z",
        },
      },
    ],
    provider,
  });
  await settle(60_000);
  assert.equal(objects.has("second"), false);
  assert.ok(answered.has("a.x"));
  assert.ok(!provider.calls.some((call) => call.startsWith("withdraw")));
});

test("an object that becomes invalid reports it, and its previous zone is served until it is fixed or deleted", async () => {
  const provider = new FakeProvider();
  const { objects, answered, settle, change, remove } = openZoneHarness({
    zones: [finalized(zoneDelegation("z", "a.x"))],
    answer: undelegated,
    provider,
  });
  await settle();
  change("z", (zone) => ({ ...zone, spec: { ...zone.spec!, loadBalancedZone: "b_.-.x" } }));
  await settle(60_000);
  assert.match(conditionOf(objects.get("z"), "Accepted"), /^False InvalidZone: loadBalancedZone b_.-.x/);
  assert.deepEqual([...answered.keys()], ["a.x"]);
  assert.ok(provider.delegated.has("x a.x"));
  remove("z");
  await settle(60_000);
  assert.equal(objects.has("z"), false);
  assert.equal(provider.delegated.size, 0);
  assert.equal(answered.size, 0);
});

test("a withdrawn zone is no longer served while another finalizer holds its object", async () => {
  const provider = new FakeProvider();
  const zone = finalized(zoneDelegation("a-x", "a.x"));
  const { objects, answered, settle, remove, writes } = openZoneHarness({
    zones: [{ ...zone, metadata: { ...zone.metadata, finalizers: ["other/one"] } }],
    answer: undelegated,
    provider,
  });
  await settle();
  remove("a-x");
  await settle(60_000);
  assert.deepEqual(objects.get("a-x")?.metadata.finalizers, ["other/one"]);
  assert.equal(answered.has("a.x"), false);
  const before = writes.length;
  await settle(3_600_000);
  assert.equal(writes.length, before);
});

test("a configured zone is served until its deleted object is recreated, even under another name", async () => {
  const provider = new FakeProvider();
  const { objects, answered, settle, remove, controller } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: { DNS_ZONES: "x:a.x:30" },
    provider,
  });
  await settle();
  remove("a-x");
  await settle();
  assert.equal(objects.has("a-x"), false);
  assert.ok(answered.has("a.x"));
  objects.set("again", zoneDelegation("again", "a.x"));
  controller.controller.enqueue("again");
  await settle();
  assert.match(conditionOf(objects.get("again"), "Accepted"), /^True/);
  assert.ok(answered.has("a.x"));
});
