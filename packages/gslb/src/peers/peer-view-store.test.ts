import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { hostReportText } from "../protocol/host-report.ts";
import { reportCipher } from "../protocol/sealed-report.ts";
import { countedPeers, gslbBytes } from "../resources/record-cost.ts";
import { FakeObjects } from "../testdata/fake-objects.ts";
import { textHash } from "../text/text-hash.ts";
import { ConfigMapPeerViewStore, type ViewKey } from "./peer-view-store.ts";

const key = (host: string): ViewKey => ({ zone: "cloud.example.com", geoTag: "us", host, family: "A" });

function open(
  simulation: Simulation,
  server: FakeObjects,
  totalBytes?: number,
): { readonly memory: ConfigMapPeerViewStore; readonly stop: () => void } {
  const { runtime } = simulation.node({ name: `n${simulation.steps}-${server.writes}`, addresses: [] });
  const memory = new ConfigMapPeerViewStore(runtime, {
    client: server.client,
    namespace: "k8gb",
    totalBytes,
  });
  const stopping = new AbortController();
  void memory.run(stopping.signal);
  return { memory, stop: () => stopping.abort() };
}

test("entries survive a restart, and unchanged ones are not written again", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const { memory, stop } = open(simulation, server);
  memory.set(key("*.app.x"), { targets: ["192.0.2.1"], unreachableSince: 5 });
  await simulation.run({ untilMs: 100 });
  const { writes } = server;
  memory.set(key("*.app.x"), { targets: ["192.0.2.1"], unreachableSince: 5 });
  await simulation.run({ untilMs: 10_000 });
  assert.equal(server.writes, writes);
  stop();

  const second = open(simulation, server);
  await second.memory.load(new AbortController().signal);
  assert.deepEqual(second.memory.get(key("*.app.x")), { targets: ["192.0.2.1"], unreachableSince: 5 });
  assert.equal(second.memory.get(key("other.x")), undefined);
  second.stop();
});

test("a start loads the views of all hosts that the budget admits, and discards what exceeds it", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const hosts = Array.from({ length: 1_000 }, (_, index) => `h${index}.cloud.example.com`);
  const first = open(simulation, server);
  const cipher = reportCipher(Buffer.alloc(32, 1));
  const targets = {
    A: ["192.0.2.101", "192.0.2.102"],
    AAAA: ["2001:db8:1234:5678:9abc:def0:1234:1001", "2001:db8:1234:5678:9abc:def0:1234:1002"],
  };
  for (const host of hosts) {
    const reportText = `${hostReportText(host, {})} ${cipher.seal(hostReportText(host, { targets }))}`;
    for (const family of ["A", "AAAA"] as const)
      first.memory.set({ ...key(host), family }, { targets: targets[family], reportText });
  }
  await simulation.run({ untilMs: 1_000 });
  first.stop();
  const loadedUnder = async (totalBytes: number) => {
    const { memory, stop } = open(simulation, server, totalBytes);
    await memory.load(new AbortController().signal);
    await simulation.run({ untilMs: simulation.nowMs + 1_000 });
    stop();
    return hosts.filter((host) => memory.get(key(host)) !== undefined).length;
  };
  // The charge per peer is lowest with eight discovered ones, and served hosts may exceed the budget by 20%.
  const charged = gslbBytes(
    hosts.map((host) => ({ host })),
    { all: 1, ipv6: 0 },
    countedPeers(1, 8),
  );
  assert.equal(await loadedUnder(charged / 8 / 1.2), hosts.length);
  const kept = await loadedUnder(800_000);
  assert.ok(kept > 200 && kept < 500, `${kept} hosts`);
  assert.equal(await loadedUnder(Infinity), kept);
});

test("untracked hosts are removed, and an empty ConfigMap is deleted", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const { memory, stop } = open(simulation, server);
  for (const host of ["a.x", "b.x"]) memory.set(key(host), { targets: ["192.0.2.1"] });
  await simulation.run({ untilMs: 100 });
  assert.equal(server.objects.size, 2);
  memory.retain((host) => host === "a.x");
  await simulation.run({ untilMs: 200 });
  assert.equal(server.objects.size, 1);
  memory.set(key("a.x"), undefined);
  await simulation.run({ untilMs: 300 });
  assert.equal(server.objects.size, 0);
  stop();
});

