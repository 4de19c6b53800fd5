import assert from "node:assert/strict";
import { test } from "node:test";
import { addressTest } from "../policy/address-filter.ts";
import { parseSeconds } from "../policy/annotation-reader.ts";
import { publishedPolicyText } from "../protocol/policy-text.ts";
import { conditionSummary, host, plan, server } from "../testdata/gslb-plans.ts";

const unknownWeights = (weight: number): Record<string, number> =>
  Object.fromEntries(Array.from({ length: 1000 }, (_, index) => [`a${index}`, weight]));

test("excess weights of unknown clusters are not published, and change no record", () => {
  const weight = { eu: 1, us: 3 };
  const large = plan({ strategy: { type: "roundRobin", weight: { ...unknownWeights(1), ...weight } } });
  assert.deepEqual(large.records, plan({ strategy: { type: "roundRobin", weight } }).records);
  assert.equal(publishedPolicyText(large.policy.policy).match(/weight=/g)?.length, 66);
  assert.equal(conditionSummary(large, "Accepted"), "False UnknownCluster");
});

test("only the first errors of a spec are kept", () => {
  const { policy } = plan({ strategy: { type: "roundRobin", weight: unknownWeights(-1) } });
  assert.equal(policy.problems?.length, 100);
});

test("a very long geo tag is truncated, and published as an empty one", () => {
  for (const primaryGeoTag of ["a".repeat(10_000), `a${"\u{1f30d}".repeat(10_000)}`]) {
    const { policy } = plan({ strategy: { type: "failover", primaryGeoTag } }).policy;
    assert.ok(JSON.stringify(policy).length < 500);
    assert.equal(publishedPolicyText(policy), '"v=1" "strategy=failover" "primary="');
  }
});

test("a duration may have any number of spaces, but only next to a unit", () => {
  const [spaces, range] = [" ".repeat(250_000), { min: 0, max: 100 }];
  assert.equal(parseSeconds(`1${spaces}m${spaces}30 s`, range), 90);
  assert.equal(parseSeconds(`1${spaces}1`, range), undefined);
});

test("an address filter tests each address once", (t) => {
  const passes = addressTest(["!192.0.2.0/24"]);
  const results = (): boolean[] => ["192.0.2.1", "198.51.100.1"].map(passes);
  assert.deepEqual(results(), [false, true]);
  // Parsing an IPv4 address runs a regular expression.
  const exec = t.mock.method(RegExp.prototype, "exec");
  const again = results();
  const count = exec.mock.callCount();
  exec.mock.restore();
  assert.deepEqual([again, count], [[false, true], 0]);
});

test("a host that the status repeats is planned once", () => {
  const status = { ...plan().status, servers: [host, host.toUpperCase(), `${host}.`].map(server) };
  const { hosts } = plan({
    status,
    reference: { kind: "failed", reason: "NotFound", message: "", gone: true },
  });
  assert.deepEqual(
    hosts.map((each) => each.host),
    [host],
  );
});

test("the operator's conditions keep their transition times after 100 others", () => {
  const { status } = plan();
  const own = status.conditions!.map((each) => ({ ...each, lastTransitionTime: "2001-01-01T00:00:00Z" }));
  const conditions = [
    ...Array.from({ length: 100 }, (_, index) => ({ ...own[0]!, type: `Other${index}` })),
    ...own,
  ];
  assert.deepEqual(plan({ status: { ...status, conditions } }).status.conditions, conditions);
});

test("at most 100 conditions of other writers are kept", () => {
  const { status } = plan();
  const own = status.conditions!;
  const conditions = Array.from({ length: 1000 }, (_, index) => ({ ...own[0]!, type: `Other${index}` }));
  assert.deepEqual(plan({ status: { ...status, conditions } }).status.conditions, [
    ...conditions.slice(0, 100),
    ...own,
  ]);
});
