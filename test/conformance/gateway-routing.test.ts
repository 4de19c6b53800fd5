import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { gslbType } from "@meridian/gslb";
import { namespaceType } from "@meridian/kube";
import { foreignType, ClusterFixture, zone } from "./cluster-fixture.ts";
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

// Tests when the host of a Gateway API route counts as served, in a complete cluster.

const [gateways, listenerSets, routes] = ["Gateway", "ListenerSet", "HTTPRoute"].map((kind) =>
  foreignType("gateway.networking.k8s.io", "v1", kind),
) as [ReturnType<typeof foreignType>, ReturnType<typeof foreignType>, ReturnType<typeof foreignType>];
const web = { name: "web", port: 80, protocol: "HTTP" };

let fixture: ClusterFixture;

before(async () => {
  fixture = await ClusterFixture.open();
  for (const type of [gateways, listenerSets, routes]) await fixture.define(type);
  await createBackends(fixture);
  await fixture.create(namespaceType, "infra");
  const listeners = [{ ...web, allowedRoutes: { namespaces: { from: "Same" } } }];
  await fixture.create(gateways, "private", { namespace: "infra", spec: { listeners } });
});
after(() => fixture.close());

const failing = (type: string, reason: string, more: object = {}): object => ({
  conditions: [{ type, status: "False", reason, message: "", ...more }],
});
const to = (name: string, more: object = {}): object => ({ backendRefs: [{ name, port: 80, ...more }] });
const prefix = (value: string): object => ({ matches: [{ path: { type: "PathPrefix", value } }] });
const redirect = { filters: [{ type: "RequestRedirect", requestRedirect: { hostname: "example.org" } }] };

interface Given {
  readonly route?: object;
  readonly rules?: readonly object[];
  /** The route's status for its Gateway. */
  readonly routeStatus?: object;
  readonly listeners?: readonly object[];
  readonly gatewayStatus?: object;
  /** Attaches the route through a ListenerSet with this status. */
  readonly setStatus?: object;
  readonly annotations?: Record<string, string>;
}

async function createGateway(
  name: string,
  address: string,
  listeners: readonly object[] = [web],
): Promise<void> {
  await fixture.create(gateways, name, { spec: { listeners } });
  await fixture.patchStatus(gateways, name, { addresses: [{ value: address }] });
}

/** Creates a Gateway, a route and a Gslb with the same name. */
async function create(name: string, given: Given = {}): Promise<void> {
  const { rules = [to("up")], annotations = {}, setStatus, routeStatus } = given;
  await createGateway(name, "192.0.2.1", given.listeners);
  await fixture.patchStatus(gateways, name, given.gatewayStatus ?? {});
  if (setStatus !== undefined) {
    await fixture.create(listenerSets, name, { spec: { parentRef: { name }, listeners: [web] } });
    await fixture.patchStatus(listenerSets, name, setStatus);
  }
  const parentRef = { name, kind: setStatus === undefined ? "Gateway" : "ListenerSet" };
  await fixture.create(routes, name, {
    spec: { hostnames: [hostOf(name)], parentRefs: [parentRef], rules, ...given.route },
  });
  if (routeStatus !== undefined)
    await fixture.patchStatus(routes, name, { parents: [{ parentRef, ...routeStatus }] });
  await fixture.gslb(name, refTo(routes, name), { annotations });
}

