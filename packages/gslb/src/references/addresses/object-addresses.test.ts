import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeObject } from "@meridian/kube";
import { fakeSource } from "../../testdata/fake-source.ts";
import {
  gateway,
  gatewayApi,
  ip,
  istioGateway,
  object,
  referTo,
  route,
  service,
  virtualService,
} from "../../testdata/routing-objects.ts";
import { resolveReference } from "../resolve-reference.ts";

// The addresses of referenced objects: k8gb's "Exposed IPs" test table, plus cases that k8gb gets wrong.

const hostname = { "k8gb.io/hostname": "app.x" };

interface ReachedCase {
  readonly name: string;
  readonly target: KubeObject;
  readonly objects: readonly KubeObject[];
  readonly states?: Parameters<typeof fakeSource>[1];
  /** Addresses and host names, `?` if they are unknown, and the start of each problem message. */
  readonly expect: readonly (string | RegExp)[];
  /** The expected reason for a temporary lack of addresses. */
  readonly lacking?: RegExp;
}

const web = route("HTTPRoute", { hostnames: ["app.x"] });
const attached = (...parentRefs: readonly object[]): KubeObject =>
  route("HTTPRoute", { hostnames: ["app.x"], parentRefs });
const viaIstio = (...gateways: readonly string[]): KubeObject =>
  virtualService({ hosts: ["app.x"], gateways });
/** A Gateway with the address 192.0.2.`last` and a Programmed condition. */
const programmedGateway = (name: string, last: number, status: string): KubeObject =>
  gateway(name, [], {
    status: {
      addresses: [ip(`192.0.2.${last}`)],
      conditions: [{ type: "Programmed", status, reason: "AddressNotAssigned", message: "" }],
    },
  });
const selecting = istioGateway("edge", { app: "ingress" });

