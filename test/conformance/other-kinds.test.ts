import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { namespaceType, serviceType, type ResourceType } from "@meridian/kube";
import { ClusterFixture, foreignType } from "./cluster-fixture.ts";
import {
  assertOutcome,
  createBackends,
  createProxy,
  dataPlaneDown,
  hostOf,
  listedAddress,
  refTo,
  served,
  unverifiable,
  type Outcome,
} from "./routing-helpers.ts";

// Tests when the host of an OpenShift Route, a Traefik IngressRoute or a Contour HTTPProxy counts as served.

const routes = foreignType("route.openshift.io", "v1", "Route");
const ingressRoutes = foreignType("traefik.io", "v1alpha1", "IngressRoute");
const traefikServices = foreignType("traefik.io", "v1alpha1", "TraefikService");
const proxies = { ...foreignType("projectcontour.io", "v1", "HTTPProxy"), plural: "httpproxies" };
const service = (name: string, more: object = {}) => ({ name, port: 80, ...more });
const traefikService = (name: string) => ({ name, kind: "TraefikService" });
let fixture: ClusterFixture;

before(async () => {
  fixture = await ClusterFixture.open();
  for (const type of [routes, ingressRoutes, traefikServices, proxies]) await fixture.define(type);
  await createBackends(fixture);
  const combined = {
    weighted: { weighted: { services: [service("up", { weight: 0 }), service("down", { weight: 1 })] } },
    mirrored: { mirroring: { ...service("down"), mirrors: [service("up")] } },
    standby: { failover: { service: traefikService("weighted"), fallback: service("up") } },
    loop: { weighted: { services: [traefikService("loop")] } },
  };
  for (const [name, spec] of Object.entries(combined)) await fixture.create(traefikServices, name, { spec });
  await fixture.create(proxies, "child", {
    spec: { routes: [{ services: [service("up")] }], includes: [{ name: "child" }] },
  });
});
after(() => fixture.close());

type Cases = Record<string, readonly [object: (host: string) => { spec: object; status?: object }, Outcome]>;

function run(type: ResourceType, cases: Cases): void {
  for (const [index, [what, [objectOf, outcome]]] of Object.entries(cases).entries())
    test(`${type.kind}: ${what}`, async () => {
      const name = `${type.plural}${index}`;
      const { spec, status } = objectOf(hostOf(name));
      await fixture.create(type, name, { spec });
      await fixture.gslb(name, refTo(type, name), { annotations: listedAddress });
      await fixture.settle();
      if (status !== undefined) await fixture.patchStatus(type, name, status);
      await assertOutcome(fixture, name, outcome);
    });
}

const router = (routerName: string, status: string, more: object = {}) => ({
  routerName,
  conditions: [{ type: "Admitted", status, reason: "HostAlreadyClaimed" }],
  ...more,
});
const to = { kind: "Service", name: "up" };
run(routes, {
  "a ready Service": [(host) => ({ spec: { host, to, port: { targetPort: "http" } } }), [served]],
  "a container port": [(host) => ({ spec: { host, to, port: { targetPort: 8080 } } }), [served]],
  "the Service's port instead of the container's": [
    (host) => ({ spec: { host, to, port: { targetPort: 80 } } }),
    ["nodata", "PortNotFound"],
  ],
  "weight 0": [
    (host) => ({ spec: { host, to: { ...to, weight: 0 }, alternateBackends: [{ name: "down" }] } }),
    ["nodata"],
  ],
  "an alternate backend": [
    (host) => ({ spec: { host, to: { name: "down" }, alternateBackends: [to] } }),
    [served],
  ],
  "a host that the router chose": [
    (host) => ({ spec: { subdomain: "a", to }, status: { ingress: [router("a", "True", { host })] } }),
    [served],
  ],
  "no router admits it": [
    (host) => ({ spec: { host, to }, status: { ingress: [router("a", "False")] } }),
    ["nodata", "RouteNotAccepted", /router a reports HostAlreadyClaimed/],
  ],
  "one router admits it": [
    (host) => ({ spec: { host, to }, status: { ingress: [router("a", "False"), router("b", "True")] } }),
    [served],
  ],
});

test("Route: the addresses are those of the admitting router's Service", async () => {
  const namespace = "openshift-ingress";
  await fixture.create(namespaceType, namespace);
  for (const [name, ip] of Object.entries({ public: "192.0.2.61", private: "192.0.2.62" }))
    await fixture.create(serviceType, `router-${name}`, {
      namespace,
      spec: { externalIPs: [ip], ports: [{ port: 80 }] },
    });
  await fixture.create(routes, "sharded", {
    spec: { host: hostOf("www.sharded"), wildcardPolicy: "Subdomain", to },
  });
  await fixture.patchStatus(routes, "sharded", {
    ingress: [router("public", "True"), router("private", "False")],
  });
  await fixture.gslb("sharded", refTo(routes, "sharded"));
  await fixture.settle();
  assert.equal(await fixture.dig(hostOf("any.sharded")), "data 192.0.2.61");
});

const rule = (match: string, ...services: object[]) => ({ match, services });
const only =
  (...services: object[]) =>
  (host: string) => ({ spec: { routes: [rule(`Host(\`${host}\`)`, ...services)] } });
