import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { gslbType } from "@meridian/gslb";
import { customResourceDefinitionType, ingressType, serviceType, type ResourceType } from "@meridian/kube";
import { assertServed, foreignType, ingressRules, ClusterFixture, zone } from "./cluster-fixture.ts";

// Tests every reference kind in a complete cluster: k8gb's scenarios, and k8gb's known bugs there.

const gatewayApi = "gateway.networking.k8s.io";
const istio = "networking.istio.io";
const gateways = foreignType(gatewayApi, "v1", "Gateway");
const istioGateways = foreignType(istio, "v1", "Gateway");
const httpRoutes = foreignType(gatewayApi, "v1", "HTTPRoute");
const address = "192.0.2.1";

const kinds: Readonly<Record<string, { readonly type: ResourceType; readonly versions: readonly string[] }>> =
  {
    HTTPRoute: { type: httpRoutes, versions: ["v1", "v1beta1"] },
    GRPCRoute: { type: foreignType(gatewayApi, "v1", "GRPCRoute"), versions: ["v1"] },
    TLSRoute: { type: foreignType(gatewayApi, "v1", "TLSRoute"), versions: ["v1", "v1alpha2", "v1alpha3"] },
    TCPRoute: { type: foreignType(gatewayApi, "v1", "TCPRoute"), versions: ["v1", "v1alpha2"] },
    UDPRoute: { type: foreignType(gatewayApi, "v1", "UDPRoute"), versions: ["v1", "v1alpha2"] },
    VirtualService: {
      type: foreignType(istio, "v1", "VirtualService"),
      versions: ["v1", "v1beta1", "v1alpha3"],
    },
  };

let fixture: ClusterFixture;

before(async () => {
  fixture = await ClusterFixture.open();
  for (const { type, versions } of Object.values(kinds)) await fixture.define(type, versions);
  await fixture.define(gateways);
  await fixture.define(istioGateways);
  await fixture.create(gateways, "edge", { spec: { gatewayClassName: "x", listeners: [] } });
  await fixture.patchStatus(gateways, "edge", { addresses: [{ type: "IPAddress", value: address }] });
  await fixture.create(istioGateways, "edge", { spec: { selector: { app: "istio-ingressgateway" } } });
  await fixture.create(serviceType, "istio-ingressgateway", {
    labels: { app: "istio-ingressgateway" },
    spec: { type: "LoadBalancer", ports: [{ port: 80 }] },
  });
  await fixture.patchStatus(serviceType, "istio-ingressgateway", {
    loadBalancer: { ingress: [{ ip: address }] },
  });
});
after(() => fixture.close());

const hostOf = (name: string): string => `${name}.${zone}`;

/** Creates the referenced object for one test, and a Service with the same name. */
async function make(kind: string, name: string): Promise<void> {
  const spec = {
    Ingress: { rules: ingressRules({ [hostOf(name)]: name }) },
    VirtualService: {
      hosts: [hostOf(name)],
      gateways: ["default/edge"],
      http: [{ route: [{ destination: { host: name } }] }],
    },
  }[kind] ?? {
    hostnames: [hostOf(name)],
    parentRefs: [{ name: "edge" }],
    rules: [{ backendRefs: [{ name, port: 80 }] }],
  };
  if (kind === "Service") await fixture.serve(name, { type: "LoadBalancer" });
  else await fixture.create(typeOf(kind), name, { spec, labels: { app: name } });
  if (kind === "Service" || kind === "Ingress")
    await fixture.patchStatus(typeOf(kind), name, { loadBalancer: { ingress: [{ ip: address }] } });
}

function typeOf(kind: string): ResourceType {
  if (kind === "Ingress") return ingressType;
  return kind === "Service" ? serviceType : kinds[kind]!.type;
}

const annotated = (kind: string, name: string): Readonly<Record<string, string>> =>
  ["Service", "TCPRoute", "UDPRoute"].includes(kind) ? { "k8gb.io/hostname": hostOf(name) } : {};

const references = [
  { kind: "Ingress", apiVersion: "networking.k8s.io/v1" },
  { kind: "Service", apiVersion: "v1" },
  ...Object.entries(kinds).flatMap(([kind, { type, versions }]) =>
    versions.map((version) => ({ kind, apiVersion: `${type.group}/${version}` })),
  ),
];

