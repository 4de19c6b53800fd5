import assert from "node:assert/strict";
import { test } from "node:test";
import { answersFrom, type ZoneAnswers } from "../testdata/zone-answers.ts";
import { conditionOf, peersKnown, serversOf, withPeers, zoneDelegation } from "../testdata/zone-samples.ts";
import { FakeProvider, openZoneHarness } from "../testdata/zone-harness.ts";
import type { ZoneDelegation } from "../resources/zone-delegation.ts";

/** A controller for these ZoneDelegations in an otherwise empty cluster. */
function controlled(...given: readonly ZoneDelegation[]): ReturnType<typeof openZoneHarness> {
  return openZoneHarness({ zones: given });
}

test("a conflicting ZoneDelegation is served once the other is deleted", async () => {
  const { controller, served, objects, settle } = controlled(
    zoneDelegation("first", "a.x"),
    zoneDelegation("second", "A.x"),
  );
  await settle();
  assert.deepEqual(served.zones, ["a.x"]);
  assert.match(
    objects.get("second")!.status!.conditions![0]!.message,
    /already served by ZoneDelegation first/,
  );

  objects.delete("first");
  controller.controller.enqueue("first");
  await settle();
  assert.deepEqual(served.zones, ["A.x"]);
  assert.equal(objects.get("second")!.status!.conditions![0]!.status, "True");
});

test("a served ZoneDelegation gets the finalizer and this cluster's address", async () => {
  const zone = zoneDelegation("first", "a.x");
  const { objects, settle } = openZoneHarness({
    zones: [{ ...zone, metadata: { ...zone.metadata, finalizers: ["other/one"] } }],
    provider: new FakeProvider(),
  });
  await settle();
  const served = objects.get("first")!;
  assert.deepEqual(served.metadata.finalizers, ["other/one", "k8gb.io/finalizer"]);
  assert.deepEqual(served.status!.dnsServers, [{ name: "gslb-ns-eu-a.x", address: "192.0.2.1" }]);
});

test("without a provider no finalizer is added, and an existing one stays until the object is deleted", async () => {
  const old = zoneDelegation("old", "b.x");
  const { objects, served, settle, remove } = controlled(zoneDelegation("new", "a.x"), {
    ...old,
    metadata: { ...old.metadata, finalizers: ["k8gb.io/finalizer"] },
  });
  await settle();
  assert.deepEqual(
    [...objects.values()].map(({ metadata }) => metadata.finalizers),
    [undefined, ["k8gb.io/finalizer"]],
  );
  remove("new");
  remove("old");
  await settle();
  assert.deepEqual([objects.size, served.zones], [0, []]);
});

test("the localtargets zone cannot be delegated", async () => {
  const { served, objects, settle } = controlled(zoneDelegation("view", "_localtargets.a.x"));
  await settle();
  assert.deepEqual(served.zones, []);
  assert.match(objects.get("view")!.status!.conditions![0]!.message, /reserved for the peer protocol/);
});

test("ZD status: a zone whose name server name would be too long is rejected with the reason", async () => {
  const label = "a".repeat(54);
  const { served, objects, settle } = openZoneHarness({
    zones: [zoneDelegation("long", `${label}.x`), zoneDelegation("short", "b.x")],
    settings: withPeers,
  });
  await settle();
  assert.deepEqual(served.zones, ["b.x"]);
  assert.match(conditionOf(objects.get("long"), "Accepted"), /^False \w+: .*gslb-ns-eu-a{54}\.x.*63/);
});

