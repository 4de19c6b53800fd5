import assert from "node:assert/strict";
import { test } from "node:test";
import type { DnsQueryOptions, Verdict } from "@meridian/dns";
import { silentLogger } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { AddressLimit } from "../../resources/address-limit.ts";
import { TaskScope } from "../../tasks/task-scope.ts";
import { AddressCache } from "./address-cache.ts";
import type { AddressLookupState } from "./exposed-addresses.ts";

/** Answers by family. Queries for an absent family fail. A plain list means IPv4 addresses and no IPv6 ones. */
type Known = readonly string[] | Families;

interface Families {
  readonly A?: readonly string[];
  readonly AAAA?: readonly string[];
}

const server = { address: "10.0.0.53", port: 53 };

function open(addressesMax = Infinity): {
  readonly simulation: Simulation;
  readonly cache: AddressCache;
  readonly changed: string[];
  readonly answers: Map<string, Known>;
  readonly asked: string[];
} {
  const simulation = new Simulation({ seed: 1 });
  const answers = new Map<string, Known>();
  const asked: string[] = [];
  const changed: string[] = [];
  const query = async ({ name, type }: DnsQueryOptions): Promise<Verdict> => {
    asked.push(`${name} ${type}`);
    const known = answers.get(name);
    const families: Families = Array.isArray(known) ? { A: known, AAAA: [] } : ((known as Families) ?? {});
    const found = type === "A" ? families.A : families.AAAA;
    if (found === undefined) return { state: "unreachable", reason: "silence" };
    const records = found.map((data: string) => ({ name, type, ttl: 20, data }));
    return {
      state: "answered",
      outcome: records.length > 0 ? "data" : "nodata",
      authoritative: false,
      records,
      authority: [],
      additional: [],
      server,
    };
  };
  const { runtime } = simulation.node({ name: "eu", addresses: [] });
  const cache = new AddressCache(runtime, {
    limit: new AddressLimit(runtime, { source: "names", cacheBytes: () => 256 * addressesMax }),
    dnsClient: { query },
    servers: () => [server],
    deadlineMs: 2000,
    periodMs: 30_000,
    tasks: new TaskScope(silentLogger),
  });
  cache.on("change", (key) => changed.push(key));
  return { simulation, cache, changed, answers, asked };
}

const read = (cache: AddressCache, key: string, name: string): AddressLookupState =>
  cache.reading(key, (lookUp) => lookUp(name));

test("a name is resolved in the background, subscribers are notified, and the last good answer is kept", async () => {
  const { simulation, cache, changed, answers } = open();
  answers.set("lb.test", ["192.0.2.2", "192.0.2.1"]);
  assert.deepEqual(read(cache, "demo/app", "LB.test."), { state: "pending" });
  await simulation.run({ untilMs: 10 });
  assert.deepEqual(changed, ["demo/app"]);
  const known: AddressLookupState = { state: "known", targets: { A: ["192.0.2.1", "192.0.2.2"], AAAA: [] } };
  assert.deepEqual(read(cache, "demo/app", "lb.test"), known);
  answers.delete("lb.test");
  await simulation.run({ untilMs: 100_000 });
  assert.deepEqual([read(cache, "demo/app", "lb.test"), changed.length], [known, 1]);
  answers.set("lb.test", ["192.0.2.9"]);
  await simulation.run({ untilMs: 131_000 });
  assert.equal(changed.length, 2);
});

test("a name that never resolved is reported as failed, with the reason", async () => {
  const { simulation, cache } = open();
  read(cache, "demo/app", "lb.test");
  await simulation.run({ untilMs: 10 });
  assert.deepEqual(read(cache, "demo/app", "lb.test"), { state: "failed", verdict: "silence" });
});

test("a name without subscribers is no longer queried", async () => {
  const { simulation, cache, asked } = open();
  read(cache, "demo/app", "lb.test");
  read(cache, "demo/app", "other.test");
  await simulation.run({ untilMs: 100_000 });
  asked.length = 0;
  await simulation.run({ untilMs: 200_000 });
  assert.deepEqual(new Set(asked), new Set(["other.test A", "other.test AAAA"]));
  cache.forget("demo/app");
  await simulation.run({ untilMs: 300_000 });
  asked.length = 0;
  await simulation.run({ untilMs: 400_000 });
  assert.deepEqual(asked, []);
});

test("a name is resolved again when its TTL ends, and a change is emitted immediately", async () => {
  const { simulation, cache, changed, answers, asked } = open();
  answers.set("lb.test", ["192.0.2.1"]);
  read(cache, "demo/app", "lb.test");
  await simulation.run({ untilMs: 19_000 });
  assert.equal(asked.length, 2);
  answers.set("lb.test", { A: ["192.0.2.9"], AAAA: ["2001:db8::9"] });
  await simulation.run({ untilMs: 20_500 });
  assert.deepEqual(read(cache, "demo/app", "lb.test"), {
    state: "known",
    targets: { A: ["192.0.2.9"], AAAA: ["2001:db8::9"] },
  });
  assert.equal(changed.length, 2);
});

test("a family whose lookup fails keeps its last good answer while the other is updated", async () => {
  const { simulation, cache, answers } = open();
  answers.set("lb.test", { A: ["192.0.2.1"], AAAA: ["2001:db8::1"] });
  read(cache, "demo/app", "lb.test");
  await simulation.run({ untilMs: 10 });
  answers.set("lb.test", { A: ["192.0.2.9"] });
  await simulation.run({ untilMs: 21_000 });
  const targets = (): unknown =>
    (read(cache, "demo/app", "lb.test") as { readonly targets?: unknown }).targets;
  assert.deepEqual(targets(), { A: ["192.0.2.9"], AAAA: ["2001:db8::1"] });
  answers.set("lb.test", { AAAA: ["2001:db8::2"] });
  await simulation.run({ untilMs: 27_000 });
  assert.deepEqual(targets(), { A: ["192.0.2.9"], AAAA: ["2001:db8::2"] });
});