for (const [number, { kind, apiVersion }] of references.entries())
  for (const by of ["name", "label"])
    test(`${apiVersion} ${kind} by ${by} is served, withdrawn when deleted, and served again when recreated`, async () => {
      const name = `ref-${number}-${by}`;
      if (kind !== "Service") await fixture.serve(name);
      await make(kind, name);
      const ref = { apiVersion, kind, ...(by === "name" ? { name } : { matchLabels: { app: name } }) };
      if (by === "label" && kind === "Service")
        await fixture.patch(serviceType, name, { metadata: { labels: { app: name } } });
      await fixture.gslb(name, ref, { annotations: annotated(kind, name) });
      await fixture.settle();
      await assertServed(fixture, name, address);
      assert.equal(await fixture.condition(name, "ResolvedRefs"), "True ResolvedRefs");

      const { spec, metadata } = (await fixture.find(typeOf(kind), name)) as unknown as {
        readonly spec: object;
        readonly metadata: { readonly labels?: Readonly<Record<string, string>> };
      };
      await fixture.remove(typeOf(kind), name);
      await fixture.settle();
      assert.equal(await fixture.dig(hostOf(name)), "nodata");
      assert.equal(await fixture.dig(`localtargets-${hostOf(name)}`), "nxdomain");
      assert.equal(await fixture.condition(name, "ResolvedRefs"), "False NotFound");
      assert.deepEqual((await fixture.status(name))?.serviceHealth, { [hostOf(name)]: "NotFound" });
      assert.ok((await fixture.events(name)).some((event) => event.startsWith("Gslb ReconcileError")));

      await fixture.create(typeOf(kind), name, { spec, ...(metadata.labels && { labels: metadata.labels }) });
      if (kind === "Service" || kind === "Ingress")
        await fixture.patchStatus(typeOf(kind), name, { loadBalancer: { ingress: [{ ip: address }] } });
      await fixture.settle();
      await assertServed(fixture, name, address);
    });

test("deleting a Gateway withdraws its hosts, wherever their addresses come from", async () => {
  await fixture.create(gateways, "apart", { spec: { gatewayClassName: "x", listeners: [] } });
  await fixture.patchStatus(gateways, "apart", { addresses: [{ value: "192.0.2.2" }] });
  for (const name of ["via", "stated"]) {
    await fixture.serve(name);
    await fixture.create(httpRoutes, name, {
      spec: {
        hostnames: [hostOf(name)],
        parentRefs: [{ name: "apart" }],
        rules: [{ backendRefs: [{ name }] }],
      },
    });
    const annotations = name === "stated" ? { "k8gb.io/exposed-ip-addresses": "192.0.2.3" } : {};
    await fixture.gslb(name, { apiVersion: `${gatewayApi}/v1`, kind: "HTTPRoute", name }, { annotations });
  }
  await fixture.settle();
  await assertServed(fixture, "via", "192.0.2.2");
  await fixture.remove(gateways, "apart");
  await fixture.settle();
  assert.equal(await fixture.dig(hostOf("via")), "nodata");
  assert.equal(await fixture.condition("via", "ResolvedRefs"), "False ExposedAddressesUnresolved");
  assert.ok(
    (await fixture.events("via")).some((event) =>
      /^Gslb ExposedIPResolutionError: .*default\/apart/.test(event),
    ),
  );
  assert.equal(await fixture.dig(hostOf("stated")), "nodata");
  assert.equal(await fixture.condition("stated", "ResolvedRefs"), "False DataPlaneUnavailable");
  const annotations = { "meridian/ignore-data-plane-status": "true" };
  await fixture.patch(gslbType, "stated", { metadata: { annotations } });
  await fixture.settle();
  await assertServed(fixture, "stated", "192.0.2.3");
});

test("a CRD can be installed, removed and reinstalled without a restart", async () => {
  const { type, versions } = kinds["GRPCRoute"]!;
  await fixture.remove(customResourceDefinitionType, `${type.plural}.${type.group}`);
  await fixture.settle();
  const name = "later";
  await fixture.serve(name);
  await fixture.gslb(name, { apiVersion: `${gatewayApi}/v1`, kind: "GRPCRoute", name });
  await fixture.settle();
  assert.equal(await fixture.condition(name, "ResolvedRefs"), "False KindNotServed");
  for (let round = 0; round < 2; round += 1) {
    await fixture.define(type, versions);
    await make("GRPCRoute", name);
    await fixture.settle(10_000);
    await assertServed(fixture, name, address);
    await fixture.remove(customResourceDefinitionType, `${type.plural}.${type.group}`);
    await fixture.settle(10_000);
    assert.equal(await fixture.dig(hostOf(name)), "nodata");
    assert.equal(await fixture.condition(name, "ResolvedRefs"), "False KindNotServed");
  }
  await fixture.define(type, versions);
});

