import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { compileGeo } from "../geo/compile-geo.ts";
import { parseGeoMap } from "../geo/geo-map.ts";
import { networkFromText } from "../geo/geo-network.ts";
import { parseMessage, type Message } from "../message/message.ts";
import { authorityOf, exchange, plainEdns, question } from "../testdata/case-zone.ts";
import { signZones } from "../testdata/signed-zone.ts";
import type { AnswerPolicy, RecordSet, WeightedGroup } from "../zone/record-set.ts";
import { AnswerCore } from "./answer-core.ts";
import type { Authority, AuthorityOptions } from "./authority.ts";

// Tests nested, weighted geo and split policies: their shares, audiences and client subnet scopes.

const { random } = new Simulation({ seed: 1 }).node({ name: "dns", addresses: ["10.0.0.1"] }).runtime;
const [eu1, eu2, us, secret] = ["192.0.2.1", "192.0.2.2", "198.51.100.1", "172.16.0.1"];
const all = [eu1, eu2, us];
const places = "networks: { 192.0.2.0/24: eu, 198.51.100.0/24: us, 10.1.0.0/16: eu }";
const geo = await compileGeo({ fields: ["datacenter"], map: parseGeoMap(places).map });
const internalClients = {
  networks: ["10.0.0.0/8", "100.64.0.0/25", "100.64.0.128/25", "100.65.0.0/25", "fd00::/8"],
  resolvers: ["203.0.113.53", "10.0.0.53/32"],
};
const zoneText = `$ORIGIN p.test.
$TTL 30
@ SOA ns host 1 7200 1800 86400 30
@ NS ns
alias CNAME app
mail MX 1 app
child NS app
`;

type Content = Pick<RecordSet, "data" | "policy">;

const setOf = (content: Content, name = "app.p.test"): RecordSet => ({
  name,
  type: "A",
  ttl: 30,
  ...content,
});
const split = (external: readonly string[], internal: readonly string[]): Content => ({
  data: external,
  policy: { kind: "split", internal: { data: internal } },
});
const weighted = (...weights: readonly number[]): WeightedGroup[] =>
  weights.map((weight, index) => ({ weight, tag: all[index]!, data: [all[index]!] }));

function serve(content: Content, options: Partial<AuthorityOptions> = { internalClients, geo }): Authority {
  const authority = authorityOf([zoneText], { random, ...options });
  const names = ["app.p.test", "*.wild.p.test", "localtargets-app.p.test"];
  authority.zone("p.test")!.replace(new Map(names.map((name) => [name, [setOf(content, name)]])));
  return authority;
}

interface Query {
  readonly name?: string;
  readonly type?: string;
  readonly from?: string;
  readonly subnet?: string | undefined;
  readonly transport?: "udp" | "tcp";
  readonly dnssecOk?: boolean;
}

function ask(by: Pick<Authority, "answer">, query: Query = {}): Message {
  const { name = "app", type = "A", from = "203.0.113.9", transport = "udp", dnssecOk = false } = query;
  const options = [query.subnet ?? []].flat().map((text) => {
    const network = networkFromText(text);
    assert.ok(typeof network !== "string", text);
    const { octets, octetCount, prefix } = network;
    const address = octets.subarray(0, Math.ceil(prefix / 8));
    return { code: 8, octets: Uint8Array.of(0, octetCount === 4 ? 1 : 2, prefix, 0, ...address) };
  });
  const message = question(`${name}.p.test`, type, { edns: { ...plainEdns, dnssecOk, options } });
  return parseMessage(exchange(by, message, { address: from, transport })!);
}

const dataOf = (records: Message["answers"]): string => records.map(({ data }) => data).join(" ");
const scopeOf = ({ edns }: Message): number | undefined => edns?.options[0]?.octets[3];

