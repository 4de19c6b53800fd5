import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { gslbType } from "@meridian/gslb";
import {
  endpointSliceType,
  ingressType,
  type Ingress,
  type KubeObject,
  type ResourceType,
} from "@meridian/kube";
import { assertServed, ingressRules, ClusterFixture, zone } from "./cluster-fixture.ts";

// Tests embedded Ingresses, Gslbs created from annotated Ingresses, address annotations and health in a complete
// cluster. The cases come from k8gb's scenarios and from user reports.

const address = "192.0.2.1";
const exposed = "k8gb.io/exposed-ip-addresses";
const strategy = "k8gb.io/strategy";
const primary = "k8gb.io/primary-geotag";
const toIngress = { apiVersion: "networking.k8s.io/v1", kind: "Ingress" };

interface ObservedGslb extends KubeObject {
  readonly spec?: {
    readonly strategy?: Readonly<Record<string, unknown>>;
    readonly serviceHealthPolicy?: string;
    readonly resourceRef?: object;
  };
}
const gslbs: ResourceType<ObservedGslb> = gslbType;

let fixture: ClusterFixture;

before(async () => {
  fixture = await ClusterFixture.open();
});
after(() => fixture.close());

const hostOf = (name: string): string => `${name}.${zone}`;

/** Creates a ready Service, an Ingress with the same name, and a Gslb that refers to it. */
async function app(name: string, annotations: Readonly<Record<string, string>> = {}): Promise<void> {
  await fixture.serve(name);
  await fixture.ingress(name, { [hostOf(name)]: name });
  await fixture.gslb(name, { ...toIngress, name }, { annotations });
  await fixture.settle();
}

/** Creates a Gslb with an embedded Ingress. */
async function embed(
  name: string,
  hosts: Readonly<Record<string, string>>,
  annotations: Readonly<Record<string, string>> = {},
): Promise<void> {
  const spec = { strategy: { type: "roundRobin" }, ingress: { rules: ingressRules(hosts) } };
  await fixture.create(gslbType, name, { annotations, spec });
  await fixture.settle();
}

const ingressOf = (name: string): Promise<Ingress | undefined> => fixture.find(ingressType, name);
const gslbOf = (name: string): Promise<ObservedGslb | undefined> => fixture.find(gslbs, name);
const setAnnotations = (type: ResourceType, name: string, annotations: object): Promise<void> =>
  fixture.patch(type, name, { metadata: { annotations } });
const setAddresses = (name: string, ...ips: readonly string[]): Promise<void> =>
  fixture.patchStatus(ingressType, name, { loadBalancer: { ingress: ips.map((ip) => ({ ip })) } });

test("embedded-ingress-creation: three hosts are NotFound, Unhealthy and Healthy", async () => {
  const [missing, idle, podinfo] = ["emb-missing", "emb-idle", "emb-podinfo"] as const;
  await fixture.serve(idle, { ready: false });
  await fixture.serve(podinfo);
  await embed("emb", { [hostOf(missing)]: missing, [hostOf(idle)]: idle, [hostOf(podinfo)]: podinfo });
  await setAddresses("emb", "192.0.2.1", "192.0.2.2");
  await fixture.settle();
  assert.deepEqual((await fixture.status("emb"))?.serviceHealth, {
    [hostOf(missing)]: "NotFound",
    [hostOf(idle)]: "Unhealthy",
    [hostOf(podinfo)]: "Healthy",
  });
  const endpoint = await fixture.endpoint("emb");
  assert.equal(endpoint?.metadata.ownerReferences?.length, 1);
  assert.equal(endpoint?.metadata.labels?.["k8gb.io/dnstype"], "local");
  assert.equal(await fixture.dig(hostOf(podinfo)), "data 192.0.2.1,192.0.2.2");
});

test("embedded-ingress-creation, rejects: a rule with `https`, or without `http`", async () => {
  for (const rule of [{ host: hostOf("bad"), https: { paths: [] } }, { host: hostOf("bad") }])
    await assert.rejects(
      fixture.create(gslbType, "bad", {
        spec: { strategy: { type: "roundRobin" }, ingress: { rules: [rule] } },
      }),
      /spec\.ingress\.rules\[0\]\.http: Required value/,
    );
});

