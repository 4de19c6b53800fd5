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

interface Harness {
  readonly simulation: Simulation;
  readonly publisher: GeoLoader;
  readonly states: GeoState[];
  readonly server: FakeServer;
  readonly logged: readonly string[];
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
): Harness {
  const logged: string[] = [];
  const simulation = new Simulation({ seed: 1, onLog: ({ message }) => logged.push(message) });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const states: GeoState[] = [];
  let changes = 0;
  const publisher = new GeoLoader(runtime, {
    config: { ...config, ...more },
    client: server.client,
    lastGood,
    namespace: "k8gb",
    authority: {
      setGeo: (state) => {
        if (state !== undefined) states.push(state);
      },
    },
    ...(openFile === undefined ? {} : { openFile }),
  });
  publisher.on("change", () => changes++);
  const stop = new AbortController();
  void publisher.run(stop.signal);
  return { simulation, publisher, states, server, logged, changes: () => changes, stop: () => stop.abort() };
}

test("a geo map in a ConfigMap and its changes take effect at once", async () => {
  const harness = open({}, { server: new FakeServer(configMap(1, "networks: { 10.0.0.0/8: eu }")) });
  await harness.simulation.complete(harness.publisher.opened);
  assert.deepEqual(harness.publisher.availability, { isEmpty: false });
  const before = harness.states.length;
  harness.server.send(configMap(2, "networks: { 10.0.0.0/8: us }"));
  await harness.simulation.run({ untilMs: 1000 });
  assert.equal(harness.states.length, before + 1);
  harness.server.send(configMap(3, "networks: [10.0.0.0/8]"));
  await harness.simulation.run({ untilMs: 2000 });
  assert.equal(harness.states.length, before + 1);
  assert.equal(harness.publisher.availability?.problem?.reason, "MapUnusable");
  assert.match(
    harness.publisher.availability.problem.message,
    /ConfigMap k8gb\/meridian-geo-map cannot be used: line 1/,
  );
  harness.server.send(configMap(4, "{}"));
  await harness.simulation.run({ untilMs: 3000 });
  assert.deepEqual(harness.publisher.availability, { isEmpty: true });
  harness.stop();
});

test("a missing ConfigMap is an empty map, not an error", async () => {
  const harness = open({});
  assert.equal(harness.publisher.availability, undefined);
  await harness.simulation.complete(harness.publisher.opened);
  assert.deepEqual(harness.publisher.availability, { isEmpty: true });
  harness.stop();
});

test("a missing file is reported, and is loaded once it exists", async () => {
  let text: string | undefined;
  const openFile = (path: string): WatchedFile => ({
    path,
    stamp: () => Promise.resolve(text),
    read: () => Promise.resolve(new TextEncoder().encode(text)),
  });
  const harness = open({ mapPath: "/etc/geo.yaml" }, { openFile });
  await harness.simulation.complete(harness.publisher.opened);
  assert.equal(harness.publisher.availability?.problem?.reason, "MapMissing");
  text = "countries: { DE: eu }";
  await harness.simulation.run({ untilMs: 60_000 });
  assert.deepEqual(harness.publisher.availability, { isEmpty: false });
  assert.equal(harness.changes(), 2);
  assert.deepEqual(harness.logged, [
    "failed to load the GeoIP database or geo map",
    "all geo sources are loaded",
  ]);
  harness.stop();
});

test("a process without file access reports that", async () => {
  const harness = open({ databasePath: "/geoip.mmdb" });
  await harness.simulation.complete(harness.publisher.opened);
  assert.match(
    harness.publisher.availability?.problem?.message ?? "",
    /\/geoip\.mmdb cannot be read \(this process has no file access\)/,
  );
  harness.stop();
});

test("a UTF-16 geo map, which kubectl stores as binary data, is read", async () => {
  const bytes = Buffer.from("\ufeffnetworks:\r\n  10.0.0.0/8: eu\r\n", "utf16le");
  const map = { ...configMap(1, ""), data: {}, binaryData: { "geo.yaml": bytes.toString("base64") } };
  const harness = open({}, { server: new FakeServer(map) });
  await harness.simulation.complete(harness.publisher.opened);
  assert.deepEqual(harness.publisher.availability, { isEmpty: false });
  assert.equal(harness.publisher.status.mapEntries, 1);
  harness.stop();
});

test("a ConfigMap without the key is reported, and the last good map is kept", async () => {
  const harness = open({}, { server: new FakeServer(configMap(1, "networks: { 10.0.0.0/8: eu }")) });
  await harness.simulation.complete(harness.publisher.opened);
  const misnamed: ConfigMap = { ...configMap(2, ""), data: { "geo.yml": "" } };
  harness.server.send(misnamed);
  await harness.simulation.run({ untilMs: 1000 });
  assert.match(harness.publisher.availability?.problem?.message ?? "", /key geo\.yaml not found/);
  assert.equal(harness.publisher.status.mapEntries, 1);
  harness.stop();
});

test("a forbidden list is reported, and the previous loader's map is used", async () => {
  const first = open({}, { server: new FakeServer(configMap(1, "networks: { 10.0.0.0/8: eu }")) });
  await first.simulation.complete(first.publisher.opened);
  first.stop();
  const server = new FakeServer();
  const refuse = (): Promise<never> => Promise.reject(new Error("configmaps is forbidden"));
  Object.assign(server.client, { listRaw: refuse, watchRaw: refuse });
  const second = open({}, { server, lastGood: first.publisher.lastGood });
  await second.simulation.complete(second.publisher.opened);
  assert.match(
    second.publisher.availability?.problem?.message ?? "",
    /forbidden.*the last valid version stays/,
  );
  assert.deepEqual(second.states, first.states);
  assert.deepEqual(new Set(second.logged), new Set(["list failed"]));
  second.stop();
});
