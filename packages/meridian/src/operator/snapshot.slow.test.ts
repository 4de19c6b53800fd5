import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { createApiServer, openMemoryStorage, requestBodyBytesMax } from "@meridian/apiserver";
import { KubeClient } from "@meridian/controller";
import { drainConfigMap, gslbType, type Gslb } from "@meridian/gslb";
import { configMapType, endpointSliceType, ingressType, serviceType } from "@meridian/kube";
import type { Disk, HttpHandler } from "@meridian/runtime";
import { Simulation, type SimLogLine } from "@meridian/runtime/sim";
import { installCrds } from "../playground/cluster/install-crds.ts";
import {
  createBackend,
  createGslb,
  createIngress,
  createPeerKey,
  setBackendReady,
} from "../testdata/demo-objects.ts";
import {
  defaultSettings,
  startSimulatedReplica,
  zone,
  type Settings,
} from "../testdata/simulated-cluster.ts";
import type { Balancer } from "./balancer.ts";
import { defaultCrds } from "./default-crds.ts";

const servers = { eu: "10.0.0.1", us: "10.0.0.2" } as const;
const apiServers = { eu: "10.0.1.1", us: "10.0.1.2" } as const;
const targets = { eu: "192.0.2.1", us: "198.51.100.1" } as const;
const file = "run/snapshot";
const unavailable = { status: 503, headers: {}, body: new TextEncoder().encode("unavailable") };
const ref = { namespace: "demo", name: "app" };

type Tag = keyof typeof servers;

/** A cluster with one replica, whose API server is on another machine. */
async function startCluster(simulation: Simulation, tag: Tag, annotations: Settings) {
  const complete = <T>(work: Promise<T>) => simulation.complete(work, { untilMs: simulation.nowMs + 60_000 });
  const { runtime: api } = simulation.node({ name: `${tag}-api`, addresses: [apiServers[tag]] });
  const storage = await complete(openMemoryStorage(api, { persistent: false }));
  const tokens = [{ token: "token", username: "admin", groups: ["system:masters"] }];
  const server = createApiServer(api, { storage, tokens });
  await complete(server.ready);
  const origin = `http://${apiServers[tag]}:6443`;
  const node = simulation.node({ name: tag, addresses: [servers[tag]] });
  const cluster = {
    node,
    client: new KubeClient(api, { origin, token: "token" }),
    balancer: undefined as unknown as Balancer,
    /** Runs before each request, and replaces the response if it returns one. */
    intercept: (async () => undefined) as (
      target: string,
    ) => Promise<Awaited<ReturnType<HttpHandler>> | void>,
    async start(settings: Settings = {}): Promise<void> {
      const peer = tag === "eu" ? "us" : "eu";
      const all = {
        ...defaultSettings(node),
        EXT_GSLB_CLUSTERS_GEO_TAGS: peer,
        MERIDIAN_PEERS: `${peer}=${servers[peer]}:53`,
        MERIDIAN_LEADER_ELECTION: "true",
        MERIDIAN_SNAPSHOT_FILE: `/${file}`,
        ...settings,
      };
      const replica = startSimulatedReplica(node, { settings: all, connection: { origin, token: "token" } });
      cluster.balancer = (await complete(replica)).balancer;
    },
    restart(settings?: Settings): Promise<void> {
      node.crash("process");
      return cluster.start(settings);
    },
    /** Restarts from this snapshot file, while the API server fails. */
    restartFrom(snapshot: Uint8Array, settings?: Settings): Promise<void> {
      cluster.intercept = async () => unavailable;
      node.crash("process");
      node.disk.write(file, snapshot);
      node.restart();
      return cluster.start(settings);
    },
    answer: (): string =>
      (cluster.balancer.authority.zone(zone)?.recordSetsOf(`app.${zone}`) ?? [])
        .flatMap(({ data }) => data)
        .join(),
    setReady: (isReady: boolean) => complete(setBackendReady(cluster.client, "app", isReady)),
    async page(target: string): Promise<string> {
      const client = { address: servers[tag], port: 1 };
      const { signal } = new AbortController();
      const request = { method: "GET", target, headers: {}, body: new Uint8Array(), client, signal };
      const { status, body } = await cluster.balancer.metrics(request);
      return `${status} ${(await text(Readable.from(body instanceof Uint8Array ? [body] : body))).trim()}`;
    },
  };
  const handler: HttpHandler = async (request) =>
    (await cluster.intercept(decodeURIComponent(request.target))) ?? server.handler(request);
  await complete(
    api.network.serveHttp({
      address: apiServers[tag],
      port: 6443,
      handler,
      bodyBytesMax: requestBodyBytesMax,
    }),
  );
  const { client } = cluster;
  await complete(installCrds(api, client, defaultCrds()));
  await cluster.start();
  await complete(cluster.balancer.operator.ready);
  await complete(createPeerKey(client));
  await complete(createBackend(client, "app"));
  await complete(createIngress(client, "app", { targets: [targets[tag]] }));
  const strategy = { type: "failover", primaryGeoTag: "eu" };
  await complete(createGslb(client, "app", { strategy, annotations }));
  return cluster;
}

