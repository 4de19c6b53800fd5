import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { gslbType } from "@meridian/gslb";
import { namespaceType } from "@meridian/kube";
import { assertServed, foreignType, ClusterFixture, zone } from "./cluster-fixture.ts";

// Gateway API edge cases in a complete cluster. A route counts only where a Gateway serves it.

const gatewayApi = "gateway.networking.k8s.io";
const gateways = foreignType(gatewayApi, "v1", "Gateway");
const httpRoutes = foreignType(gatewayApi, "v1", "HTTPRoute");
const referenceGrants = foreignType(gatewayApi, "v1beta1", "ReferenceGrant");
const address = "192.0.2.1";
const hostOf = (name: string): string => `${name}.${zone}`;

let fixture: ClusterFixture;

before(async () => {
  fixture = await ClusterFixture.open();
  for (const type of [gateways, httpRoutes, referenceGrants]) await fixture.define(type);
  const listeners = [{ name: "web", port: 80, protocol: "HTTP", hostname: `*.${zone}` }];
  for (const [name, value] of [
    ["edge", address],
    ["other", "192.0.2.2"],
  ]) {
    await fixture.create(gateways, name!, { spec: { gatewayClassName: "x", listeners } });
    await programmed(name!, value!, "True");
  }
});
after(() => fixture.close());

const programmed = (name: string, value: string, status: string): Promise<void> =>
  fixture.patchStatus(gateways, name, {
    addresses: [{ type: "IPAddress", value }],
    conditions: [condition("Programmed", status)],
  });

function condition(type: string, status: string): object {
  const reason = status === "True" ? type : "Invalid";
  return { type, status, reason, message: "", lastTransitionTime: "2026-01-01T00:00:00Z" };
}

/** Creates a Gslb, an HTTPRoute and a Service with the same name. */
async function make(name: string, spec: object = {}): Promise<void> {
  await fixture.serve(name);
  await fixture.create(httpRoutes, name, {
    spec: {
      hostnames: [hostOf(name)],
      parentRefs: [{ name: "edge" }],
      rules: [{ backendRefs: [{ name, port: 80 }] }],
      ...spec,
    },
  });
  await fixture.gslb(name, { apiVersion: `${gatewayApi}/v1`, kind: "HTTPRoute", name });
  await fixture.settle();
}

const accepted = (name: string, status: string): Promise<void> =>
  fixture.patchStatus(httpRoutes, name, {
    parents: [
      { parentRef: { name: "edge" }, controllerName: "x/y", conditions: [condition("Accepted", status)] },
    ],
  });

test("a route that its Gateway does not accept is withdrawn, but its host is still served for the peers", async () => {
  await make("rejected");
  await assertServed(fixture, "rejected", address);
  await accepted("rejected", "False");
  await fixture.settle();
  assert.equal(await fixture.dig(hostOf("rejected")), "nodata");
  assert.equal(await fixture.dig(`localtargets-${hostOf("rejected")}`), "nxdomain");
  assert.equal(await fixture.condition("rejected", "ResolvedRefs"), "False RouteNotAccepted");
  assert.equal(await fixture.condition("rejected", "Accepted"), "True Accepted");
  assert.ok(
    (await fixture.events("rejected")).some((event) =>
      /Gateway default\/edge does not accept it: Invalid/.test(event),
    ),
  );
  await accepted("rejected", "True");
  await fixture.settle();
  await assertServed(fixture, "rejected", address);
  assert.equal(await fixture.condition("rejected", "ResolvedRefs"), "True ResolvedRefs");
});

test("hostname only on the listener, which is a wildcard", async () => {
  const listeners = [{ name: "web", port: 80, protocol: "HTTP", hostname: `*.wild.${zone}` }];
  await fixture.create(gateways, "wild", { spec: { gatewayClassName: "x", listeners } });
  await programmed("wild", "192.0.2.9", "True");
  await make("wild", { hostnames: [], parentRefs: [{ name: "wild" }] });
  assert.equal(await fixture.dig(`any.wild.${zone}`), "data 192.0.2.9");
  // The route has one hostname that matches the wildcard and one that does not.
  await make("below", { hostnames: [`below.wild.${zone}`, hostOf("below")], parentRefs: [{ name: "wild" }] });
  assert.equal(await fixture.dig(`below.wild.${zone}`), "data 192.0.2.9");
  assert.equal(await fixture.dig(hostOf("below")), "nodata");
  assert.equal(await fixture.condition("below", "ResolvedRefs"), "False NoMatchingListenerHostname");
  assert.equal(await fixture.condition("below", "Healthy"), "False PartlyUnhealthy");
});

