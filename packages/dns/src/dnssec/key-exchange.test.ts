import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "@meridian/runtime";
import type { DnsQueryOptions } from "../client/query.ts";
import type { Verdict } from "../client/verdict.ts";
import { rdataFromText } from "../message/rdata.ts";
import { typeDnskey } from "../message/type-numbers.ts";
import type { Authority } from "../server/authority.ts";
import { authorityOf } from "../testdata/case-zone.ts";
import { askSigned, ManualClock, testKey } from "../testdata/signed-zone.ts";
import { AnswerSigner } from "./answer-signer.ts";
import { KeyExchange } from "./key-exchange.ts";
import { introduceKey } from "./key-rollover.ts";
import { dnskeyOf, keyState, keyTagOf, type SigningKey, type SigningKeys } from "./signing-key.ts";
import { ZoneKeys } from "./zone-keys.ts";

const zoneText = "$ORIGIN p.test.\n$TTL 30\n@ SOA ns h 1 2 3 4 5\n@ NS ns\nwww A 192.0.2.53\n";
const ownKeysLabel = "_own-dnskey";
const delays = { dnskeyTtl: 60, recordTtlMax: 30, dsTtl: 150, propagation: 25 };
const roundSeconds = 10;
const tag = (key: SigningKey): number => keyTagOf(dnskeyOf(key));

interface Cluster {
  readonly address: string;
  readonly authority: Authority;
  readonly zoneKeys: ZoneKeys;
  readonly exchange: KeyExchange;
  readonly stored: SigningKeys[];
}

/** Clusters that serve one zone, a parent that follows their CDS records, and a shared clock. */
class Fleet {
  readonly clock = new ManualClock();
  readonly clusters: Cluster[] = [];
  readonly unreachable = new Set<string>();
  /** Clusters that are not in the delegation, so resolvers do not query them. */
  readonly absent = new Set<Cluster>();
  /** The tags of the parent's DS records. */
  ds: readonly number[] = [];

  add(own: readonly SigningKey[], foreign: SigningKeys["foreign"]): Cluster {
    const address = `192.0.2.${this.clusters.length + 1}`;
    const { clock } = this;
    const authority = authorityOf([zoneText], { clock });
    const context = { clock, log: silentLogger, answers: new AnswerSigner({ clock }) };
    const options = { keys: { own, foreign }, keyTtl: delays.dnskeyTtl, ownKeysLabel };
    const zoneKeys = new ZoneKeys(authority.zone("p.test")!, options, context);
    const stored: SigningKeys[] = [];
    const question = (to: string) => ({ servers: [{ address: to, port: 53 }], deadlineMs: 1_000 });
    const exchange = new KeyExchange({
      clock,
      client: { query: (asked) => Promise.resolve(this.answer(asked)) },
      zoneKeys,
      ownKeysLabel,
      peers: () =>
        new Map(
          this.clusters
            .filter((one) => one.address !== address)
            .map((one) => [one.address, question(one.address)]),
        ),
      parent: () => question("parent"),
      delays,
      persist: (keys) => Promise.resolve(void stored.push(keys)),
    });
    const cluster = { address, authority, zoneKeys, exchange, stored };
    this.clusters.push(cluster);
    return cluster;
  }

  answer({ name, type, servers }: DnsQueryOptions): Verdict {
    const [server] = servers;
    if (this.unreachable.has(server!.address)) return { state: "unreachable", reason: "query timed out" };
    const answered = {
      state: "answered",
      authoritative: true,
      authority: [],
      additional: [],
      server: server!,
    } as const;
    if (server!.address === "parent") {
      const keys = this.clusters
        .flatMap(({ zoneKeys }) => zoneKeys.keys.own)
        .filter((key) => this.ds.includes(tag(key)));
      const all = keys.flatMap((key) =>
        this.cdsOf(this.clusters[0]!).filter((text) => text.startsWith(`${tag(key)} `)),
      );
      return {
        ...answered,
        outcome: "data",
        records: all.map((data) => ({ name, type, ttl: delays.dsTtl, data })),
      };
    }
    const cluster = this.clusters.find(({ address }) => address === server!.address)!;
    const { answers } = askSigned(cluster.authority, [name, type]);
    const records = answers.filter((record) => record.type === type);
    return { ...answered, outcome: records.length > 0 ? "data" : "nodata", records };
  }

  cdsOf({ authority }: Cluster): readonly string[] {
    return askSigned(authority, ["p.test", "CDS"])
      .answers.filter(({ type }) => type === "CDS")
      .map(({ data }) => data);
  }

  async round(): Promise<void> {
    for (const cluster of this.clusters) {
      const { active } = await cluster.exchange.round();
      if (active) this.absent.delete(cluster);
    }
    // A parent accepts CDS records only if all servers agree (RFC 7344 §6.2).
    const [first, ...others] = this.clusters.map((cluster) => this.cdsOf(cluster).join());
    if (others.every((one) => one === first))
      this.ds = this.cdsOf(this.clusters[0]!).map((text) => Number(text.split(" ")[0]));
  }
}

