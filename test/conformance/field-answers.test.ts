import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Edns, Message } from "@meridian/dns";
import { configMapType } from "@meridian/kube";
import {
  ask as askAt,
  plainEdns,
  reply,
  answerText as answerTextAt,
  type QueryOptions,
} from "./cluster-queries.ts";
import { ClusterFixture, zone } from "./cluster-fixture.ts";

// Regression tests for problems that users of other DNS servers reported, sent as raw messages to a complete cluster.

const negativeTtl = 30;
const address = "192.0.2.1";
const hostOf = (name: string): string => `${name}.${zone}`;

let fixture: ClusterFixture;

before(async () => {
  fixture = await ClusterFixture.open();
  for (const [name, host] of [
    ["app", hostOf("app")],
    ["deep", hostOf("a.b")],
    ["wild", hostOf("*.wild")],
    ["near", hostOf("near")],
  ] as const) {
    await fixture.serve(name);
    await fixture.ingress(name, { [host]: name });
    const strategy = { type: name === "near" ? "geoip" : "roundRobin" };
    await fixture.gslb(
      name,
      { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name },
      { spec: { strategy } },
    );
  }
  const data = { "geo.yaml": "networks: { 192.0.2.0/24: eu, 10.0.0.0/8: eu, 10.1.0.0/16: us }" };
  await fixture.create(configMapType, "meridian-geo-map", { namespace: "k8gb", data });
  await fixture.settle(60_000);
});
after(() => fixture.close());

const answerText = (name: string, type = "A"): string => answerTextAt(fixture, name, type);
const ask = (name: string, options: QueryOptions = {}): Message => askAt(fixture, name, options);

const nodata = `NOERROR SOA of ${zone} for ${negativeTtl}`;
const nxdomain = `NXDOMAIN SOA of ${zone} for ${negativeTtl}`;

test("a missing type returns NODATA with the SOA for negative caching", () => {
  for (const type of ["AAAA", "TXT", "MX", "HTTPS"])
    assert.equal(answerText(hostOf("app"), type), nodata, type);
  assert.equal(answerText(hostOf("app")), `NOERROR ${address}`);
});

test("an empty non-terminal returns NODATA, and only a name with nothing at or below it returns NXDOMAIN", async () => {
  assert.equal(answerText(hostOf("b")), nodata, "an empty non-terminal");
  assert.equal(answerText(hostOf("a.b")), `NOERROR ${address}`);
  assert.equal(answerText(hostOf("c.b")), nxdomain);
  for (const name of ["app", "deep"]) await fixture.setReady(name, false);
  await fixture.settle();
  for (const name of ["app", "a.b", "b"])
    for (const type of ["A", "AAAA", "TXT"])
      assert.equal(answerText(hostOf(name), type), nodata, `${type} of ${name}`);
  assert.equal(answerText(hostOf("x.app")), nxdomain);
  for (const name of ["app", "deep"]) await fixture.setReady(name, true);
  await fixture.settle();
  assert.equal(answerText(hostOf("app")), `NOERROR ${address}`);
});

test("out-of-zone queries are refused for every type and transport, even before any zone is served", async () => {
  const foreign = [
    "registry.example.org",
    "example.com",
    "com",
    "kubernetes.default.svc.cluster.local",
    `not${zone}`,
  ];
  const refused = (): void => {
    for (const name of foreign)
      for (const type of ["A", "AAAA", "NS", "SOA", "ANY"])
        // Use TCP, because error responses over UDP are rate limited.
        assert.deepEqual([name, type, ask(name, { type, transport: "tcp" }).rcode], [name, type, 5]);
    assert.equal(ask(foreign[0]!).rcode, 5, "over UDP");
  };
  refused();
  await fixture.restart();
  refused();
  await fixture.settle(20_000);
});

test("an answer carries its ECS scope, which covers all clients if the answer does not depend on the client", () => {
  const scopeOf = (
    name: string,
    [network, bits]: readonly [string, number],
  ): readonly [number, number | undefined] => {
    const octets = network
      .split(".")
      .map(Number)
      .slice(0, Math.ceil(bits / 8));
    const options = [{ code: 8, octets: Uint8Array.of(0, 1, bits, 0, ...octets) }];
    const { rcode, edns } = ask(name, { edns: { ...plainEdns, options } });
    return [rcode, edns?.options.find(({ code }) => code === 8)?.octets[3]];
  };
  assert.deepEqual(scopeOf(hostOf("near"), ["10.1.2.0", 24]), [0, 16]);
  assert.deepEqual(scopeOf(hostOf("near"), ["192.0.2.0", 24]), [0, 24]);
  assert.deepEqual(scopeOf(hostOf("app"), ["10.1.2.0", 24]), [0, 0]);
  assert.deepEqual(scopeOf(hostOf("nobody"), ["10.1.2.0", 24]), [3, 0]);
  assert.deepEqual(scopeOf(zone, ["10.1.2.0", 24]), [0, 0]);
  assert.equal(
    ask(hostOf("near"), { edns: plainEdns }).edns?.options.some(({ code }) => code === 8),
    false,
    "a query without the option gets none back",
  );
});

test("a flood from one spoofed network is rate limited, including wildcard and ANY queries, but TCP and cookies are exempt", () => {
  const count = 10_000;
  const { rateLimit } = fixture.cluster.authority;
  const flood = (nameOf: (index: number) => string, options: QueryOptions = {}): number[] => {
    let [whole, slipped, silent] = [0, 0, 0];
    for (let index = 0; index < count; index += 1) {
      const octets = reply(fixture, nameOf(index), {
        ...options,
        from: options.from ?? `198.51.100.${index % 256}`,
      });
      if (octets === undefined) silent += 1;
      else if ((octets[2]! & 2) === 0) whole += 1;
      else slipped += 1;
    }
    return [whole, slipped, silent];
  };
  const before = rateLimit!.counters;
  // One second's quota is answered. Every second remaining query gets a truncated response.
  const limited = [1_000, 4_500, 4_500];
  assert.deepEqual(
    flood((index) => hostOf(`r${index}.wild`)),
    limited,
  );
  assert.deepEqual(
    flood(() => hostOf("app"), { type: "ANY", edns: plainEdns }),
    limited,
  );
  assert.deepEqual(
    flood((index) => hostOf(`nobody${index}`)),
    limited,
  );
  const after = rateLimit!.counters;
  const total = (numbers: readonly number[]): number => numbers.reduce((sum, each) => sum + each, 0);
  assert.equal(total(after.slipped) - total(before.slipped), 13_500);
  assert.equal(total(after.dropped) - total(before.dropped), 13_500);
  assert.deepEqual(
    flood((index) => hostOf(`r${index}.wild`), { transport: "tcp" }),
    [count, 0, 0],
  );
  const from = "198.51.100.7";
  const cookieOf = (octets: Uint8Array): Edns => ({ ...plainEdns, options: [{ code: 10, octets }] });
  const first = ask(hostOf("nobody"), { from, transport: "tcp", edns: cookieOf(new Uint8Array(8).fill(1)) });
  const cookie = first.edns!.options.find(({ code }) => code === 10)!.octets;
  assert.deepEqual(
    flood((index) => hostOf(`r${index}.wild`), { from, edns: cookieOf(cookie) }),
    [count, 0, 0],
  );
});
