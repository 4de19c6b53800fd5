import assert from "node:assert/strict";
import { test } from "node:test";
import type { ResourceRecord, Verdict } from "@meridian/dns";
import { finalized, serversOf, zoneDelegation } from "../../testdata/zone-samples.ts";
import {
  FakeProvider,
  openZoneHarness,
  type ZoneHarness,
  type ZoneHarnessOptions,
} from "../../testdata/zone-harness.ts";

const pair = { loadBalancedZone: "a.x", parentZone: "x" };
const dynamic = { MERIDIAN_GEO_TAGS: "dynamic" };
const edgeAddress = "192.0.2.53";
const wildcardAddress = "203.0.113.66";

/** The server that the parent's wildcard points to. */
interface Behind {
  readonly isAuthoritative: boolean;
  /** Its NS set of the zone. */
  readonly nameServers: readonly string[];
}

/** Answers of a parent that delegates to `delegated` and has a wildcard, so that every name has an address. */
function wildcardParent(
  delegated: readonly string[],
  behind: () => Behind | undefined,
): NonNullable<ZoneHarnessOptions["answer"]> {
  return ({ name, type, servers }): Verdict => {
    const server = servers[0]!;
    const answered = (data: readonly string[], authoritative = true): Verdict => ({
      state: "answered",
      outcome: data.length > 0 ? "data" : "nodata",
      authoritative,
      server,
      records: data.map((each): ResourceRecord => ({ name, type, ttl: 30, data: each })),
      authority: [],
      additional: [],
    });
    if (server.address === edgeAddress) {
      if (name === "x") return answered(["ns.x."]);
      if (name === "a.x") return answered(delegated);
      return answered(type === "A" ? [name === "ns.x" ? edgeAddress : wildcardAddress] : []);
    }
    const said = behind();
    return said === undefined
      ? { state: "unreachable", reason: "no reply in time" }
      : answered(said.nameServers, said.isAuthoritative);
  };
}

/** Has the same effect as NOTIFYs from these clusters. */
function notify({ members, controller }: ZoneHarness, tags: readonly string[]): void {
  members.addReported(
    pair,
    tags.map((tag) => `gslb-ns-${tag}-a.x`),
  );
  controller.enqueueAll();
}

const made = ["x1", "x2", "x3"];
const fooling: readonly { readonly what: string; readonly behind: Behind | undefined }[] = [
  { what: "to no server", behind: undefined },
  {
    what: "to a cluster, which answers but has another name",
    behind: { isAuthoritative: true, nameServers: ["gslb-ns-eu-a.x.", "gslb-ns-us-a.x."] },
  },
  {
    what: "to a non-authoritative resolver",
    behind: { isAuthoritative: false, nameServers: made.map((tag) => `gslb-ns-${tag}-a.x.`) },
  },
];
for (const { what, behind } of fooling)
  test(`clusters from forged NOTIFYs do not join if the parent's wildcard leads ${what}`, async () => {
    const provider = new FakeProvider();
    const harness = openZoneHarness({
      zones: [finalized(zoneDelegation("a-x", "a.x"))],
      settings: dynamic,
      answer: wildcardParent([], () => behind),
      provider,
    });
    await harness.settle();
    notify(harness, made);
    await harness.settle(10_000);
    assert.deepEqual(harness.members.candidates("a.x"), made);
    await harness.settle(3_600_000);
    assert.deepEqual(harness.members.candidates("a.x"), [], "they are eventually dropped");
    assert.deepEqual(serversOf(harness.objects.get("a-x")), ["gslb-ns-eu-a.x 192.0.2.1"]);
    assert.deepEqual(harness.answered.get("a.x"), ["gslb-ns-eu-a.x"]);
    harness.remove("a-x");
    await harness.settle(60_000);
    assert.equal(harness.objects.has("a-x"), false);
    assert.ok(provider.calls.includes("withdraw x a.x last"), "no other cluster remains");
  });

test("clusters from forged NOTIFYs do not keep the delegation of a former name alive", async () => {
  const provider = new FakeProvider();
  const harness = openZoneHarness({
    zones: [finalized(zoneDelegation("z", "a.x"))],
    settings: dynamic,
    answer: wildcardParent([], () => undefined),
    provider,
  });
  await harness.settle();
  notify(harness, made);
  await harness.settle();
  harness.change("z", (zone) => ({ ...zone, spec: { ...zone.spec!, loadBalancedZone: "b.x" } }));
  await harness.settle(60_000);
  assert.ok(provider.calls.includes("withdraw x a.x last"));
});

test("a cluster joins on its NOTIFY before the parent lists it, or on the next one if it was slow to start", async () => {
  let behind: Behind | undefined;
  const harness = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: dynamic,
    answer: wildcardParent([], () => behind),
  });
  await harness.settle();
  notify(harness, ["us"]);
  await harness.settle(1000);
  assert.deepEqual(harness.members.of("a.x"), []);
  behind = { isAuthoritative: true, nameServers: ["gslb-ns-us-a.x."] };
  notify(harness, ["us"]);
  await harness.settle(1000);
  assert.deepEqual(harness.members.of("a.x"), ["us"]);
  assert.deepEqual(harness.answered.get("a.x"), ["gslb-ns-eu-a.x", "gslb-ns-us-a.x"]);
  behind = undefined;
  await harness.settle(600_000);
  assert.deepEqual(harness.members.of("a.x"), ["us"], "a member stays while it is unreachable");
});

test("a cluster that the parent lists joins even if its server is unreachable", async () => {
  const harness = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: dynamic,
    answer: wildcardParent(["gslb-ns-us-a.x."], () => undefined),
  });
  await harness.settle();
  assert.deepEqual(harness.members.of("a.x"), ["us"]);
});

test("a server that answers for any name adds at most 32 clusters, and blocks none that the parent lists", async () => {
  const tags = Array.from({ length: 40 }, (_, index) => `x${index}`);
  const named: string[] = [];
  const harness = openZoneHarness({
    zones: [zoneDelegation("a-x", "a.x")],
    settings: dynamic,
    answer: wildcardParent(named, () => ({
      isAuthoritative: true,
      nameServers: tags.map((tag) => `gslb-ns-${tag}-a.x.`),
    })),
  });
  await harness.settle();
  for (let first = 0; first < tags.length; first += 10) {
    notify(harness, tags.slice(first, first + 10));
    await harness.settle(1000);
  }
  await harness.settle(60_000);
  assert.equal(harness.members.of("a.x").length, 32);
  named.push("gslb-ns-us-a.x.");
  await harness.settle(600_000);
  assert.equal(harness.members.of("a.x").length, 33);
  assert.ok(harness.members.of("a.x").includes("us"));
});