test("ZD status: a new cluster and a changed address are recorded, and nothing is written otherwise", async () => {
  const answers: ZoneAnswers = new Map(peersKnown);
  answers.delete("gslb-ns-za-a.x A");
  const { objects, settle, writes } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: { ...withPeers, ZONE_DELEGATION_RECONCILE_REQUEUE_SECONDS: "10" },
    answer: answersFrom(answers),
  });
  await settle();
  assert.equal(serversOf(objects.get("a-x")).length, 3);
  answers.set("gslb-ns-za-a.x A", ["203.0.113.1"]);
  answers.set("gslb-ns-us-a.x A", ["198.51.100.7"]);
  await settle(60_000);
  assert.deepEqual(serversOf(objects.get("a-x")), [
    "gslb-ns-eu-a.x 192.0.2.1",
    "gslb-ns-us-a.x 198.51.100.7",
    "gslb-ns-za-a.x 203.0.113.1",
  ]);
  const before = writes.length;
  await settle(600_000);
  assert.equal(writes.length, before);
});

test("Peers' glue, ZD status: every address of every cluster, and no write when nothing changed", async () => {
  const { objects, settle, writes } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: { ...withPeers, MERIDIAN_DNS_ADDRESSES: "192.0.2.1,192.0.2.2" },
    answer: answersFrom(new Map(peersKnown)),
  });
  await settle();
  assert.deepEqual(serversOf(objects.get("a-x")), [
    "gslb-ns-eu-a.x 192.0.2.1",
    "gslb-ns-us-a.x 198.51.100.1",
    "gslb-ns-us-a.x 198.51.100.2",
    "gslb-ns-za-a.x 203.0.113.1",
    "gslb-ns-za-a.x 203.0.113.2",
  ]);
  assert.match(conditionOf(objects.get("a-x"), "PeersReachable"), /^True PeersReachable/);
  assert.match(conditionOf(objects.get("a-x"), "Programmed"), /^True DelegatedByHand: x delegates to/);
  const before = writes.length;
  await settle(3_600_000);
  assert.equal(writes.length, before);
});

test("peers whose lookup fails stay in the status and the delegation, and peers without an address are removed", async () => {
  const provider = new FakeProvider();
  const answers: ZoneAnswers = new Map(peersKnown);
  const { objects, settle, change } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: withPeers,
    answer: answersFrom(answers),
    provider,
  });
  await settle();
  const all = ["gslb-ns-eu-a.x", "gslb-ns-us-a.x", "gslb-ns-za-a.x"];
  assert.deepEqual(provider.delegated.get("x a.x")?.nameServers, all);

  for (const name of ["gslb-ns-us-a.x", "gslb-ns-za-a.x"])
    for (const type of ["A", "AAAA"]) answers.set(`${name} ${type}`, "fail");
  for (const round of [1, 2, 3]) {
    change("a-x", (zone) => ({ ...zone, spec: { ...zone.spec!, dnsZoneNegTTL: round } }));
    await settle();
  }
  assert.deepEqual(provider.delegated.get("x a.x")?.nameServers, all);
  assert.equal(serversOf(objects.get("a-x")).length, 5);

  answers.delete("gslb-ns-us-a.x A");
  answers.delete("gslb-ns-us-a.x AAAA");
  await settle(60_000);
  assert.deepEqual(provider.delegated.get("x a.x")?.nameServers, [all[0], all[2]]);
  assert.match(conditionOf(objects.get("a-x"), "PeersReachable"), /^False ServersUnknown: .*gslb-ns-us-a.x/);
});

test("Peers' glue: an unreachable peer is reported in the condition and an Event, and is retried until it answers", async () => {
  const answers: ZoneAnswers = new Map<string, readonly string[] | "fail">([
    ...peersKnown,
    ["a.x NS", "fail"],
  ]);
  const { objects, settle, notes } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: withPeers,
    answer: answersFrom(answers),
  });
  await settle();
  assert.match(
    conditionOf(objects.get("a-x"), "PeersReachable"),
    /^False PeerUnreachable: DNS queries to us, za are failing;/,
  );
  answers.set("a.x NS", ["gslb-ns-us-a.x."]);
  await settle(60_000);
  assert.match(conditionOf(objects.get("a-x"), "PeersReachable"), /^True/);
  assert.deepEqual(
    notes.map(({ type, reason }) => `${type} ${reason}`),
    ["Warning PeerUnreachable", "Normal PeersReachable"],
  );
});