const noResources = failing("Programmed", "NoResources");
const unassigned = failing("Programmed", "AddressNotAssigned");
const badCertificate = { listeners: [{ name: "web", ...failing("Programmed", "Invalid") }] };
const envoyBackend = to("up", { group: "gateway.envoyproxy.io", kind: "Backend" });
const cases: Record<string, readonly [Given, Outcome]> = {
  "a redirect alone": [{ rules: [redirect] }, [served]],
  "a redirect does not hide an outage": [{ rules: [redirect, to("down")] }, ["nodata"]],
  "an ACME solver does not hide an outage": [
    { rules: [{ ...prefix("/.well-known/acme-challenge/"), ...to("up") }, to("down")] },
    ["nodata"],
  ],
  "a rule that repeats an earlier match does not hide an outage": [
    {
      rules: [
        { ...prefix("/"), ...to("down") },
        { ...prefix("/"), ...to("up") },
      ],
    },
    ["nodata"],
  ],
  "a drained application does not hide an outage": [
    { rules: [redirect, to("up", { weight: 0 })] },
    ["nodata"],
  ],
  "a target port": [{ rules: [to("up", { port: 8080 })] }, ["nodata", "PortNotFound"]],
  "a port that the Service lacks": [{ rules: [to("up", { port: 81 })] }, ["nodata", "PortNotFound"]],
  "a backend of another kind is not treated as the Service of the same name": [
    { rules: [envoyBackend] },
    unverifiable,
  ],
  "a backend of another kind can be assumed healthy": [
    { rules: [envoyBackend], annotations: assumeHealthy },
    [served],
  ],
  "a ServiceImport of a local Service": [
    { rules: [to("up", { group: "multicluster.x-k8s.io", kind: "ServiceImport" })] },
    [served],
  ],
  "a ServiceImport of a remote Service": [
    { rules: [to("far", { group: "multicluster.x-k8s.io", kind: "ServiceImport" })] },
    unverifiable,
  ],
  "an extension filter alone": [
    { rules: [{ filters: [{ type: "ExtensionRef", extensionRef: { kind: "F", name: "f" } }] }] },
    unverifiable,
  ],
  "a current rejection": [
    { routeStatus: failing("Accepted", "UnsupportedValue", { observedGeneration: 1 }) },
    ["nodata", "RouteNotAccepted"],
  ],
  "a rejection from another generation": [
    { routeStatus: failing("Accepted", "UnsupportedValue", { observedGeneration: 4 }) },
    [served],
  ],
  "a default Gateway": [{ route: { parentRefs: [], useDefaultGateways: "All" }, routeStatus: {} }, [served]],
  "a listener that allows only its own namespace": [
    { route: { parentRefs: [{ name: "private", namespace: "infra" }] }, annotations: listedAddress },
    ["nodata", "RouteNotAccepted", /allowedRoutes/],
  ],
  "a TCP listener does not accept an HTTP host": [
    {
      listeners: [
        { ...web, hostname: "other.example.org" },
        { name: "db", port: 5432, protocol: "TCP" },
      ],
    },
    ["nodata", "NoMatchingListenerHostname"],
  ],
  "the only listener is invalid": [{ gatewayStatus: badCertificate }, dataPlaneDown],
  "one of two listeners is invalid": [
    { gatewayStatus: badCertificate, listeners: [web, { ...web, name: "plain" }] },
    [served],
  ],
  "a ListenerSet that its Gateway rejects": [
    { setStatus: failing("Accepted", "NotAllowed") },
    ["nodata", "RouteNotAccepted", /NotAllowed/],
  ],
  "a ListenerSet that is not programmed": [{ setStatus: failing("Programmed", "Invalid") }, dataPlaneDown],
  "a ListenerSet whose Gateway has no proxy": [
    { setStatus: {}, gatewayStatus: noResources, annotations: listedAddress },
    dataPlaneDown,
  ],
  "NoResources, ignored": [{ gatewayStatus: noResources, annotations: ignoreDataPlane }, [served]],
  "NoResources from another generation": [
    { gatewayStatus: failing("Programmed", "NoResources", { observedGeneration: 4 }) },
    [served],
  ],
  "never programmed, with listed addresses": [
    { gatewayStatus: unassigned, annotations: listedAddress },
    ["nodata", "ExposedAddressesUnresolved", /AddressNotAssigned .*meridian\/ignore-data-plane-status/],
  ],
  "the same, ignored": [
    { gatewayStatus: unassigned, annotations: { ...listedAddress, ...ignoreDataPlane } },
    [served],
  ],
};

