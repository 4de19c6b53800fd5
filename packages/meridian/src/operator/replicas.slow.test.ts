import assert from "node:assert/strict";
import { test } from "node:test";
import { KubeClient } from "@meridian/controller";
import {
  Authority,
  createRequestPipeline,
  DnsClient,
  serveDns,
  TsigKeyring,
  ZoneTransferClient,
} from "@meridian/dns";
import {
  dnsEndpointType,
  gslbType,
  parseClusterState,
  parseOperatorConfig,
  startOperator,
  viewTransferServer,
  type Operator,
} from "@meridian/gslb";
import { configMapType } from "@meridian/kube";
import type { Simulation } from "@meridian/runtime/sim";
import type { Cluster } from "../playground/cluster/cluster.ts";
import {
  createBackend,
  createDnsService,
  createGslb,
  createIngress,
  createPeerKey,
  setBackendReady,
} from "../testdata/demo-objects.ts";
import { SimulatedFleet } from "../testdata/simulated-fleet.ts";

const zone = "cloud.example.com";
const view = `_localtargets.${zone}`;
const app = `app.${zone}`;
const addresses = { eu: "10.0.0.1", us: "10.0.0.2", second: "10.0.0.3" } as const;
const untilMs = 600_000;

type Settings = Readonly<Record<string, string>>;

function settings(tag: "eu" | "us"): Settings {
  const euServers = `eu=${addresses.eu}:53,eu=${addresses.second}:53`;
  return {
    CLUSTER_GEO_TAG: tag,
    EXT_GSLB_CLUSTERS_GEO_TAGS: "eu,us",
    DNS_ZONES: `example.com:${zone}:30`,
    MERIDIAN_DNS_ADDRESSES: addresses[tag],
    MERIDIAN_PEERS: tag === "eu" ? `us=${addresses.us}:53` : euServers,
    MERIDIAN_LEADER_ELECTION: "true",
  };
}

interface Fleet {
  readonly simulation: Simulation;
  readonly eu: Cluster;
  readonly us: Cluster;
  /** A second replica in eu, with its own DNS server. */
  readonly second: { readonly authority: Authority; readonly operator: Operator };
  readonly complete: <T>(work: Promise<T>) => Promise<T>;
  readonly pass: (ms: number) => Promise<void>;
}

async function open(changed: { readonly [Tag in "eu" | "us"]?: Settings } = {}): Promise<Fleet> {
  const fleet = new SimulatedFleet({ seed: 5 });
  const { simulation } = fleet;
  const complete = <T>(work: Promise<T>): Promise<T> => simulation.complete(work, { untilMs });
  const start = async (tag: "eu" | "us"): Promise<Cluster> => {
    fleet.add(tag, addresses[tag], { settings: settings(tag) });
    const cluster = await fleet.start(tag, changed[tag]);
    await complete(prepare(cluster, tag));
    return cluster;
  };
  const eu = await start("eu");
  const us = await start("us");

  const { runtime } = simulation.node({ name: "second", addresses: [addresses.second] });
  const from = addresses.second;
  // The connections to the API server start at a node of their own, so that they alone can be cut.
  const uplink = simulation.node({ name: "uplink", addresses: ["10.0.0.4"] });
  const client = new KubeClient(uplink.runtime, {
    origin: `http://${addresses.eu}:6443`,
    token: "token",
    userAgent: "second",
  });
  const authority = new Authority({ random: runtime.random, clock: runtime.clock });
  const keyring = new TsigKeyring();
  authority.requests = createRequestPipeline({
    clock: runtime.clock,
    log: runtime.log,
    keyring,
    authority,
    transfer: viewTransferServer({ clock: runtime.clock, authority }).answer,
  });
  await complete(serveDns(runtime, { authority, listen: [{ address: from, port: 53 }] }));
  const { config } = parseOperatorConfig({ ...settings("eu"), ...changed.eu });
  const operator = startOperator(runtime, {
    client,
    authority,
    config: config!,
    dnsClient: new DnsClient(runtime, { from }),
    transfers: new ZoneTransferClient(runtime, { from }),
    onKeys: ({ tsig }) => keyring.replace(tsig),
  });
  await complete(operator.ready);
  const pass = (ms: number): Promise<void> => simulation.run({ untilMs: simulation.nowMs + ms });
  await pass(60_000);
  return { simulation, eu, us, second: { authority, operator }, complete, pass };
}