test("conditions that k8gb's CRD prunes are written once and reported once as Events", async () => {
  const provider = new FakeProvider();
  provider.failure = new Error("the API server refuses the DNSEndpoint");
  const { settle, notes, writes } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    provider,
    keep: (status) => (status === undefined ? undefined : { dnsServers: status.dnsServers ?? [] }),
  });
  await settle(120_000);
  assert.deepEqual(
    notes.map(({ reason, message }) => `${reason}: ${message}`),
    ["ProviderFailed: fake: the API server refuses the DNSEndpoint"],
  );
  assert.equal(writes.filter((each) => each === "status a-x").length, 1);
  provider.failure = undefined;
  await settle(120_000);
  assert.deepEqual(
    notes.map(({ reason }) => reason),
    ["ProviderFailed", "Programmed"],
  );
});

test("a provider's long error is truncated in the condition and the Event", async () => {
  const provider = new FakeProvider();
  provider.failure = new Error("x".repeat(100_000));
  const { settle, notes, objects } = openZoneHarness({ zones: [zoneDelegation("a-x", "a.x")], provider });
  await settle();
  const message = `${"fake: ".padEnd(900, "x")}...`;
  assert.equal(conditionOf(objects.get("a-x"), "Programmed"), `False ProviderFailed: ${message}`);
  assert.deepEqual(notes, [{ type: "Warning", reason: "ProviderFailed", message }]);
});

test("a changed local address is delegated at once, and an unknown one changes nothing", async () => {
  const provider = new FakeProvider();
  const { objects, own, controller, settle } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    provider,
  });
  await settle();
  own.addresses = { addresses: ["192.0.2.7", "2001:db8::7"] };
  controller.enqueueAll();
  await settle();
  const glue = { A: ["192.0.2.7"], AAAA: ["2001:db8::7"] };
  assert.deepEqual(provider.delegated.get("x a.x")?.ownAddresses, glue);
  own.addresses = { problem: "no Ingress is labelled" };
  controller.enqueueAll();
  await settle();
  assert.deepEqual(provider.delegated.get("x a.x")?.ownAddresses, glue);
  assert.match(
    conditionOf(objects.get("a-x"), "Programmed"),
    /^False OwnAddressUnknown: no Ingress is labelled/,
  );
  assert.deepEqual(serversOf(objects.get("a-x")), ["gslb-ns-eu-a.x 192.0.2.7", "gslb-ns-eu-a.x 2001:db8::7"]);
});

test("addresses of a family whose lookup failed are kept for all clusters, and the provider gets the unknown family", async () => {
  const provider = new FakeProvider();
  const answers: ZoneAnswers = new Map([
    ["gslb-ns-us-a.x A", ["198.51.100.1"]],
    ["gslb-ns-us-a.x AAAA", ["2001:db8::1"]],
  ]);
  const { objects, own, controller, settle } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: { EXT_GSLB_CLUSTERS_GEO_TAGS: "us" },
    answer: answersFrom(answers),
    provider,
  });
  own.addresses = { addresses: ["192.0.2.1", "2001:db8::7"] };
  controller.enqueueAll();
  await settle();
  answers.set("gslb-ns-us-a.x A", ["198.51.100.2"]);
  answers.set("gslb-ns-us-a.x AAAA", "fail");
  own.addresses = { addresses: ["192.0.2.2"], unknownFamily: "AAAA" };
  controller.enqueueAll();
  await settle();
  assert.deepEqual(serversOf(objects.get("a-x")), [
    "gslb-ns-eu-a.x 192.0.2.2",
    "gslb-ns-eu-a.x 2001:db8::7",
    "gslb-ns-us-a.x 198.51.100.2",
    "gslb-ns-us-a.x 2001:db8::1",
  ]);
  const { ownAddresses, unknownFamily } = provider.delegated.get("x a.x")!;
  assert.deepEqual(
    { ownAddresses, unknownFamily },
    {
      ownAddresses: { A: ["192.0.2.2"], AAAA: [] },
      unknownFamily: "AAAA",
    },
  );
  answers.set("gslb-ns-us-a.x AAAA", []);
  own.addresses = { addresses: ["192.0.2.2"] };
  controller.enqueueAll();
  await settle();
  assert.deepEqual(serversOf(objects.get("a-x")), [
    "gslb-ns-eu-a.x 192.0.2.2",
    "gslb-ns-us-a.x 198.51.100.2",
  ]);
  assert.equal(provider.delegated.get("x a.x")?.unknownFamily, undefined);
});

