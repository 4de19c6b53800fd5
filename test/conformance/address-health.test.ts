import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { gslbType } from "@meridian/gslb";
import { endpointSliceType, findCondition, ingressType, serviceType } from "@meridian/kube";
import { ClusterFixture, foreignType } from "./cluster-fixture.ts";
import {
  assertOutcome,
  assumeHealthy,
  createBackends,
  createProxy,
  dataPlaneDown,
  hostOf,
  listedAddress,
  refTo,
  served,
} from "./routing-helpers.ts";

// Tests which Services, ports and endpoints decide the health of a host's addresses, in a complete cluster.

const gateways = foreignType("gateway.networking.k8s.io", "v1", "Gateway");
const routes = foreignType("gateway.networking.k8s.io", "v1", "HTTPRoute");
let fixture: ClusterFixture;

before(async () => {
  fixture = await ClusterFixture.open();
  for (const type of [gateways, routes]) await fixture.define(type);
  await createBackends(fixture);
});
after(() => fixture.close());

async function createIngress(
  name: string,
  { service = "up", port = 80, addresses = ["192.0.2.1"], annotations = {}, spec = {} } = {},
): Promise<void> {
  const backend = { service: { name: service, port: { number: port } } };
  const rules = [{ host: hostOf(name), http: { paths: [{ path: "/", pathType: "Prefix", backend }] } }];
  await fixture.create(ingressType, name, { spec: { rules, ...spec } });
  await fixture.patchStatus(ingressType, name, {
    loadBalancer: { ingress: addresses.map((ip) => ({ ip })) },
  });
  await fixture.gslb(name, refTo(ingressType, name), { annotations });
}

async function createLoadBalancer(name: string, ip: string, ports: readonly object[]): Promise<void> {
  await fixture.create(serviceType, name, { spec: { type: "LoadBalancer", selector: { app: name }, ports } });
  await fixture.patchStatus(serviceType, name, { loadBalancer: { ingress: [{ ip }] } });
}

/** One letter per Pod: `r` is ready, `u` is unready, `t` is terminating and `-` does not exist. */
function endpoints(states: string): readonly object[] {
  return states.split("").flatMap((state, index) =>
    state === "-"
      ? []
      : {
          addresses: [`10.244.1.${index + 1}`],
          conditions: { ready: state === "r", terminating: state === "t" },
        },
  );
}

/** The part of the name after a dot tells a Service's slices apart. */
function createSlice(name: string, states: string, ports?: readonly object[]): Promise<unknown> {
  const labels = { "kubernetes.io/service-name": name.replace(/\..*/, "") };
  return fixture.create(endpointSliceType, name, {
    labels,
    addressType: "IPv4",
    endpoints: endpoints(states),
    ports,
  });
}

async function message(name: string, type: string): Promise<string> {
  await fixture.settle();
  return findCondition((await fixture.status(name))?.conditions, type)?.message ?? "";
}

test("only the address whose proxy is down is withdrawn, wherever the addresses come from", async () => {
  const addresses = ["192.0.2.21", "192.0.2.22"];
  for (const [index, ip] of addresses.entries()) await createProxy(fixture, `proxy${index}`, { ip });
  await createIngress("reported", { addresses });
  await createIngress("listed", {
    addresses: [],
    annotations: { "k8gb.io/exposed-ip-addresses": addresses.join() },
  });
  await fixture.setReady("proxy0", false);
  for (const name of ["reported", "listed"])
    await assertOutcome(fixture, name, [
      "data 192.0.2.22",
      "DataPlaneUnavailable",
      /192\.0\.2\.21 is withdrawn: .*default\/proxy0/,
    ]);
  await createIngress("elsewhere", {
    addresses: [addresses[0]!],
    annotations: { "k8gb.io/exposed-ip-addresses": addresses[1]! },
  });
  await assertOutcome(fixture, "elsewhere", ["data 192.0.2.22"]);
  await fixture.setReady("proxy1", false);
  for (const name of ["reported", "listed", "elsewhere"]) await assertOutcome(fixture, name, dataPlaneDown);
});

test("an address without a Service is reported as not checked", async () => {
  await createIngress("cloud");
  await assertOutcome(fixture, "cloud", [served, "ResolvedRefs", /the proxy at 192\.0\.2\.1 is not checked/]);
});