async function prepare({ client }: Cluster, tag: "eu" | "us"): Promise<void> {
  await createPeerKey(client);
  await createBackend(client, "app");
  await createIngress(client, "app", { targets: [tag === "eu" ? "192.0.2.1" : "198.51.100.1"] });
  await createGslb(client, "app", { strategy: { type: "roundRobin", dnsTtlSeconds: 5 } });
}

const setReady = ({ client }: Cluster, ready: boolean): Promise<unknown> =>
  setBackendReady(client, "app", ready);

function publishedView(authority: Authority): {
  readonly serial: number | undefined;
  readonly content: string;
} {
  const served = authority.zone(view);
  const sets = [...(served?.recordSets() ?? [])].filter(({ type }) => type !== "SOA");
  return {
    serial: served?.serial,
    content: JSON.stringify(sets.map(({ name, type, data }) => [name, type, data])),
  };
}

const answered = (authority: Authority): string =>
  authority
    .zone(zone)!
    .recordSetsOf(app)
    .flatMap(({ data }) => data)
    .sort()
    .join(" ");

test("two replicas publish the same view with the same serial, and only one of them writes", async () => {
  const { eu, us, second, complete, pass } = await open();
  assert.equal(answered(eu.authority), "192.0.2.1 198.51.100.1");
  const generation = async (): Promise<number> =>
    (await complete(eu.client.get(dnsEndpointType, { namespace: "demo", name: "app" }))).metadata
      .generation ?? 0;
  let serial = 0;
  const before = await generation();
  let steps = 0;
  for (const [cluster, ready, expected] of [
    [eu, false, "198.51.100.1"],
    [us, false, ""],
    [us, true, "198.51.100.1"],
    [eu, true, "192.0.2.1 198.51.100.1"],
  ] as const) {
    await complete(setReady(cluster, ready));
    await pass(40_000);
    steps += 1;
    const [one, two] = [publishedView(eu.authority), publishedView(second.authority)];
    assert.deepEqual(one, two, "equal serial, equal content");
    assert.deepEqual([answered(eu.authority), answered(second.authority)], [expected, expected]);
    if (cluster === eu) assert.ok(one.serial! > serial);
    else assert.equal(one.serial, serial === 0 ? one.serial : serial, "what a peer does is no news of ours");
    serial = one.serial!;
  }
  assert.ok((await generation()) - before <= steps, "one write for each change, and none against each other");
});

test("replicas keep a failback delay without overwriting each other, also across a change of leader", async () => {
  const { eu, us, second, complete, pass } = await open();
  const ref = { namespace: "demo", name: "app" };
  const body = {
    metadata: { annotations: { "meridian/failback-delay": "2m" } },
    spec: { strategy: { type: "failover", primaryGeoTag: "us" } },
  };
  for (const { client } of [eu, us]) await complete(client.patch(gslbType, ref, { type: "merge", body }));
  for (const ready of [false, true]) {
    await pass(10_000);
    await complete(setReady(us, ready));
  }
  await pass(5000);
  const stored = await complete(eu.client.get(dnsEndpointType, ref));
  await pass(40_000);
  assert.deepEqual(await complete(eu.client.get(dnsEndpointType, ref)), stored);
  await complete(eu.operator.stop());
  await pass(60_000);
  assert.equal(answered(second.authority), "192.0.2.1");
  await pass(20_000);
  assert.equal(answered(second.authority), "198.51.100.1");
});