test("one of two Gateways is not programmed, then both for longer than the grace period", async () => {
  await make("both", { parentRefs: [{ name: "edge" }, { name: "other" }] });
  await assertServed(fixture, "both", `${address},192.0.2.2`);
  await programmed("other", "192.0.2.2", "False");
  await fixture.settle();
  await assertServed(fixture, "both", address);
  await programmed("edge", address, "False");
  await fixture.settle();
  await assertServed(fixture, "both", address);
  assert.equal(await fixture.condition("both", "ResolvedRefs"), "False AddressesMissing");
  await fixture.settle(400_000);
  assert.equal(await fixture.dig(hostOf("both")), "nodata");
  assert.equal(await fixture.condition("both", "ResolvedRefs"), "False ExposedAddressesUnresolved");
  await programmed("edge", address, "True");
  await fixture.settle();
  await assertServed(fixture, "both", address);
});

test("a NodePort Service is served at the node addresses, unless addresses are listed", async () => {
  const nodes = { group: "", version: "v1", plural: "nodes", kind: "Node", namespaced: false };
  await fixture.serve("ports", { type: "NodePort" });
  const named = { "k8gb.io/hostname": hostOf("ports") };
  const ref = { apiVersion: "v1", kind: "Service", name: "ports" };
  await fixture.gslb("ports", ref, { annotations: named });
  await fixture.settle();
  assert.equal(await fixture.condition("ports", "ResolvedRefs"), "False ExposedAddressesUnresolved");
  assert.ok(
    (await fixture.events("ports")).some((event) =>
      /Service default\/ports has no address: no ready node/.test(event),
    ),
  );
  await fixture.create(nodes, "one");
  const conditions = [condition("Ready", "True")];
  await fixture.patchStatus(nodes, "one", {
    addresses: [{ type: "InternalIP", address: "10.0.0.77" }],
    conditions,
  });
  await fixture.settle();
  await assertServed(fixture, "ports", "10.0.0.77");
  assert.equal(await fixture.condition("ports", "ResolvedRefs"), "True ResolvedRefs");
  await fixture.patch(gslbType, "ports", {
    metadata: { annotations: { ...named, "k8gb.io/exposed-ip-addresses": address } },
  });
  await fixture.settle();
  await assertServed(fixture, "ports", address);
});

test("a backend in another namespace is served only while a ReferenceGrant allows it", async () => {
  const grant = {
    spec: {
      from: [{ group: gatewayApi, kind: "HTTPRoute", namespace: "elsewhere" }],
      to: [{ group: "", kind: "Service" }],
    },
  };
  // The Gslb refers to a route in another namespace, whose backend is in the Gslb's namespace.
  await fixture.serve("granted");
  await fixture.create(namespaceType, "elsewhere");
  await fixture.create(httpRoutes, "granted", {
    namespace: "elsewhere",
    spec: {
      hostnames: [hostOf("granted")],
      parentRefs: [{ name: "edge", namespace: "default" }],
      rules: [{ backendRefs: [{ name: "granted", namespace: "default", port: 80 }] }],
    },
  });
  const ref = { apiVersion: `${gatewayApi}/v1`, kind: "HTTPRoute", name: "granted", namespace: "elsewhere" };
  await fixture.gslb("granted", ref);
  await fixture.settle();
  assert.equal(await fixture.dig(hostOf("granted")), "nodata");
  assert.equal(await fixture.condition("granted", "ResolvedRefs"), "False RefNotPermitted");
  await fixture.create(referenceGrants, "granted", grant);
  await fixture.settle();
  await assertServed(fixture, "granted", address);
  await fixture.remove(referenceGrants, "granted");
  await fixture.settle();
  assert.equal(await fixture.dig(hostOf("granted")), "nodata");
});
