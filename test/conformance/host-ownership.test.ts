import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { dnsEndpointType, gslbType } from "@meridian/gslb";
import { configMapType, findCondition, ingressType } from "@meridian/kube";
import { ingressRules, ReferenceWorld } from "./cluster-fixture.ts";
import { assertOutcome, createBackends, hostOf, refTo, served } from "./routing-helpers.ts";

// Which object decides a host's answer, and what the others' conditions say.

let world: ReferenceWorld;

before(async () => {
  world = await ReferenceWorld.open();
  await createBackends(world);
});
after(() => world.close());

const strategy = { "k8gb.io/strategy": "roundRobin" };
const addresses = "k8gb.io/exposed-ip-addresses";
const annotate = (name: string, annotations: object): Promise<void> =>
  world.patch(ingressType, name, { metadata: { annotations } });

test("the Gslb of a canary Ingress yields to a younger one", async () => {
  const hosts = { [hostOf("main")]: "up" };
  const canary = {
    ...strategy,
    "nginx.ingress.kubernetes.io/canary": "true",
    "nginx.ingress.kubernetes.io/canary-weight": "5",
  };
  await world.ingress("canary", { [hostOf("main")]: "down" }, { annotations: canary });
  await world.settle();
  await world.ingress("main", hosts, { annotations: strategy });
  await assertOutcome(world, "main", [served]);
  assert.equal(await world.condition("canary", "Accepted"), "False HostConflict");
});

test("a restored Gslb follows its annotated Ingress again, also when an annotation is removed", async () => {
  const annotations = { [addresses]: "192.0.2.10" };
  await world.gslb("restored", refTo(ingressType, "restored"), { annotations });
  await world.ingress(
    "restored",
    { [hostOf("restored")]: "up" },
    { annotations: { ...strategy, ...annotations } },
  );
  await assertOutcome(world, "restored", ["data 192.0.2.10"]);
  await annotate("restored", { [addresses]: null });
  await assertOutcome(world, "restored", [served]);
  await annotate("restored", { [addresses]: "192.0.2.11" });
  await assertOutcome(world, "restored", ["data 192.0.2.11"]);
  // A user may have written the Gslb, so it outlives the annotation.
  await annotate("restored", { "k8gb.io/strategy": null });
  await assertOutcome(world, "restored", ["data 192.0.2.11"]);
  assert.deepEqual((await world.find(gslbType, "restored"))?.metadata.ownerReferences ?? [], []);
});

for (const [name, target, type, labels] of [
  ["elsewhere", "another", "roundRobin", {}],
  ["different", "different", "geoip", {}],
  ["helm", "helm", "roundRobin", { "app.kubernetes.io/managed-by": "Helm" }],
] as const)
  test(`a user's Gslb is not adopted: ${name}`, async () => {
    await world.gslb(name, refTo(ingressType, target), { labels, spec: { strategy: { type } } });
    await world.ingress(name, { [hostOf(name)]: "up" }, { annotations: strategy });
    await world.settle();
    assert.equal((await world.find(gslbType, name))?.metadata.ownerReferences, undefined);
  });

test("an embedded Gslb is served through an unowned Ingress of its name, which is not changed", async () => {
  const hosts = { [hostOf("embedded")]: "up" };
  await world.ingress("embedded", hosts);
  await world.gslb("embedded", {}, { spec: { ingress: { rules: ingressRules(hosts) } } });
  await assertOutcome(world, "embedded", [served]);

  await world.patch(ingressType, "embedded", {
    spec: { rules: ingressRules({ ...hosts, [hostOf("private")]: "up" }) },
  });
  const stored = await world.find(ingressType, "embedded");
  await assertOutcome(world, "embedded", [served, "NotOwned"]);
  assert.equal(await world.dig(hostOf("private")), "nxdomain");
  assert.deepEqual(await world.find(ingressType, "embedded"), stored);

  await world.patch(ingressType, "embedded", {
    spec: { rules: ingressRules({ [hostOf("embedded")]: "down" }) },
  });
  await assertOutcome(world, "embedded", ["nodata", "NotOwned"]);
});

for (const [recordType, target, owner] of [
  ["A", "192.0.2.99", "app.a"],
  ["CNAME", "example.org", "app.cname"],
  ["NS", "ns.example.org", "ns"],
] as const)
  test(`an older ${recordType} record that hides a host is named by Programmed until it is deleted`, async () => {
    const name = `app.${recordType.toLowerCase()}`;
    const endpoints = [{ dnsName: hostOf(owner), recordType, targets: [target] }];
    await world.create(dnsEndpointType, "manual", {
      labels: { "k8gb.io/dnstype": "local" },
      spec: { endpoints },
    });
    await world.settle();
    await world.ingress(name, { [hostOf(name)]: "up" }, { annotations: strategy });
    await world.settle();
    const status = await world.status(name);
    assert.equal(await world.condition(name, "Programmed"), "False RecordRefused");
    assert.match(findCondition(status?.conditions, "Programmed")!.message, /default\/manual/);
    assert.deepEqual(status?.healthyRecords, {});
    await world.remove(dnsEndpointType, "manual");
    await assertOutcome(world, name, [served]);
    assert.equal(await world.condition(name, "Programmed"), "True Programmed");
  });

for (const [name, ineffective, reason] of [
  ["no-primary", { type: "failover" }, "NoPrimary"],
  ["wrong-primary", { type: "failover", primaryGeoTag: "EU" }, "NoPrimary"],
  ["zero-weights", { type: "roundRobin", weight: { eu: 0 } }, "NoWeights"],
] as const)
  test(`an ineffective strategy has a False condition: ${name}`, async () => {
    await world.ingress(name, { [hostOf(name)]: "up" });
    await world.gslb(name, refTo(ingressType, name), { spec: { strategy: ineffective } });
    await assertOutcome(world, name, [served]);
    assert.equal(await world.condition(name, "StrategyEffective"), `False ${reason}`);
    await world.patch(gslbType, name, {
      spec: { strategy: { type: "failover", primaryGeoTag: "eu", weight: null } },
    });
    await world.settle();
    assert.equal(await world.condition(name, "StrategyEffective"), "True StrategyEffective");
  });

test("geoip is not ready while the cluster's own address has no location", async () => {
  const map = (networks: string): Record<string, string> => ({ "geo.yaml": `networks: { ${networks} }` });
  const geoMap = await world.create(configMapType, "meridian-geo-map", {
    namespace: "k8gb",
    data: map("10.0.0.0/8: eu"),
  });
  await world.ingress("geo", { [hostOf("geo")]: "up" }, { annotations: { "k8gb.io/strategy": "geoip" } });
  await world.settle();
  assert.equal(await world.condition("geo", "GeoReady"), "False TargetsNotLocated");
  const located = { ...geoMap, data: map("10.0.0.0/8: eu, 192.0.2.0/24: eu") };
  await world.simulation.complete(world.cluster.client.update(configMapType, located));
  await world.settle();
  assert.equal(await world.condition("geo", "GeoReady"), "True GeoReady");
});