test("a new leader continues the serial, and peers keep receiving its changes", async () => {
  const { eu, us, second, complete, pass } = await open();
  const serial = publishedView(eu.authority).serial!;
  await complete(eu.operator.stop());
  await complete(setReady(eu, false));
  await pass(90_000);
  const after = publishedView(second.authority);
  assert.ok(after.serial! > serial);
  assert.equal(publishedView(eu.authority).serial, serial, "who has stopped says nothing new");
  assert.equal(answered(second.authority), "198.51.100.1");
  assert.equal(answered(us.authority), "198.51.100.1");
  await complete(setReady(eu, true));
  await pass(90_000);
  assert.equal(answered(us.authority), "192.0.2.1 198.51.100.1");
});

const prepareDnsService = ({ client }: Cluster, replicas = [addresses.eu, addresses.second] as string[]) =>
  createDnsService(client, replicas);

test("a follower forwards a NOTIFY to the leader, once", async () => {
  // The poll interval is so long that only a NOTIFY causes a change. us knows one replica, as behind a load balancer.
  const slow = { RECONCILE_REQUEUE_SECONDS: "3600" };
  const { eu, us, second, complete, pass } = await open({
    eu: slow,
    us: { ...slow, MERIDIAN_PEERS: `eu=${addresses.second}:53` },
  });
  await complete(prepareDnsService(eu));
  await complete(setReady(us, false));
  await pass(5_000);
  const taken = new Map<string, number[]>();
  for (const [name, { authority }] of [["leader", eu] as const, ["other", second] as const]) {
    const take = authority.onNotify!;
    taken.set(name, []);
    authority.onNotify = (hint) => {
      taken.get(name)!.push(hint.serial ?? -1);
      return take(hint);
    };
  }
  for (const [ready, expected] of [
    [true, "192.0.2.1 198.51.100.1"],
    [false, "192.0.2.1"],
    [true, "192.0.2.1 198.51.100.1"],
  ] as const) {
    const { serial } = publishedView(us.authority);
    await complete(setReady(us, ready));
    await pass(5_000);
    assert.deepEqual([answered(eu.authority), answered(second.authority)], [expected, expected]);
    // The follower gets a NOTIFY from us and one that it forwarded to both replicas; the leader gets only the latter.
    const [leader, other] = [taken.get("leader")!.splice(0), taken.get("other")!.splice(0)];
    assert.equal(leader.length, 1);
    assert.ok(leader[0]! < 2 ** 20, "the mark of a replica");
    assert.deepEqual(other, [publishedView(us.authority).serial, leader[0]]);
    assert.ok(other[0]! > serial!);
  }
});

/** What a replica responds for the host, or `no response`. */
async function responseAt({ simulation, complete }: Fleet, address: string): Promise<string> {
  const from = `10.0.9.${++clients}`;
  await using client = new DnsClient(simulation.node({ name: from, addresses: [from] }).runtime, { from });
  const servers = [{ address, port: 53 }];
  const verdict = await complete(client.query({ name: app, type: "A", servers, deadlineMs: 200 }));
  if (verdict.state !== "answered") return verdict.state === "refused" ? verdict.rcode : "no response";
  return verdict.records
    .map(({ data }) => data)
    .sort()
    .join(" ");
}

let clients = 0;

async function publishedFaults({ eu, complete }: Fleet): Promise<unknown> {
  const ref = { namespace: "k8gb", name: "meridian-fleet-state" };
  const state = parseClusterState(await complete(eu.client.get(configMapType, ref)));
  return typeof state === "string" ? state : state.replicaFaults;
}

