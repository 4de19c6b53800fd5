import { after, before, test } from "node:test";
import { namespaceType, serviceType } from "@meridian/kube";
import { foreignType, ClusterFixture, zone } from "./cluster-fixture.ts";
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
  unverifiable,
  type Outcome,
} from "./routing-helpers.ts";

// Tests when the host of an Istio VirtualService counts as served, in a complete cluster.

const gateways = foreignType("networking.istio.io", "v1", "Gateway");
const virtualServices = foreignType("networking.istio.io", "v1", "VirtualService");

let fixture: ClusterFixture;

const to = (host: string, more: object = {}): object => ({ route: [{ destination: { host } }], ...more });
const when = (match: object, host: string): object => to(host, { match: [match] });
const server = (host: string, protocol = "HTTP"): object => ({
  port: { number: 80, protocol },
  hosts: [host],
});

before(async () => {
  fixture = await ClusterFixture.open();
  for (const type of [gateways, virtualServices]) await fixture.define(type);
  await createBackends(fixture);
  await createProxy(fixture, "ingressgateway", { ip: "192.0.2.1" });
  await fixture.create(namespaceType, "team");
  await fixture.create(virtualServices, "delegate-up", { spec: { http: [to("up")] } });
  // A short name resolves in the delegate's namespace, which has no such Service.
  await fixture.create(virtualServices, "delegate-up", { namespace: "team", spec: { http: [to("up")] } });
  await fixture.create(virtualServices, "hidden", {
    namespace: "team",
    spec: { exportTo: ["."], http: [to("up.default")] },
  });
  await fixture.create(serviceType, "bare-metal", {
    labels: { proxy: "bare-metal" },
    spec: { externalIPs: ["192.0.2.5"], ports: [{ port: 80 }] },
  });
});
after(() => fixture.close());

interface Given {
  readonly http?: readonly object[];
  readonly spec?: object;
  readonly servers?: readonly object[];
  readonly proxy?: string;
  readonly annotations?: Record<string, string>;
}

/** Creates a Gateway, a VirtualService and a Gslb with the same name. */
async function create(name: string, given: Given = {}): Promise<void> {
  const { http = [to("up")], servers = [server("*")], proxy = "ingressgateway", annotations = {} } = given;
  await fixture.create(gateways, name, { spec: { selector: { proxy }, servers } });
  await fixture.create(virtualServices, name, {
    spec: { hosts: [hostOf(name)], gateways: [name, "mesh"], http, ...given.spec },
  });
  await fixture.gslb(name, refTo(virtualServices, name), { annotations });
}