/** Counts 4,000 answers, and checks each one's share to within 3 percentage points (4 standard deviations). */
function assertShares(
  authority: Authority,
  query: Query,
  percents: Record<string, number>,
): Map<string, number> {
  const counts = new Map<string, number>();
  for (let round = 0; round < 4_000; round++) {
    const answer = dataOf(ask(authority, query).answers);
    counts.set(answer, (counts.get(answer) ?? 0) + 1);
  }
  assert.deepEqual([...counts.keys()].sort(), Object.keys(percents).sort());
  for (const [answer, count] of counts)
    assert.ok(Math.abs(count / 40 - percents[answer]!) < 3, `${answer}: ${count}`);
  return counts;
}

const inEurope = { subnet: "10.1.2.0/24" };

test("geo weights apply among the nearest groups, and are counted by tag", () => {
  const authority = serve({ data: all, policy: { kind: "geo", weights: weighted(30, 10, 60) } });
  const counts = assertShares(authority, inEurope, { [eu1]: 75, [eu2]: 25 });
  assert.deepEqual([authority.drawnFor(eu1), authority.drawnFor(us)], [counts.get(eu1), 0]);
  assertShares(authority, { from: us }, { [us]: 100 });
  assertShares(authority, {}, { [eu1]: 30, [eu2]: 10, [us]: 60 });
});

for (const [name, policy, percents] of [
  ["weight 0 is not drawn beside a positive weight", { weights: weighted(0, 1, 9) }, { [eu2]: 100 }],
  ["near groups with weight 0 share evenly", { weights: weighted(0, 0, 9) }, { [eu1]: 50, [eu2]: 50 }],
  ["records in no group have weight 0", { weights: weighted(1) }, { [eu1]: 100 }],
  [
    "records in no group form one group",
    { weights: [{ weight: 1, data: [us] }] },
    { [`${eu1} ${eu2}`]: 100 },
  ],
  ["a group's distant records are left out", { weights: [{ weight: 1, data: [us, eu2] }] }, { [eu2]: 100 }],
  [
    "a shared address has the weight of each of its groups",
    { weights: [...weighted(1, 1), { weight: 2, data: [eu1] }] },
    { [eu1]: 75, [eu2]: 25 },
  ],
  [
    "the location may select by tag",
    { groups: [{ tag: "eu", data: [eu2, us] }], weights: weighted(9, 1, 3) },
    { [eu2]: 25, [us]: 75 },
  ],
] as const)
  test(`geo weights: ${name}`, () => {
    assertShares(serve({ data: all, policy: { kind: "geo", ...policy } }), inEurope, percents);
  });

test("geo weights apply to sets of more than 32 records", () => {
  const data = Array.from({ length: 70 }, (_, host) => `192.0.2.${host}`);
  const weights = [31, 32, 69].map((index) => ({ weight: 1, data: [data[index]!] }));
  const percents = Object.fromEntries(weights.map((group) => [group.data[0]!, 100 / 3]));
  assertShares(serve({ data, policy: { kind: "geo", weights } }), inEurope, percents);
});

const steps: AnswerPolicy = {
  kind: "weighted",
  groups: [
    { weight: 60, tag: "outer", data: all, policy: { kind: "geo", weights: weighted(2, 1, 1) } },
    { weight: 30, tag: "outer", data: [us], policy: { kind: "weighted", groups: weighted(0, 0, 1) } },
    { weight: 10, tag: "outer", data: [us, eu1], policy: { kind: "fixed" } },
  ],
};

test("nested shares multiply, and only the innermost draw is counted", () => {
  const authority = serve({
    data: all,
    policy: { kind: "split", internal: { data: [secret] }, policy: steps },
  });
  const counts = assertShares(authority, inEurope, { [eu1]: 40, [eu2]: 20, [us]: 30, [`${us} ${eu1}`]: 10 });
  assert.deepEqual(
    ["outer", "", ...all].map((tag) => authority.drawnFor(tag)),
    [0, 0, ...all.map((address) => counts.get(address))],
  );
});

test("every group has the location's scope if one is selected by location, and is not served behind an alias", () => {
  const authority = serve({ data: all, policy: steps });
  for (let round = 0; round < 100; round++) {
    assert.equal(scopeOf(ask(authority, inEurope)), 16);
    const aliased = ask(authority, { ...inEurope, name: "alias" });
    assert.deepEqual([dataOf(aliased.answers), scopeOf(aliased)], ["app.p.test.", 0]);
  }
});

