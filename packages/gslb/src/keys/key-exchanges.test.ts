import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AnswerSigner,
  dnskeyOf,
  dsToText,
  generateKey,
  keyState,
  parseTsigKeyFile,
  Zone,
  type DnsQueryOptions,
  type SigningKey,
  type Verdict,
} from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { Simulation, type SimNode } from "@meridian/runtime/sim";
import { FakeObjects } from "../testdata/fake-objects.ts";
import { KeyExchanges } from "./key-exchanges.ts";
import { KnownKeysStore } from "./known-keys-store.ts";
import { SignedZones } from "./signed-zones.ts";

const origin = "cloud.example.com";
const periodMs = 600_000;
const hourMs = 3_600_000;
const tsig = parseTsigKeyFile(
  'key "meridian-peers" { algorithm hmac-sha256; secret "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE="; };',
);

/** One cluster's key handling, with an API server that survives restarts and with fake peers. */
class Harness {
  readonly simulation = new Simulation({ seed: 1 });
  readonly node: SimNode = this.simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  readonly objects = new FakeObjects();
  readonly asked: DnsQueryOptions[] = [];
  /** The endpoints of each peer: `peerServers` below, or none. */
  servers: ReadonlyMap<string, readonly Endpoint[]> = new Map();
  /** The key of the peer at each address. A peer without one is unreachable. */
  readonly peerKeys = new Map<string, SigningKey>();
  ds: readonly string[] = [];
  signed!: SignedZones;
  exchanges!: KeyExchanges;
  #stop = new AbortController();

  key(times: SigningKey["times"] = { publish: 0, activate: 0 }): SigningKey {
    return generateKey(this.node.runtime.random, { secureEntryPoint: true, times });
  }

  /** Restarts the operator with these keys in its Secrets. */
  async restart(own: readonly SigningKey[], keys = tsig): Promise<void> {
    this.#stop.abort();
    this.#stop = new AbortController();
    const { signal } = this.#stop;
    const { runtime } = this.node;
    const keyStore = new KnownKeysStore(runtime.log, { client: this.objects.client, namespace: "k8gb" });
    await keyStore.load(signal);
    this.signed = new SignedZones(runtime, { answers: new AnswerSigner(runtime), keyStore });
    this.exchanges = new KeyExchanges(runtime, {
      dnsClient: { query: (question) => Promise.resolve(this.#answer(question)) },
      signed: this.signed,
      keyStore,
      peers: () => this.servers,
      edgeServers: () => [{ address: "10.0.0.53", port: 53 }],
      deadlineMs: 1_000,
      periodMs,
    });
    this.exchanges.setKeys(keys);
    this.signed.setKeys(new Map([[origin, own]]));
    this.signed.addZone(emptyZone());
    void this.exchanges.run(signal);
    await this.pass(1_000);
  }

  async pass(ms: number): Promise<void> {
    await this.simulation.run({ untilMs: this.simulation.nowMs + ms });
  }

  get foreign(): readonly string[] {
    return this.signed.signed
      .get(origin)!
      .keys.foreign.map(({ dnskey }) => dnskey.join())
      .toSorted();
  }

  stateOf(key: SigningKey): string {
    const own = this.signed.signed.get(origin)!.keys.own;
    const found = own.find((one) => dnskeyOf(one).join() === dnskeyOf(key).join());
    return found === undefined ? "removed" : keyState(found, this.node.runtime.clock.now() / 1000);
  }

  #answer(question: DnsQueryOptions): Verdict {
    this.asked.push(question);
    const { name, type } = question;
    const records = this.#records(question);
    if (records === undefined) return { state: "unreachable", reason: "silence" };
    const found = records.map((data) => ({ name, type, ttl: 60, data }));
    return { state: "answered", outcome: "data", records: found } as unknown as Verdict;
  }

  #records({ name, type, servers: [server] }: DnsQueryOptions): readonly string[] | undefined {
    if (type === "DS") return this.ds;
    const key = this.peerKeys.get(server?.address ?? "");
    if (key === undefined) return undefined;
    if (name !== origin) return [dnskeyText(dnskeyOf(key))];
    // At the apex, a peer publishes the keys of all clusters.
    return [dnskeyOf(key), ...this.signed.signed.get(origin)!.keys.own.map(dnskeyOf)].map(dnskeyText);
  }
}

function dnskeyText(dnskey: Uint8Array): string {
  return `257 3 13 ${Buffer.from(dnskey.subarray(4)).toString("base64")}`;
}