test("a failed lookup is retried before the period ends", async () => {
  const { simulation, cache, answers } = open();
  read(cache, "demo/app", "lb.test");
  await simulation.run({ untilMs: 100 });
  answers.set("lb.test", ["192.0.2.1"]);
  await simulation.run({ untilMs: 6000 });
  assert.equal(read(cache, "demo/app", "lb.test").state, "known");
});

test("a failed family is unknown, not empty: the lookup is partial if the other family has addresses, and fails otherwise", async () => {
  const { simulation, cache, answers } = open();
  const asked = async (known: Known | undefined, untilMs: number): Promise<AddressLookupState> => {
    if (known === undefined) answers.delete("lb.test");
    else answers.set("lb.test", known);
    await simulation.run({ untilMs });
    return read(cache, "demo/app", "lb.test");
  };
  read(cache, "demo/app", "lb.test");
  const failed: AddressLookupState = { state: "failed", verdict: "silence" };
  assert.deepEqual(await asked({ A: [] }, 4000), failed);
  assert.deepEqual(await asked({ AAAA: ["2001:db8::1"] }, 9000), failed, "IPv4 counts");
  const half: AddressLookupState = {
    state: "known",
    targets: { A: ["192.0.2.1"], AAAA: [] },
    unknownFamily: "AAAA",
  };
  assert.deepEqual(await asked({ A: ["192.0.2.1"] }, 14_000), half);
  assert.deepEqual(await asked(undefined, 19_000), half, "what is known of one stands, and no more is known");
  const whole: AddressLookupState = { state: "known", targets: { A: ["192.0.2.1"], AAAA: ["2001:db8::1"] } };
  assert.deepEqual(await asked({ A: ["192.0.2.1"], AAAA: ["2001:db8::1"] }, 24_000), whole);
  const withoutA: AddressLookupState = { state: "known", targets: { A: [], AAAA: ["2001:db8::1"] } };
  assert.deepEqual(await asked({ A: [] }, 45_000), withoutA);
});

test("one namespace's names do not delay another's, and unused ones leave the queue", async () => {
  const { simulation, cache, asked } = open();
  cache.reading("tenant/app", (lookUp) =>
    Array.from({ length: 100 }, (_, index) => lookUp(`n${index}.test`)),
  );
  assert.equal(asked.length, 2 * 64);
  read(cache, "demo/app", "n99.test");
  assert.equal(asked.at(-1), "n99.test AAAA");
  cache.forget("tenant/app");
  await simulation.run({ untilMs: 10 });
  assert.equal(asked.length, 2 * 65);
});

test("only the newest 1,000 names without subscribers stay cached", async () => {
  const { simulation, cache } = open();
  for (let index = 0; index < 1_100; index++) {
    read(cache, "demo/app", `lb${index}.test`);
    if (index === 1) read(cache, "demo/other", "lb0.test");
    await simulation.run({ untilMs: index + 1 });
  }
  assert.deepEqual(
    [0, 98, 99].map((index) => read(cache, `demo/${index}`, `lb${index}.test`).state),
    ["failed", "pending", "failed"],
  );
});

test("the largest names lose addresses while their subscribers' copies exceed the limit", async () => {
  const { simulation, cache, answers, changed } = open(250);
  for (const size of [10, 100])
    answers.set(
      `lb${size}.example.net`,
      Array.from({ length: size }, (_, index) => `192.0.2.${index}`),
    );
  const read = (key: string, size: number) => {
    const found = cache.reading(key, (lookUp) => lookUp(`lb${size}.example.net`));
    return found.state === "known" && [found.targets.A.length, found.isTruncated === true];
  };
  const readBoth = () => [read("a/small", 10), read("b/large", 100)];
  readBoth();
  await simulation.run({ untilMs: 1_000 });
  const whole = [
    [10, false],
    [100, false],
  ];
  assert.deepEqual(readBoth(), whole);
  changed.length = 0;
  read("b/other", 100);
  assert.deepEqual(
    [readBoth(), changed],
    [
      [
        [10, false],
        [64, true],
      ],
      ["b/large", "b/other"],
    ],
  );
  cache.forget("b/other");
  await simulation.run({ untilMs: 60_000 });
  assert.deepEqual(read("b/large", 100), [64, true], "the limit rises only after a minute");
  await simulation.run({ untilMs: 120_000 });
  assert.deepEqual(readBoth(), whole);
});

test("large answers slow the lookups of their own namespace only", async () => {
  const { simulation, cache, answers, changed } = open();
  const large = Array.from({ length: 1_016 }, (_, index) => `10.0.${index >> 8}.${index & 255}`);
  for (let index = 0; index < 200; index++)
    for (const [namespace, addresses] of [
      ["large", large],
      ["small", ["192.0.2.1"]],
    ] as const) {
      answers.set(`${namespace}${index}.example.net`, addresses);
      cache.reading(`${namespace}/app${index}`, (lookUp) => lookUp(`${namespace}${index}.example.net`));
    }
  await simulation.run({ untilMs: 1_010 });
  const resolved = (namespace: string) => changed.filter((key) => key.startsWith(namespace)).length;
  assert.deepEqual([resolved("large"), resolved("small")], [64 + 50, 200]);
});
