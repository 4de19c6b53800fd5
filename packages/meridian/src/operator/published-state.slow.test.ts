import assert from "node:assert/strict";
import { test } from "node:test";
import { Informer, type KubeClient } from "@meridian/controller";
import {
  dnsEndpointType,
  drainConfigMap,
  fleetStateName,
  operatorLeaseName,
  parseClusterState,
  parseDecisions,
  readFleet,
  type ClusterState,
  type DnsEndpoint,
  type PeerLinkState,
} from "@meridian/gslb";
import { decisionOf } from "@meridian/gslb/decide";
import { configMapType, leaseType, roleType, seriesEventType } from "@meridian/kube";
import type { Cluster } from "../playground/cluster/cluster.ts";
import { DrainTestFleet, zone } from "../testdata/drain-fleet.ts";
import { playgroundFleet } from "../testdata/playground-fleet.ts";

const namespace = "k8gb";

async function readState(client: KubeClient): Promise<ClusterState> {
  const state = parseClusterState(await client.get(configMapType, { namespace, name: fleetStateName }));
  if (typeof state === "string") assert.fail(state);
  return state;
}

async function linksOf(fleet: DrainTestFleet, tag: string): Promise<Record<string, PeerLinkState>> {
  const { zones } = await fleet.complete(readState(fleet.clusters.get(tag)!.client));
  return Object.fromEntries(zones[0]!.peers.map((link) => [link.geoTag, link]));
}

async function endpointsOf(fleet: DrainTestFleet, tag: string): Promise<readonly DnsEndpoint[]> {
  return (await fleet.complete(fleet.clusters.get(tag)!.client.list<DnsEndpoint>(dnsEndpointType))).items;
}

/** Counts the requests that have written a resource since the cluster started. */
async function writesOf(fleet: DrainTestFleet, tag: string, resource: string): Promise<number> {
  const { requests } = (await fleet.complete(
    fleet.clusters.get(tag)!.client.getRaw("/meridian/requests"),
  )) as {
    readonly requests: readonly { verb: string; resource: string; count: number }[];
  };
  return requests
    .filter((each) => each.resource.startsWith(resource) && ["create", "update"].includes(each.verb))
    .reduce((sum, { count }) => sum + count, 0);
}

test("the state tells a wrong key from a missing key, a wrong clock and a peer without TSIG", async () => {
  const fleet = await DrainTestFleet.open({
    eu: "keyed",
    us: "keyed",
    za: "miskeyed",
    au: "keyless",
    br: "static",
  });
  fleet.skewClock("us", 600_000);
  await fleet.pass(35_000);
  const links = await linksOf(fleet, "eu");
  assert.deepEqual(
    Object.values(links).map((link) => [link.geoTag, link.authentication, link.mode, link.clockSkewSeconds]),
    [
      ["au", "BADKEY", "polling", undefined],
      ["br", "unsigned", "polling", undefined],
      ["us", "authenticated", "transfer", 600],
      ["za", "BADSIG", "polling", undefined],
    ],
  );
  assert.equal((await linksOf(fleet, "au"))["eu"]?.authentication, "unknown");
});

for (const kind of ["keyed", "keyless"] as const)
  test(`a ${kind} peer is published as unreachable, with the current kind of failure`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind });
    const expectUnreachable = async (tag: string, reason: RegExp): Promise<void> => {
      await fleet.pass(12_000);
      const link = (await linksOf(fleet, "eu"))[tag]!;
      assert.deepEqual([fleet.answer("eu", "app"), link.reachability], ["eu", "unreachable"]);
      assert.match(link.reason!, reason);
    };
    await fleet.failWith("us", 5);
    await expectUnreachable("us", /^REFUSED/);
    await fleet.failWith("us", 2);
    await expectUnreachable("us", /^SERVFAIL/);
    fleet.kill("us");
    await expectUnreachable("us", /^no response|timed out/);
    await fleet.failWith("us", 5);
    await expectUnreachable("us", /^REFUSED/);
    fleet.kill("eu");
    await fleet.start("eu", { EXT_GSLB_CLUSTERS_GEO_TAGS: "us,za", EDGE_DNS_SERVERS: "10.0.0.2" });
    await expectUnreachable("us", /^REFUSED/);
    await expectUnreachable("za", /address of its DNS server is unknown/);
  });

