import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { dnsEndpointType, gslbType } from "@meridian/gslb";
import { configMapType, findCondition, ingressType } from "@meridian/kube";
import { ingressRules, ClusterFixture } from "./cluster-fixture.ts";
import { assertOutcome, createBackends, hostOf, refTo, served } from "./routing-helpers.ts";

// Which object decides a host's answer, and what the others' conditions say.

let fixture: ClusterFixture;

before(async () => {
  fixture = await ClusterFixture.open();
  await createBackends(fixture);
});
after(() => fixture.close());

const strategy = { "k8gb.io/strategy": "roundRobin" };
const addresses = "k8gb.io/exposed-ip-addresses";
const annotate = (name: string, annotations: object): Promise<void> =>
  fixture.patch(ingressType, name, { metadata: { annotations } });

test("the Gslb of a canary Ingress yields to a younger one", async () => {
  const hosts = { [hostOf("main")]: "up" };
  const canary = {
    ...strategy,
    "nginx.ingress.kubernetes.io/canary": "true",
    "nginx.ingress.kubernetes.io/canary-weight": "5",
  };
  await fixture.ingress("canary", { [hostOf("main")]: "down" }, { annotations: canary });
  await fixture.settle();
  await fixture.ingress("main", hosts, { annotations: strategy });
  await assertOutcome(fixture, "main", [served]);
  assert.equal(await fixture.condition("canary", "Accepted"), "False HostConflict");
});

test("a restored Gslb follows its annotated Ingress again, also when an annotation is removed", async () => {
  const annotations = { [addresses]: "192.0.2.10" };
  await fixture.gslb("restored", refTo(ingressType, "restored"), { annotations });
  await fixture.ingress(
    "restored",
    { [hostOf("restored")]: "up" },
    { annotations: { ...strategy, ...annotations } },
  );
  await assertOutcome(fixture, "restored", ["data 192.0.2.10"]);
  await annotate("restored", { [addresses]: null });
  await assertOutcome(fixture, "restored", [served]);
  await annotate("restored", { [addresses]: "192.0.2.11" });
  await assertOutcome(fixture, "restored", ["data 192.0.2.11"]);
  // A user may have written the Gslb, so it outlives the annotation.
  await annotate("restored", { "k8gb.io/strategy": null });
  await assertOutcome(fixture, "restored", ["data 192.0.2.11"]);
  assert.deepEqual((await fixture.find(gslbType, "restored"))?.metadata.ownerReferences ?? [], []);
});

for (const [name, target, type, labels] of [
  ["elsewhere", "another", "roundRobin", {}],
  ["different", "different", "geoip", {}],
  ["helm", "helm", "roundRobin", { "app.kubernetes.io/managed-by": "Helm" }],
] as const)
  test(`a user's Gslb is not adopted: ${name}`, async () => {
    await fixture.gslb(name, refTo(ingressType, target), { labels, spec: { strategy: { type } } });
    await fixture.ingress(name, { [hostOf(name)]: "up" }, { annotations: strategy });
    await fixture.settle();
    assert.equal((await fixture.find(gslbType, name))?.metadata.ownerReferences, undefined);
  });

test("a Helm release's Gslb is not adopted although the cache has dropped its labels", async () => {
  const labels = { "app.kubernetes.io/managed-by": "Helm" };
  const annotations = { note: "x".repeat(5_000) };
  await fixture.ingress("noted", { [hostOf("noted")]: "up" });
  await fixture.gslb("noted", refTo(ingressType, "noted"), { labels, annotations });
  await assertOutcome(fixture, "noted", [served]);
  await annotate("noted", strategy);
  await fixture.settle();
  assert.equal((await fixture.find(gslbType, "noted"))?.metadata.ownerReferences, undefined);
});