test("a proxy without EndpointSlices is reported as not checked", async () => {
  await createLoadBalancer("sliceless", "192.0.2.29", [{ port: 80 }]);
  await createIngress("untracked", { addresses: ["192.0.2.29"] });
  await assertOutcome(fixture, "untracked", [
    "data 192.0.2.29",
    "ResolvedRefs",
    /192\.0\.2\.29 is not checked/,
  ]);
});

test("a proxy without a selector and endpoints is reported as not checked", async () => {
  await createProxy(fixture, "manual", { ip: "192.0.2.28" });
  await fixture.patch(serviceType, "manual", { spec: { selector: null } });
  await fixture.patch(endpointSliceType, "manual", { endpoints: [] });
  await createIngress("selectorless", { addresses: ["192.0.2.28"] });
  await assertOutcome(fixture, "selectorless", [
    "data 192.0.2.28",
    "ResolvedRefs",
    /192\.0\.2\.28 is not checked, because no Service with endpoints has that address/,
  ]);
});

for (const [index, other] of [
  { port: 443, protocol: "UDP" },
  { port: 80, protocol: "UDP" },
  { port: 443 },
].entries())
  test(`a Service for ${JSON.stringify(other)} at the same address neither hides nor causes an outage`, async () => {
    const [name, ip] = [`shared${index}`, `192.0.2.3${index}`];
    await createProxy(fixture, name, { ip });
    await createLoadBalancer(`${name}-other`, ip, [other]);
    await createSlice(`${name}-other`, "u");
    await createIngress(name, { addresses: [ip] });
    await assertOutcome(fixture, name, [`data ${ip}`]);
    await fixture.setReady(`${name}-other`, true);
    await fixture.setReady(name, false);
    await assertOutcome(fixture, name, dataPlaneDown);
  });

test("a host with a certificate is judged by port 443", async () => {
  const ip = "192.0.2.40";
  await createProxy(fixture, "plain", { ip });
  await createProxy(fixture, "secure", { ip, port: 443 });
  await fixture.setReady("secure", false);
  await createIngress("tls", { addresses: [ip], spec: { tls: [{ hosts: [hostOf("tls")] }] } });
  await assertOutcome(fixture, "tls", dataPlaneDown);
});

for (const [index, targetPort] of ["web", 8000].entries())
  test(`a listener on a container port is matched to the Service's target port ${targetPort}`, async () => {
    const [name, ip] = [`inner${index}`, `192.0.2.5${index}`];
    await createLoadBalancer(name, ip, [{ name: "web", port: 80, targetPort }]);
    await createSlice(name, "r", [{ name: "web", port: 8000 }]);
    await fixture.create(gateways, name, {
      spec: { listeners: [{ name: "web", protocol: "HTTP", port: 8000 }] },
    });
    await fixture.patchStatus(gateways, name, { addresses: [{ value: ip }] });
    const rules = [{ backendRefs: [{ name: "up", port: 80 }] }];
    await fixture.create(routes, name, {
      spec: { hostnames: [hostOf(name)], parentRefs: [{ name }], rules },
    });
    await fixture.gslb(name, refTo(routes, name));
    await assertOutcome(fixture, name, [`data ${ip}`, "ResolvedRefs", /referenced object$/]);
    await fixture.patch(endpointSliceType, name, { endpoints: endpoints("u") });
    await assertOutcome(fixture, name, dataPlaneDown);
    await fixture.patch(endpointSliceType, name, { endpoints: [], ports: null });
    await assertOutcome(fixture, name, dataPlaneDown);
  });

test("Pods that lack the backend's port do not hide an outage", async () => {
  const ports = [
    { name: "http", port: 80, targetPort: "http" },
    { name: "metrics", port: 9090, targetPort: "metrics" },
  ];
  await fixture.create(serviceType, "mixed", { spec: { selector: { app: "mixed" }, ports } });
  await createSlice("mixed.web", "r", [{ name: "http", port: 8080 }]);
  await createSlice("mixed.exporter", "r", [{ name: "metrics", port: 9090 }]);
  await createSlice("mixed.worker", "r", []);
  await createIngress("mixed", { service: "mixed" });
  await assertOutcome(fixture, "mixed", [served]);
  await fixture.remove(endpointSliceType, "mixed.web");
  await assertOutcome(fixture, "mixed", ["nodata"]);
  await fixture.patch(endpointSliceType, "mixed.worker", { ports: [{ name: "http", port: 8080 }] });
  await assertOutcome(fixture, "mixed", [served]);
});

