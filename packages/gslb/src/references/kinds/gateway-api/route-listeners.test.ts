import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeObject } from "@meridian/kube";
import { fakeSource } from "../../../testdata/fake-source.ts";
import {
  gateway,
  gatewayApi,
  ip,
  object,
  counted,
  referTo,
  route,
  to,
} from "../../../testdata/routing-objects.ts";
import { resolveReference } from "../../resolve-reference.ts";

// A route serves the hosts that its listeners match, on the parents that accept it.

const web = { name: "web", port: 80, protocol: "HTTP", hostname: "web.x" };
const wild = { name: "wild", port: 443, protocol: "HTTPS", hostname: "*.apps.x" };
const any = { name: "any", port: 8080, protocol: "HTTP" };
const tls = { name: "tls", port: 8443, protocol: "TLS", hostname: "*.tls.x" };
const listening = (...listeners: readonly object[]): KubeObject =>
  gateway("edge", [ip("192.0.2.1")], { spec: { listeners } });
const listenerSet = (...listeners: readonly object[]): KubeObject =>
  object(`${gatewayApi}/v1`, "ListenerSet", {
    name: "set",
    spec: { parentRef: { name: "edge" }, listeners },
  });

interface HostCase {
  readonly name: string;
  readonly kind?: string;
  readonly hostnames?: readonly string[];
  readonly parentRefs?: readonly object[];
  readonly objects: readonly KubeObject[];
  readonly states?: Parameters<typeof fakeSource>[1];
  /** Each host with its Service, or without one if no listener matches it, followed by the problem reasons. */
  readonly expect: string;
}

const hostCases: readonly HostCase[] = [
  {
    name: "a listener without a hostname matches every host",
    hostnames: ["a.x"],
    objects: [listening(any)],
    expect: "a.x=demo/s",
  },
  {
    name: "a wildcard listener matches its subdomains",
    hostnames: ["a.apps.x", "b.a.apps.x"],
    objects: [listening(wild)],
    expect: "a.apps.x=demo/s b.a.apps.x=demo/s",
  },
  {
    name: "a host that matches no listener has no Service and is reported, without affecting the others",
    hostnames: ["a.apps.x", "apps.x"],
    objects: [listening(web, wild)],
    expect: "a.apps.x=demo/s apps.x= NoMatchingListenerHostname",
  },
  {
    name: "a wildcard route is narrowed to the listener's hostname",
    hostnames: ["*.x"],
    objects: [listening(web, wild)],
    expect: "web.x=demo/s *.apps.x=demo/s",
  },
  {
    name: "case and a trailing dot do not matter",
    hostnames: ["WEB.X."],
    objects: [listening(web)],
    expect: "WEB.X=demo/s",
  },
  {
    name: "a host that matches two listeners appears once",
    hostnames: ["web.x"],
    objects: [listening(web, { ...web, name: "web-tls", port: 443, protocol: "HTTPS" }, any)],
    expect: "web.x=demo/s",
  },
  {
    name: "sectionName selects one listener",
    hostnames: ["web.x"],
    parentRefs: [{ name: "edge", sectionName: "wild" }],
    objects: [listening(web, wild)],
    expect: "web.x= NoMatchingListenerHostname",
  },
  {
    name: "a sectionName that matches no listener",
    hostnames: ["web.x"],
    parentRefs: [{ name: "edge", sectionName: "wbe" }],
    objects: [listening(web)],
    expect: "web.x= NoMatchingListenerHostname",
  },
  {
    name: "port selects the listeners on that port",
    hostnames: ["web.x", "a.apps.x"],
    parentRefs: [{ name: "edge", port: 443 }],
    objects: [listening(web, wild)],
    expect: "a.apps.x=demo/s web.x= NoMatchingListenerHostname",
  },
  {
    name: "a route with two parents serves the hosts that either matches",
    hostnames: ["web.x", "a.apps.x"],
    parentRefs: [
      { name: "edge", sectionName: "web" },
      { name: "edge", sectionName: "wild" },
    ],
    objects: [listening(web, wild)],
    expect: "web.x=demo/s a.apps.x=demo/s",
  },
  {
    name: "hostname only on the listener",
    objects: [listening(web, any, wild)],
    expect: "web.x=demo/s *.apps.x=demo/s",
  },
  { name: "neither names a host", objects: [listening(any)], expect: "" },
  {
    name: "an HTTPRoute does not inherit hostnames from a TLS listener",
    objects: [listening(web, tls)],
    expect: "web.x=demo/s",
  },
  {
    name: "a TLSRoute inherits hostnames only from TLS listeners",
    kind: "TLSRoute",
    objects: [listening(web, tls)],
    expect: "*.tls.x=demo/s",
  },
  {
    name: "an implementation-specific protocol matches any route kind",
    objects: [listening({ name: "own", protocol: "example.com/own", hostname: "a.x" })],
    expect: "a.x=demo/s",
  },
  {
    name: "a ListenerSet parent uses its own listeners, not its Gateway's",
    hostnames: ["a.set.x", "web.x"],
    parentRefs: [{ kind: "ListenerSet", name: "set" }],
    objects: [listenerSet({ ...wild, hostname: "*.set.x" }), listening(web)],
    expect: "a.set.x=demo/s web.x= NoMatchingListenerHostname",
  },
  {
    name: "a route keeps its hostnames if its Gateway is deleted",
    hostnames: ["a.x"],
    objects: [],
    expect: "a.x=demo/s",
  },
  {
    name: "a route keeps its hostnames if its Gateway is unreadable",
    hostnames: ["a.x"],
    objects: [],
    states: { "gateways.gateway.networking.k8s.io": { is: "unreadable", message: "forbidden" } },
    expect: "a.x=demo/s",
  },
  {
    name: "a route without hostnames fails as gone if its Gateway is deleted",
    objects: [],
    expect: "NotFound gone",
  },
  {
    name: "a route without hostnames keeps its last known state if its Gateway is unreadable",
    objects: [],
    states: { "gateways.gateway.networking.k8s.io": { is: "unreadable", message: "forbidden" } },
    expect: "KindUnreadable",
  },
  {
    name: "resolution is pending until the Gateway cache has synced",
    hostnames: ["a.x"],
    objects: [],
    states: { "gateways.gateway.networking.k8s.io": { is: "waiting" } },
    expect: "pending",
  },
  {
    name: "a mesh-only route keeps its hostnames",
    hostnames: ["a.x"],
    parentRefs: [{ group: "", kind: "Service", name: "mesh" }],
    objects: [],
    expect: "a.x=demo/s",
  },
];