async function startFleet(annotations: Settings = {}) {
  const logged: SimLogLine[] = [];
  const simulation = new Simulation({ seed: 3, onLog: (line) => line.node === "eu" && logged.push(line) });
  const eu = await startCluster(simulation, "eu", annotations);
  const us = await startCluster(simulation, "us", annotations);
  const pass = (ms: number) => simulation.run({ untilMs: simulation.nowMs + ms });
  await pass(20_000);
  logged.length = 0;
  /** Drops all packets between eu's replica and its API server. */
  const cut = () => simulation.partition("eu", "eu-api");
  const complete = <T>(work: Promise<T>) => simulation.complete(work, { untilMs: simulation.nowMs + 60_000 });
  return { simulation, eu, us, pass, cut, complete, logged };
}

test("a replica that restarts without its API server answers, follows its peer, and catches up later", async () => {
  const { simulation, eu, us, pass, cut, logged } = await startFleet();
  await eu.setReady(false);
  await pass(2_000);
  const { serial } = eu.balancer.authority.zone(`_localtargets.${zone}`)!;
  cut();
  await eu.restart();
  await pass(3_000);
  assert.equal(eu.answer(), targets.us);
  assert.equal(eu.balancer.authority.zone(`_localtargets.${zone}`)?.serial, serial);
  assert.match(await eu.page("/readyz"), /^200 [^]*answering from a \d+ s old snapshot/);
  assert.match(await eu.page("/metrics"), /^meridian_snapshot_in_use 1$/m);
  assert.equal(eu.balancer.operator.readings.isLeading, false);

  await us.setReady(false);
  await eu.setReady(true);
  await pass(2_000);
  assert.equal(eu.answer(), "");

  simulation.heal();
  await pass(70_000);
  assert.deepEqual([eu.answer(), us.answer()], [targets.eu, targets.eu]);
  assert.doesNotMatch(await eu.page("/readyz"), /snapshot/);
  assert.match(await eu.page("/metrics"), /^meridian_snapshot_in_use 0$/m);
  assert.deepEqual(
    logged.flatMap(({ message, level }) =>
      level === "error" || message.includes("snapshot") ? [message] : [],
    ),
    [
      "the API server is unavailable; starting from the snapshot",
      "caught up with the API server; the snapshot is no longer in use",
    ],
  );
});

test("a drain survives, whether this cluster stores it or a peer that is down", async () => {
  for (const holder of ["eu", "us"] as const) {
    const fleet = await startFleet();
    const { simulation, eu, us, pass, cut } = fleet;
    await simulation.complete(
      fleet[holder].client.create(configMapType, drainConfigMap({ cluster: "eu" }, "k8gb")),
    );
    await pass(5_000);
    cut();
    us.node.crash();
    await eu.restart();
    await pass(10_000);
    const drains = [...(eu.balancer.operator.readings.drains ?? [])].flatMap(([, each]) => each);
    assert.deepEqual(
      drains.map(({ geoTag }) => geoTag),
      ["eu"],
      holder,
    );
  }
});