const login = { type: "ExtensionRef", extensionRef: { group: "example.com", kind: "Filter", name: "login" } };
const to = (...names: string[]) => ({ backendRefs: names.map((name) => ({ name, port: 80 })) });
const admin = { matches: [{ path: { type: "PathPrefix", value: "/admin" } }] };
const mirror = { type: "RequestMirror", requestMirror: { backendRef: { name: "absent", port: 80 } } };

async function createRoute(name: string, rules: readonly object[], annotations = {}): Promise<void> {
  await fixture.create(gateways, name, {
    spec: { listeners: [{ name: "web", protocol: "HTTP", port: 80 }] },
  });
  await fixture.create(routes, name, { spec: { hostnames: [hostOf(name)], parentRefs: [{ name }], rules } });
  await fixture.gslb(name, refTo(routes, name), { annotations: { ...listedAddress, ...annotations } });
}

const unresolved = {
  "the only rule has a filter": [[{ filters: [login], ...to("up") }], "nodata"],
  "the only backend exists": [[to("up")], "nodata"],
  "the main rule has the only filter": [
    [
      { ...admin, ...to("up") },
      { filters: [login], ...to("up") },
    ],
    "nodata",
  ],
  "a minor rule has the only filter": [[{ ...admin, filters: [login], ...to("up") }, to("up")], served],
  "a minor rule's Service is missing": [
    [
      { ...admin, ...to("absent") },
      { filters: [login], ...to("up") },
    ],
    served,
  ],
  "one of two backends is missing": [[to("up", "absent")], served],
  "a mirror is missing": [[{ filters: [mirror], ...to("up") }], served],
} as const;
for (const [index, [why, [rules, answer]]] of Object.entries(unresolved).entries())
  test(`a controller reports ResolvedRefs=False, and ${why}: ${answer}`, async () => {
    const name = `unresolved${index}`;
    await createRoute(name, rules);
    await assertOutcome(fixture, name, [served]);
    const conditions = [
      { type: "ResolvedRefs", status: "False", reason: "BackendNotFound", message: "it is absent" },
    ];
    await fixture.patchStatus(routes, name, { parents: [{ parentRef: { name }, conditions }] });
    await assertOutcome(fixture, name, [answer, "RouteInvalid", /BackendNotFound, it is absent/]);
  });

test("a filter that answers some requests is not blamed for a Service's outage, and cannot hide it", async () => {
  const rules = [{ matches: [{ method: "OPTIONS" }], filters: [login] }, to("down")];
  await createRoute("preflight", rules);
  await createRoute("assumed", rules, assumeHealthy);
  for (const name of ["preflight", "assumed"]) {
    await assertOutcome(fixture, name, ["nodata", "ResolvedRefs", /^(?!.*assume-healthy)/]);
    assert.match(await message(name, "Healthy"), /no ready endpoint in Service default\/down/);
  }
});

test("assume-healthy is not advised while a Service is down", async () => {
  await createRoute("bucket", [
    { ...admin, backendRefs: [{ group: "example.com", kind: "Bucket", name: "b" }] },
    to("down"),
  ]);
  await assertOutcome(fixture, "bucket", [
    "nodata",
    "ResolvedRefs",
    /Bucket default\/b cannot be checked(?!.*assume-healthy)/,
  ]);
  assert.match(await message("bucket", "Healthy"), /no ready endpoint in Service default\/down/);
});

test("an annotation on an object where it has no effect gets a warning", async () => {
  await fixture.serve("annotated");
  await createIngress("misplaced", { service: "annotated" });
  const annotate = (type: typeof gslbType, name: string, annotations: object) =>
    fixture.patch(type, name, { metadata: { annotations } });
  await annotate(ingressType, "misplaced", { "meridian/min-ready": "3" });
  await annotate(serviceType, "annotated", { "meridian/health-check": "http" });
  await annotate(gslbType, "misplaced", { "k8gb.io/strategy": "failover", "k8gb.io/dns-ttl-seconds": "30" });
  assert.deepEqual((await message("misplaced", "Accepted")).match(/\S+ has no effect on \w+/g), [
    "k8gb.io/strategy has no effect on Gslb",
    "meridian/min-ready has no effect on Ingress",
    "meridian/health-check has no effect on Service",
  ]);
  assert.equal(await fixture.condition("misplaced", "Accepted"), "True AcceptedWithWarnings");
  await fixture.ingress("alone", { [hostOf("alone")]: "up" }, { annotations: { "meridian/min-ready": "3" } });
  await fixture.settle();
  assert.match(
    (await fixture.events("alone")).join(),
    /Ingress AnnotationIgnored: .*meridian\/min-ready has no effect/,
  );
});

