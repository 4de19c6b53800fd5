import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { gslbType } from "@meridian/gslb";
import { endpointSliceType, ingressType, namespaceType, serviceType } from "@meridian/kube";
import { ClusterFixture } from "./cluster-fixture.ts";
import {
  assertOutcome,
  assumeHealthy,
  createBackends,
  createProxy,
  dataPlaneDown,
  hostOf,
  ignoreDataPlane,
  listedAddress,
  refTo,
  served,
  unverifiable,
  type Outcome,
} from "./routing-helpers.ts";

// Tests when the host of an Ingress or a Service counts as served, in a complete cluster.

let fixture: ClusterFixture;

before(async () => {
  fixture = await ClusterFixture.open();
  await createBackends(fixture);
  await fixture.create(namespaceType, "other");
  const aliases = {
    "to-up": "up.default.svc.cluster.local.",
    "to-down": "down.default.svc",
    "to-alias": "to-up.default.svc.corp.example",
    "to-itself": "to-itself.default.svc.cluster.local",
    "to-missing": "up.other.svc.cluster.local",
    "to-outside": "example.net",
  };
  for (const [name, externalName] of Object.entries(aliases))
    await fixture.create(serviceType, name, { spec: { type: "ExternalName", externalName } });
});
after(() => fixture.close());

const backend = (name: string, port: object = { number: 80 }): object => ({ service: { name, port } });
const path = (to: object, at = "/"): object => ({
  path: at,
  pathType: "ImplementationSpecific",
  backend: to,
});
const action = (name: string): object => path(backend(name, { name: "use-annotation" }));
const actions = (value: unknown): Record<string, string> => ({
  "alb.ingress.kubernetes.io/actions.a": typeof value === "string" ? value : JSON.stringify(value),
});
const forward = (...targetGroups: readonly object[]): Record<string, string> =>
  actions({ type: "forward", forwardConfig: { targetGroups } });
const bucket = { resource: { apiGroup: "example.com", kind: "Bucket", name: "assets" } };
const solver = path(backend("up"), "/.well-known/acme-challenge/token");

interface Given {
  readonly paths?: readonly object[];
  readonly defaultBackend?: object;
  readonly annotations?: Record<string, string>;
  readonly gslbAnnotations?: Record<string, string>;
  readonly addresses?: readonly object[];
}

async function create(name: string, given: Given): Promise<void> {
  const {
    paths,
    defaultBackend,
    annotations = {},
    gslbAnnotations = {},
    addresses = [{ ip: "192.0.2.1" }],
  } = given;
  const rules = [{ host: hostOf(name), http: paths && { paths } }];
  await fixture.create(ingressType, name, { annotations, spec: { rules, defaultBackend } });
  await setAddresses(name, addresses);
  await fixture.gslb(name, refTo(ingressType, name), { annotations: gslbAnnotations });
}

const setAddresses = (name: string, ingress: readonly object[]): Promise<void> =>
  fixture.patchStatus(ingressType, name, { loadBalancer: { ingress } });