test("a failback delay survives", async () => {
  const { eu, us, pass, cut } = await startFleet({ "meridian/failback-delay": "2m" });
  for (const isReady of [false, true]) {
    await eu.setReady(isReady);
    await pass(5_000);
  }
  cut();
  await eu.restart();
  await pass(30_000);
  assert.deepEqual([eu.answer(), us.answer()], [targets.us, targets.us]);
  await pass(140_000);
  assert.deepEqual([eu.answer(), us.answer()], [targets.eu, targets.eu]);
});

for (const election of ["true", "false"])
  test(`an older snapshot does not end a failback delay, with MERIDIAN_LEADER_ELECTION=${election}`, async () => {
    const { eu, us, pass } = await startFleet({ "meridian/failback-delay": "manual" });
    const older = eu.node.disk.read(file)!;
    for (const isReady of [false, true]) {
      await eu.setReady(isReady);
      await pass(5_000);
    }
    await eu.restartFrom(older, { MERIDIAN_LEADER_ELECTION: election });
    await pass(60_000);
    assert.equal(eu.answer(), targets.eu);

    // Only the standing cannot be listed. Requests for the Lease succeed.
    eu.intercept = async (target) => (target.includes("=meridian/standing") ? unavailable : undefined);
    await pass(120_000);
    assert.equal(eu.balancer.operator.readings.isLeading, false);
    eu.intercept = async () => undefined;
    await pass(60_000);
    assert.equal(eu.balancer.operator.readings.isLeading, true);
    assert.deepEqual([eu.answer(), us.answer()], [targets.us, targets.us]);
  });

test("an older snapshot does not erase a peer's outage, so its failback delay applies", async () => {
  const { eu, us, pass } = await startFleet({ "meridian/failback-delay": "manual" });
  const older = us.node.disk.read(file)!;
  eu.node.crash("process");
  await pass(6_000);
  await us.restartFrom(older, { MERIDIAN_LEADER_ELECTION: "false" });
  await pass(5_000);
  us.intercept = async () => undefined;
  await pass(5_000);
  eu.node.restart();
  await eu.start();
  await pass(30_000);
  assert.deepEqual([eu.answer(), us.answer()], [targets.us, targets.us]);
});

for (const listedLast of ["/gslbs", "=meridian/deletion-grace"])
  test(`an older snapshot does not restart a grace period, if ${listedLast} is listed last`, async () => {
    const { eu, us, pass, complete } = await startFleet({ "meridian/deletion-grace": "3m" });
    const older = eu.node.disk.read(file)!;
    for (const { client } of [eu, us]) await complete(client.delete(gslbType, ref));
    await pass(90_000);
    await eu.restartFrom(older);
    await pass(5_000);
    eu.intercept = async (target) => (target.includes(listedLast) ? unavailable : undefined);
    await pass(5_000);
    eu.intercept = async () => undefined;
    await pass(70_000);
    assert.deepEqual([eu.answer(), us.answer()], [targets.eu, targets.eu]);
    await pass(20_000);
    assert.deepEqual([eu.answer(), us.answer()], ["", ""]);
  });

test("a failback delay that began during the outage survives the Lease of the crashed process", async () => {
  const { eu, us, pass } = await startFleet({ "meridian/failback-delay": "manual" });
  eu.intercept = async () => unavailable;
  eu.node.crash("process");
  await pass(90_000);
  eu.node.restart();
  await eu.start();
  await pass(60_000);
  eu.intercept = async () => undefined;
  for (let second = 0; second < 40; second++) {
    assert.deepEqual([eu.answer(), us.answer()], [targets.us, targets.us], `after ${second} s`);
    await pass(1_000);
  }
  assert.equal(eu.balancer.operator.readings.isLeading, true);
});

