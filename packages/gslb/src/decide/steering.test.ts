import assert from "node:assert/strict";
import { test } from "node:test";
import { addressTest, parseAddressFilter } from "../policy/address-filter.ts";
import { rankOf } from "../policy/strategy-table.ts";
import { reportCipher } from "../protocol/sealed-report.ts";
import {
  conditionSummary,
  failover,
  host,
  plan,
  record,
  server,
  view,
  planChanges,
} from "../testdata/gslb-plans.ts";
import { sharesOf } from "./answer-shares.ts";
import { withPrivateTargets, sealedReportText } from "./traffic/private-targets.ts";
import { steadyTraffic } from "./traffic/traffic-state.ts";

const [eu, us] = ["192.0.2.1", "198.51.100.1"];
const exposing = (...A: string[]) => ({ targets: { A, AAAA: [] }, source: "test" });
const recordsOf = ({ records = [] }: ReturnType<typeof plan>) =>
  records.map(
    ({ dnsName, recordType, targets }) => `${dnsName?.split(".")[0]} ${recordType} ${targets?.join()}`,
  );
const draining = (share: number) => ({
  ...steadyTraffic,
  drains: [{ geoTag: "eu", share, source: "a test" }],
});

for (const [filter, expected] of [
  ["public", "192.0.2.1 2001:db8::1"],
  ["! Private", "192.0.2.1 2001:db8::1"],
  ["private,!10.0.0.0/8", "100.64.0.1 fd00::1 ::ffff:c0a8:1"],
  ["192.0.2.1\n2001:db8::/32", "192.0.2.1 2001:db8::1"],
  ["192.168.0.0/16", "::ffff:c0a8:1"],
] as const)
  test(`the address filter ${JSON.stringify(filter)} keeps ${expected}`, () => {
    const addresses = ["10.0.0.1", "100.64.0.1", "192.0.2.1", "2001:db8::1", "fd00::1", "::ffff:c0a8:1"];
    assert.equal(addresses.filter(addressTest(parseAddressFilter(filter)!)).join(" "), expected);
  });

for (const [filter, expected] of [
  ["private", "10.0.0.1,172.16.0.1"],
  ["10.0.0.0/8", "10.0.0.1"],
] as const)
  test(`the address filter ${filter} publishes and answers only ${expected}`, () => {
    const annotations = { "meridian/address-filter": filter };
    assert.deepEqual(recordsOf(plan({ exposed: exposing("10.0.0.1", "172.16.0.1", eu), annotations })), [
      `localtargets-app A ${expected}`,
      `app A ${expected}`,
    ]);
  });

test("a host that mixes private and public addresses gets a warning, unless an annotation deals with that", () => {
  const accepted = (annotations: Record<string, string>) =>
    conditionSummary(plan({ exposed: exposing(eu, "10.0.0.1"), annotations }), "Accepted");
  assert.equal(accepted({}), "True AcceptedWithWarnings");
  assert.equal(accepted({ "meridian/address-filter": "public,private" }), "True Accepted");
  assert.equal(accepted({ "meridian/internal-answers": "true" }), "True Accepted");
});

test("a cluster with only private addresses warns if a peer has public ones", () => {
  const exposed = { targets: { A: ["10.20.0.1"], AAAA: [] }, source: "test" };
  const accepted = (peerAddress: string): string =>
    conditionSummary(plan({ exposed, views: [view("us", "fresh", peerAddress)] }), "Accepted");
  assert.equal(accepted("198.51.100.1"), "True AcceptedWithWarnings");
  assert.equal(accepted("10.21.0.1"), "True Accepted");
  const { status } = plan({ exposed, views: [view("us", "fresh", "198.51.100.1")] });
  assert.match(JSON.stringify(status.conditions), /either; give this cluster a public address, or set/);
});

test("an answer that is held after a restart loses what new annotations rule out", () => {
  const given = {
    exposed: exposing(eu, "10.0.0.1"),
    views: [view("us", "unknown")],
    stored: [record(host, [eu, "10.0.0.1", us], failover)],
  };
  const held = (annotations: Record<string, string>) => recordsOf(plan({ ...given, annotations }));
  assert.deepEqual(held({ "meridian/only-clusters": "eu" }), [
    `localtargets-app A ${eu},10.0.0.1`,
    `app A ${eu},10.0.0.1`,
  ]);
  assert.deepEqual(held({ "meridian/internal-answers": "true" }), [
    `localtargets-app A ${eu}`,
    `app A ${eu},${us}`,
  ]);
  assert.deepEqual(held({ "meridian/address-filter": "public" }), [
    `localtargets-app A ${eu}`,
    `app A ${eu},${us}`,
  ]);
});

test("an invalid address filter keeps the previous one, and a removed one does not", () => {
  const exposed = exposing(eu, "10.0.0.1");
  const { records: stored } = plan({ exposed, annotations: { "meridian/address-filter": "public" } });
  const answer = (annotations: Record<string, string>) =>
    recordsOf(plan({ exposed, stored: stored!, annotations }))[1];
  assert.equal(answer({ "meridian/address-filter": "public,!192.0.2.0/33" }), `app A ${eu}`);
  assert.equal(answer({}), `app A ${eu},10.0.0.1`);
});