for (const { name, kind = "HTTPRoute", hostnames, parentRefs, objects, states, expect } of hostCases)
  test(`${name}`, () => {
    const spec = { ...to({ name: "s" }), ...(hostnames && { hostnames }), ...(parentRefs && { parentRefs }) };
    assert.equal(counted(route(kind, spec), objects, states), expect);
  });

test("the message for an unmatched host names the route, the parent and the host", () => {
  const target = route("HTTPRoute", { hostnames: ["b.x"], ...to({ name: "s" }) });
  const { outcome } = resolveReference(referTo(target), fakeSource([target, listening(web)]));
  assert.match(
    outcome.kind === "resolved" ? outcome.problems![0]!.message : "",
    /^HTTPRoute demo\/app has no listener on Gateway demo\/edge that matches b\.x; correct/,
  );
});

const says = (parentRef: object, status: string, reason = "NotAllowedByListeners"): object => ({
  parentRef,
  conditions: [{ type: "Accepted", status, reason, message: "" }],
});
const twoParents = [{ name: "edge" }, { name: "other" }];
const other = gateway("other", [ip("192.0.2.2")], { spec: { listeners: [{ ...any, hostname: "b.x" }] } });

interface AcceptedCase {
  readonly name: string;
  readonly parents?: readonly object[];
  readonly parentRefs?: readonly object[];
  readonly expect: string;
  readonly reached?: string;
}

const acceptedCases: readonly AcceptedCase[] = [
  {
    name: "no parent has reported a status",
    expect: "a.x=demo/s b.x=demo/s",
    reached: "192.0.2.1 192.0.2.2",
  },
  {
    name: "all accept it",
    parents: [says({ name: "edge" }, "True"), says({ name: "other" }, "True")],
    expect: "a.x=demo/s b.x=demo/s",
    reached: "192.0.2.1 192.0.2.2",
  },
  {
    name: "the listeners and addresses of a parent that rejects it are ignored",
    parents: [says({ name: "edge" }, "False"), says({ name: "other" }, "True")],
    expect: "b.x=demo/s a.x= NoMatchingListenerHostname",
    reached: "192.0.2.2",
  },
  {
    name: "if all parents reject it, no host has a Service and one problem is reported",
    parents: [says({ name: "edge" }, "False"), says({ name: "other" }, "False")],
    expect: "a.x= b.x= RouteNotAccepted",
  },
  {
    name: "a status entry must match every field of the parent reference",
    parentRefs: [{ name: "edge", sectionName: "any" }],
    parents: [says({ name: "edge" }, "False"), says({ name: "edge", sectionName: "any" }, "True")],
    expect: "a.x=demo/s b.x=demo/s",
  },
  {
    name: "defaults are applied when matching a status entry",
    parentRefs: [{ name: "edge" }],
    parents: [says({ group: gatewayApi, kind: "Gateway", namespace: "demo", name: "edge" }, "False")],
    expect: "a.x= b.x= RouteNotAccepted",
  },
  {
    name: "one of two controllers accepts it",
    parentRefs: [{ name: "edge" }],
    parents: [says({ name: "edge" }, "False"), says({ name: "edge" }, "True")],
    expect: "a.x=demo/s b.x=demo/s",
  },
  {
    name: "a parent's status is Unknown",
    parentRefs: [{ name: "edge" }],
    parents: [says({ name: "edge" }, "Unknown")],
    expect: "a.x=demo/s b.x=demo/s",
  },
];

for (const { name, parents, parentRefs = twoParents, expect, reached } of acceptedCases)
  test(`route acceptance: ${name}`, () => {
    const spec = { hostnames: ["a.x", "b.x"], parentRefs, ...to({ name: "s" }) };
    const target = { ...route("HTTPRoute", spec), ...(parents && { status: { parents } }) };
    assert.equal(counted(target, [listening(any), other]), expect);
    if (reached === undefined) return;
    const { entries } = resolveReference(
      referTo(target),
      fakeSource([target, listening(any), other]),
    ).objectAddresses();
    assert.equal(entries.map((entry) => entry.ip).join(" "), reached);
  });

test("a TCPRoute that its only Gateway rejects serves nothing", () => {
  const target = {
    ...route("TCPRoute", to({ name: "s" })),
    status: { parents: [says({ name: "edge" }, "False")] },
  };
  assert.equal(counted(target, [listening(any)]), "app.x= RouteNotAccepted");
});
