import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeObject } from "@meridian/kube";
import type { fakeSource } from "../../../testdata/fake-source.ts";
import {
  counted,
  gateway,
  gatewayApi,
  ip,
  object,
  route,
  to,
  type Backend,
} from "../../../testdata/routing-objects.ts";

// A route may use backends in its own namespace, and those that a ReferenceGrant allows.

const edge = gateway("edge", [ip("192.0.2.1")], { spec: { listeners: [{ name: "any" }] } });
const grant = (from: object, granted: object, fields: { readonly namespace?: string } = {}): KubeObject =>
  object(`${gatewayApi}/v1beta1`, "ReferenceGrant", {
    name: "g",
    namespace: fields.namespace ?? "o",
    spec: { from: [{ group: gatewayApi, ...from }], to: [granted] },
  });
const httpFromDemo = { kind: "HTTPRoute", namespace: "demo" };
const services = { group: "", kind: "Service" };
const far: Backend = { name: "t", namespace: "o" };
const noGrants = "referencegrants.gateway.networking.k8s.io";

interface GrantCase {
  readonly name: string;
  readonly backends?: readonly Backend[];
  readonly kind?: string;
  readonly objects?: readonly KubeObject[];
  readonly states?: Parameters<typeof fakeSource>[1];
  readonly expect: string;
}

const grantCases: readonly GrantCase[] = [
  { name: "no grant", expect: "app.x=-o/t RefNotPermitted" },
  { name: "a grant for all Services", objects: [grant(httpFromDemo, services)], expect: "app.x=o/t" },
  {
    name: "a grant for this one",
    objects: [grant(httpFromDemo, { ...services, name: "t" })],
    expect: "app.x=o/t",
  },
  {
    name: "a grant for another one",
    objects: [grant(httpFromDemo, { ...services, name: "u" })],
    expect: "app.x=-o/t RefNotPermitted",
  },
  {
    name: "a grant for another kind",
    objects: [grant(httpFromDemo, { group: "", kind: "Secret" })],
    expect: "app.x=-o/t RefNotPermitted",
  },
  {
    name: "a grant to another namespace",
    objects: [grant({ ...httpFromDemo, namespace: "z" }, services)],
    expect: "app.x=-o/t RefNotPermitted",
  },
  {
    name: "a grant to another kind of route",
    objects: [grant({ ...httpFromDemo, kind: "TLSRoute" }, services)],
    expect: "app.x=-o/t RefNotPermitted",
  },
  {
    name: "a grant outside the backend's namespace",
    objects: [grant(httpFromDemo, services, { namespace: "demo" })],
    expect: "app.x=-o/t RefNotPermitted",
  },
  {
    name: "a backend in the route's namespace needs no grant, even with an explicit namespace",
    backends: [{ name: "s" }, { name: "u", namespace: "demo" }],
    expect: "app.x=demo/s+demo/u",
  },
  {
    name: "one backend in the route's namespace and one without a grant",
    backends: [{ name: "s" }, far],
    expect: "app.x=demo/s+-o/t RefNotPermitted",
  },
  { name: "a backend with weight 0 needs no grant", backends: [{ ...far, weight: 0 }], expect: "app.x=" },
  {
    name: "without the ReferenceGrant CRD every backend is allowed, as in k8gb",
    states: { [noGrants]: { is: "absent" } },
    expect: "app.x=o/t",
  },
  {
    name: "if listing grants is forbidden, that is reported and every backend is allowed",
    states: { [noGrants]: { is: "unreadable", message: "forbidden" } },
    expect: "app.x=o/t KindUnreadable",
  },
  { name: "the grant cache has not synced", states: { [noGrants]: { is: "waiting" } }, expect: "pending" },
  { name: "a TCPRoute without grant", kind: "TCPRoute", expect: "app.x=-o/t RefNotPermitted" },
  {
    name: "a TCPRoute with one",
    kind: "TCPRoute",
    objects: [grant({ ...httpFromDemo, kind: "TCPRoute" }, services)],
    expect: "app.x=o/t",
  },
];

for (const { name, backends = [far], kind = "HTTPRoute", objects = [], states, expect } of grantCases)
  test(`cross-namespace backend: ${name}`, () => {
    const target = route(kind, { hostnames: ["app.x"], ...to(...backends) });
    assert.equal(counted(target, [edge, ...objects], states), expect);
  });
