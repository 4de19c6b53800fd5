import assert from "node:assert/strict";
import { test } from "node:test";
import type { Ingress, KubeObject, Service } from "@meridian/kube";
import type { Gslb, GslbSpec } from "../resources/gslb.ts";
import { finish } from "../tasks/steps.ts";
import { fakeSource } from "../testdata/fake-source.ts";
import { counted, object } from "../testdata/routing-objects.ts";
import { resolveInSteps, resolveReference } from "./resolve-reference.ts";

function ingress(
  name: string,
  hosts: Readonly<Record<string, readonly string[]>>,
  labels: Readonly<Record<string, string>> = {},
): Ingress {
  const rules = Object.entries(hosts).map(([host, services]) => ({
    host,
    http: {
      paths: services.map((service) => ({
        path: "/",
        pathType: "Prefix",
        backend: { service: { name: service, port: { number: 80 } } },
      })),
    },
  }));
  const status = { loadBalancer: { ingress: [{ ip: "192.0.2.1" }] } };
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "Ingress",
    metadata: { name, namespace: "demo", labels },
    spec: { rules },
    status,
  };
}

function service(name: string, type: string): Service {
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name, namespace: "demo" },
    spec: { type },
    status: { loadBalancer: { ingress: [{ hostname: "lb.example.net" }] } },
  };
}

function gslb(spec: GslbSpec, annotations: Readonly<Record<string, string>> = {}): Gslb {
  return {
    apiVersion: "k8gb.io/v1beta1",
    kind: "Gslb",
    metadata: { name: "g", namespace: "demo", annotations },
    spec,
  };
}

const toIngress = { apiVersion: "networking.k8s.io/v1", kind: "Ingress" };
const app = ingress("app", { "app.x": ["front"] }, { team: "a" });
const other = ingress("other", { "other.x": ["back"] }, { team: "a" });

const outcomes: readonly {
  readonly name: string;
  readonly gslb: Gslb;
  readonly objects: readonly KubeObject[];
  readonly expect: string;
}[] = [
  {
    name: "by name",
    gslb: gslb({ resourceRef: { ...toIngress, name: "app" } }),
    objects: [app, other],
    expect: "app.x=demo/front",
  },
  {
    name: "by name, which overrides a selector",
    gslb: gslb({ resourceRef: { ...toIngress, name: "other", matchLabels: { team: "none" } } }),
    objects: [app, other],
    expect: "other.x=demo/back",
  },
  {
    name: "by name in a namespace",
    gslb: gslb({ resourceRef: { ...toIngress, name: "app", namespace: "demo" } }),
    objects: [app],
    expect: "app.x=demo/front",
  },
  {
    name: "by label",
    gslb: gslb({ resourceRef: { ...toIngress, matchLabels: { team: "a" } } }),
    objects: [app],
    expect: "app.x=demo/front",
  },
  {
    name: "by expression",
    gslb: gslb({
      resourceRef: { ...toIngress, matchExpressions: [{ key: "team", operator: "In", values: ["a", "b"] }] },
    }),
    objects: [app],
    expect: "app.x=demo/front",
  },
  {
    name: "a Service whose annotated host has its trailing dot removed",
    gslb: gslb(
      { resourceRef: { apiVersion: "v1", kind: "Service", name: "lb" } },
      { "k8gb.io/hostname": "App.x." },
    ),
    objects: [service("lb", "LoadBalancer")],
    expect: "App.x=demo/lb",
  },
  {
    name: "a Service whose host ends in two dots, which are kept so that it is rejected",
    gslb: gslb(
      { resourceRef: { apiVersion: "v1", kind: "Service", name: "lb" } },
      { "k8gb.io/hostname": "app.x.." },
    ),
    objects: [service("lb", "LoadBalancer")],
    expect: "app.x..=demo/lb",
  },
  {
    name: "missing by name",
    gslb: gslb({ resourceRef: { ...toIngress, name: "app" } }),
    objects: [],
    expect: "NotFound gone",
  },
  {
    name: "missing by label",
    gslb: gslb({ resourceRef: { ...toIngress, matchLabels: { team: "b" } } }),
    objects: [app],
    expect: "NotFound gone",
  },
  {
    name: "two by label",
    gslb: gslb({ resourceRef: { ...toIngress, matchLabels: { team: "a" } } }),
    objects: [app, other],
    expect: "NotExactlyOne",
  },
  {
    name: "neither name nor selector",
    gslb: gslb({ resourceRef: toIngress }),
    objects: [app],
    expect: "InvalidReference",
  },
  {
    name: "an unsupported kind",
    gslb: gslb({ resourceRef: { apiVersion: "v9", kind: "Foo", name: "x" } }),
    objects: [app],
    expect: "UnsupportedKind",
  },
  {
    name: "an invalid selector operator",
    gslb: gslb({ resourceRef: { ...toIngress, matchExpressions: [{ key: "team", operator: "Like" }] } }),
    objects: [app],
    expect: "InvalidReference",
  },
  { name: "nothing at all", gslb: gslb({}), objects: [], expect: "InvalidReference" },
  {
    name: "a Service of type LoadBalancer",
    gslb: gslb(
      { resourceRef: { apiVersion: "v1", kind: "Service", name: "s" } },
      { "k8gb.io/hostname": "s.x" },
    ),
    objects: [service("s", "LoadBalancer")],
    expect: "s.x=demo/s",
  },
  {
    name: "a Service without host annotation",
    gslb: gslb({ resourceRef: { apiVersion: "v1", kind: "Service", name: "s" } }),
    objects: [service("s", "LoadBalancer")],
    expect: "InvalidReference",
  },
  {
    name: "a Service with an empty host annotation",
    gslb: gslb({ resourceRef: { apiVersion: "v1", kind: "Service", name: "s" } }, { "k8gb.io/hostname": "" }),
    objects: [service("s", "LoadBalancer")],
    expect: "InvalidReference",
  },
  {
    name: "a Service of another type, whose address may come from elsewhere",
    gslb: gslb(
      { resourceRef: { apiVersion: "v1", kind: "Service", name: "s" } },
      { "k8gb.io/hostname": "s.x" },
    ),
    objects: [service("s", "ClusterIP")],
    expect: "s.x=demo/s",
  },
];