test("a peer of an earlier version is reported if it publishes addresses that are filtered or private", () => {
  const enforced = (annotations: Record<string, string>) =>
    conditionSummary(
      plan({ views: [view("us", "fresh", us, "10.1.0.1")], annotations }),
      "PeersEnforcePolicy",
    );
  assert.equal(enforced({}), "absent");
  assert.equal(enforced({ "meridian/address-filter": "public" }), "False AddressesNotFiltered");
  assert.equal(enforced({ "meridian/internal-answers": "true" }), "False PrivateAddressesPublished");
});

test("a fallback name is refused at the apex and for itself, where fallback addresses take its place", () => {
  const allDown = (name: string, target = "sorry.example.net") =>
    plan({
      servers: [server(name)],
      health: "unhealthy",
      views: [],
      annotations: { "meridian/fallback-name": target, "meridian/fallback-addresses": "192.0.2.99" },
    });
  assert.deepEqual(recordsOf(allDown(host)), ["app CNAME sorry.example.net"]);
  for (const refused of [
    allDown("cloud.example.com"),
    allDown(host, host),
    allDown("*.cloud.example.com", host),
  ]) {
    assert.equal(conditionSummary(refused, "Accepted"), "False InvalidAnnotation");
    assert.deepEqual(
      refused.records!.map(({ targets }) => targets),
      [["192.0.2.99"]],
    );
  }
});

test("a private fallback address is refused with internal answers, because the policy is public", () => {
  const annotations = { "meridian/internal-answers": "true", "meridian/fallback-addresses": "10.0.0.9" };
  const result = plan({ annotations });
  assert.equal(conditionSummary(result, "Accepted"), "False InvalidAnnotation");
  assert.equal(result.policy.policy!.whenAllDown, undefined);
});

test("a gradual drain splits the shares, is no failover, and leaves the last cluster all its traffic", () => {
  const moving = plan({ fleet: draining(70) });
  const { decision } = moving.hosts[0]!;
  const local = { policy: moving.policy.policy, decision };
  assert.deepEqual(sharesOf([{ picks: decision!.targets, local }]), { eu: 0.7, us: 0.3 });
  assert.deepEqual(
    planChanges(plan(), moving).clusters.map(({ cause }) => cause),
    ["drained"],
  );
  assert.equal(
    plan({ fleet: draining(70), views: [view("us", "empty")] }).hosts[0]!.decision!.steps,
    undefined,
  );
});

test("a standby that moves in step with its primary keeps its share of what the primary gives up", () => {
  const drains = ["eu", "us"].map((geoTag) => ({ geoTag, share: 70, source: "a test" }));
  const { hosts, policy } = plan({
    annotations: { "meridian/failover-order": "eu,us,za" },
    views: [view("us", "fresh", us), view("za", "fresh", "203.0.113.1")],
    fleet: { ...steadyTraffic, drains },
  });
  const local = { policy: policy.policy, decision: hosts[0]!.decision };
  assert.deepEqual(sharesOf([{ picks: local.decision!.targets, local }]), { eu: 0.7, us: 0.21, za: 0.09 });
});

test("with a primary that has only private addresses, the decision shows what outside clients get", () => {
  const { hosts } = plan({
    exposed: exposing("10.0.0.1"),
    annotations: { "meridian/internal-answers": "true" },
  });
  const { targets, reasons, audiences } = hosts[0]!.decision!;
  assert.deepEqual([...targets.keys()], ["us"]);
  assert.equal(reasons[0]!.rule, "InternalOnly");
  assert.deepEqual([...audiences!.internal.targets.keys()], ["eu"]);
});

test("a sealed report opens only with the key, for its host, and while the public targets are published", () => {
  const cipher = reportCipher(Buffer.alloc(32, 1));
  const reportText = sealedReportText(host, { targets: { A: [us, "10.1.0.1"], AAAA: [] } }, cipher);
  const opened = (name: string, peer: ReturnType<typeof view>, key = cipher) =>
    withPrivateTargets(name, [{ ...peer, reportText }], key)[0]!.targets;
  const fresh = view("us", "fresh", us);
  assert.doesNotMatch(reportText, /10\.1/);
  assert.deepEqual(opened(host, fresh), ["10.1.0.1", us]);
  assert.deepEqual(opened(host, fresh, reportCipher(Buffer.alloc(32, 2))), [us]);
  assert.deepEqual(opened(`other.${host}`, fresh), [us]);
  assert.deepEqual(opened(host, view("us", "empty")), []);
});

test("only the annotation makes a group, not a primaryGeoTag with a plus sign", () => {
  assert.equal(rankOf({ type: "failover", primaryGeoTag: "eu+us" }, "eu"), 1);
  assert.equal(rankOf({ type: "failover", primaryGeoTag: "eu", order: ["eu+us"] }, "us"), 0);
});