const reached: readonly ReachedCase[] = [
  {
    name: "a missing status is not an error",
    target: web,
    objects: [object(`${gatewayApi}/v1`, "Gateway", { name: "edge" })],
    expect: [],
  },
  { name: "one address", target: web, objects: [gateway("edge", [ip("192.0.2.1")])], expect: ["192.0.2.1"] },
  {
    name: "two addresses, one without a type",
    target: web,
    objects: [gateway("edge", [ip("192.0.2.1"), { value: "2001:db8::1" }])],
    expect: ["192.0.2.1", "2001:db8::1"],
  },
  {
    name: "an address of type Hostname",
    target: web,
    objects: [gateway("edge", [{ type: "Hostname", value: "lb.test" }])],
    expect: ["lb.test"],
  },
  {
    name: "an address of an unsupported type is reported, and the others are used",
    target: web,
    objects: [gateway("edge", [{ type: "NamedAddress", value: "pool" }, ip("192.0.2.1")])],
    expect: ["192.0.2.1", /demo\/edge has address pool of unsupported type NamedAddress/],
  },
  {
    name: "a deleted Gateway",
    target: web,
    objects: [],
    expect: [/Gateway demo\/edge \(referenced by demo\/app\) does not exist/],
  },
  {
    name: "a Gateway in another namespace",
    target: attached({ name: "edge", namespace: "infra" }),
    objects: [{ ...gateway("edge", [ip("192.0.2.9")]), metadata: { name: "edge", namespace: "infra" } }],
    expect: ["192.0.2.9"],
  },
  {
    name: "a parent that is not a Gateway is skipped",
    target: attached({ kind: "Service", group: "", name: "mesh" }, { name: "edge" }),
    objects: [gateway("edge", [ip("192.0.2.1")])],
    expect: ["192.0.2.1"],
  },
  {
    name: "no Gateway at all",
    target: attached({ kind: "Service", group: "", name: "mesh" }),
    objects: [],
    expect: [/has no Gateway in spec.parentRefs/],
  },
  {
    name: "the addresses of all parents",
    target: attached({ name: "a" }, { name: "b" }),
    objects: [gateway("a", [ip("192.0.2.1")]), gateway("b", [ip("192.0.2.2")])],
    expect: ["192.0.2.1", "192.0.2.2"],
  },
  {
    name: "a Gateway that is not programmed is skipped",
    target: attached({ name: "a" }, { name: "b" }, { name: "c" }, { name: "d" }),
    objects: [
      programmedGateway("a", 1, "False"),
      programmedGateway("b", 2, "True"),
      programmedGateway("c", 3, "Unknown"),
      gateway("d", [ip("192.0.2.4")]),
    ],
    expect: ["192.0.2.2", "192.0.2.3", "192.0.2.4"],
    lacking: /^Gateway demo\/a is not programmed: AddressNotAssigned$/,
  },
  {
    name: "a single Gateway that is not programmed gives no addresses",
    target: web,
    objects: [programmedGateway("edge", 1, "False")],
    expect: [],
    lacking: /^Gateway demo\/edge is not programmed/,
  },
  {
    name: "one of two Gateways is deleted: it is reported, and the other is used",
    target: attached({ name: "a" }, { name: "b" }),
    objects: [gateway("b", [ip("192.0.2.2")])],
    expect: ["192.0.2.2", /Gateway demo\/a/],
  },
  {
    name: "a ListenerSet leads to its Gateway",
    target: attached({ kind: "ListenerSet", name: "set" }),
    objects: [
      object(`${gatewayApi}/v1`, "ListenerSet", { name: "set", spec: { parentRef: { name: "edge" } } }),
      gateway("edge", [ip("192.0.2.1")]),
    ],
    expect: ["192.0.2.1"],
  },
  {
    name: "the Gateway CRD is not installed",
    target: web,
    objects: [],
    states: { "gateways.gateway.networking.k8s.io": { is: "absent" } },
    expect: [/kind Gateway is not available/],
  },
  {
    name: "the Gateway cache has not synced",
    target: web,
    objects: [],
    states: { "gateways.gateway.networking.k8s.io": { is: "waiting" } },
    expect: ["?"],
  },
  {
    name: "listing Gateways is forbidden",
    target: web,
    objects: [],
    states: { "gateways.gateway.networking.k8s.io": { is: "unreadable", message: "forbidden" } },
    expect: ["?", /failed to list gateways\S+: forbidden/],
  },

  {
    name: "Istio: the one Service that the Gateway selects, in any namespace",
    target: viaIstio("demo/edge"),
    objects: [selecting, service("in", { namespace: "istio-ingress" })],
    expect: ["192.0.2.1"],
  },
  {
    name: "Istio: mesh is not counted",
    target: viaIstio("mesh", "demo/edge"),
    objects: [selecting, service("in")],
    expect: ["192.0.2.1"],
  },
  {
    name: "Istio: a Gateway's namespace defaults to the VirtualService's",
    target: viaIstio("edge"),
    objects: [selecting, service("in")],
    expect: ["192.0.2.1"],
  },
  {
    name: "Istio: a Gateway written as ./name or as a Service host name",
    target: viaIstio("./edge", "edge.demo.svc.cluster.local"),
    objects: [selecting, service("in")],
    expect: ["192.0.2.1"],
  },
  {
    name: "Istio: only mesh, or nothing",
    target: viaIstio("mesh"),
    objects: [],
    expect: [/has no Gateway in spec.gateways/],
  },
  {
    name: "Istio: no Service has the labels",
    target: viaIstio("edge"),
    objects: [selecting],
    expect: [/exactly one Service .* Gateway demo\/edge, but none does;/],
  },
  {
    name: "Istio: two Services have the labels",
    target: viaIstio("edge"),
    objects: [selecting, service("a"), service("b")],
    expect: ["?", /exactly one Service .* but demo\/a, demo\/b do/],
  },
  {
    name: "Istio: a LoadBalancer Service is preferred",
    target: viaIstio("edge"),
    objects: [selecting, service("a", { type: "ClusterIP" }), service("b", { ips: ["192.0.2.2"] })],
    expect: ["192.0.2.2"],
  },
  {
    name: "Istio: a Service without an address is not an error",
    target: viaIstio("edge"),
    objects: [selecting, service("a", { ips: [] })],
    expect: [],
  },
  {
    name: "Istio: two Gateways, one gone",
    target: viaIstio("edge", "infra/gone"),
    objects: [selecting, service("a")],
    expect: ["192.0.2.1", /Gateway infra\/gone/],
  },
  {
    name: "a Service of type LoadBalancer",
    target: service("s", { ips: ["192.0.2.1", "192.0.2.2"] }),
    objects: [],
    expect: ["192.0.2.1", "192.0.2.2"],
  },
  {
    name: "a Service of another type",
    target: service("s", { type: "ClusterIP" }),
    objects: [],
    expect: [/Service demo\/s is of type ClusterIP; it must be LoadBalancer or NodePort, or the annotation/],
  },
];

for (const { name, target, objects, states, expect, lacking } of reached)
  test(`Exposed IPs: ${name}`, () => {
    const source = fakeSource([target, ...objects], states);
    const objectAddresses = resolveReference(referTo(target, hostname), source).objectAddresses();
    const { entries, isUnknown, problems } = objectAddresses;
    const found = [...new Set(entries.flatMap((entry) => entry.ip ?? entry.hostname ?? []))];
    const texts = expect.filter((each) => typeof each === "string");
    assert.deepEqual([...found, ...(isUnknown ? ["?"] : [])], texts);
    if (lacking === undefined) assert.equal(objectAddresses.lacking, undefined);
    else assert.match(objectAddresses.lacking ?? "", lacking);
    const patterns = expect.filter((each) => each instanceof RegExp);
    assert.equal(problems.length, patterns.length, problems.join("; "));
    for (const [index, pattern] of patterns.entries()) assert.match(problems[index]!, pattern);
  });
