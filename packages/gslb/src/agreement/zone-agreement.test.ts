import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { finish } from "../tasks/steps.ts";
import { AnswerTree } from "./answer-tree.ts";
import { digestRecords, parseDigestNode, type ClusterIdentity } from "./digest-records.ts";
import { heldAnswer, type HostAnswer } from "./host-answer.ts";
import { ZoneAgreement } from "./zone-agreement.ts";

const zone = "cloud.example.com";
const app = `app.${zone}`;
const self = { geoTag: "eu", id: "1" };
const from = (geoTag: string, inputs: Partial<HostAnswer> = {}): HostAnswer => ({
  from: [geoTag],
  mode: "",
  policy: "p",
  unreachable: [],
  drained: [],
  ...inputs,
});

/** The cluster eu, comparing with us through the encoded records. */
function pair(hostCount = 0, zoneCount = 1) {
  const [own, theirs] = [new AnswerTree(), new AnswerTree()];
  const hosts = Array.from({ length: hostCount }, (_, index) => `app-${index}.${zone}`);
  for (const host of hosts) own.set(host, from("eu"));
  for (const host of hosts.toReversed()) theirs.set(host, from("eu"));
  /** What is at the address of each geo tag. */
  const servers = new Map<string, ClusterIdentity | "none">([["us", { geoTag: "us", id: "2" }]]);
  const responses: string[] = [];
  let nowMs = 0;
  const agreement = new ZoneAgreement({
    clock: new Simulation({ seed: 1 }).node({ name: "operator", addresses: [] }).runtime.clock,
    zone,
    geoTag: "eu",
    tree: own,
    lagMs: () => 0,
    zoneCount: () => zoneCount,
    async fetch(geoTag, path) {
      const identity = servers.get(geoTag);
      if (identity === undefined) return undefined;
      const data = identity === "none" ? [] : digestRecords({ ...theirs.node(path), identity });
      responses.push(data.join(" "));
      const node = parseDigestNode(data);
      return node === undefined ? "none" : { node, server: { address: "10.0.0.2", port: 53 } };
    },
  });
  /** Runs rounds 3 s apart, and returns the number of queries in each. */
  const rounds = async (count: number, peers = ["us"]): Promise<readonly number[]> => {
    const queries: number[] = [];
    for (let round = 0; round < count; round += 1) {
      const before = responses.length;
      await agreement.compare(peers, (nowMs += 3000));
      queries.push(responses.length - before);
    }
    return queries;
  };
  const found = (): readonly string[] =>
    finish(agreement.differences(self)).summary.map(
      ({ cause, geoTag = "-", about = ["-"], hostCount }) =>
        `${cause} ${geoTag} ${about.join()} ${hostCount}`,
    );
  return { own, theirs, hosts, servers, responses, rounds, found };
}

test("clusters that agree cost one query per round, however many hosts they have", async () => {
  for (const hostCount of [0, 1, 10_000]) assert.deepEqual(await pair(hostCount).rounds(3), [1, 1, 1]);
});

test("one differing host among 10,000 is found with two more queries, and reported after 12 s", async () => {
  const { theirs, hosts, rounds, found } = pair(10_000);
  theirs.set(hosts[77]!, from("us"));
  assert.deepEqual([await rounds(4), found()], [[3, 2, 2, 2], []]);
  await rounds(1);
  assert.deepEqual(found(), ["Unexplained - - 1"]);
  theirs.set(hosts[77]!, from("eu"));
  assert.deepEqual([await rounds(1), found()], [[1], []]);
});

test("if all 10,000 hosts differ, queries and responses stay limited, and no record names a host", async () => {
  const { theirs, hosts, responses, rounds, found } = pair(10_000);
  for (const host of hosts) theirs.set(host, from("us"));
  const queries = await rounds(22);
  assert.deepEqual([Math.max(...queries), queries.at(-1), found()], [97, 3, ["Unexplained - - 10000"]]);
  assert.ok(responses.every((text) => text.length < 1000 && !text.includes("app-")));
});

test("hosts that do not fit into a leaf are not taken for missing", async () => {
  const { own, theirs, rounds, found } = pair();
  const drained = Array.from({ length: 20 }, (_, index) => String(index).padEnd(60, "x"));
  own.set(app, from("eu"));
  theirs.set(app, from("us", { drained }));
  await rounds(6);
  assert.deepEqual(found(), []);
});

const causes: readonly (readonly [string, HostAnswer | undefined, HostAnswer | undefined, string?])[] = [
  ["the peer lacks the host", from("eu"), undefined, "NXDomain us - 1"],
  ["this cluster lacks the host", undefined, from("us"), "NXDomain eu - 1"],
  ["the peer lacks a host that nobody serves", from("eu", { from: [] }), undefined],
  ["the peer has not decided", from("eu"), heldAnswer],
  ["only the inputs differ", from("eu"), from("eu", { policy: "q", drained: ["za"] })],
  ["the policies differ", from("eu"), from("us", { policy: "q" }), "PoliciesDiffer - - 1"],
  ["one cannot reach a third", from("za"), from("us", { unreachable: ["za"] }), "PeersDiffer us za 1"],
  [
    "one lost a cluster that neither would pick",
    from("eu"),
    from("us", { unreachable: ["za"] }),
    "Unexplained - - 1",
  ],
  ["one ignores a drain", from("eu"), from("us", { drained: ["eu"] }), "DrainsDiffer eu eu 1"],
  [
    "the all-down modes differ",
    from("eu", { from: [] }),
    from("eu", { from: [], mode: "fallback", policy: "q" }),
    "PoliciesDiffer - - 1",
  ],
];
for (const [title, ownAnswer, theirAnswer, expected] of causes)
  test(`cause: ${title}`, async () => {
    const { own, theirs, rounds, found } = pair(50);
    own.set(app, ownAnswer);
    theirs.set(app, theirAnswer);
    await rounds(5);
    assert.deepEqual(found(), expected === undefined ? [] : [expected]);
  });