test("a failed write is retried until it succeeds", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const { memory, stop } = open(simulation, server);
  server.failure = new Error("away");
  memory.set(key("a.x"), { targets: ["192.0.2.1"] });
  await simulation.run({ untilMs: 20_000 });
  server.failure = undefined;
  await simulation.run({ untilMs: 40_000 });
  assert.equal(server.objects.size, 1);
  stop();
});

test("a failed delete is retried, so that a restart does not load stale targets", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const { memory, stop } = open(simulation, server);
  memory.set(key("a.x"), { targets: ["192.0.2.1"] });
  await simulation.run({ untilMs: 100 });
  server.failure = new Error("away");
  memory.set(key("a.x"), undefined);
  await simulation.run({ untilMs: 20_000 });
  server.failure = undefined;
  await simulation.run({ untilMs: 40_000 });
  assert.equal(server.objects.size, 0);
  stop();
});

test("an invalid ConfigMap is skipped", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const labels = { "app.kubernetes.io/managed-by": "meridian", "app.kubernetes.io/component": "peer-views" };
  for (const [name, text] of [
    ["one", "{"],
    ["two", '{"zone":"x","geoTag":"us","hosts":{"a":{"A":{}}}}'],
    ["three", ""],
  ] as const)
    server.objects.set(`configmaps k8gb/${name}`, {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name, namespace: "k8gb", labels },
      data: { "views.json": text },
    } as never);
  const { memory, stop } = open(simulation, server);
  await memory.load(new AbortController().signal);
  assert.equal(memory.get(key("a")), undefined);
  stop();
});

test("a ConfigMap with an empty host, or a target that is not a string, is skipped", () => {
  const valid = { A: { targets: ["192.0.2.1"] } };
  const isLoaded = (other: object): boolean => {
    const { memory, stop } = open(new Simulation({ seed: 1 }), new FakeObjects());
    const { zone, geoTag, host } = key("a");
    const name = `meridian-peer-us-cloud-example-com-${textHash(host) % 16}`;
    const data = { "views.json": JSON.stringify({ zone, geoTag, hosts: { [host]: valid, other } }) };
    memory.loadFrom([{ apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data }]);
    stop();
    return memory.get(key(host)) !== undefined;
  };
  assert.deepEqual([valid, {}, { A: { targets: [{}] } }].map(isLoaded), [true, false, false]);
});

test("the entries of a former peer are deleted from the store", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const { memory, stop } = open(simulation, server);
  const keys = [key("a.x"), { ...key("a.x"), geoTag: "za" }];
  for (const each of keys) memory.set(each, { targets: ["192.0.2.1"] });
  await simulation.run({ untilMs: 100 });
  memory.retainPeers(() => ["us"]);
  await simulation.run({ untilMs: 200 });
  assert.deepEqual(
    keys.map((each) => memory.get(each)?.targets),
    [["192.0.2.1"], undefined],
  );
  assert.equal(server.objects.size, 1);
  stop();
});

test("without permission to delete ConfigMaps, withdrawn targets still do not survive a restart", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  server.client.delete = () =>
    Promise.reject(Object.assign(new Error("forbidden"), { code: 403, status: {} }));
  const { memory, stop } = open(simulation, server);
  memory.set(key("a.x"), { targets: ["192.0.2.1"] });
  await simulation.run({ untilMs: 100 });
  memory.set(key("a.x"), undefined);
  await simulation.run({ untilMs: 200 });
  stop();

  const restarted = open(simulation, server);
  await restarted.memory.load(new AbortController().signal);
  assert.deepEqual([server.objects.size, restarted.memory.get(key("a.x"))], [1, undefined]);
  restarted.stop();
});

test("hosts that overflow a ConfigMap do not keep a small host from being stored", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const { memory, stop } = open(simulation, server);
  const large = { targets: [], reportText: "x".repeat(60_000) };
  for (let index = 0; index < 400; index++) memory.set(key(`h${index}.x`), large);
  memory.set(key("small.x"), { targets: ["192.0.2.1"] });
  await simulation.run({ untilMs: 100 });
  stop();
  const sizes = [...server.objects.values()].map((object) => JSON.stringify(object).length);
  assert.ok(Math.max(...sizes) > 1e6 && Math.max(...sizes) <= 2 ** 20);
  const second = open(simulation, server);
  await second.memory.load(new AbortController().signal);
  assert.deepEqual(second.memory.get(key("small.x")), { targets: ["192.0.2.1"] });
  second.stop();
});