function emptyZone(): Zone {
  return new Zone({
    origin,
    soa: {
      mname: "ns.example.com",
      rname: "hostmaster.example.com",
      serial: 1,
      refresh: 7200,
      retry: 1800,
      expire: 86_400,
      minimum: 30,
      ttl: 30,
    },
    nameServers: ["ns.example.com"],
    nameServerTtl: 300,
  });
}

const peerServers = new Map([
  ["us", [{ address: "10.0.0.2", port: 53 }]],
  ["za", [{ address: "10.0.0.3", port: 53 }]],
]);

function threeClusters(): Harness {
  const harness = new Harness();
  harness.servers = peerServers;
  for (const address of ["10.0.0.2", "10.0.0.3"]) harness.peerKeys.set(address, harness.key());
  return harness;
}

const foreignOf = ({ peerKeys }: Harness): readonly string[] =>
  [...peerKeys.values()].map((key) => dnskeyOf(key).join()).toSorted();

test("peers are queried only with the shared TSIG key", async () => {
  const harness = threeClusters();
  await harness.restart([harness.key()], []);
  assert.equal(harness.asked.length, 0);
  harness.exchanges.setKeys(tsig);
  await harness.pass(periodMs);
  const names = new Set(harness.asked.map(({ name, key }) => `${name} ${key?.name}`));
  assert.deepEqual([...names], ["_meridian-keys.cloud.example.com meridian-peers"]);
  assert.deepEqual(harness.foreign, foreignOf(harness));
});

test("a peer's keys stay published while it is unreachable or has no address, even across restarts", async () => {
  const harness = threeClusters();
  const own = harness.key();
  await harness.restart([own]);
  const all = foreignOf(harness);
  assert.deepEqual(harness.foreign, all);
  harness.peerKeys.delete("10.0.0.3");
  await harness.pass(periodMs);
  assert.deepEqual(harness.foreign, all);
  await harness.restart([own]);
  await harness.pass(2 * periodMs);
  assert.deepEqual(harness.foreign, all, "za is unreachable");
  harness.servers = new Map([...peerServers, ["za", []]]);
  harness.peerKeys.clear();
  await harness.restart([own]);
  await harness.pass(2 * periodMs);
  assert.deepEqual(harness.foreign, all, "no peer answers, and za has no address");
});

test("peers' keys are published only after they have been persisted", async () => {
  const harness = threeClusters();
  await harness.restart([harness.key()], []);
  harness.objects.failure = new Error("the disk is full");
  harness.exchanges.setKeys(tsig);
  await harness.pass(periodMs);
  assert.deepEqual(harness.foreign, []);
  harness.objects.failure = undefined;
  await harness.pass(periodMs);
  assert.deepEqual(harness.foreign, foreignOf(harness));
});

test("keys that all clusters share count as local, and are not persisted", async () => {
  const harness = threeClusters();
  const own = harness.key();
  for (const address of harness.peerKeys.keys()) harness.peerKeys.set(address, own);
  await harness.restart([own]);
  assert.deepEqual(harness.foreign, []);
  assert.equal(harness.objects.writes, 0);
});

test("a pre-published key becomes active once all clusters publish it, and stays so after a restart", async () => {
  const harness = threeClusters();
  const old = harness.key();
  const fresh = harness.key({ publish: 0 });
  await harness.restart([old, fresh]);
  await harness.pass(48 * hourMs);
  assert.deepEqual(
    [old, fresh].map((key) => harness.stateOf(key)),
    ["active", "published"],
    "the parent has no DS",
  );
  harness.ds = [dsToText(origin, fresh)];
  await harness.pass(20 * hourMs);
  assert.equal(harness.stateOf(fresh), "published", "caches may have the old DS set");
  await harness.pass(5 * hourMs);
  assert.deepEqual(
    [old, fresh].map((key) => harness.stateOf(key)),
    ["retired", "active"],
  );
  harness.peerKeys.clear();
  await harness.restart([old, fresh]);
  assert.deepEqual(
    [old, fresh].map((key) => harness.stateOf(key)),
    ["retired", "active"],
  );
  await harness.pass(25 * hourMs);
  assert.equal(harness.stateOf(old), "removed");
  await harness.restart([old, fresh]);
  assert.equal(harness.stateOf(old), "removed");
});

test("a round does not revert keys that change while it runs", async () => {
  const harness = threeClusters();
  await harness.restart([harness.key()], []);
  harness.exchanges.setKeys(tsig);
  const round = harness.exchanges.round(new AbortController().signal);
  const other = harness.key();
  harness.signed.setKeys(new Map([[origin, [other]]]));
  await round;
  assert.equal(harness.stateOf(other), "active");
  const removed = harness.exchanges.round(new AbortController().signal);
  harness.signed.removeZone(origin);
  await removed;
  assert.equal(harness.signed.signed.size, 0);
});