test("embedded: annotations are copied in neither direction", async () => {
  await fixture.serve("emb-notes");
  await embed("emb-notes", { [hostOf("emb-notes")]: "emb-notes" }, { app: "x" });
  assert.equal((await ingressOf("emb-notes"))?.metadata.annotations, undefined);
  await setAnnotations(ingressType, "emb-notes", { "nginx.example/a": "b" });
  await setAnnotations(gslbType, "emb-notes", { more: "y" });
  await fixture.settle();
  assert.deepEqual((await ingressOf("emb-notes"))?.metadata.annotations, { "nginx.example/a": "b" });
  assert.deepEqual((await gslbOf("emb-notes"))?.metadata.annotations, { app: "x", more: "y" });
});

test("an Ingress with another owner is left unchanged, and the Gslb reports it", async () => {
  await fixture.ingress("taken", { "taken.example.org": "other" });
  const before = await ingressOf("taken");
  await embed("taken", { [hostOf("taken")]: "taken" });
  assert.deepEqual(await ingressOf("taken"), before);
  assert.equal(await fixture.condition("taken", "ResolvedRefs"), "False NotOwned");
});

test("the class that the cluster assigned to an embedded Ingress is kept", async () => {
  await fixture.serve("classed");
  await embed("classed", { [hostOf("classed")]: "classed" });
  await fixture.patch(ingressType, "classed", { spec: { ingressClassName: "nginx" } });
  await fixture.patch(gslbType, "classed", {
    spec: { ingress: { rules: ingressRules({ [hostOf("classed2")]: "classed" }) } },
  });
  await fixture.settle();
  const { spec } = (await ingressOf("classed"))!;
  assert.deepEqual(
    [spec?.ingressClassName, spec?.rules?.map(({ host }) => host)],
    ["nginx", [hostOf("classed2")]],
  );
});

test("a renamed host stays renamed, and the old name is no longer served", async () => {
  await fixture.serve("renamed");
  await embed("renamed", { [hostOf("before")]: "renamed" });
  await setAddresses("renamed", address);
  await fixture.settle();
  assert.equal(await fixture.dig(hostOf("before")), `data ${address}`);
  await fixture.patch(gslbType, "renamed", {
    spec: { ingress: { rules: ingressRules({ [hostOf("after")]: "renamed" }) } },
  });
  for (let tick = 0; tick < 5; tick += 1) {
    await setAnnotations(ingressType, "renamed", { tick: String(tick) });
    await fixture.settle(1000);
  }
  assert.deepEqual(
    (await ingressOf("renamed"))?.spec?.rules?.map(({ host }) => host),
    [hostOf("after")],
  );
  assert.deepEqual(
    [await fixture.dig(hostOf("before")), await fixture.dig(hostOf("after"))],
    ["nxdomain", `data ${address}`],
  );
});

test("ingress-playground-resourceref: an annotated Ingress creates and owns a Gslb of the same name", async () => {
  await fixture.serve("made");
  const annotations = { [strategy]: "failover", [primary]: "eu", "k8gb.io/dns-ttl-seconds": "5", app: "x" };
  await fixture.ingress("made", { [hostOf("made")]: "made" }, { annotations });
  await fixture.settle();
  const gslb = await gslbOf("made");
  const [owner] = gslb?.metadata.ownerReferences ?? [];
  assert.deepEqual(
    [owner?.kind, owner?.name, owner?.controller, owner?.blockOwnerDeletion, gslb?.metadata.annotations],
    ["Ingress", "made", true, true, undefined],
  );
  assert.deepEqual(gslb?.spec?.resourceRef, { ...toIngress, name: "made" });
  assert.deepEqual(gslb?.spec?.strategy, { type: "failover", primaryGeoTag: "eu", dnsTtlSeconds: 5 });
  await assertServed(fixture, "made", address);

  await setAnnotations(ingressType, "made", { app: "y", "k8gb.io/exposed-hostnames": "lb.example.net" });
  await fixture.settle();
  assert.equal((await gslbOf("made"))?.metadata.annotations, undefined);

  await fixture.remove(ingressType, "made");
  await fixture.settle(10_000);
  assert.deepEqual([await gslbOf("made"), await fixture.endpoint("made")], [undefined, undefined]);
  await fixture.ingress("made", { [hostOf("made")]: "made" }, { annotations });
  await fixture.settle();
  await assertServed(fixture, "made", address);
});