test("decisions and links follow the fleet, and cost few writes", async (t) => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", za: "keyed" });
  const writes = async (): Promise<readonly [number, number]> => [
    await writesOf(fleet, "eu", "dnsendpoints"),
    await writesOf(fleet, "eu", "configmaps"),
  ];
  const assertPublished = async (): Promise<void> => {
    const { operator } = fleet.clusters.get("eu") as Cluster;
    const records = (await endpointsOf(fleet, "eu"))
      .map(parseDecisions)
      .flatMap((each) => (typeof each === "string" ? [] : each));
    assert.deepEqual(
      records.map(({ host }) => host).sort(),
      ["app", "lone", "main"].map((name) => `${name}.${zone}`),
    );
    const rules = (reasons: readonly { geoTag: string; picked: boolean; rule: string }[] = []): unknown =>
      reasons.map(({ geoTag, picked, rule }) => [geoTag, picked, rule]);
    for (const record of records)
      assert.deepEqual(
        rules(decisionOf(record)!.reasons),
        rules(operator.explain(record.host).decision?.reasons),
      );
  };

  await t.test("a peer-only host has a decision", async () => {
    await fleet.addHost("us", "lone");
    await fleet.pass(10_000);
    await assertPublished();
  });

  await t.test("a drain of a standby cluster is published, although no answer changes", async () => {
    await fleet.drain("za", { cluster: "za", hosts: [`main.${zone}`] });
    await fleet.pass(5_000);
    await assertPublished();
    const { zones } = await fleet.complete(readState(fleet.clusters.get("eu")!.client));
    assert.deepEqual(
      zones[0]!.drains.map(({ geoTag }) => geoTag),
      ["za"],
    );
  });

  await t.test("a restart and idle time write neither", async () => {
    const versions = async (): Promise<unknown> => {
      const { client } = fleet.clusters.get("eu")!;
      const state = await fleet.complete(client.get(configMapType, { namespace, name: fleetStateName }));
      return [state, ...(await endpointsOf(fleet, "eu"))].map(({ metadata }) => metadata.resourceVersion);
    };
    const before = await versions();
    fleet.kill("eu");
    await fleet.start("eu");
    await fleet.pass(15_000);
    assert.deepEqual(await versions(), before);
  });

  await t.test("a deleted or overwritten ConfigMap is restored, with a bounded write rate", async () => {
    const { client } = fleet.clusters.get("eu")!;
    const ref = { namespace, name: fleetStateName };
    const { data } = await fleet.complete(client.get(configMapType, ref));
    const overwrite = () =>
      client.patch(configMapType, ref, { type: "merge", body: { data: { "state.json": "{}" } } });
    for (const damage of [() => client.delete(configMapType, ref), overwrite]) {
      await fleet.complete<unknown>(damage());
      await fleet.pass(2_000);
      assert.deepEqual((await fleet.complete(client.get(configMapType, ref))).data, data);
    }
    const before = await writesOf(fleet, "eu", "configmaps");
    for (let count = 0; count < 20; count += 1) {
      await fleet.complete(overwrite());
      await fleet.pass(1_000);
    }
    assert.ok((await writesOf(fleet, "eu", "configmaps")) - before <= 12);
  });

  await t.test("readers ignore what is left over once an older operator holds the Lease", async () => {
    const { client } = fleet.clusters.get("us")!;
    const runtime = fleet.simulation.node({ name: "reader", addresses: ["10.0.0.99"] }).runtime;
    const detailUnder = async (candidate: string): Promise<string | undefined> => {
      const metadata = { namespace, name: operatorLeaseName };
      const lease = {
        apiVersion: "coordination.k8s.io/v1",
        kind: "Lease",
        metadata,
        spec: { holderIdentity: `${candidate}_1` },
      };
      await fleet.complete(client.apply(leaseType, lease, { fieldManager: "test" }));
      const view = await fleet.complete(readFleet(runtime, [{ name: "us", client }]));
      return view.fleet().clusters.find(({ name }) => name === "us")?.detail;
    };
    assert.deepEqual([await detailUnder("us-operator"), await detailUnder("us")], ["full", "basic"]);

    // Without leader election, the user deletes the ConfigMap.
    await fleet.complete((fleet.clusters.get("za") as Cluster).operator.stop());
    const source = { name: "za", client: fleet.clusters.get("za")!.client };
    const hasDecisions = async (): Promise<boolean> => {
      const view = await fleet.complete(readFleet(runtime, [source]));
      const { clusters } = await fleet.complete(view.host(`app.${zone}`));
      return clusters.some(({ explanation }) => explanation?.decision !== undefined);
    };
    assert.equal(await hasDecisions(), true);
    await fleet.complete(source.client.delete(configMapType, { namespace, name: fleetStateName }));
    assert.equal(await hasDecisions(), false);
    fleet.kill("za");
    await fleet.start("za");
    await fleet.pass(10_000);
  });

  await t.test("a cut link shows the relay, and a lost peer the reason", async () => {
    fleet.simulation.partition("eu", "za");
    await fleet.pass(8_000);
    assert.equal((await linksOf(fleet, "eu"))["za"]?.via, "us");
    fleet.simulation.isolate("za");
    await fleet.pass(20_000);
    const link = (await linksOf(fleet, "eu"))["za"]!;
    assert.deepEqual(
      [link.reachability, link.authentication, typeof link.reason],
      ["unreachable", "authenticated", "string"],
    );
    await assertPublished();
  });

  await t.test("a flapping peer causes a bounded write rate", async () => {
    const flap = async (times: number): Promise<void> => {
      for (let count = 0; count < times; count += 1) {
        fleet.simulation.heal();
        await fleet.pass(4_000);
        fleet.simulation.isolate("za");
        await fleet.pass(4_000);
      }
    };
    await flap(8);
    const before = await writes();
    const updates = new Map<string | undefined, number>();
    const stopping = new AbortController();
    const informer = new Informer(fleet.nodes.get("eu")!.runtime, {
      client: fleet.clusters.get("eu")!.client,
      type: configMapType,
    });
    informer.addHandler({
      onUpdate: (_old, { metadata: { name } }) => void updates.set(name, (updates.get(name) ?? 0) + 1),
    });
    void informer.run(stopping.signal);
    await flap(4);
    stopping.abort();
    const after = await writes();
    const history = updates.get("meridian-history")!;
    assert.ok(history <= 4, `${history} writes of the history`);
    assert.equal((await linksOf(fleet, "eu"))["za"]?.flapping, true);
    assert.equal(after[0] - before[0], 0);
    assert.ok(after[1] - before[1] - history <= 4, String(after[1] - before[1]));
  });
});