const signersOf = ({ authority }: Cluster, type: string): readonly number[] =>
  askSigned(authority, [type === "A" ? "www.p.test" : "p.test", type])
    .answers.filter((record) => record.type === "RRSIG")
    .map(({ data }) => Number(data.split(" ")[6]));
const publishedBy = ({ authority }: Cluster): readonly number[] =>
  askSigned(authority, ["p.test", "DNSKEY"])
    .answers.filter(({ type }) => type === "DNSKEY")
    .map(({ data }) => keyTagOf(rdataFromText(typeDnskey, data)));

/** Models resolver caches, which may hold any response that is still within its TTL. */
class Caches {
  readonly #seen: {
    readonly at: number;
    readonly kind: "keys" | "data" | "ds";
    readonly tags: readonly number[];
    readonly by: readonly number[];
  }[] = [];

  /** Asserts that every combination of cached RRsets validates. */
  check(fleet: Fleet): void {
    const now = fleet.clock.now() / 1000;
    for (const cluster of fleet.clusters) {
      if (fleet.absent.has(cluster)) continue;
      this.#seen.push({
        at: now,
        kind: "keys",
        tags: publishedBy(cluster),
        by: signersOf(cluster, "DNSKEY"),
      });
      this.#seen.push({ at: now, kind: "data", tags: signersOf(cluster, "A"), by: [] });
    }
    this.#seen.push({ at: now, kind: "ds", tags: fleet.ds, by: [] });
    const fresh = (kind: "keys" | "data" | "ds", ttl: number) =>
      this.#seen.filter((one) => one.kind === kind && one.at > now - ttl);
    for (const keys of fresh("keys", delays.dnskeyTtl)) {
      for (const data of fresh("data", delays.recordTtlMax))
        assert.ok(
          data.tags.some((one) => keys.tags.includes(one)),
          `at ${now}: data signed by ${data.tags.join()}, keys known ${keys.tags.join()}`,
        );
      for (const ds of fresh("ds", delays.dsTtl))
        assert.ok(
          keys.by.some((one) => ds.tags.includes(one)),
          `at ${now}: keys signed by ${keys.by.join()}, DS known ${ds.tags.join()}`,
        );
    }
  }
}

function fleetOfThree(): Fleet {
  const fleet = new Fleet();
  const own = [[testKey(1, true)], [testKey(2, true), testKey(3, false)], [testKey(4, true)]];
  for (const keys of own) {
    const foreign = own.filter((others) => others !== keys).flat();
    fleet.add(
      keys,
      foreign.map((key) => ({ dnskey: dnskeyOf(key), wantsDs: key.secureEntryPoint })),
    );
  }
  return fleet;
}

for (const [what, index, fresh] of [
  ["CSK", 0, testKey(11, true)],
  ["ZSK", 1, testKey(12, false)],
  ["KSK", 1, testKey(13, true)],
] as const) {
  test(`every combination of cached RRsets validates during a ${what} rollover`, async () => {
    const fleet = fleetOfThree();
    const caches = new Caches();
    const cluster = fleet.clusters[index]!;
    const { zoneKeys } = cluster;
    const old = zoneKeys.keys.own.find((key) => key.secureEntryPoint === fresh.secureEntryPoint)!;
    for (let seconds = 0; seconds < 600; seconds += 5) {
      if (seconds % roundSeconds === 0) await fleet.round();
      if (seconds === 100) zoneKeys.set(introduceKey(zoneKeys.keys, fresh, fleet.clock.now() / 1000));
      caches.check(fleet);
      fleet.clock.advance(5);
    }
    assert.deepEqual(zoneKeys.keys.own.map(tag).includes(tag(old)), false, "the old key is gone");
    for (const one of fleet.clusters)
      assert.ok(!publishedBy(one).includes(tag(old)) && publishedBy(one).includes(tag(fresh)));
    assert.equal(
      keyState(
        zoneKeys.keys.own.find((key) => tag(key) === tag(fresh))!,
        fleet.clock.now() / 1000,
      ),
      "active",
    );
    assert.equal(fleet.ds.length, 3);
    assert.deepEqual(cluster.stored.at(-1), zoneKeys.keys);
  });
}

test("a joining cluster becomes active only after its keys have propagated", async () => {
  const fleet = fleetOfThree();
  const caches = new Caches();
  let joined: Cluster | undefined;
  for (let seconds = 0; seconds < 600; seconds += 5) {
    if (seconds === 100) {
      const waiting = [testKey(21, true), testKey(22, false)].map((key) => ({
        ...key,
        times: { publish: 0 },
      }));
      joined = fleet.add(
        waiting,
        fleet.clusters
          .flatMap(({ zoneKeys }) => zoneKeys.keys.own)
          .map((key) => ({ dnskey: dnskeyOf(key), wantsDs: key.secureEntryPoint })),
      );
      fleet.absent.add(joined);
    }
    if (seconds % roundSeconds === 0) await fleet.round();
    caches.check(fleet);
    fleet.clock.advance(5);
  }
  assert.equal(fleet.absent.size, 0);
  assert.equal(fleet.ds.length, 4);
  assert.deepEqual(signersOf(joined!, "A"), [tag(testKey(22, false))]);
});

