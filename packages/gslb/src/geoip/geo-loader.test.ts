import assert from "node:assert/strict";
import { test } from "node:test";
import type { GeoState, LastGoodGeo, WatchedFile } from "@meridian/dns";
import { Simulation } from "@meridian/runtime/sim";
import type { ConfigMap } from "@meridian/kube";
import type { GeoConfig } from "../config/geo-config.ts";
import { FakeServer } from "../testdata/fake-server.ts";
import { GeoLoader } from "./geo-loader.ts";

const config: GeoConfig = {
  databasePath: undefined,
  fields: ["datacenter"],
  mapPath: undefined,
  configMapName: "meridian-geo-map",
  trusted: undefined,
};

function configMap(version: number, text: string): ConfigMap {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace: "k8gb", name: "meridian-geo-map", uid: "u", resourceVersion: String(version) },
    data: { "geo.yaml": text },
  };
}

interface World {
  readonly simulation: Simulation;
  readonly publisher: GeoLoader;
  readonly states: GeoState[];
  readonly server: FakeServer;
  changes(): number;
  stop(): void;
}

function open(
  more: Partial<GeoConfig>,
  {
    server = new FakeServer(),
    openFile,
    lastGood,
  }: { lastGood?: LastGoodGeo; server?: FakeServer; openFile?: (path: string) => WatchedFile } = {},
): World {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const states: GeoState[] = [];
  let changes = 0;
  const publisher = new GeoLoader(runtime, {
    config: { ...config, ...more },
    client: server.client,
    lastGood,
    namespace: "k8gb",
    authority: { setGeo: (state) => void (state !== undefined && states.push(state)) },
    ...(openFile === undefined ? {} : { openFile }),
  });
  publisher.on("change", () => changes++);
  const stop = new AbortController();
  void publisher.run(stop.signal);
  return { simulation, publisher, states, server, changes: () => changes, stop: () => stop.abort() };
}

test("a map in a ConfigMap counts at once, and so does each change of it", async () => {
  const world = open({}, { server: new FakeServer(configMap(1, "networks: { 10.0.0.0/8: eu }")) });
  await world.simulation.complete(world.publisher.opened);
  assert.deepEqual(world.publisher.knowledge, { isEmpty: false });
  const before = world.states.length;
  world.server.tell(configMap(2, "networks: { 10.0.0.0/8: us }"));
  await world.simulation.run({ untilMs: 1000 });
  assert.equal(world.states.length, before + 1);
  world.server.tell(configMap(3, "networks: [10.0.0.0/8]"));
  await world.simulation.run({ untilMs: 2000 });
  assert.equal(world.states.length, before + 1);
  assert.equal(world.publisher.knowledge?.problem?.reason, "MapUnusable");
  assert.match(
    world.publisher.knowledge.problem.message,
    /ConfigMap k8gb\/meridian-geo-map cannot be used: line 1/,
  );
  world.server.tell(configMap(4, ""));
  await world.simulation.run({ untilMs: 3000 });
  assert.deepEqual(world.publisher.knowledge, { isEmpty: true });
  world.stop();
});

test("where there is no ConfigMap nothing is wrong, only nothing known", async () => {
  const world = open({});
  assert.equal(world.publisher.knowledge, undefined);
  await world.simulation.complete(world.publisher.opened);
  assert.deepEqual(world.publisher.knowledge, { isEmpty: true });
  world.stop();
});

test("a file that is missing is told, and counts once it is there", async () => {
  let text: string | undefined;
  const openFile = (path: string): WatchedFile => ({
    path,
    stamp: () => Promise.resolve(text),
    read: () => Promise.resolve(new TextEncoder().encode(text)),
  });
  const world = open({ mapPath: "/etc/geo.yaml" }, { openFile });
  await world.simulation.complete(world.publisher.opened);
  assert.equal(world.publisher.knowledge?.problem?.reason, "MapMissing");
  text = "countries: { DE: eu }";
  await world.simulation.run({ untilMs: 60_000 });
  assert.deepEqual(world.publisher.knowledge, { isEmpty: false });
  assert.equal(world.changes(), 2);
  world.stop();
});

test("a process that reads no files says so", async () => {
  const world = open({ databasePath: "/geoip.mmdb" });
  await world.simulation.complete(world.publisher.opened);
  assert.match(
    world.publisher.knowledge?.problem?.message ?? "",
    /\/geoip\.mmdb cannot be read \(this process has no file access\)/,
  );
  world.stop();
});

test("a ConfigMap without the key is told, and the last good map stays", async () => {
  const world = open({}, { server: new FakeServer(configMap(1, "networks: { 10.0.0.0/8: eu }")) });
  await world.simulation.complete(world.publisher.opened);
  const misnamed: ConfigMap = { ...configMap(2, ""), data: { "geo.yml": "" } };
  world.server.tell(misnamed);
  await world.simulation.run({ untilMs: 1000 });
  assert.match(world.publisher.knowledge?.problem?.message ?? "", /key geo\.yaml not found/);
  assert.equal(world.publisher.status.mapEntries, 1);
  world.stop();
});

test("a list that is forbidden is told, and the map of the feeder before stands in", async () => {
  const first = open({}, { server: new FakeServer(configMap(1, "networks: { 10.0.0.0/8: eu }")) });
  await first.simulation.complete(first.publisher.opened);
  first.stop();
  const server = new FakeServer();
  const refuse = (): Promise<never> => Promise.reject(new Error("configmaps is forbidden"));
  Object.assign(server.client, { listRaw: refuse, watchRaw: refuse });
  const second = open({}, { server, lastGood: first.publisher.lastGood });
  await second.simulation.complete(second.publisher.opened);
  assert.match(second.publisher.knowledge?.problem?.message ?? "", /forbidden.*the last valid version stays/);
  assert.deepEqual(second.states, first.states);
  second.stop();
});