run(ingressRoutes, {
  "a ready Service": [only(service("up")), [served]],
  "several hosts and a path": [
    (host) => ({
      spec: {
        routes: [
          rule(`(Host("a.${host}") || Host(\`b.${host}\`, \`${host}\`)) && !Path(\`/)\`)`, service("up")),
        ],
      },
    }),
    [served],
  ],
  "a negated host": [
    (host) => ({
      spec: {
        routes: [
          rule(`Host(\`${host}\`)`, service("down")),
          rule(`Host(\`a.${host}\`) && !(Host(\`${host}\`))`, service("up")),
        ],
      },
    }),
    ["nodata"],
  ],
  "an ACME solver does not hide an outage": [
    (host) => ({
      spec: {
        routes: [
          rule(`Host(\`${host}\`)`, service("down")),
          rule(`Host(\`${host}\`) && PathPrefix(\`/.well-known/acme-challenge/\`)`, service("up")),
        ],
      },
    }),
    ["nodata"],
  ],
  "a missing Service breaks its whole rule": [only(service("up"), service("absent")), ["nodata"]],
  "weight 0 in a TraefikService": [only(traefikService("weighted")), ["nodata"]],
  "a mirror does not count": [only(traefikService("mirrored")), ["nodata"]],
  "a fallback counts": [only(traefikService("standby")), [served]],
  "a loop": [only(traefikService("loop")), ["nodata"]],
  "a missing TraefikService": [
    only(traefikService("absent")),
    ["nodata", "InvalidBackend", /TraefikService default\/absent/],
  ],
  "a service of another provider": [only(traefikService("app@file")), unverifiable],
});

test("IngressRoute: the addresses are those of Traefik's Service, which is checked", async () => {
  await createProxy(fixture, "traefik", { ip: "192.0.2.63" });
  await fixture.create(ingressRoutes, "found", only(service("up"))(hostOf("found")));
  await fixture.gslb("found", refTo(ingressRoutes, "found"));
  await assertOutcome(fixture, "found", [
    "nodata",
    "ExposedAddressesUnresolved",
    /app\.kubernetes\.io\/name=traefik/,
  ]);
  await fixture.patch(serviceType, "traefik", {
    metadata: { labels: { "app.kubernetes.io/name": "traefik" } },
  });
  await assertOutcome(fixture, "found", ["data 192.0.2.63"]);
  await fixture.setReady("traefik", false);
  await assertOutcome(fixture, "found", dataPlaneDown);
});

const root =
  (spec: object, errors?: readonly object[], observedGeneration = 1) =>
  (fqdn: string) => ({
    spec: { virtualhost: { fqdn }, ...spec },
    ...(errors && {
      status: {
        currentStatus: "invalid",
        conditions: [{ type: "Valid", status: "False", observedGeneration, errors }],
      },
    }),
  });
const up = { routes: [{ services: [service("up")] }] };
const badSecret = [{ type: "TLSError", reason: "SecretNotValid", message: "Secret not found" }];
run(proxies, {
  "a ready Service": [root(up), [served]],
  "an included HTTPProxy": [root({ includes: [{ name: "child" }] }), [served]],
  "a missing include": [root({ includes: [{ name: "absent" }] }), ["nodata", "InvalidBackend"]],
  "a TCP proxy": [root({ tcpproxy: { services: [service("up")] } }), [served]],
  "a Service without a weight beside one with": [
    root({ routes: [{ services: [service("up"), service("down", { weight: 1 })] }] }),
    ["nodata"],
  ],
  "a mirror": [
    root({ routes: [{ services: [service("down"), service("up", { mirror: true })] }] }),
    ["nodata"],
  ],
  "a maintenance page": [root({ routes: [{ directResponsePolicy: { statusCode: 503 } }] }), ["nodata"]],
  "an invalid virtual host": [root(up, badSecret), ["nodata", "RouteInvalid", /Secret not found/]],
  "an outdated error": [root(up, badSecret, 7), [served]],
  "one invalid route": [
    root(up, [{ type: "ServiceError", reason: "ServiceUnresolvedReference", message: "no Service" }]),
    [served, "RouteInvalid", /a part of HTTPProxy/],
  ],
});

test("HTTPProxy: the addresses are those in its status, and Envoy's Service is checked", async () => {
  await createProxy(fixture, "envoy", { ip: "192.0.2.64" });
  await fixture.create(proxies, "reported", root(up)(hostOf("reported")));
  await fixture.gslb("reported", refTo(proxies, "reported"));
  await fixture.settle();
  await fixture.patchStatus(proxies, "reported", { loadBalancer: { ingress: [{ ip: "192.0.2.64" }] } });
  await assertOutcome(fixture, "reported", ["data 192.0.2.64"]);
  await fixture.setReady("envoy", false);
  await assertOutcome(fixture, "reported", dataPlaneDown);
});

test("IngressRoute: a labelled Service in another namespace does not replace Traefik's", async () => {
  await fixture.setReady("traefik", true);
  await fixture.patch(ingressRoutes, "found", { spec: { entryPoints: ["web"] } });
  await fixture.create(namespaceType, "tenant");
  const spec = { externalIPs: ["192.0.2.66"], ports: [{ name: "web", port: 9999 }] };
  await fixture.create(serviceType, "traefik", {
    namespace: "tenant",
    labels: { "app.kubernetes.io/name": "traefik" },
    spec,
  });
  await assertOutcome(fixture, "found", ["data 192.0.2.63", "ExposedAddressesUnresolved", /tenant\/traefik/]);
});