test("the cache model detects a key that is replaced without a rollover", async () => {
  for (const own of [[testKey(1, true), testKey(11, true)], [testKey(11, true)]]) {
    const fleet = fleetOfThree();
    const caches = new Caches();
    await fleet.round();
    caches.check(fleet);
    const { zoneKeys } = fleet.clusters[0]!;
    zoneKeys.set({ ...zoneKeys.keys, own: own.slice(-1) });
    await fleet.round();
    fleet.clock.advance(5);
    assert.throws(() => caches.check(fleet), /signed by/);
  }
});

test("a key is not activated while a peer is unreachable or does not publish it", async () => {
  const fleet = fleetOfThree();
  const { zoneKeys } = fleet.clusters[0]!;
  await fleet.round();
  const fresh = testKey(11, true);
  zoneKeys.set(introduceKey(zoneKeys.keys, fresh, fleet.clock.now() / 1000));
  fleet.unreachable.add("192.0.2.1").add("192.0.2.3");
  for (let index = 0; index < 20; index++) {
    await fleet.round();
    fleet.clock.advance(60);
  }
  assert.equal(keyState(zoneKeys.keys.own.at(-1)!, fleet.clock.now() / 1000), "published");
  fleet.unreachable.clear();
  for (let index = 0; index < 20; index++) {
    await fleet.round();
    fleet.clock.advance(60);
  }
  assert.equal(keyState(zoneKeys.keys.own.at(-1)!, fleet.clock.now() / 1000), "active");
});

test("an unreachable peer's keys are kept, even across a restart, until the peer is removed", async () => {
  const fleet = fleetOfThree();
  await fleet.round();
  fleet.unreachable.add("192.0.2.3");
  const { exchange, zoneKeys } = fleet.clusters[0]!;
  const { unknown, active } = await exchange.round();
  assert.ok(active);
  assert.deepEqual([...unknown], [["192.0.2.3", "_own-dnskey.p.test DNSKEY: query timed out"]]);
  const tags = (keys: SigningKeys): number[] =>
    keys.foreign.map(({ dnskey }) => keyTagOf(dnskey)).toSorted((a, b) => a - b);
  const all = [2, 3, 4].map((number) => tag(testKey(number, number !== 3))).toSorted((a, b) => a - b);
  assert.deepEqual(tags(zoneKeys.keys), all);
  const [first, ...rest] = fleet.clusters.splice(0);
  const restarted = fleet.add(first!.zoneKeys.keys.own, first!.zoneKeys.keys.foreign);
  fleet.clusters.push(...rest);
  await restarted.exchange.round();
  assert.deepEqual(tags(restarted.zoneKeys.keys), all);
  fleet.clusters.splice(2, 1);
  await restarted.exchange.round();
  assert.deepEqual(
    tags(restarted.zoneKeys.keys),
    all.filter((one) => one !== tag(testKey(4, true))),
  );
});

test("a zone's last key is kept after it expires, and an empty key set is rejected", async () => {
  const fleet = fleetOfThree();
  const { zoneKeys, exchange } = fleet.clusters[0]!;
  const lapsed = { ...testKey(1, true), times: { publish: 0, activate: 0, retire: 10, remove: 20 } };
  zoneKeys.set({ ...zoneKeys.keys, own: [lapsed] });
  await exchange.round();
  assert.deepEqual(zoneKeys.keys.own, [lapsed]);
  assert.throws(() => zoneKeys.set({ own: [], foreign: [] }), { code: "BadKey" });
});

test("keys are not used if persisting them fails", async () => {
  const fleet = fleetOfThree();
  const { zoneKeys, ...cluster } = fleet.clusters[0]!;
  const before = zoneKeys.keys;
  const exchange = new KeyExchange({
    clock: fleet.clock,
    client: { query: (asked) => Promise.resolve(fleet.answer(asked)) },
    zoneKeys,
    ownKeysLabel,
    peers: () => new Map([["only", { servers: [{ address: "192.0.2.2", port: 53 }], deadlineMs: 1_000 }]]),
    parent: () => ({ servers: [], deadlineMs: 1_000 }),
    delays,
    persist: () => Promise.reject(new Error("the Secret is gone")),
  });
  await assert.rejects(() => exchange.round(), /the Secret is gone/);
  assert.equal(zoneKeys.keys, before);
  assert.equal(cluster.stored.length, 0);
});