test("a restored replica catches up and writes within seconds after a long outage", async () => {
  const { eu, pass, complete } = await startFleet();
  eu.intercept = async (target) => (target.includes("endpointslices/") ? undefined : unavailable);
  await eu.restart({ MERIDIAN_LEADER_ELECTION: "false" });
  await eu.setReady(false);
  await pass(120_000);
  eu.intercept = async () => undefined;
  await pass(5_000);
  assert.match(await eu.page("/metrics"), /^meridian_snapshot_in_use 0$/m);
  assert.equal(eu.answer(), targets.us);
  const { status } = await complete(eu.client.get<Gslb>(gslbType, ref));
  assert.deepEqual(status?.serviceHealth, { [`app.${zone}`]: "Unhealthy" });
});

test("a restored replica leads after a minute if one cache cannot be listed", async () => {
  const { eu, pass } = await startFleet();
  eu.intercept = async () => unavailable;
  await eu.restart();
  await pass(10_000);
  eu.intercept = async (target) => (target.includes("/ingresses") ? unavailable : undefined);
  await pass(90_000);
  assert.match(await eu.page("/metrics"), /^meridian_snapshot_in_use 1$/m);
  assert.equal(eu.balancer.operator.readings.isLeading, true);
});

test("a start with a working API server ignores the snapshot, despite slow lists and one failed request", async () => {
  const { simulation, eu, pass, logged } = await startFleet();
  eu.node.crash("process");
  await eu.setReady(false);
  let probes = 0;
  eu.intercept = async (target) => {
    if (target.includes("endpointslices")) await eu.node.runtime.clock.sleep(12_000);
    return target.endsWith("/meridian-fleet-state") && probes++ === 0 ? unavailable : undefined;
  };
  eu.node.restart();
  await eu.start();
  const answers = new Set<string>();
  simulation.onStep(() => void answers.add(eu.answer()));
  await pass(30_000);
  assert.deepEqual([...answers], ["", targets.us]);
  assert.ok(!logged.some(({ message }) => message.includes("snapshot")));
});

test("an API server that fails while the keys are listed delays the start until the snapshot supplies them", async () => {
  const { eu, pass } = await startFleet();
  let isFailing = false;
  eu.intercept = async (target) => {
    isFailing ||= target.includes("dns-keys");
    return isFailing ? unavailable : undefined;
  };
  await eu.restart();
  await pass(5_000);
  assert.equal(eu.answer(), targets.eu);
  assert.match(await eu.page("/metrics"), /^meridian_peer_mode\{.*mode="copy".*\} 1$/m);
});

test("a replica does not start without its keys while only their list fails", async () => {
  const { eu, pass } = await startFleet();
  eu.intercept = async (target) => (target.includes("dns-keys") ? unavailable : undefined);
  await eu.restart();
  await pass(40_000);
  assert.match(await eu.page("/readyz"), /^503 /);
});

test("restarts during an outage do not make the snapshot younger", async () => {
  const { eu, pass, cut, logged } = await startFleet();
  const settings = { MERIDIAN_SNAPSHOT_MAX_AGE_SECONDS: "90" };
  cut();
  await pass(50_000);
  await eu.restart(settings);
  await pass(50_000);
  assert.equal(eu.answer(), targets.eu);
  await eu.restart(settings);
  await pass(10_000);
  assert.match(await eu.page("/readyz"), /^503 not ready: waiting for the API server/);
  const { problem } = logged.find(({ message }) => message.includes("no usable snapshot"))!.fields;
  assert.match(problem as string, /^it is 1\d\d s old, and MERIDIAN_SNAPSHOT_MAX_AGE_SECONDS is 90$/);
});

test("the snapshot of an idle cluster does not expire", async () => {
  const { eu, pass, cut } = await startFleet();
  await pass(150_000);
  cut();
  await eu.restart({ MERIDIAN_SNAPSHOT_MAX_AGE_SECONDS: "90" });
  await pass(3_000);
  assert.equal(eu.answer(), targets.eu);
});