test("user edits to a generated Gslb are kept, and fields set by annotations follow the annotations", async () => {
  await fixture.serve("kept");
  await fixture.ingress(
    "kept",
    { [hostOf("kept")]: "kept" },
    { annotations: { [strategy]: "failover", [primary]: "eu" } },
  );
  await fixture.settle();
  await fixture.patch(gslbType, "kept", {
    metadata: { annotations: { mine: "x" } },
    spec: { serviceHealthPolicy: "All", strategy: { splitBrainThresholdSeconds: 60 } },
  });
  await setAnnotations(ingressType, "kept", {
    [strategy]: "roundRobin",
    [primary]: null,
    [exposed]: "192.0.2.8",
  });
  await fixture.settle();
  const gslb = await gslbOf("kept");
  assert.deepEqual(gslb?.spec?.strategy, {
    type: "roundRobin",
    dnsTtlSeconds: 30,
    splitBrainThresholdSeconds: 60,
  });
  assert.equal(gslb?.spec?.serviceHealthPolicy, "All");
  assert.deepEqual(gslb?.metadata.annotations, { mine: "x", [exposed]: "192.0.2.8" });
  await assertServed(fixture, "kept", "192.0.2.8");
  await setAnnotations(ingressType, "kept", { [exposed]: null });
  await fixture.settle();
  assert.deepEqual((await gslbOf("kept"))?.metadata.annotations, { mine: "x" });
  await assertServed(fixture, "kept", address);
});

test("removing the annotation deletes a generated Gslb, but no other Gslb", async () => {
  await fixture.serve("unmade");
  await fixture.ingress(
    "unmade",
    { [hostOf("unmade")]: "unmade" },
    { annotations: { [strategy]: "roundRobin" } },
  );
  await fixture.settle();
  await assertServed(fixture, "unmade", address);
  await setAnnotations(ingressType, "unmade", { [strategy]: null });
  await fixture.settle(10_000);
  assert.deepEqual([await gslbOf("unmade"), await fixture.dig(hostOf("unmade"))], [undefined, "nxdomain"]);

  await app("own");
  const spec = (await gslbOf("own"))?.spec;
  await setAnnotations(ingressType, "own", { [strategy]: "failover", [primary]: "us" });
  await fixture.settle();
  assert.deepEqual((await gslbOf("own"))?.spec, spec);
  assert.ok(
    (await fixture.events("own")).some((event) =>
      event.startsWith("Ingress GslbNotOwned: Gslb default/own already exists"),
    ),
  );
  await setAnnotations(ingressType, "own", { [strategy]: null });
  await fixture.settle();
  await assertServed(fixture, "own", address);
});

test("annotated Ingress: failover without a primary creates no Gslb, and reports what is missing", async () => {
  await fixture.ingress(
    "refused",
    { [hostOf("refused")]: "refused" },
    { annotations: { [strategy]: "failover" } },
  );
  await fixture.settle();
  assert.equal(await gslbOf("refused"), undefined);
  assert.ok(
    (await fixture.events("refused")).some((event) =>
      /^Ingress AnnotationRefused: .*requires k8gb.io\/primary-geotag/.test(event),
    ),
  );
  await setAnnotations(ingressType, "refused", { [primary]: "eu" });
  await fixture.settle();
  assert.notEqual(await gslbOf("refused"), undefined);
});

test("cluster-exposed-ips, second part: the annotation overrides the Ingress addresses until it is removed", async () => {
  await app("stated");
  await setAddresses("stated", "192.0.2.1", "192.0.2.2");
  await setAnnotations(gslbType, "stated", { [exposed]: "198.51.100.20" });
  await fixture.settle();
  await assertServed(fixture, "stated", "198.51.100.20");
  assert.deepEqual((await fixture.status("stated"))?.loadBalancer?.exposedIps, ["198.51.100.20"]);
  await setAnnotations(gslbType, "stated", { [exposed]: null });
  await fixture.settle();
  await assertServed(fixture, "stated", "192.0.2.1,192.0.2.2");
});