const up = [path(backend("up"))];
const cases: Record<string, readonly [Given, Outcome]> = {
  "an ACME solver does not hide an outage": [{ paths: [solver, path(backend("down"))] }, ["nodata"]],
  "a host without paths uses the default backend": [{ defaultBackend: backend("up") }, [served]],
  "a host with only a solver uses the default backend": [
    { paths: [solver], defaultBackend: backend("down") },
    ["nodata"],
  ],
  "the default backend does not hide an outage": [
    { paths: [path(backend("down"))], defaultBackend: backend("up") },
    ["nodata"],
  ],
  "a port that the Service lacks": [
    { paths: [path(backend("up", { number: 81 }))] },
    ["nodata", "PortNotFound", /default\/up has no port 81/],
  ],
  "a port name that the Service lacks": [
    { paths: [path(backend("up", { name: "web" }))] },
    ["nodata", "PortNotFound"],
  ],
  "a resource backend cannot be checked": [{ paths: [path(bucket)] }, unverifiable],
  "a resource backend can be assumed healthy": [
    { paths: [path(bucket)], gslbAnnotations: assumeHealthy },
    [served],
  ],
  "a resource backend beside a healthy Service is only noted": [
    { paths: [path(bucket, "/a"), ...up] },
    [served, "ResolvedRefs", /Bucket default\/assets/],
  ],
  "the override does not cover a Service": [
    { paths: [path(backend("down"))], gslbAnnotations: assumeHealthy },
    ["nodata"],
  ],
  "a misspelled override": [
    { paths: up, gslbAnnotations: { "meridian/assume-healthy": "ture" } },
    [served, "InvalidAnnotation"],
  ],
  "ExternalName of a ready Service": [{ paths: [path(backend("to-up"))] }, [served]],
  "ExternalName of an unready Service": [{ paths: [path(backend("to-down"))] }, ["nodata"]],
  "ExternalName of another ExternalName": [{ paths: [path(backend("to-alias"))] }, [served]],
  "ExternalName loop": [{ paths: [path(backend("to-itself"))] }, ["nodata"]],
  "ExternalName of a missing Service": [
    { paths: [path(backend("to-missing"))], gslbAnnotations: assumeHealthy },
    ["nodata"],
  ],
  "ExternalName outside the cluster": [{ paths: [path(backend("to-outside"))] }, unverifiable],
  "the same, assumed healthy": [
    { paths: [path(backend("to-outside"))], gslbAnnotations: assumeHealthy },
    [served],
  ],
  "ALB forward": [
    { paths: [action("a")], annotations: forward({ serviceName: "up", servicePort: "80" }) },
    [served],
  ],
  "ALB forward with weight 0": [
    {
      paths: [action("a")],
      annotations: forward({ serviceName: "up", weight: 0 }, { serviceName: "down", weight: 1 }),
    },
    ["nodata"],
  ],
  "ALB forward with capitalized and null fields": [
    {
      paths: [action("a")],
      annotations: actions({
        Type: "forward",
        TargetGroupARN: null,
        ForwardConfig: { TargetGroups: [{ ServiceName: "up" }] },
      }),
    },
    [served],
  ],
  "ALB target group": [
    { paths: [action("a")], annotations: actions({ type: "forward", targetGroupARN: "arn" }) },
    unverifiable,
  ],
  "ALB redirect": [{ paths: [action("a")], annotations: actions({ type: "redirect" }) }, [served]],
  "ALB redirect beside a failed Service": [
    { paths: [action("a"), path(backend("down"))], annotations: actions({ type: "redirect" }) },
    ["nodata"],
  ],
  "ALB redirect beside a failed default backend": [
    { paths: [action("a")], defaultBackend: backend("down"), annotations: actions({ type: "redirect" }) },
    ["nodata"],
  ],
  "ALB redirect beside a missing action": [
    { paths: [action("a"), action("b")], annotations: actions({ type: "redirect" }) },
    ["nodata", "InvalidBackend"],
  ],
  "a target port, as ingress-nginx allows": [{ paths: [path(backend("up", { number: 8080 }))] }, [served]],
  "ALB maintenance page": [
    {
      paths: [action("a")],
      annotations: actions({ type: "fixed-response", fixedResponseConfig: { statusCode: "503" } }),
    },
    ["nodata"],
  ],
  "ALB action missing": [
    { paths: [action("a")] },
    ["nodata", "InvalidBackend", /actions\.a of Ingress .* is missing/],
  ],
  "ALB action malformed": [
    { paths: [action("a")], annotations: actions("{") },
    ["nodata", "InvalidBackend", /JSON/],
  ],
  "ingress-nginx redirect with a placeholder backend": [
    {
      paths: [path(backend("none"))],
      annotations: { "nginx.ingress.kubernetes.io/permanent-redirect": "https://example.org" },
    },
    [served],
  ],
  "a canary with weight 0": [
    { paths: up, annotations: { "nginx.ingress.kubernetes.io/canary": "true" } },
    ["nodata"],
  ],
  "an address beside a name that does not resolve": [
    { paths: up, addresses: [{ ip: "192.0.2.1", hostname: "lb.example.net" }] },
    [served, "ExposedAddressesUnresolved", /lb\.example\.net/],
  ],
};

for (const [index, [name, [given, outcome]]] of Object.entries(cases).entries())
  test(`Ingress: ${name}`, async () => {
    await create(`case${index}`, given);
    await fixture.settle();
    await assertOutcome(fixture, `case${index}`, outcome);
  });

test("changes of an ALB action, an ExternalName and its target are followed", async () => {
  await fixture.serve("target");
  await fixture.create(serviceType, "alias", {
    spec: { type: "ExternalName", externalName: "down.default.svc" },
  });
  await create("followed", { paths: [action("a")], annotations: forward({ serviceName: "up" }) });
  await assertOutcome(fixture, "followed", [served]);
  await fixture.patch(ingressType, "followed", {
    metadata: { annotations: forward({ serviceName: "alias" }) },
  });
  await assertOutcome(fixture, "followed", ["nodata"]);
  await fixture.patch(serviceType, "alias", { spec: { externalName: "target.default.svc" } });
  await assertOutcome(fixture, "followed", [served]);
  await fixture.setReady("target", false);
  await assertOutcome(fixture, "followed", ["nodata"]);
});