for (const [from, subnet, isInternal, scope] of [
  ["10.9.9.9", undefined, true, undefined],
  ["fd00::1", undefined, true, undefined],
  ["10.9.9.9", "0.0.0.0/0", true, 0],
  ["10.9.9.9", "10.2.3.0/24", true, 8],
  ["10.9.9.9", "11.2.3.0/24", false, 8],
  ["203.0.113.9", undefined, false, undefined],
  ["203.0.113.9", "10.2.3.0/24", false, 0],
  ["2002:a00:1::1", undefined, false, undefined],
  ["203.0.113.53", undefined, false, undefined],
  ["10.0.0.53", undefined, false, undefined],
  ["10.0.0.53", "0.0.0.0/0", false, 0],
  ["203.0.113.53", "10.0.0.0/8", true, 8],
  ["203.0.113.53", "10.0.0.0/7", false, 8],
  ["203.0.113.53", "100.64.0.0/24", true, 24],
  ["203.0.113.53", "100.65.0.0/24", false, 25],
  ["203.0.113.53", "100.65.0.1/32", true, 25],
  ["203.0.113.53", "203.0.113.53/32", false, 1],
  ["203.0.113.53", "fd00:1::/56", true, 8],
  ["203.0.113.53", "a00::/56", false, 1],
] as const)
  test(`${from} with subnet ${subnet} is ${isInternal ? "internal" : "external"}, with scope ${scope}`, () => {
    for (const [external, internal] of [
      [[us], [secret]],
      [[], [secret]],
      [[us], []],
    ]) {
      const authority = serve(split(external!, internal!), { internalClients });
      const worker = new AnswerCore(structuredClone(authority.share()), { random, slot: 1 });
      const data = (isInternal ? internal : external)!.join(" ");
      for (const query of [
        {},
        { name: "x.wild" },
        { type: "ANY" },
        { type: "ANY", transport: "tcp" },
      ] as const)
        for (const by of [authority, worker]) {
          const response = ask(by, { ...query, from, subnet });
          assert.deepEqual(
            [response.rcode, dataOf(response.answers), response.authority[0]?.type, scopeOf(response)],
            [0, data, data === "" ? "SOA" : undefined, scope],
            JSON.stringify(query),
          );
        }
    }
  });

test("nobody is internal by default", () => {
  assert.equal(dataOf(ask(serve(split([us], [secret]), {}), { from: "10.9.9.9" }).answers), us);
});

test("the scope is the longer of the audience's and the location's, and is not 0 for a whole family", () => {
  const content: Content = {
    data: [],
    policy: { kind: "split", internal: { data: all, policy: { kind: "geo" } } },
  };
  const scopeFor = (subnet: string, networks: readonly string[]): number | undefined =>
    scopeOf(ask(serve(content, { geo, internalClients: { networks } }), { from: "10.1.2.3", subnet }));
  assert.equal(scopeFor("10.1.2.0/24", ["10.0.0.0/8"]), 16);
  assert.equal(scopeFor("10.1.2.0/24", ["10.1.0.0/20"]), 20);
  assert.equal(scopeFor("2001:db8::/56", ["0.0.0.0/0"]), 1);
});

test("aliases, additional records, glue and partial answers do not reveal internal records", () => {
  const authority = serve(split([us], [secret]));
  const from = "10.9.9.9";
  assert.equal(dataOf(ask(authority, { name: "alias" }).answers), `app.p.test. ${us}`);
  assert.equal(dataOf(ask(authority, { name: "alias", from }).answers), `app.p.test. ${secret}`);
  const aliased = ask(serve(split([], [secret])), { name: "alias", from, subnet: "11.0.0.0/24" });
  assert.deepEqual([dataOf(aliased.answers), aliased.authority, scopeOf(aliased)], ["app.p.test.", [], 0]);
  for (const client of [{}, { from }]) {
    assert.deepEqual(ask(authority, { ...client, name: "mail", type: "MX" }).additional, []);
    assert.equal(dataOf(ask(authority, { ...client, name: "child" }).additional), us);
  }
  const many = (network: string): string[] => Array.from({ length: 200 }, (_, host) => `${network}.${host}`);
  const partial = ask(serve(split(many("192.0.2"), many("172.16.0"))), { name: "localtargets-app" });
  assert.ok(partial.truncated);
  assert.match(dataOf(partial.answers), /^(192\.0\.2\.\d+ ?)+$/);
});