test("a replica that alone loses the API server stops answering once its sibling has newer data", async () => {
  const fleet = await open({ us: { MERIDIAN_PEERS: `eu=${addresses.second}:53,eu=${addresses.eu}:53` } });
  const { simulation, eu, us, second, complete, pass } = fleet;
  await complete(prepareDnsService(eu));
  await pass(30_000);
  simulation.partition("uplink", "eu");
  await pass(20_000);
  assert.equal(second.operator.readings.hasLostApiServer, true);
  assert.equal(await responseAt(fleet, addresses.second), "192.0.2.1 198.51.100.1");
  await pass(10_000);
  assert.deepEqual(await publishedFaults(fleet), [
    { reason: "ReplicaLostApiServer", address: addresses.second },
  ]);

  await complete(setReady(eu, false));
  await pass(1_000);
  for (let seconds = 0; seconds < 60; seconds += 5) {
    assert.equal(await responseAt(fleet, addresses.second), "no response");
    assert.equal(await responseAt(fleet, addresses.eu), "198.51.100.1");
    await pass(5_000);
    assert.equal(answered(us.authority), "198.51.100.1");
  }
  assert.equal(us.operator.readings.peers[0]!.heartbeat!.verdicts, 0);
  assert.deepEqual(await publishedFaults(fleet), [
    { reason: "ReplicaUnresponsive", address: addresses.second },
  ]);

  simulation.heal();
  const seen = new Set<string>();
  for (let seconds = 0; seconds < 50; seconds++, await pass(1_000))
    seen.add(await responseAt(fleet, addresses.second));
  seen.delete("no response");
  assert.deepEqual([...seen], ["198.51.100.1"]);
  assert.deepEqual([second.operator.readings.hasLostApiServer, second.authority.isMuted], [false, false]);
  assert.equal(await publishedFaults(fleet), undefined);
});

test("a replica stops answering within a second of a change, before it notices the loss of the API server", async () => {
  const fleet = await open();
  const { simulation, eu, second, complete, pass } = fleet;
  await complete(prepareDnsService(eu));
  await pass(30_000);
  simulation.partition("uplink", "eu");
  await complete(setReady(eu, false));
  await pass(1_000);
  assert.equal(second.operator.readings.hasLostApiServer, false);
  assert.equal(await responseAt(fleet, addresses.second), "no response");
  assert.equal(await responseAt(fleet, addresses.eu), "198.51.100.1");
  simulation.heal();
  await pass(10_000);
  assert.equal(await responseAt(fleet, addresses.second), "198.51.100.1");
});

for (const cutSeconds of [3, 5, 10])
  test(`a replica serves no outage that its watches replay after ${cutSeconds} s without the API server`, async () => {
    const { simulation, eu, second, complete, pass } = await open();
    await complete(prepareDnsService(eu));
    await pass(30_000);
    simulation.partition("uplink", "eu");
    await complete(setReady(eu, false));
    await pass(1_500);
    await complete(setReady(eu, true));
    await pass(cutSeconds * 1000 - 1_500);

    // Samples after every change of the zone, because a replay can take less than a millisecond.
    const seen = new Set([answered(second.authority)]);
    const served = second.authority.zone(zone)!;
    const replace = served.replacePrepared.bind(served);
    served.replacePrepared = (...args) => {
      queueMicrotask(() => second.authority.isMuted || seen.add(answered(second.authority)));
      return replace(...args);
    };
    simulation.heal();
    await pass(60_000);
    assert.deepEqual([...seen], ["192.0.2.1 198.51.100.1"]);
    assert.equal(second.authority.isMuted, false);
  });

test("a replica without the API server follows a sibling that it does not know", async () => {
  const fleet = await open();
  const { simulation, eu, complete, pass } = fleet;
  // The second replica knows only a sibling that no longer runs.
  await complete(prepareDnsService(eu, ["10.0.0.99", addresses.second]));
  await pass(30_000);
  simulation.partition("uplink", "eu");
  await pass(20_000);
  assert.equal(await responseAt(fleet, addresses.second), "192.0.2.1 198.51.100.1");
  await complete(setReady(eu, false));
  await pass(1_000);
  assert.equal(await responseAt(fleet, addresses.second), "no response");
  simulation.heal();
  await pass(60_000);
  assert.equal(await responseAt(fleet, addresses.second), "198.51.100.1");
});