test("without a provider, the condition lists the records that the parent lacks", async () => {
  const answers: ZoneAnswers = new Map([["x NS", ["ns.x."]]]);
  const { objects, settle } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    answer: answersFrom(answers),
  });
  await settle();
  assert.match(
    conditionOf(objects.get("a-x"), "Programmed"),
    /^Unknown NoProvider: .*add the record a.x NS gslb-ns-eu-a.x and its glue address records/,
  );
});

test("a cluster is not delegated to before it answers", async () => {
  const provider = new FakeProvider();
  const { own, controller, served, objects, settle } = openZoneHarness({ provider });
  own.isAnswering = false;
  objects.set("a-x", zoneDelegation("a-x", "a.x"));
  controller.enqueueAll();
  await settle();
  assert.deepEqual(served.zones, ["a.x"]);
  assert.equal(provider.delegated.size, 0);
  own.isAnswering = true;
  controller.enqueueAll();
  await settle();
  assert.deepEqual([...provider.delegated.keys()], ["x a.x"]);
  assert.match(conditionOf(objects.get("a-x"), "Programmed"), /^True/);
});

test("an out-of-range negative TTL is clamped with a warning", async () => {
  const zone = zoneDelegation("a-x", "a.x");
  const { objects, settle, notes } = openZoneHarness({
    zones: [{ ...zone, spec: { ...zone.spec!, dnsZoneNegTTL: -5 } }],
  });
  await settle();
  assert.match(
    conditionOf(objects.get("a-x"), "Accepted"),
    /^True AcceptedWithWarnings: spec.dnsZoneNegTTL is -5/,
  );
  assert.ok(notes.some(({ type, reason }) => `${type} ${reason}` === "Warning AcceptedWithWarnings"));
});

test("a cache that is stale for minutes causes no query storm, and its recovery is noticed", async () => {
  const provider = new FakeProvider();
  const harness = openZoneHarness({ zones: [zoneDelegation("a-x", "a.x")], provider });
  harness.informer.isBehind = true;
  await harness.settle(300_000);
  const tries = provider.calls.length;
  assert.ok(tries > 10 && tries < 40, `${tries} tries in five minutes`);
  harness.informer.isBehind = false;
  await harness.settle(16_000);
  assert.match(conditionOf(harness.objects.get("a-x"), "Programmed"), /^True/);
});

test("an invalid ZoneDelegation gets its status even after a write conflict", async () => {
  const harness = openZoneHarness({ zones: [zoneDelegation("a-x", "a.elsewhere")] });
  harness.informer.isBehind = true;
  await harness.settle();
  harness.informer.isBehind = false;
  await harness.settle(5_000);
  assert.match(conditionOf(harness.objects.get("a-x"), "Accepted"), /^False InvalidZone/);
});

test("a delegation is not withdrawn while the caches are from a snapshot", async () => {
  const provider = new FakeProvider();
  const zone = zoneDelegation("a-x", "a.x");
  const zones = [{ ...zone, spec: { ...zone.spec!, doFinalize: true } }];
  const { own, controller, served, remove, settle } = openZoneHarness({ zones, provider });
  await settle();
  own.isSuspended = true;
  remove("a-x");
  await settle();
  assert.deepEqual([provider.delegated.size, served.zones], [1, ["a.x"]]);
  own.isSuspended = false;
  controller.enqueueAll();
  await settle();
  assert.equal(provider.delegated.size, 0);
});
