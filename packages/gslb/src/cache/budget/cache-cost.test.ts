import assert from "node:assert/strict";
import { test } from "node:test";
import { deletedGslb } from "../grace-record.ts";
import { cacheDemandOf, deletedDemandOf } from "./cache-cost.ts";

const bytesOf = (kind: string, fields: object) =>
  cacheDemandOf({ apiVersion: "v1", kind, metadata: {}, ...fields }, new Uint8Array(), kind).bytes;
const names = (length: number) => Array.from({ length }, (_, at) => `lb${at}.example.net`);

test("load balancer names count from the fifth to the last one that is resolved", () => {
  const ofIngress = (count: number) =>
    bytesOf("Ingress", {
      status: { loadBalancer: { ingress: names(count).map((hostname) => ({ hostname })) } },
    });
  assert.deepEqual([4, 5, 100, 101].map(ofIngress), [600, 2_600, 192_600, 192_600]);
  const ofGslb = (count: number) =>
    bytesOf("Gslb", { metadata: { annotations: { "k8gb.io/exposed-hostnames": names(count).join() } } });
  assert.deepEqual([4, 5].map(ofGslb), [13_800, 19_800]);
});

test("the ports of an EndpointSlice count from the ninth", () => {
  const ofSlice = (count: number) =>
    bytesOf("EndpointSlice", { ports: names(count).map((name) => ({ name })) });
  assert.deepEqual([8, 9].map(ofSlice), [600, 664]);
});

test("a numeric key counts as eight more values, unlike other digits", () => {
  const ofJson = (json: string) =>
    cacheDemandOf({ apiVersion: "v1", kind: "Route", metadata: {} }, Buffer.from(json), "Route").bytes;
  assert.deepEqual(['{"34":""}', '{"v4":"34"}', '{"a":"12:00"}'].map(ofJson), [744, 616, 616]);
});

test("an object costs the same in a list, whose items have no kind, as in a watch event", () => {
  const type = { apiVersion: "networking.k8s.io/v1", kind: "Ingress" };
  for (const spec of [{ text: "x".repeat(500) }, { numbers: Array.from({ length: 500 }, () => 0) }]) {
    const item = { metadata: { name: "a" }, spec };
    const [listed, ...watched] = [item, { ...type, ...item }, Object.assign({ kind: "" }, type, item)].map(
      (each) => cacheDemandOf({ ...type, ...item }, Buffer.from(JSON.stringify(each)), "Ingress").bytes,
    );
    assert.deepEqual(watched, [listed, listed]);
  }
});

test("objects that a Gslb can depend on without naming them need no reference", () => {
  const needsReference = (kind: string, fields: object = {}) =>
    cacheDemandOf({ apiVersion: "v1", kind, metadata: {}, ...fields }, new Uint8Array(), kind).selectedAs !==
    undefined;
  for (const kind of ["Ingress", "HTTPRoute", "Service", "EndpointSlice"])
    assert.equal(needsReference(kind), true, kind);
  for (const kind of ["DNSEndpoint", "Gateway", "VirtualService", "HTTPProxy"])
    assert.equal(needsReference(kind), false, kind);
  for (const type of ["LoadBalancer", "ExternalName"])
    assert.equal(needsReference("Service", { spec: { type } }), false, type);
  const labels = { "acme.cert-manager.io/http01-solver": "true" };
  assert.equal(needsReference("Ingress", { metadata: { labels } }), false);
});

test("a Gslb shares a key with the objects that it may select, and with the Services of an IngressRoute", () => {
  const demandOf = (kind: string, fields: object) =>
    cacheDemandOf(
      { apiVersion: "v1", kind, metadata: { namespace: "demo" }, ...fields },
      new Uint8Array(),
      kind,
    );
  const mayUse = (resourceRef: object, kind: string, labels: object) => {
    const { selectedAs } = demandOf(kind, { metadata: { namespace: "demo", labels } });
    return demandOf("Gslb", { spec: { resourceRef } }).wants!.some((key) =>
      selectedAs!.includes(key as number),
    );
  };
  const ingress = { apiVersion: "networking.k8s.io/v1", kind: "Ingress" };
  const byLabel = { ...ingress, matchLabels: { app: "a" } };
  const many = Object.fromEntries(names(17).map((name) => [name, ""]));
  assert.deepEqual(
    [{ app: "a", tier: "web" }, { app: "b" }, {}, many].map((labels) => mayUse(byLabel, "Ingress", labels)),
    [true, false, false, true],
  );
  assert.equal(mayUse(byLabel, "Service", { app: "a" }), false);
  assert.equal(mayUse({ ...byLabel, namespace: "other" }, "Ingress", { app: "a" }), false);
  const byAbsence = { ...ingress, matchExpressions: [{ key: "app", operator: "DoesNotExist" }] };
  assert.equal(mayUse(byAbsence, "Ingress", {}), true);
  assert.equal(
    mayUse({ apiVersion: "traefik.io/v1alpha1", kind: "IngressRoute", name: "a" }, "Service", {}),
    true,
  );
});

test("a served Gslb's credit is about half of what its hosts are charged at most, however they share Services", () => {
  for (const [hosts, backends, isShared] of [
    [1, 1, true],
    [1, 1_000, true],
    [100, 100, true],
    [100, 100, false],
    [100, 2, false],
  ] as const) {
    const servers = names(hosts).map((host) => ({
      host,
      services: names(backends).map((name) => ({ namespace: "demo", name: isShared ? name : host + name })),
    }));
    const gslb = { apiVersion: "v1", kind: "Gslb", metadata: {}, status: { servers } };
    const { creditBytes, heldBytes } = cacheDemandOf(gslb, new Uint8Array(), "Gslb").served!;
    assert.ok(creditBytes < 0.55 * heldBytes, `${creditBytes} of ${heldBytes} for ${hosts}×${backends}`);
  }
});

test("a deleted Gslb has credit only for the hosts that it serves", () => {
  const identity = { namespace: "demo", name: "app", uid: "1", createdAt: "" };
  const gslb = deletedGslb({
    ...identity,
    annotations: {},
    spec: {},
    hosts: names(1_000),
    graceSeconds: 60,
    deletedAt: 0,
  });
  const creditOf = (hosts: number | undefined) => deletedDemandOf(gslb, hosts).served?.creditBytes ?? 0;
  assert.deepEqual([1, 0, undefined].map(creditOf), [14_000, 0, 0]);
});