test("a host is withdrawn while the ingress controller has no ready endpoint", async () => {
  const ip = "192.0.2.7";
  await createProxy(fixture, "controller", { ip });
  await createProxy(fixture, "database", { ip, port: 5432 });
  await create("proxied", { paths: up, addresses: [{ ip }] });
  await fixture.setReady("database", false);
  await assertOutcome(fixture, "proxied", [`data ${ip}`]);
  await fixture.patch(endpointSliceType, "controller", { endpoints: [] });
  await assertOutcome(fixture, "proxied", dataPlaneDown);
  await fixture.patch(gslbType, "proxied", { metadata: { annotations: ignoreDataPlane } });
  await assertOutcome(fixture, "proxied", [`data ${ip}`]);
});

for (const [name, gslbAnnotations, answer] of [
  ["shown", {}, "data 192.0.2.8"],
  ["nat", listedAddress, served],
] as const)
  test(`an ingress controller that cleared the status when it stopped stays withdrawn: ${name}`, async () => {
    const addresses = [{ ip: name === "shown" ? "192.0.2.8" : "10.9.0.8" }];
    const [proxy, key] = [`stopping-${name}`, `cleared-${name}`];
    await createProxy(fixture, proxy, addresses[0]!);
    await create(key, { paths: up, addresses, gslbAnnotations });
    await assertOutcome(fixture, key, [answer]);
    await setAddresses(key, []);
    await fixture.settle();
    assert.equal(await fixture.dig(hostOf(key)), answer);
    await fixture.setReady(proxy, false);
    await assertOutcome(fixture, key, dataPlaneDown);
    await fixture.restart();
    await fixture.settle(10_000);
    await assertOutcome(fixture, key, dataPlaneDown);
    await fixture.setReady(proxy, true);
    await setAddresses(key, addresses);
    await assertOutcome(fixture, key, [answer]);
  });

test("a host with a stopped proxy stays withdrawn when its reference becomes ambiguous", async () => {
  await createProxy(fixture, "dead", { ip: "192.0.2.12" });
  await fixture.setReady("dead", false);
  await fixture.ingress("first", { [hostOf("selected")]: "up" }, { labels: { app: "selected" } });
  await setAddresses("first", [{ ip: "192.0.2.12" }]);
  await fixture.gslb("selected", { ...refTo(ingressType, ""), matchLabels: { app: "selected" } });
  await assertOutcome(fixture, "selected", dataPlaneDown);
  await fixture.ingress("second", { [hostOf("second")]: "up" }, { labels: { app: "selected" } });
  await assertOutcome(fixture, "selected", ["nodata", "NotExactlyOne"]);
});

test("a host without paths is served by a rule for every host", async () => {
  await create("bare", {});
  await fixture.patch(ingressType, "bare", {
    spec: { rules: [{ host: hostOf("bare") }, { http: { paths: up } }] },
  });
  await assertOutcome(fixture, "bare", [served]);
});

for (const [name, annotations] of Object.entries({ shown: {}, listed: listedAddress }))
  for (const type of [ingressType, serviceType])
    test(`there is no grace period for a terminating ${type.kind}, with ${name} addresses`, async () => {
      const key = `${name}-${type.plural}`;
      const gslbAnnotations = { ...annotations, "k8gb.io/hostname": hostOf(key) };
      if (type === ingressType) await create(key, { paths: up, gslbAnnotations });
      else {
        await fixture.serve(key, { type: "LoadBalancer" });
        await fixture.patchStatus(type, key, { loadBalancer: { ingress: [{ ip: "192.0.2.1" }] } });
        await fixture.gslb(key, refTo(type, key), { annotations: gslbAnnotations });
      }
      await fixture.patch(type, key, { metadata: { finalizers: ["example.com/load-balancer"] } });
      await fixture.remove(type, key);
      await assertOutcome(fixture, key, [served]);
      await fixture.patchStatus(type, key, { loadBalancer: { ingress: [] } });
      await assertOutcome(fixture, key, dataPlaneDown);
    });

test("a Service is reached at its externalIPs", async () => {
  await fixture.serve("external");
  await fixture.patch(serviceType, "external", { spec: { externalIPs: ["192.0.2.9"] } });
  await fixture.gslb("external", refTo(serviceType, "external"), {
    annotations: { "k8gb.io/hostname": hostOf("external") },
  });
  await assertOutcome(fixture, "external", ["data 192.0.2.9"]);
});