test("a failed lookup keeps healthy targets and withdraws those known to be unhealthy", async () => {
  const [alive, dead] = ["two-alive", "two-dead"].map(hostOf) as [string, string];
  await fixture.serve("two-a");
  await fixture.serve("two-b");
  const labels = { app: "two" };
  await fixture.ingress("two", { [alive]: "two-a", [dead]: "two-b" }, { labels });
  await fixture.gslb("two", { apiVersion: "networking.k8s.io/v1", kind: "Ingress", matchLabels: labels });
  await fixture.settle();
  assert.equal(await fixture.dig(dead), `data ${address}`);
  await fixture.ingress("two-more", { [hostOf("two-other")]: "two-a" }, { labels });
  await fixture.settle();
  assert.equal(await fixture.condition("two", "ResolvedRefs"), "False NotExactlyOne");
  assert.deepEqual(
    [await fixture.dig(alive), await fixture.dig(dead)],
    [`data ${address}`, `data ${address}`],
  );
  await fixture.setReady("two-b", false);
  await fixture.settle();
  assert.deepEqual([await fixture.dig(alive), await fixture.dig(dead)], [`data ${address}`, "nodata"]);
});

test("the targets of a host that leaves all zones are removed", async () => {
  await fixture.serve("moving");
  await fixture.ingress("moving", { [hostOf("moving")]: "moving" });
  await fixture.gslb("moving", { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name: "moving" });
  await fixture.settle();
  await assertServed(fixture, "moving", address);
  await fixture.patch(ingressType, "moving", {
    spec: { rules: ingressRules({ "moving.example.org": "moving" }) },
  });
  await fixture.settle();
  assert.equal(await fixture.dig(hostOf("moving")), "nxdomain");
  assert.equal(await fixture.condition("moving", "Accepted"), "False HostOutsideZones");
});

test("a host with two rules gets its health from the Services of both", async () => {
  await fixture.serve("twice-a");
  await fixture.serve("twice-b", { ready: false });
  const rules = [
    ...ingressRules({ [hostOf("twice")]: "twice-a" }),
    ...ingressRules({ [hostOf("twice")]: "twice-b" }),
  ];
  await fixture.ingress("twice", {}, { spec: { rules } });
  await fixture.gslb("twice", { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name: "twice" });
  await fixture.settle();
  await assertServed(fixture, "twice", address);
  const { servers = [] } = (await fixture.status("twice"))!;
  assert.deepEqual(
    servers.map(({ services = [] }) => services.map(({ name }) => name)),
    [["twice-a", "twice-b"]],
  );
});

test("a rule without paths has no Service, and does not disturb the others", async () => {
  await fixture.serve("bare");
  await fixture.ingress(
    "bare",
    {},
    {
      spec: { rules: [{ host: hostOf("bare-none") }, ...ingressRules({ [hostOf("bare")]: "bare" })] },
    },
  );
  await fixture.gslb("bare", { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name: "bare" });
  await fixture.settle();
  assert.deepEqual((await fixture.status("bare"))?.serviceHealth, {
    [hostOf("bare-none")]: "NotFound",
    [hostOf("bare")]: "Healthy",
  });
  assert.equal(await fixture.dig(hostOf("bare")), `data ${address}`);
});

test("the first status reflects what was written, with no intermediate failure", async () => {
  await fixture.serve("first");
  await fixture.ingress("first", { [hostOf("first")]: "first" });
  await fixture.gslb("first", { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name: "first" });
  await fixture.settle(500);
  assert.deepEqual((await fixture.status("first"))?.healthyRecords, { [hostOf("first")]: [address] });
  assert.deepEqual(await fixture.events("first"), []);
});

test("gatewayapi-tlsroute-versions: three versions on a Gateway without address, addresses by annotation", async () => {
  await fixture.create(gateways, "bare", { spec: { gatewayClassName: "x", listeners: [] } });
  for (const version of ["v1", "v1alpha2", "v1alpha3"]) {
    const name = `tls-${version}`;
    await fixture.serve(name);
    await fixture.create({ ...kinds["TLSRoute"]!.type, version }, name, {
      spec: {
        hostnames: [hostOf(name)],
        parentRefs: [{ name: "bare" }],
        rules: [{ backendRefs: [{ name }] }],
      },
    });
    const ref = { apiVersion: `${gatewayApi}/${version}`, kind: "TLSRoute", name };
    await fixture.gslb(name, ref, { annotations: { "k8gb.io/exposed-ip-addresses": "10.0.0.1,10.0.0.2" } });
    await fixture.settle();
    await assertServed(fixture, name, "10.0.0.1,10.0.0.2");
  }
});