for (const [problem, content, settings] of [
  ["it is damaged", (bytes: Uint8Array) => bytes.subarray(0, -1), {}],
  [
    "it was written with a different DNS_ZONES",
    (bytes: Uint8Array) => bytes,
    { DNS_ZONES: `example.com:${zone}:5` },
  ],
] as const)
  test(`a snapshot is ignored if ${problem}`, async () => {
    const { simulation, eu, pass, cut, logged } = await startFleet();
    cut();
    eu.node.crash("process");
    eu.node.disk.write(file, content(eu.node.disk.read(file)!));
    eu.node.restart();
    await eu.start(settings);
    await pass(20_000);
    assert.match(await eu.page("/readyz"), /^503 not ready: waiting for the API server/);
    assert.equal(
      logged.find(({ message }) => message.includes("no usable snapshot"))?.fields["problem"],
      problem,
    );
    simulation.heal();
    await pass(70_000);
    assert.equal(eu.answer(), targets.eu);
    assert.deepEqual(
      logged.filter(({ level }) => level === "error"),
      [],
    );
  });

test("a failing disk is logged once, affects no answer, and is written to again when it recovers", async () => {
  const { eu, pass, cut, logged } = await startFleet();
  eu.node.disk.fail(new Error("no space left on device"));
  await eu.setReady(false);
  await pass(20_000);
  assert.equal(eu.answer(), targets.us);
  const warnings = logged.filter(({ message }) => message.startsWith("failed to write the snapshot"));
  assert.equal(warnings.length, 1);
  assert.match(JSON.stringify(warnings), /make the volume of MERIDIAN_SNAPSHOT_FILE writable/);
  assert.match(await eu.page("/metrics"), /^meridian_snapshot_write_failing 1$/m);
  eu.node.disk.fail(undefined);
  await pass(2_000);
  assert.match(await eu.page("/metrics"), /^meridian_snapshot_write_failing 0$/m);
  cut();
  await eu.restart();
  await pass(3_000);
  assert.equal(eu.answer(), targets.us);
});

test("a snapshot in a read-only folder is not used, because it could be neither replaced nor removed", async (t) => {
  const { eu, pass, cut, logged } = await startFleet();
  for (const method of ["replace", "remove"] as const)
    t.mock.method(Object.getPrototypeOf(eu.node.runtime.disk) as Disk, method, () =>
      Promise.reject(new Error("EROFS")),
    );
  await eu.setReady(false);
  await pass(5_000);
  cut();
  await eu.restart();
  await pass(10_000);
  assert.match(await eu.page("/readyz"), /^503 not ready: waiting for the API server/);
  assert.match(JSON.stringify(logged), /it may be outdated, because its folder is not writable: EROFS/);
});

const smallCaches = { MERIDIAN_BUDGET_CACHE_MIB: "1" };

test("a snapshot file that exceeds the cache budget is not read", async () => {
  const { eu, pass, cut, complete, logged } = await startFleet();
  cut();
  await complete(eu.node.runtime.disk.replace(file, new Uint8Array(2 ** 21)));
  await eu.restart(smallCaches);
  await pass(10_000);
  assert.match(JSON.stringify(logged), /it cannot be read: it exceeds the cache budget of 1 MiB/);
});

test("a disk without openReader reads the snapshot once", async (t) => {
  const { eu, pass, cut } = await startFleet();
  cut();
  const read = t.mock.method(Object.getPrototypeOf(eu.node.runtime.disk) as Disk, "read");
  await eu.restart();
  await pass(10_000);
  assert.equal(read.mock.calls.filter((call) => call.arguments[0] === file).length, 1);
});