/** Builds the edge zone with one load balancer's addresses. */
const edgeZone = (...records: readonly string[]): string =>
  [
    "$ORIGIN example.net.",
    "@ 60 SOA ns hostmaster 1 7200 1800 86400 30",
    "@ 60 NS ns",
    "ns 60 A 10.0.0.53",
    ...records,
    "",
  ].join("\n");

test("exposed-hostnames overrides exposed-ip-addresses, resolves both families, follows changes and keeps the last good addresses", async () => {
  let stop = await fixture.startEdge(edgeZone("lb 20 A 192.0.2.30", "lb 20 AAAA 2001:db8::30"));
  await app("named", { "k8gb.io/exposed-hostnames": "lb.example.net", [exposed]: "192.0.2.31" });
  await fixture.settle();
  const host = hostOf("named");
  assert.deepEqual(
    [await fixture.dig(host), await fixture.dig(host, "AAAA")],
    ["data 192.0.2.30", "data 2001:db8::30"],
  );
  await stop();
  stop = await fixture.startEdge(edgeZone("lb 20 A 192.0.2.32", "lb 20 AAAA 2001:db8::30"));
  await fixture.settle(21_000);
  assert.deepEqual(
    [await fixture.dig(host), await fixture.dig(host, "AAAA")],
    ["data 192.0.2.32", "data 2001:db8::30"],
  );
  await stop();
  await fixture.settle(120_000);
  assert.deepEqual(
    [await fixture.dig(host), await fixture.dig(host, "AAAA")],
    ["data 192.0.2.32", "data 2001:db8::30"],
  );
});

test("while the edge DNS is down, a load balancer hostname keeps its addresses, and unhealthy targets are withdrawn", async () => {
  const stop = await fixture.startEdge(edgeZone("elb 20 A 192.0.2.40"));
  await app("elb");
  await fixture.patchStatus(ingressType, "elb", {
    loadBalancer: { ingress: [{ hostname: "elb.example.net" }] },
  });
  await fixture.settle(10_000);
  await assertServed(fixture, "elb", "192.0.2.40");
  await stop();
  await fixture.settle(60_000);
  await assertServed(fixture, "elb", "192.0.2.40");
  await fixture.setReady("elb", false);
  await fixture.settle();
  assert.equal(await fixture.dig(hostOf("elb")), "nodata");
  await fixture.setReady("elb", true);
  await fixture.settle();
  await assertServed(fixture, "elb", "192.0.2.40");
});

test("an unresolvable hostname is reported", async () => {
  await app("nameless", { "k8gb.io/exposed-hostnames": "nobody.example.net" });
  await fixture.settle(5000);
  assert.equal(await fixture.condition("nameless", "ResolvedRefs"), "False ExposedAddressesUnresolved");
  assert.ok(
    (await fixture.events("nameless")).some((event) =>
      /^Gslb ExposedIPResolutionError: .*nobody.example.net/.test(event),
    ),
  );
});

test("a Gslb that an Ingress owns but Meridian did not create is kept, even across a restart", async () => {
  await fixture.serve("inherited");
  await fixture.ingress("inherited", { [hostOf("inherited")]: "inherited" });
  const { uid } = (await ingressOf("inherited"))!.metadata;
  const ownerReferences = [
    { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name: "inherited", uid, controller: true },
  ];
  await fixture.gslb("inherited", { ...toIngress, name: "inherited" });
  await fixture.patch(gslbType, "inherited", { metadata: { ownerReferences } });
  await fixture.settle();
  await fixture.restart();
  await fixture.settle(20_000);
  assert.notEqual(await gslbOf("inherited"), undefined);
  await assertServed(fixture, "inherited", address);
});

test("cluster-exposed-ips: the configuration overrides the Ingress addresses, and the annotation overrides both", async () => {
  const other = await ClusterFixture.open({ CLUSTER_EXPOSED_IPS: "192.0.2.50" });
  await other.serve("fixed");
  await other.ingress("fixed", { [hostOf("fixed")]: "fixed" });
  await other.patchStatus(ingressType, "fixed", {
    loadBalancer: { ingress: [{ ip: "192.0.2.51" }, { ip: "192.0.2.52" }] },
  });
  await other.gslb("fixed", { ...toIngress, name: "fixed" });
  await other.settle();
  await assertServed(other, "fixed", "192.0.2.50");
  assert.deepEqual((await other.status("fixed"))?.loadBalancer?.exposedIps, ["192.0.2.50"]);
  await other.patch(gslbType, "fixed", { metadata: { annotations: { [exposed]: "198.51.100.20" } } });
  await other.settle();
  await assertServed(other, "fixed", "198.51.100.20");
  await other.close();
});

