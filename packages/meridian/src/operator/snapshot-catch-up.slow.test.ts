import assert from "node:assert/strict";
import { test } from "node:test";
import { generateKey, keyToFiles } from "@meridian/dns";
import { dnsKeysLabel, drainConfigMap, gslbType, type Gslb } from "@meridian/gslb";
import { configMapType, ingressType, secretType } from "@meridian/kube";
import { createIngress } from "../testdata/demo-objects.ts";
import { zone } from "../testdata/simulated-cluster.ts";
import { createParentKey, parentAddress, serveParent, serverOf } from "../testdata/simulated-parent.ts";
import { file, ref, startFleet, targets, unavailable } from "../testdata/snapshot-fleet.ts";

for (const election of ["true", "false"])
  test(`an older snapshot does not end a failback delay, with MERIDIAN_LEADER_ELECTION=${election}`, async () => {
    const { eu, us, pass, logged } = await startFleet({ "meridian/failback-delay": "manual" });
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
    assert.match(JSON.stringify(logged), /cannot lead until it has listed these resources.*configmaps/);
    // The alert for a catch-up that does not end needs both.
    assert.match(await eu.page("/metrics"), /^meridian_snapshot_in_use 1$/m);
    assert.match(await eu.page("/metrics"), /^meridian_operator_api_server_lost 0$/m);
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

for (const listedLast of ["/gslbs", "=meridian/deletion-grace"])
  test(`an older snapshot does not revive an expired grace period, if ${listedLast} is listed last`, async () => {
    const { eu, us, pass, complete } = await startFleet({ "meridian/deletion-grace": "1m" });
    const older = eu.node.disk.read(file)!;
    for (const { client } of [eu, us]) await complete(client.delete(gslbType, ref));
    await pass(75_000);
    await eu.restartFrom(older, { MERIDIAN_LEADER_ELECTION: "false" });
    await pass(5_000);
    eu.intercept = async (target) => (target.includes(listedLast) ? unavailable : undefined);
    await pass(70_000);
    eu.intercept = async () => undefined;
    await pass(40_000);
    assert.deepEqual([eu.answer(), us.answer()], ["", ""]);
    const { items } = await complete(
      eu.client.list(configMapType, { labelSelector: "meridian/deletion-grace" }),
    );
    assert.deepEqual(items, []);
  });

test("a grace period that was shortened after the snapshot stays short", async () => {
  const { eu, us, pass, complete } = await startFleet({ "meridian/deletion-grace": "30m" });
  const older = eu.node.disk.read(file)!;
  const body = { metadata: { annotations: { "meridian/deletion-grace": "1m" } } };
  for (const { client } of [eu, us]) await complete(client.patch(gslbType, ref, { type: "merge", body }));
  await pass(5_000);
  for (const { client } of [eu, us]) await complete(client.delete(gslbType, ref));
  await pass(5_000);
  await eu.restartFrom(older);
  await pass(5_000);
  eu.intercept = async () => undefined;
  await pass(30_000);
  assert.deepEqual([eu.answer(), us.answer()], [targets.eu, targets.eu]);
  await pass(30_000);
  assert.deepEqual([eu.answer(), us.answer()], ["", ""]);
});

for (const change of ["created", "deleted"])
  test(`a lost peer's drain that was ${change} after the snapshot stays ${change}`, async () => {
    const { eu, us, pass, complete } = await startFleet();
    const drain = drainConfigMap({ cluster: "eu" }, "k8gb");
    let older = eu.node.disk.read(file)!;
    await complete(us.client.create(configMapType, drain));
    await pass(5_000);
    if (change === "deleted") {
      older = eu.node.disk.read(file)!;
      await complete(us.client.delete(configMapType, { namespace: "k8gb", name: drain.metadata.name! }));
      await pass(5_000);
    }
    us.node.crash();
    await eu.restartFrom(older, { MERIDIAN_LEADER_ELECTION: "false" });
    await pass(5_000);
    eu.intercept = async () => undefined;
    await pass(15_000);
    const drained = () =>
      [...eu.balancer.operator.readings.drains!].flatMap(([, each]) => each.map(({ geoTag }) => geoTag));
    assert.deepEqual(drained(), change === "created" ? ["eu"] : []);
    await eu.restart();
    await pass(20_000);
    assert.deepEqual(drained(), change === "created" ? ["eu"] : []);
  });

test("a lost peer's DNSSEC key that the snapshot lacks is published again after the catch-up", async () => {
  const { eu, us, pass, complete } = await startFleet();
  const addKey = async ({ client, node }: typeof eu) => {
    const options = { secureEntryPoint: true, times: { publish: 0, activate: 0 } };
    const key = keyToFiles(zone, generateKey(node.runtime.random, options));
    const metadata = { namespace: "k8gb", name: "zone-key", labels: { [dnsKeysLabel]: "dnssec" } };
    const stringData = { "zone.key": key.publicText, "zone.private": key.privateText };
    await complete(client.create(secretType, { apiVersion: "v1", kind: "Secret", metadata, stringData }));
    await pass(40_000);
  };
  const keyCount = () =>
    eu.balancer.authority
      .zone(zone)!
      .recordSetsOf(zone)
      .find(({ type }) => type === "DNSKEY")?.data.length;
  await addKey(eu);
  const older = eu.node.disk.read(file)!;
  await addKey(us);
  us.node.crash();
  await eu.restartFrom(older);
  await pass(20_000);
  assert.equal(keyCount(), 1);
  eu.intercept = async (target) => (target.includes("/secrets") ? unavailable : undefined);
  await pass(70_000);
  eu.intercept = async () => undefined;
  for (const ms of [35_000, 60_000]) {
    await pass(ms);
    assert.equal(keyCount(), 2);
  }
});

for (const strategy of [undefined, "roundRobin"])
  test(`a cached Ingress with the outdated strategy ${strategy} does not change its generated Gslb`, async () => {
    const { eu, pass, complete } = await startFleet();
    const shop = { namespace: "demo", name: "shop" };
    const annotate = async (value: string | undefined) => {
      const body = { metadata: { annotations: { "k8gb.io/strategy": value } } };
      await complete(eu.client.patch(ingressType, shop, { type: "merge", body }));
      await pass(3_000);
    };
    await complete(createIngress(eu.client, "shop", { targets: [targets.eu] }));
    await annotate(strategy);
    const older = eu.node.disk.read(file)!;
    await annotate("geoip");
    const before = await complete(eu.client.get<Gslb>(gslbType, shop));
    await eu.restartFrom(older);
    await pass(3_000);
    eu.intercept = async (target) => (/\/ingresses(\?|$)/.test(target) ? unavailable : undefined);
    await pass(90_000);
    const { metadata, spec } = await complete(eu.client.get<Gslb>(gslbType, shop));
    assert.deepEqual([metadata.uid, spec], [before.metadata.uid, before.spec]);
  });

test("a restored replica leaves the delegation alone until it has caught up", async () => {
  const { simulation, eu, pass, complete } = await startFleet();
  const parent = await serveParent({ simulation, complete }, [["eu", "10.0.0.1"]]);
  const glue = () =>
    parent
      .recordSetsOf(serverOf("eu"))
      .flatMap(({ data }) => data)
      .join();
  await complete(createParentKey(eu.client));
  await pass(3_000);
  await eu.restartFrom(eu.node.disk.read(file)!, {
    EDGE_DNS_SERVERS: parentAddress,
    MERIDIAN_RFC2136_SERVERS: parentAddress,
    MERIDIAN_DNS_ADDRESSES: "10.0.0.9",
  });
  await pass(60_000);
  assert.equal(glue(), "10.0.0.1");
  eu.intercept = async () => undefined;
  await pass(10_000);
  assert.equal(glue(), "10.0.0.9");
});
