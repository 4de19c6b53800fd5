import assert from "node:assert/strict";
import { test } from "node:test";
import {
  challengeLimits,
  challengeOwnershipProblem,
  planChallenges,
  validatedName,
  type Challenge,
  type ChallengePlan,
  type HostOwners,
} from "./acme-challenge.ts";

const zone = "z.example";
type Gslbs = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** Takes namespaces by geo tag, by host without the zone. */
function ownersOf(gslbs: Gslbs): HostOwners {
  const hosts = new Map(
    Object.entries(gslbs).map(([host, by]) => [`${host}.${zone}`, new Map(Object.entries(by))]),
  );
  return {
    of: (host) => hosts.get(host),
    below: (name) => [...hosts.keys()].filter((host) => host.replace(/^[^.]+\./, "") === name),
  };
}

// The writer is namespace `a` in `eu`. The last column is the host that causes a refusal.
const ownership: readonly (readonly [title: string, name: string, gslbs: Gslbs, refusedFor?: string])[] = [
  ["no Gslb", "app", { other: { eu: "b" } }],
  ["its own host", "app", { app: { eu: "a" } }],
  ["another namespace's host", "app", { app: { eu: "b" } }, "app"],
  ["its own host in a peer", "app", { app: { us: "a" } }],
  ["another namespace's host in a peer", "app", { app: { us: "b" } }, "app"],
  ["a host whose namespace is unknown", "app", { app: {} }, "app"],
  ["its own host, which a peer has in another namespace", "app", { app: { eu: "a", us: "b" } }],
  ["a host that it owns only in a peer", "app", { app: { eu: "b", us: "a" } }, "app"],
  ["its own wildcard host", "app", { "*.app": { eu: "a" } }],
  ["another namespace's wildcard host", "app", { "*.app": { us: "b" } }, "*.app"],
  ["a host without its wildcard", "app", { app: { eu: "a" }, "*.app": { eu: "b" } }, "*.app"],
  ["a wildcard without its host", "app", { app: { us: "b" }, "*.app": { eu: "a" } }, "app"],
  ["a name deep below another's wildcard", "x.y.app", { "*.app": { eu: "b" } }, "*.app"],
  ["a name below its own closer wildcard", "x.app", { "*": { eu: "b" }, "*.app": { eu: "a" } }],
  ["its own host below another's wildcard", "app", { "*": { eu: "b" }, app: { eu: "a" } }],
  ["a peer's host below its own wildcard", "app", { "*": { eu: "a" }, app: { us: "b" } }, "app"],
  ["the parent of another's host", "app", { "x.app": { eu: "a" }, "y.app": { us: "b" } }, "y.app"],
  ["the grandparent of another's host", "app", { "x.y.app": { eu: "b" } }],
  ["its own host above another's", "app", { app: { eu: "a" }, "x.app": { eu: "b" } }],
  ["the apex above its own hosts", "", { app: { eu: "a" } }],
  ["the apex above another's host", "", { app: { eu: "b" } }, "app"],
];

for (const [title, label, gslbs, refusedFor] of ownership)
  test(`a challenge for ${title} is ${refusedFor === undefined ? "allowed" : "refused"}`, () => {
    const name = label === "" ? zone : `${label}.${zone}`;
    const problem = (isTrusted: boolean): string | undefined =>
      challengeOwnershipProblem(
        name,
        { geoTag: "eu", namespace: "a", isTrusted },
        { zone, owners: ownersOf(gslbs) },
      );
    assert.equal(
      /certificate for (\S+),/.exec(problem(false) ?? "")?.[1],
      refusedFor && `${refusedFor}.${zone}`,
    );
    assert.equal(problem(true), undefined);
  });

test("only a valid name with the prefix is a challenge name", () => {
  assert.equal(validatedName("_acme-challenge.app.example"), "app.example");
  for (const name of [
    "app.example",
    "x._acme-challenge.example",
    "_acme-challenge.*.example",
    "_acme-challenge.",
  ])
    assert.equal(validatedName(name), undefined, name);
});

const name = `_acme-challenge.app.${zone}`;
const value = (text: string, rest: Partial<Challenge> = {}): Challenge => ({
  name,
  data: `"${text}"`,
  geoTag: "eu",
  namespace: "a",
  isTrusted: false,
  ...rest,
});
const many = (count: number, make: (index: number) => Challenge): Challenge[] =>
  Array.from({ length: count }, (_, index) => make(index));
const plan = (challenges: readonly Challenge[], redirection?: string): ChallengePlan<Challenge> =>
  planChallenges({ zone, geoTag: "eu", owners: ownersOf({}), challenges, redirection: () => redirection });

test("values are merged without duplicates, and only the cluster's own are published", () => {
  const own = [value("2"), value("1")];
  const { answers, published } = plan([...own, value("2", { geoTag: "us" }), value("3", { geoTag: "us" })]);
  assert.deepEqual(answers.get(name), ['"1"', '"2"', '"3"']);
  assert.deepEqual(published.get(name), own);
});

test("a hidden or overlong value is neither served nor published", () => {
  for (const planned of [plan([value("1")], "a CNAME"), plan([value("x".repeat(256))])])
    assert.deepEqual([planned.answers.size, planned.published.size, planned.refusals.size], [0, 0, 1]);
  assert.equal(plan([value("x".repeat(255))]).refusals.size, 0);
});

test("a namespace that exceeds its limits loses only its own later values", () => {
  const { valuesPerWriter, zoneValuesPerWriter } = challengeLimits;
  const values = many(valuesPerWriter + 1, (index) => value(`${index}`));
  const names = many(zoneValuesPerWriter - valuesPerWriter + 1, (index) =>
    value("v", { name: `_acme-challenge.n${index}.${zone}` }),
  );
  const { refusals } = plan([...values, ...names, value("b", { namespace: "b" })]);
  assert.deepEqual([...refusals.keys()], [values.at(-1), names.at(-1)]);
});

test("a full name takes values from every namespace, in any order of arrival", () => {
  const crowd = many(160, (index) => value(`${index}`, { namespace: `a${index % 10}` }));
  const late = value("late", { namespace: "z", geoTag: "us" });
  const served = plan([...crowd, late]).answers.get(name);
  assert.equal(served?.length, challengeLimits.valuesPerName);
  assert.ok(served.includes(late.data));
  assert.deepEqual(plan([late, ...crowd]).answers.get(name), served);
});

test("the hosts below a name are checked once per namespace", (t) => {
  const all = ownersOf(Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`h${at}`, { eu: "a" }])));
  const hosts = all.below(zone);
  const owners = { of: t.mock.fn((host: string) => all.of(host)), below: () => hosts };
  const isAllowed = (namespace: string) =>
    challengeOwnershipProblem(zone, { geoTag: "eu", namespace, isTrusted: false }, { zone, owners }) ===
    undefined;
  assert.deepEqual(["a", "b", "a", "a"].map(isAllowed), [true, false, true, true]);
  assert.ok(owners.of.mock.callCount() < 120);
});