const unmatched: Outcome = ["nodata", "NoMatchingListenerHostname"];
const passthrough = { ...server("*", "HTTPS"), tls: { mode: "PASSTHROUGH" } };
const cases: Record<string, readonly [Given, Outcome]> = {
  "the Service that selects the Gateway's Pods gives the address": [{}, [served]],
  "a Service with externalIPs": [{ proxy: "bare-metal" }, ["data 192.0.2.5"]],
  "a destination without weight beside another gets nothing": [
    { http: [{ route: [{ destination: { host: "down" }, weight: 100 }, { destination: { host: "up" } }] }] },
    ["nodata"],
  ],
  "a route for the mesh only": [{ http: [when({ gateways: ["mesh"] }, "up"), to("down")] }, ["nodata"]],
  "a mesh-only route does not shadow a public route": [
    { http: [when({ gateways: ["mesh"] }, "down"), to("up")] },
    [served],
  ],
  "a route for other workloads": [
    { http: [when({ sourceLabels: { app: "cart" } }, "up"), to("down")] },
    ["nodata"],
  ],
  "a route for another port": [{ http: [when({ port: 8080 }, "up"), to("down")] }, ["nodata"]],
  "a route for another authority": [
    { http: [when({ authority: { exact: "example.org" } }, "up"), to("down")] },
    ["nodata"],
  ],
  "a route after one that matches everything": [
    { http: [when({ uri: { prefix: "/" } }, "down"), to("up")] },
    ["nodata"],
  ],
  "a route after one for a path": [{ http: [when({ uri: { prefix: "/api" } }, "down"), to("up")] }, [served]],
  "an ACME solver": [
    { http: [when({ uri: { prefix: "/.well-known/acme-challenge/" } }, "up"), to("down")] },
    ["nodata"],
  ],
  "a route that aborts every request": [
    { http: [to("up", { fault: { abort: { httpStatus: 503, percentage: { value: 100 } } } })] },
    ["nodata"],
  ],
  "a redirect": [{ http: [{ redirect: { authority: "example.org" } }] }, [served]],
  "a direct response": [{ http: [{ directResponse: { status: 200 } }] }, [served]],
  "a fixed response beside a maintenance page": [
    {
      http: [
        { match: [{ uri: { exact: "/robots.txt" } }], directResponse: { status: 200 } },
        { directResponse: { status: 503 } },
      ],
    },
    ["nodata"],
  ],
  "a route after a delegate that matches everything": [
    { http: [{ delegate: { name: "delegate-up", namespace: "team" } }, to("up")] },
    ["nodata"],
  ],
  "a maintenance page": [{ http: [{ directResponse: { status: 503 } }, to("up")] }, ["nodata"]],
  "a host outside the cluster": [{ http: [to("api.example.org")] }, unverifiable],
  "a host outside the cluster can be assumed healthy": [
    { http: [to("api.example.org")], annotations: assumeHealthy },
    [served],
  ],
  "a subset is noted": [
    { http: [{ route: [{ destination: { host: "up", subset: "v2" } }] }] },
    [served, "ResolvedRefs", /subset v2/],
  ],
  "a delegate": [{ http: [{ delegate: { name: "delegate-up" } }] }, [served]],
  "a delegate in another namespace": [
    { http: [{ delegate: { name: "delegate-up", namespace: "team" } }] },
    ["nodata"],
  ],
  "a delegate that is not exported": [
    { http: [{ delegate: { name: "hidden", namespace: "team" } }] },
    ["nodata", "InvalidBackend"],
  ],
  "a missing delegate": [
    { http: [{ delegate: { name: "none" } }] },
    ["nodata", "InvalidBackend", /default\/none/],
  ],
  "a server for the zone": [{ servers: [server(`./*.${zone}`)] }, [served]],
  "a server on a port that the Service lacks": [
    { servers: [{ port: { number: 9443, protocol: "HTTP" }, hosts: ["*"] }] },
    dataPlaneDown,
  ],
  "a server for other hosts": [{ servers: [server("*.example.org")] }, unmatched],
  "a server for other hosts, with listed addresses": [
    { servers: [server("*.example.org")], annotations: listedAddress },
    unmatched,
  ],
  "a server for another namespace": [{ servers: [server("team/*")] }, unmatched],
  "not exported to the Gateway's Pods": [{ spec: { exportTo: ["team"] } }, unmatched],
  "a passthrough server uses TLS routes": [
    { servers: [passthrough], spec: { tls: [when({ sniHosts: [`*.${zone}`] }, "up")] } },
    [served],
  ],
  "a passthrough server ignores HTTP routes and TLS routes of other hosts": [
    { servers: [passthrough], spec: { tls: [when({ sniHosts: ["example.org"] }, "up")] } },
    ["nodata"],
  ],
};

for (const [index, [name, [given, outcome]]] of Object.entries(cases).entries())
  test(`VirtualService: ${name}`, async () => {
    await create(`case${index}`, given);
    await assertOutcome(fixture, `case${index}`, outcome);
  });

test("a wildcard VirtualService uses the hosts of its Gateway", async () => {
  await create("any", { spec: { hosts: ["*"] }, servers: [server(hostOf("any"))] });
  await assertOutcome(fixture, "any", [served]);
});

test("a Gateway that does not accept the host gives no address", async () => {
  await fixture.create(gateways, "office", {
    spec: { selector: { proxy: "bare-metal" }, servers: [server("*.example.org")] },
  });
  await create("both", { spec: { gateways: ["both", "office"] } });
  await assertOutcome(fixture, "both", [served]);
});

test("a change of a delegate is followed", async () => {
  await fixture.create(virtualServices, "changing", { spec: { http: [to("up")] } });
  await create("root", { http: [{ delegate: { name: "changing" } }] });
  await assertOutcome(fixture, "root", [served]);
  await fixture.patch(virtualServices, "changing", { spec: { http: [to("down")] } });
  await assertOutcome(fixture, "root", ["nodata"]);
});

test("the Gateway's Service is followed: it appears, and loses its endpoints", async () => {
  await create("late", { proxy: "late-proxy" });
  await assertOutcome(fixture, "late", ["nodata", "ExposedAddressesUnresolved"]);
  await createProxy(fixture, "late-proxy", { ip: "192.0.2.6" });
  await assertOutcome(fixture, "late", ["data 192.0.2.6"]);
  await fixture.setReady("late-proxy", false);
  await assertOutcome(fixture, "late", dataPlaneDown);
});

test("a second Service of the Gateway keeps the known address, until both are down", async () => {
  await createProxy(fixture, "twin", { ip: "192.0.2.7" });
  await create("twins", { proxy: "twin" });
  await assertOutcome(fixture, "twins", ["data 192.0.2.7"]);
  await createProxy(fixture, "twin-internal", { ip: "192.0.2.8" });
  await fixture.patch(serviceType, "twin-internal", { spec: { selector: { proxy: "twin" } } });
  await assertOutcome(fixture, "twins", ["data 192.0.2.7", "ExposedAddressesUnresolved", /twin-internal/]);
  for (const name of ["twin", "twin-internal"]) await fixture.setReady(name, false);
  await assertOutcome(fixture, "twins", ["nodata", "ExposedAddressesUnresolved", /no ready endpoint/]);
});