const scalings = {
  "a scale-up, also across a restart": ["rr", "rruuuuuu", "restart", "rrruuuuu", "rrrrrrrr"],
  "Pods that fail after a scale-up": ["rr", "rruuuuuu", "rrrrrrrr", "!rrruuuuu", "!restart", "rrrruuuu"],
  "old Pods that fail during a scale-up": ["rrrr", "rrrruuuu", "!ruuuuuuu"],
  "replacements that do not start": ["rrrr", "rttt", "!rtttuuu", "!r---uuu"],
  "a dip during a scale-up": ["rrrr", "rrrruuuuuuuu", "!ruuuuuuuuuuu", "rrrruuuuuuuu"],
  "a scale-down and a scale-up": ["rrrrrr", "rrtttt", "rr", "rruuuu"],
  "a recovery from no Pods": ["rrrr", "!", "!uuuu", "!ruuu", "rruu"],
};
for (const [index, [what, [first = "", ...steps]]] of Object.entries(scalings).entries())
  test(`min-ready 50% through ${what}`, async () => {
    const name = `scaled${index}`;
    await fixture.create(serviceType, name, { spec: { ports: [{ port: 80 }] } });
    await createSlice(name, first);
    await createIngress(name, { service: name, annotations: { "meridian/min-ready": "50%" } });
    await assertOutcome(fixture, name, [served]);
    // A step that starts with ! must withdraw the host.
    for (const step of steps) {
      const states = step.replace("!", "");
      await (states === "restart"
        ? fixture.restart()
        : fixture.patch(endpointSliceType, name, { endpoints: endpoints(states) }));
      await fixture.settle(10_000);
      assert.equal(await fixture.dig(hostOf(name)), step.startsWith("!") ? "nodata" : served, step);
    }
  });

test("an embedded Ingress that is restored without an owner is adopted again", async () => {
  await fixture.ingress(
    "restored",
    { [hostOf("restored")]: "up" },
    { labels: { "app.k8gb.io/managed-by": "gslb" } },
  );
  const { rules } = (await fixture.find(ingressType, "restored"))!.spec!;
  const { metadata } = await fixture.create(gslbType, "restored", {
    spec: { strategy: { type: "roundRobin" }, ingress: { rules } },
  });
  await assertOutcome(fixture, "restored", [served]);
  const owners = (await fixture.find(ingressType, "restored"))?.metadata.ownerReferences;
  assert.deepEqual(
    owners?.map(({ uid, controller }) => [uid, controller]),
    [[metadata.uid, true]],
  );
});

test("a host on a failed listener stays down when its proxy recovers while the route is too complex", async () => {
  const [name, ip] = ["conflicted", "192.0.2.151"];
  await createProxy(fixture, name, { ip });
  await fixture.create(gateways, name, {
    spec: { listeners: [{ name: "web", protocol: "HTTP", port: 80 }] },
  });
  await fixture.patchStatus(gateways, name, { addresses: [{ value: ip }] });
  const rulesFor = (services: readonly string[]) => [
    { backendRefs: services.map((each) => ({ name: each, port: 80 })) },
  ];
  await fixture.create(routes, name, {
    spec: { hostnames: [hostOf(name)], parentRefs: [{ name }], rules: rulesFor(["up"]) },
  });
  await fixture.gslb(name, refTo(routes, name));
  await fixture.settle(15_000);
  assert.match(await fixture.dig(hostOf(name)), /192\.0\.2\.151/);
  const conditions = [{ type: "Conflicted", status: "True", reason: "HostnameConflict" }];
  const rules = rulesFor(Array.from({ length: 1_001 }, (_, index) => `s${index}`));
  for (const step of [
    () => fixture.patchStatus(gateways, name, { listeners: [{ name: "web", conditions }] }),
    () => fixture.setReady(name, false),
    () => fixture.patch(routes, name, { spec: { rules } }),
    () => fixture.setReady(name, true),
  ]) {
    await step();
    await fixture.settle(15_000);
    assert.equal(await fixture.dig(hostOf(name)), "nodata");
  }
});