test("a missing host that a wildcard covers is not called NXDOMAIN", async () => {
  const { own, theirs, rounds, found } = pair();
  for (const tree of [own, theirs]) tree.set(`*.${zone}`, from("eu"));
  own.set(app, from("eu"));
  await rounds(5);
  assert.deepEqual(found(), ["GslbMissing us - 1"]);
});

test("a cause is updated although no digest changes", async () => {
  const { own, theirs, rounds, found } = pair();
  own.set(app, from("eu"));
  theirs.set(app, from("us", { policy: "q" }));
  await rounds(5);
  theirs.set(app, from("us", { unreachable: ["eu"] }));
  await rounds(1);
  assert.deepEqual(found(), ["PeersDiffer us eu 1"]);
});

test("changes that every round catches in transit are not reported", async () => {
  const { own, theirs, hosts, rounds, found } = pair(20);
  for (const [round, host] of hosts.entries()) {
    own.set(host, from("us"));
    own.set(app, from(round % 2 === 0 ? "eu" : "us"));
    theirs.set(app, from(round % 2 === 0 ? "us" : "eu"));
    await rounds(1);
    theirs.set(host, from("us"));
    assert.deepEqual(found(), []);
  }
});

test("a difference outlasts two lost queries, but not an unreachable peer", async () => {
  const { own, servers, rounds, found } = pair();
  own.set(app, from("eu"));
  await rounds(5);
  servers.delete("us");
  await rounds(2);
  assert.equal(found().length, 1);
  await rounds(1);
  assert.deepEqual(found(), []);
});

test("a peer without digests is queried every 30 s, and never reported", async () => {
  const { servers, rounds, found } = pair(5);
  servers.set("us", "none");
  assert.deepEqual([(await rounds(14)).join(""), found()], ["11100000000010", []]);
});

const identities: readonly (readonly [
  string,
  Readonly<Record<string, readonly [string, string]>>,
  string?,
])[] = [
  ["a peer has this cluster's geo tag", { us: ["eu", "2"] }, "DuplicateGeoTag eu us 0"],
  ["two peers have one geo tag", { us: ["us", "2"], za: ["us", "3"] }, "DuplicateGeoTag us za 0"],
  ["this cluster's glue leads to another with its geo tag", { eu: ["eu", "9"] }, "DuplicateGeoTag eu - 0"],
  ["this cluster's glue leads to itself", { eu: ["eu", "1"] }],
  ["a peer's address leads to this cluster", { us: ["eu", "1"] }, "WrongGeoTag eu us 0"],
  ["a peer's address leads to another peer", { us: ["us", "2"], za: ["us", "2"] }, "WrongGeoTag us za 0"],
];
for (const [title, at, expected] of identities)
  test(`identity: ${title}`, async () => {
    const { servers, rounds, found } = pair();
    for (const [address, [geoTag, id]] of Object.entries(at)) servers.set(address, { geoTag, id });
    await rounds(4, ["us", "za"]);
    assert.deepEqual(found(), []);
    await rounds(1, ["us", "za"]);
    assert.deepEqual(found(), expected === undefined ? [] : [expected]);
  });

test("unrelated and malformed records are ignored", () => {
  assert.equal(parseDigestNode(['"v=spf1 -all"', '"v=2" "digest=1"']), undefined);
  const node = parseDigestNode([
    '"v=1" "digest=1" "cluster=%1b" "id=1" "new=x"',
    '"from=%zz" "from=eu" "host=a"',
  ]);
  assert.deepEqual([node?.identity, node?.answers.get("a")?.from], [undefined, ["eu"]]);
});

test("a peer's hosts are compared only as far as they fit the zone's share of the memory", async () => {
  const { own, theirs, rounds, found } = pair(0, 40);
  const hosts = Array.from({ length: 3_000 }, (_, index) => `app-${index}.${zone}`);
  for (const host of hosts) theirs.set(host, from("us"));
  assert.equal((await rounds(22)).at(-1), 3);
  assert.match(found().join(), /^NXDomain eu - [34]\d\d$/);
  for (const host of hosts.slice(1)) theirs.set(host, undefined);
  await rounds(7);
  assert.deepEqual(found(), ["NXDomain eu - 1"]);
  own.set(hosts[0]!, from("us"));
  await rounds(1);
  assert.deepEqual(found(), []);
});

test("repeated geo tags in a peer's answers do not make separate differences", async () => {
  const { theirs, hosts, rounds, found } = pair(5);
  hosts.forEach((host, index) => theirs.set(host, from("us", { drained: Array(index + 1).fill("eu") })));
  await rounds(5);
  assert.deepEqual(found(), ["DrainsDiffer eu eu 5"]);
});

test("a comparison that has no room left does not keep reporting hosts that the peer has gained", async () => {
  const { theirs, hosts, rounds, found } = pair(20, 100);
  for (const host of hosts) theirs.set(host, undefined);
  await rounds(5);
  assert.deepEqual(found(), ["NXDomain us - 20"]);
  for (let index = 0; index < 3_000; index++) theirs.set(`app-${index}.${zone}`, from("eu"));
  await rounds(8);
  assert.match(found().join(), /^NXDomain eu - \d+$/);
});