test("an invalid address in the annotation is reported, and the previous answer is kept", async () => {
  await app("typo", { [exposed]: "192.0.2.6" });
  await setAnnotations(gslbType, "typo", { [exposed]: "192.0.2.7,192.0.2.test" });
  await fixture.settle();
  await assertServed(fixture, "typo", "192.0.2.6");
  assert.equal(await fixture.condition("typo", "ResolvedRefs"), "False ExposedAddressesUnresolved");
  assert.ok(
    (await fixture.events("typo")).some((event) =>
      /^Gslb ExposedIPResolutionError: .*"192.0.2.test" is not an IP address/.test(event),
    ),
  );
});

test("an address removed from an Ingress status gets a grace period, but is withdrawn at once if the Ingress is deleted", async () => {
  await app("blink");
  await setAddresses("blink");
  await fixture.settle(20_000);
  await assertServed(fixture, "blink", address);
  assert.equal(await fixture.condition("blink", "ResolvedRefs"), "False AddressesMissing");
  await setAddresses("blink", "192.0.2.2");
  await fixture.settle();
  await assertServed(fixture, "blink", "192.0.2.2");
  assert.equal(await fixture.condition("blink", "ResolvedRefs"), "True ResolvedRefs");

  await setAddresses("blink");
  await fixture.settle();
  await assertServed(fixture, "blink", "192.0.2.2");
  await fixture.setReady("blink", false);
  await fixture.settle();
  assert.equal(await fixture.dig(hostOf("blink")), "nodata");
  await fixture.setReady("blink", true);
  await fixture.settle();
  await assertServed(fixture, "blink", "192.0.2.2");
  await fixture.settle(300_000);
  assert.equal(await fixture.dig(hostOf("blink")), "nodata");
  assert.equal(await fixture.condition("blink", "Healthy"), "False NoAddress");

  await setAddresses("blink", address);
  await fixture.settle();
  await setAddresses("blink");
  await fixture.settle();
  await fixture.remove(ingressType, "blink");
  await fixture.settle();
  assert.equal(await fixture.dig(hostOf("blink")), "nodata");
});

test("repeated health changes reach the status, the DNSEndpoint and DNS", async () => {
  await app("pulse");
  for (const ready of [false, true, false, true]) {
    await fixture.setReady("pulse", ready);
    await fixture.settle(500);
    const { serviceHealth, healthyRecords } = (await fixture.status("pulse"))!;
    assert.deepEqual(serviceHealth, { [hostOf("pulse")]: ready ? "Healthy" : "Unhealthy" });
    assert.deepEqual(healthyRecords, ready ? { [hostOf("pulse")]: [address] } : {});
    const names = (await fixture.endpoint("pulse"))?.spec?.endpoints?.map(({ dnsName }) => dnsName);
    assert.equal(names?.includes(`localtargets-${hostOf("pulse")}`), ready);
    assert.equal(await fixture.dig(hostOf("pulse")), ready ? `data ${address}` : "nodata");
  }
});

test("an unhealthy backend leaves Accepted, ResolvedRefs and Programmed true", async () => {
  await app("sick");
  await fixture.setReady("sick", false);
  await fixture.settle();
  for (const type of ["Accepted", "ResolvedRefs", "Programmed"])
    assert.match(await fixture.condition("sick", type), /^True /);
  assert.equal(await fixture.condition("sick", "Healthy"), "False Unhealthy");
});

test("an EndpointSlice change affects every host that shares the Service", async () => {
  await fixture.serve("shared");
  await fixture.ingress("shared", { [hostOf("shared-a")]: "shared", [hostOf("shared-b")]: "shared" });
  await fixture.gslb("shared", { ...toIngress, name: "shared" });
  await fixture.settle();
  await fixture.remove(endpointSliceType, "shared");
  await fixture.settle();
  assert.deepEqual(
    [await fixture.dig(hostOf("shared-a")), await fixture.dig(hostOf("shared-b"))],
    ["nodata", "nodata"],
  );
});