test("a signed denial lacks the type only in the answer to a query for it", () => {
  const authority = serve(split([], [secret]));
  signZones(authority, ["p.test"]);
  const bitmapFor = (query: Query): string | undefined =>
    ask(authority, { ...query, dnssecOk: true })
      .authority.find(({ type }) => type === "NSEC")
      ?.data.replace(/^\S+ /, "");
  assert.equal(bitmapFor({}), "RRSIG NSEC");
  assert.equal(bitmapFor({ type: "AAAA", from: "10.9.9.9" }), "A RRSIG NSEC");
  assert.match(dataOf(ask(authority, { from: "10.9.9.9", dnssecOk: true }).answers), /^172\.16\.0\.1 A 13 /);
  assert.match(dataOf(ask(authority, { type: "RRSIG", dnssecOk: true }).answers), /^NSEC 13 [^]*$/);
});

test("a zone returns a split set as it was given, and a snapshot for transfers has the external records", () => {
  const content: Content = {
    data: all,
    policy: { kind: "split", internal: { data: [secret] }, policy: steps },
  };
  const zone = serve(content).zone("p.test")!;
  assert.deepEqual(zone.recordSetsOf("app.p.test"), [setOf(content)]);
  using snapshot = zone.snapshot();
  const addresses = [...snapshot.records()]
    .filter(({ type }) => type === 1)
    .map(({ rdata }) => rdata.join("."));
  assert.deepEqual(new Set(addresses), new Set(all));
});

test("a policy is stored intact wherever the builder's buffer grows", () => {
  // The tag's length moves the selection data across the end of the initial buffer, one word at a time.
  for (let length = 700; length < 1000; length += 4) {
    const groups = [
      { tag: "eu", data: [us] },
      { tag: "x".repeat(length), data: [eu1] },
    ];
    const authority = serve({ data: [eu1, us], policy: { kind: "geo", groups } });
    assert.equal(dataOf(ask(authority, inEurope).answers), us, `${length}`);
  }
});

const nested = (depth: number, policy: AnswerPolicy): AnswerPolicy =>
  depth === 0
    ? policy
    : { kind: "weighted", groups: [{ weight: 1, data: [us], policy: nested(depth - 1, policy) }] };

test("policies nest 8 levels deep", () => {
  assert.equal(dataOf(ask(serve({ data: [us], policy: nested(8, { kind: "fixed" }) })).answers), us);
});

test("invalid policies and networks are refused", () => {
  const { policy } = split([], [secret]);
  const zone = serve({ data: all }).zone("p.test")!;
  const alias = { ...setOf({ data: ["other.test."] }), type: "CNAME" };
  for (const [sets, message] of [
    [[setOf({ data: all, policy: nested(9, { kind: "fixed" }) })], /nested more than 8 levels/],
    [[setOf({ data: all, policy: nested(1, policy!) })], /must be the outermost/],
    [[setOf({ data: all, policy: { kind: "geo", weights: weighted(-1) } })], /weight -1 is not/],
    [[setOf({ data: all, policy: { ...steps, kind: "weightedOrder" } })], /cannot have their own policy/],
    [[setOf(split([], ["nonsense"]))], /nonsense/],
    [[{ ...alias, policy: policy! }], /not allowed for CNAME/],
    [[alias, setOf(split([], [secret]))], /CNAME cannot coexist/],
  ] as const)
    assert.throws(() => zone.replace(new Map([["app.p.test", sets]])), message);
  assert.throws(() => authorityOf([], { internalClients: { networks: ["10.0.0.1/8"] } }), /host bits/);
});