for (const [index, [name, [given, outcome]]] of Object.entries(cases).entries())
  test(`HTTPRoute: ${name}`, async () => {
    await create(`case${index}`, given);
    await assertOutcome(fixture, `case${index}`, outcome);
  });

for (const [source, annotations] of Object.entries({ shown: {}, listed: listedAddress })) {
  test(`NoResources gets no grace period, with ${source} addresses`, async () => {
    const name = `stopped-${source}`;
    await create(name, { annotations });
    await assertOutcome(fixture, name, [served]);
    await fixture.patchStatus(gateways, name, noResources);
    await assertOutcome(fixture, name, dataPlaneDown);
    assert.deepEqual((await fixture.status(name))?.serviceHealth, { [hostOf(name)]: "Unhealthy" });
    await fixture.patchStatus(gateways, name, { conditions: [] });
    await assertOutcome(fixture, name, [served]);
  });

  test(`another reason gets the grace period, with ${source} addresses`, async () => {
    const name = `pending-${source}`;
    await create(name, { annotations });
    await assertOutcome(fixture, name, [served]);
    await fixture.patchStatus(gateways, name, failing("Programmed", "Pending"));
    await assertOutcome(fixture, name, [served, "AddressesMissing", /Pending/]);
    await fixture.settle(300_000);
    await assertOutcome(fixture, name, ["nodata", "ExposedAddressesUnresolved"]);
    await fixture.patch(gslbType, name, { metadata: { annotations: ignoreDataPlane } });
    await assertOutcome(fixture, name, [served]);
  });
}

test("a host is withdrawn while the Service at the Gateway's address has no ready endpoint", async () => {
  await createGateway("proxied-edge", "192.0.2.7");
  await createProxy(fixture, "envoy", { ip: "192.0.2.7" });
  await create("proxied", { route: { parentRefs: [{ name: "proxied-edge" }] } });
  await assertOutcome(fixture, "proxied", ["data 192.0.2.7"]);
  await fixture.setReady("envoy", false);
  await assertOutcome(fixture, "proxied", dataPlaneDown);
  await fixture.patchStatus(gateways, "proxied-edge", { addresses: [], ...unassigned });
  await fixture.settle();
  assert.equal(await fixture.dig(hostOf("proxied")), "nodata");
});

test("each host has the addresses of its own Gateways, and its own grace period", async () => {
  await createGateway("public", "192.0.2.10", [{ ...web, hostname: hostOf("shop") }]);
  await createGateway("office", "192.0.2.20", [{ ...web, hostname: `*.office.${zone}` }]);
  const hostnames = [hostOf("shop"), hostOf("shop.office")];
  await create("shop", { route: { hostnames, parentRefs: [{ name: "public" }, { name: "office" }] } });
  const answers = async (): Promise<readonly string[]> => {
    await fixture.settle();
    return [await fixture.dig(hostnames[0]!), await fixture.dig(hostnames[1]!)];
  };
  assert.deepEqual(await answers(), ["data 192.0.2.10", "data 192.0.2.20"]);
  await fixture.patchStatus(gateways, "office", { addresses: [] });
  assert.deepEqual(await answers(), ["data 192.0.2.10", "data 192.0.2.20"]);
  await fixture.settle(300_000);
  assert.deepEqual(await answers(), ["data 192.0.2.10", "nodata"]);
});

test("a route that moves to a Gateway without an address does not keep the old Gateway's address", async () => {
  await create("moving");
  await assertOutcome(fixture, "moving", [served]);
  await fixture.create(gateways, "new", { spec: { listeners: [web] } });
  await fixture.patch(routes, "moving", { spec: { parentRefs: [{ name: "new" }] } });
  await assertOutcome(fixture, "moving", ["nodata"]);
});