/** Makes the Ingress of `app` too large for eu's caches. */
async function startWithIgnoredIngress(resourceRef: object) {
  const fleet = await startFleet();
  const { eu, pass, complete } = fleet;
  const patchIngress = (metadata: object) =>
    complete(eu.client.patch(ingressType, ref, { type: "merge", body: { metadata } }));
  await eu.restart(smallCaches);
  await patchIngress({ labels: { app: "shop" } });
  await complete(eu.client.patch(gslbType, ref, { type: "merge", body: { spec: { resourceRef } } }));
  await pass(30_000);
  await patchIngress({ annotations: { dense: ",".repeat(100_000) } });
  await pass(30_000);
  assert.match(await eu.page("/metrics"), /^meridian_budget_refused.*kind="Ingress"/m);
  return fleet;
}

for (const [how, resourceRef] of Object.entries({
  names: {},
  selects: { name: null, matchLabels: { app: "shop" } },
}))
  for (const meanwhile of ["stays", "is deleted"])
    test(`a Gslb keeps its addresses after a start from the snapshot if the Ingress that it ${how} is ignored and ${meanwhile}`, async () => {
      const { simulation, eu, us, pass, cut, complete } = await startWithIgnoredIngress(resourceRef);
      cut();
      await eu.restart(smallCaches);
      await pass(10_000);
      assert.deepEqual([eu.answer(), us.answer()], [targets.eu, targets.eu]);

      if (meanwhile === "is deleted") await complete(eu.client.delete(ingressType, ref));
      simulation.heal();
      await pass(70_000);
      const expected = meanwhile === "stays" ? targets.eu : targets.us;
      assert.deepEqual([eu.answer(), us.answer()], [expected, expected]);
    });

test("the snapshot has the last health of a backend whose Service and EndpointSlice are ignored", async () => {
  const { eu, pass, cut, complete, simulation } = await startFleet();
  const cachedCounts = () =>
    [serviceType, endpointSliceType].map(
      ({ kind }) => eu.balancer.operator.copies.find(({ type }) => type.kind === kind)!.status.objects,
    );
  const before = cachedCounts();
  await eu.restart(smallCaches);
  const ports = Array.from({ length: 19_000 }, (_, at) => ({ name: `p${at}`, port: at + 1 }));
  await complete(
    eu.client.patch(serviceType, ref, {
      type: "merge",
      body: { metadata: { annotations: { "meridian/dense": ",".repeat(100_000) } } },
    }),
  );
  await complete(eu.client.patch(endpointSliceType, ref, { type: "merge", body: { ports } }));
  for (const isReady of [false, true]) {
    await pass(70_000);
    await eu.setReady(isReady);
    await pass(3_000);
    cut();
    await eu.restart(smallCaches);
    await pass(10_000);
    assert.equal(eu.answer(), isReady ? targets.eu : targets.us);
    assert.deepEqual(
      cachedCounts(),
      before.map((count) => count - 1),
    );
    simulation.heal();
  }
});

test("the snapshot has an object that was fetched again after it had been ignored", async () => {
  const { eu, pass, cut, complete } = await startFleet();
  const cachedIngresses = () =>
    eu.balancer.operator.copies.find(({ type }) => type.kind === "Ingress")!.status.objects;
  const metadata = { ...ref, name: "other", annotations: { dense: ",".repeat(40_000) } };
  await eu.restart(smallCaches);
  await complete(
    eu.client.create(serviceType, {
      apiVersion: "v1",
      kind: "Service",
      metadata: { ...metadata, annotations: { "meridian/dense": metadata.annotations.dense } },
      spec: { type: "ExternalName", externalName: "example.org" },
    }),
  );
  await complete(createIngress(eu.client, "other"));
  await complete(
    eu.client.patch(ingressType, { ...ref, name: "other" }, { type: "merge", body: { metadata } }),
  );
  await pass(30_000);
  assert.equal(cachedIngresses(), 1);
  await complete(eu.client.delete(serviceType, { ...ref, name: "other" }));
  await pass(30_000);
  cut();
  await eu.restart(smallCaches);
  await pass(10_000);
  assert.equal(cachedIngresses(), 2);
});