test("a Service of another type is served at the listed addresses", async () => {
  await fixture.serve("routable");
  const ref = { apiVersion: "v1", kind: "Service", name: "routable" };
  await fixture.gslb("routable", ref, { annotations: { "k8gb.io/hostname": hostOf("routable") } });
  await fixture.settle();
  assert.equal(await fixture.condition("routable", "ResolvedRefs"), "False ExposedAddressesUnresolved");
  assert.equal(await fixture.condition("routable", "Healthy"), "False NoAddress");
  const annotations = {
    "k8gb.io/hostname": hostOf("routable"),
    "k8gb.io/exposed-ip-addresses": "192.0.2.44",
  };
  await fixture.patch(gslbType, "routable", { metadata: { annotations } });
  await fixture.settle();
  await assertServed(fixture, "routable", "192.0.2.44");
});

test("a dangling reference is reported, and produces no empty name", async () => {
  await fixture.gslb("void", { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name: "void" });
  await fixture.settle();
  assert.equal(await fixture.condition("void", "ResolvedRefs"), "False NotFound");
  assert.equal(await fixture.endpoint("void"), undefined);
});

test("the first of two Gslbs keeps a shared host, even across a restart, and the second reports the owner", async () => {
  const host = hostOf("pay");
  for (const name of ["pay-z", "pay-a"]) {
    await fixture.serve(name);
    await fixture.ingress(name, { [host]: name });
    await fixture.gslb(name, { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name });
    await fixture.settle();
  }
  const check = async (): Promise<void> => {
    assert.equal(await fixture.condition("pay-z", "Accepted"), "True Accepted");
    assert.equal(await fixture.condition("pay-a", "Accepted"), "False HostConflict");
    assert.ok(
      (await fixture.events("pay-a")).some((event) =>
        event.includes("already used by the older Gslb default/pay-z"),
      ),
    );
    await fixture.setReady("pay-z", false);
    await fixture.settle();
    assert.equal(await fixture.dig(host), "nodata");
    await fixture.setReady("pay-z", true);
    await fixture.settle();
    assert.equal(await fixture.dig(host), `data ${address}`);
  };
  await check();
  await fixture.restart();
  await fixture.settle(20_000);
  await check();
});

test("one address behind two listeners counts once", async () => {
  await fixture.create(gateways, "double", { spec: { gatewayClassName: "x", listeners: [] } });
  await fixture.patchStatus(gateways, "double", {
    addresses: [{ value: "192.0.2.5" }, { value: "192.0.2.5" }],
  });
  await fixture.serve("double");
  await fixture.create(httpRoutes, "double", {
    spec: {
      hostnames: [hostOf("double")],
      parentRefs: [{ name: "double" }],
      rules: [{ backendRefs: [{ name: "double" }] }],
    },
  });
  await fixture.gslb("double", { apiVersion: `${gatewayApi}/v1`, kind: "HTTPRoute", name: "double" });
  await fixture.settle();
  await assertServed(fixture, "double", "192.0.2.5");
});

test("after a restart no host of any kind is withdrawn before its health is known", async () => {
  const hosts: string[] = [];
  for (const kind of ["Ingress", "HTTPRoute", "VirtualService"]) {
    const name = `again-${kind.toLowerCase()}`;
    await fixture.serve(name);
    await make(kind, name);
    const { group, version } = typeOf(kind);
    await fixture.gslb(name, { apiVersion: `${group}/${version}`, kind, name });
    hosts.push(hostOf(name));
  }
  await fixture.settle();
  await fixture.restart();
  const seen = new Map(hosts.map((host) => [host, new Set<string>()]));
  const until = fixture.simulation.nowMs + 20_000;
  while (fixture.simulation.nowMs < until) {
    for (const host of hosts) seen.get(host)!.add(await fixture.dig(host));
    await fixture.settle(50);
  }
  for (const [host, answers] of seen)
    assert.deepEqual(
      [...answers].filter((answer) => answer !== "refused" && answer !== "unreachable"),
      [`data ${address}`],
      host,
    );
});