test("the Lease shows that the operator runs, and missing permissions are published", async () => {
  const { simulation, clusters } = await playgroundFleet(3, { rbac: true, renewsLease: true });
  const { client, operator } = clusters.get("eu")!;
  const pass = (ms: number): Promise<void> => simulation.run({ untilMs: simulation.nowMs + ms });
  const lease = async () =>
    (await simulation.complete(client.get(leaseType, { namespace, name: operatorLeaseName }))).spec;
  await pass(6_000);
  const first = await lease();
  await pass(6_000);
  assert.equal(first?.holderIdentity, "eu");
  assert.ok((await lease())!.renewTime! > first.renewTime!);

  const { rules } = await simulation.complete(client.get(roleType, { namespace, name: "meridian" }));
  const deny = async (...denied: readonly string[]): Promise<void> => {
    const role = await simulation.complete(client.get(roleType, { namespace, name: "meridian" }));
    const kept = rules!.filter(({ resources = [] }) => !denied.includes(resources[0]!));
    await simulation.complete(client.update(roleType, { ...role, rules: kept }));
    await pass(20_000);
  };
  const source = { name: "eu", client, namespace };
  const runtime = simulation.node({ name: "laptop", addresses: ["10.9.9.9"] }).runtime;
  const readMissing = async () =>
    (await simulation.complete(readFleet(runtime, [source]))).clusters()[0]!.missingPermissions;

  await deny("configmaps");
  const drain = drainConfigMap({ cluster: "eu" }, namespace);
  await simulation.complete(client.create(configMapType, drain));
  await pass(20_000);
  assert.match((await readMissing()).join(), /update configmaps/, "while the Lease is still renewed");
  await deny();
  await pass(100_000);
  assert.deepEqual(await readMissing(), [], "although the Event remains");

  await simulation.complete(client.delete(configMapType, { namespace, name: drain.metadata.name! }));
  await deny("leases", "configmaps");
  const { items } = await simulation.complete(client.list(seriesEventType, { namespace }));
  const notes = items.filter(({ reason }) => reason === "MissingPermissions").map(({ note }) => note);
  assert.match(notes.join("\n"), /^missing RBAC permissions: get configmaps.*update leases/m);
  await deny("leases");
  assert.deepEqual((await simulation.complete(readState(client))).missingPermissions, [
    "update leases.coordination.k8s.io",
  ]);
  await deny();
  await simulation.complete(operator.stop());
  assert.equal((await lease())?.holderIdentity ?? "", "");
});