for (const { name, gslb: object, objects, expect } of outcomes) {
  test(`reference: ${name}`, () => {
    const { outcome } = resolveReference(object, fakeSource(objects));
    const text =
      outcome.kind !== "resolved"
        ? `${outcome.kind === "failed" ? outcome.reason : "pending"}${outcome.kind === "failed" && outcome.gone ? " gone" : ""}`
        : outcome.servers
            .map(
              ({ host, services }) =>
                `${host}=${services.map((each) => `${each.namespace}/${each.name}`).join("+")}`,
            )
            .join(" ");
    assert.equal(text, expect);
  });
}

test("an embedded spec serves only previously admitted hosts while its Ingress is missing, and gets addresses from the Ingress", () => {
  const embedded = gslb({
    resourceRef: {},
    ingress: {
      rules: [
        { host: "e.x", http: { paths: [{ pathType: "Prefix", backend: { service: { name: "front" } } }] } },
      ],
    },
  });
  assert.deepEqual(resolveReference(embedded, fakeSource([])).outcome, { kind: "pending" });
  const before = resolveReference(
    {
      ...embedded,
      status: { geoTag: "eu", healthyRecords: {}, serviceHealth: {}, servers: [{ host: "e.x" }] },
    },
    fakeSource([]),
  );
  assert.deepEqual(
    [before.target.by, before.outcome, before.objectAddresses().entries],
    [
      "embedded",
      {
        kind: "resolved",
        servers: [
          {
            host: "e.x",
            services: [{ namespace: "demo", name: "front" }],
            dataPlane: { ports: [{ protocol: "TCP", numbers: [80, 443] }], hasKnownProxy: false },
          },
        ],
      },
      [],
    ],
  );
  assert.deepEqual(resolveReference(embedded, fakeSource([ingress("g", {})])).objectAddresses().entries, [
    { ip: "192.0.2.1" },
  ]);
});

test("Ingress rules for one host are merged, and empty hosts and backends without a Service are dropped", () => {
  const rules = [
    {
      host: "a.x",
      http: {
        paths: [
          { backend: { service: { name: "one" } } },
          { backend: { service: { name: "two" } } },
          { backend: { service: { name: "" } } },
        ],
      },
    },
    { host: "b.x", http: { paths: [{ backend: { resource: { kind: "Bucket", name: "b" } } }] } },
    { host: "A.x", http: { paths: [{ backend: { service: { name: "three" } } }] } },
    { http: { paths: [{ backend: { service: { name: "hostless" } } }] } },
    { host: "c.x" },
  ];
  const target = object("networking.k8s.io/v1", "Ingress", { name: "app", spec: { rules } });
  assert.equal(counted(target, []), "a.x=demo/one+demo/two+demo/three b.x= c.x=demo/hostless");
});

test("a selector follows its labels to another object while a large one is decoded", () => {
  const sourceWith = (name: string) =>
    fakeSource([ingress(name, { "app.example.com": ["web"] }, { app: "web" })]);
  const source = { ...sourceWith("old"), decodeInSteps: () => [undefined] };
  const resourceRef = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", matchLabels: { app: "web" } };
  const steps = resolveInSteps(gslb({ resourceRef, strategy: { type: "roundRobin" } }), source);
  assert.equal(steps.next().done, false);
  Object.assign(source, sourceWith("new"));
  assert.equal(finish(steps).object?.metadata.name, "new");
});
