import assert from "node:assert/strict";
import { test } from "node:test";
import { answersFrom, type ZoneAnswers } from "../../testdata/zone-answers.ts";
import { conditionOf, peersKnown, serversOf, zoneDelegation } from "../../testdata/zone-samples.ts";
import { FakeProvider, openZoneHarness } from "../../testdata/zone-harness.ts";

const dynamic = { MERIDIAN_GEO_TAGS: "dynamic" };

test("Geo tag mode: clusters are discovered in the parent, including those with dashes in their tags", async () => {
  const answers: ZoneAnswers = new Map([
    ["x NS", ["ns.x."]],
    ["a.x NS", ["gslb-ns-us-test-1-a.x.", "gslb-ns-eu-test-1-a.x.", "ns.elsewhere.net."]],
    ["gslb-ns-us-test-1-a.x A", ["198.51.100.1"]],
    ["gslb-ns-eu-test-1-a.x A", ["192.0.2.9"]],
  ]);
  const { members, objects, answered, settle } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: { ...dynamic, CLUSTER_GEO_TAG: "eu-test-1" },
    answer: answersFrom(answers),
  });
  await settle();
  assert.deepEqual(members.of("a.x"), ["us-test-1"]);
  assert.deepEqual(serversOf(objects.get("a-x")), [
    "gslb-ns-eu-test-1-a.x 192.0.2.1",
    "gslb-ns-us-test-1-a.x 198.51.100.1",
  ]);
  assert.deepEqual(answered.get("a.x"), ["gslb-ns-eu-test-1-a.x", "gslb-ns-us-test-1-a.x"]);
});

test("a discovered cluster survives failed lookups and restarts, and leaves when its address is gone", async () => {
  const answers: ZoneAnswers = new Map(peersKnown);
  const first = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: dynamic,
    answer: answersFrom(answers),
  });
  await first.settle();
  assert.deepEqual(first.members.of("a.x"), ["us", "za"]);
  for (const key of answers.keys()) answers.set(key, "fail");
  for (const tag of ["us", "za"]) answers.set(`gslb-ns-${tag}-a.x AAAA`, "fail");
  await first.settle(600_000);
  const second = openZoneHarness({
    zones: [first.objects.get("a-x")!],
    settings: dynamic,
    answer: answersFrom(answers),
  });
  await second.settle();
  assert.deepEqual(second.members.of("a.x"), ["us", "za"]);
  answers.delete("gslb-ns-us-a.x A");
  answers.delete("gslb-ns-us-a.x AAAA");
  await second.settle(60_000);
  assert.deepEqual(second.members.of("a.x"), ["za"]);
});

test("clusters are learned from peers, and this cluster announces itself to a peer that does not list it", async () => {
  const answers: ZoneAnswers = new Map([
    ["gslb-ns-us-a.x A", ["198.51.100.1"]],
    ["gslb-ns-za-a.x A", ["203.0.113.1"]],
    ["a.x NS", ["gslb-ns-us-a.x.", "gslb-ns-za-a.x."]],
  ]);
  const { members, announcedTo, settle } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: { ...dynamic, EXT_GSLB_CLUSTERS_GEO_TAGS: "us" },
    answer: answersFrom(answers),
  });
  await settle();
  assert.deepEqual(members.of("a.x"), ["us", "za"]);
  assert.ok(announcedTo.includes("198.51.100.1") && announcedTo.includes("203.0.113.1"));
  answers.set("a.x NS", ["gslb-ns-eu-a.x.", "gslb-ns-us-a.x.", "gslb-ns-za-a.x."]);
  await settle(60_000);
  const before = announcedTo.length;
  await settle(3_600_000);
  assert.equal(announcedTo.length, before);
});

test("Geo tag mode: no cluster joins a static fleet", async () => {
  const { members, settle } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: { EXT_GSLB_CLUSTERS_GEO_TAGS: "us" },
    answer: answersFrom(new Map(peersKnown)),
  });
  await settle(60_000);
  assert.deepEqual(members.of("a.x"), ["us"]);
});

test("a k8gb peer, whose NS set names no cluster, gets no repeated announcements", async () => {
  const answers: ZoneAnswers = new Map([
    ["gslb-ns-us-a.x A", ["198.51.100.1"]],
    ["a.x NS", ["ns1.dns.a.x."]],
  ]);
  const { announcedTo, settle } = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: { ...dynamic, EXT_GSLB_CLUSTERS_GEO_TAGS: "us" },
    answer: answersFrom(answers),
  });
  await settle(60_000);
  assert.deepEqual(announcedTo, []);
});

const serverNames = (length: number): string[] => Array.from({ length }, (_, at) => `gslb-ns-c${at}-a.x.`);

for (const source of ["parent", "provider"])
  test(`over 128 peers from the ${source} are refused, and known peers and the delegation are kept`, async () => {
    const answers: ZoneAnswers = new Map(peersKnown);
    const known = answers.get("a.x NS") as readonly string[];
    for (const name of serverNames(127)) answers.set(`${name.slice(0, -1)} A`, ["198.51.100.7"]);
    let stored: readonly string[] = [];
    const provider = Object.assign(new FakeProvider(), { members: async () => stored });
    const delegate = (count: number): void => {
      if (source === "provider") stored = serverNames(count);
      else answers.set("a.x NS", [...known, ...serverNames(count)]);
    };
    const { controller, members, objects, change, remove, settle } = openZoneHarness({
      zones: [zoneDelegation("a-x", "a.x")],
      settings: dynamic,
      answer: answersFrom(answers),
      provider,
    });
    await settle();
    provider.calls.length = 0;
    delegate(127);
    controller.enqueueAll();
    await settle();
    assert.deepEqual(members.of("a.x"), ["us", "za"]);
    assert.match(
      conditionOf(objects.get("a-x"), "Programmed"),
      /^False TooManyPeers: the delegation of a.x would give it 129 peers, and the limit is 128;/,
    );

    const { members: read } = provider;
    provider.members = () => Promise.reject(new Error("unavailable"));
    await settle(60_000);
    provider.members = read;
    answers.set("x NS", "fail");
    stored = [];
    await settle(60_000);
    change("a-x", (zone) => ({ ...zone, spec: { ...zone.spec!, doFinalize: true } }));
    remove("a-x");
    await settle(60_000);
    assert.deepEqual(provider.calls, []);

    answers.set("x NS", new Map(peersKnown).get("x NS")!);
    delegate(126);
    await settle(15_000);
    assert.equal(members.of("a.x").length, 128);
    assert.equal(provider.calls[0], "withdraw x a.x");
  });

test("a name server whose name is too long for DNS is not a candidate", () => {
  const { members } = openZoneHarness({ settings: dynamic });
  const names = ["us", "a".repeat(255)].map((tag) => `gslb-ns-${tag}-a.x`);
  members.setDelegated({ loadBalancedZone: "a.x", parentZone: "x" }, names);
  assert.deepEqual(members.candidates("a.x"), ["us"]);
});