test("an embedded Gslb is served through an unowned Ingress of its name, which is not changed", async () => {
  const hosts = { [hostOf("embedded")]: "up" };
  await fixture.ingress("embedded", hosts);
  await fixture.gslb("embedded", {}, { spec: { ingress: { rules: ingressRules(hosts) } } });
  await assertOutcome(fixture, "embedded", [served]);

  await fixture.patch(ingressType, "embedded", {
    spec: { rules: ingressRules({ ...hosts, [hostOf("private")]: "up" }) },
  });
  const stored = await fixture.find(ingressType, "embedded");
  await assertOutcome(fixture, "embedded", [served, "NotOwned"]);
  assert.equal(await fixture.dig(hostOf("private")), "nxdomain");
  assert.deepEqual(await fixture.find(ingressType, "embedded"), stored);

  await fixture.patch(ingressType, "embedded", {
    spec: { rules: ingressRules({ [hostOf("embedded")]: "down" }) },
  });
  await assertOutcome(fixture, "embedded", ["nodata", "NotOwned"]);
});

for (const [recordType, target, owner] of [
  ["A", "192.0.2.99", "app.a"],
  ["CNAME", "example.org", "app.cname"],
  ["NS", "ns.example.org", "ns"],
] as const)
  test(`an older ${recordType} record that hides a host is named by Programmed until it is deleted`, async () => {
    const name = `app.${recordType.toLowerCase()}`;
    const endpoints = [{ dnsName: hostOf(owner), recordType, targets: [target] }];
    await fixture.create(dnsEndpointType, "manual", {
      labels: { "k8gb.io/dnstype": "local" },
      spec: { endpoints },
    });
    await fixture.settle();
    await fixture.ingress(name, { [hostOf(name)]: "up" }, { annotations: strategy });
    await fixture.settle();
    const status = await fixture.status(name);
    assert.equal(await fixture.condition(name, "Programmed"), "False RecordRefused");
    assert.match(findCondition(status?.conditions, "Programmed")!.message, /default\/manual/);
    assert.deepEqual(status?.healthyRecords, {});
    await fixture.remove(dnsEndpointType, "manual");
    await assertOutcome(fixture, name, [served]);
    assert.equal(await fixture.condition(name, "Programmed"), "True Programmed");
  });

for (const [name, ineffective, reason] of [
  ["no-primary", { type: "failover" }, "NoPrimary"],
  ["wrong-primary", { type: "failover", primaryGeoTag: "EU" }, "NoPrimary"],
  ["zero-weights", { type: "roundRobin", weight: { eu: 0 } }, "NoWeights"],
] as const)
  test(`an ineffective strategy has a False condition: ${name}`, async () => {
    await fixture.ingress(name, { [hostOf(name)]: "up" });
    await fixture.gslb(name, refTo(ingressType, name), { spec: { strategy: ineffective } });
    await assertOutcome(fixture, name, [served]);
    assert.equal(await fixture.condition(name, "StrategyEffective"), `False ${reason}`);
    await fixture.patch(gslbType, name, {
      spec: { strategy: { type: "failover", primaryGeoTag: "eu", weight: null } },
    });
    await fixture.settle();
    assert.equal(await fixture.condition(name, "StrategyEffective"), "True StrategyEffective");
  });

test("geoip is not ready while the cluster's own address has no location", async () => {
  const map = (networks: string): Record<string, string> => ({ "geo.yaml": `networks: { ${networks} }` });
  const geoMap = await fixture.create(configMapType, "meridian-geo-map", {
    namespace: "k8gb",
    data: map("10.0.0.0/8: eu"),
  });
  await fixture.ingress("geo", { [hostOf("geo")]: "up" }, { annotations: { "k8gb.io/strategy": "geoip" } });
  await fixture.settle();
  assert.equal(await fixture.condition("geo", "GeoReady"), "False TargetsNotLocated");
  const located = { ...geoMap, data: map("10.0.0.0/8: eu, 192.0.2.0/24: eu") };
  await fixture.simulation.complete(fixture.cluster.client.update(configMapType, located));
  await fixture.settle();
  assert.equal(await fixture.condition("geo", "GeoReady"), "True GeoReady");
});
