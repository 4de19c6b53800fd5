import assert from "node:assert/strict";
import { test } from "node:test";
import { Informer, type InformerHandler } from "@meridian/controller";
import {
  endpointSliceType,
  ingressType,
  serviceType,
  type KubeObject,
  type ResourceType,
} from "@meridian/kube";
import { gatewayObjects, httpRouteObjects, tlsRouteObjects } from "../resources/gateway-api.ts";
import { istioGatewayObjects, virtualServiceObjects } from "../resources/istio.ts";
import { dnsEndpointType, gslbType } from "../resources/resource-types.ts";
import { createGslbFixture, type GslbFixture } from "../testdata/gslb-fixture.ts";

// Checks that one change in the cluster reconciles each affected Gslb once, and no others.

const gatewayApi = "gateway.networking.k8s.io";
const istio = "networking.istio.io/v1";

interface Fields {
  readonly namespace?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly spec?: object;
  readonly status?: object;
  readonly endpoints?: readonly object[];
}

/** @param type as in `v1 Service` */
function object(type: string, name: string, fields: Fields = {}): KubeObject {
  const [apiVersion, kind] = type.split(" ");
  const { namespace = "demo", labels = {}, annotations = {}, ...rest } = fields;
  return { apiVersion, kind, metadata: { name, namespace, labels, annotations }, ...rest } as KubeObject;
}

const host = (name: string): string => `${name}.cloud.example.com`;
const ingress = (name: string, fields: Fields & { readonly service?: string } = {}): KubeObject =>
  object("networking.k8s.io/v1 Ingress", name, {
    spec: {
      rules: [
        {
          host: host(name),
          http: { paths: [{ backend: { service: { name: fields.service ?? `s-${name}` } } }] },
        },
      ],
    },
    status: { loadBalancer: { ingress: [{ ip: "192.0.2.1" }] } },
    ...fields,
  });
const service = (name: string, fields: Fields = {}): KubeObject =>
  object("v1 Service", name, {
    spec: { type: "LoadBalancer" },
    status: { loadBalancer: { ingress: [{ ip: "192.0.2.7" }] } },
    ...fields,
  });
const istioAddress = { loadBalancer: { ingress: [{ ip: "192.0.2.6" }] } };
const slice = (
  of: string,
  number: number,
  fields: { readonly ready?: readonly boolean[]; readonly namespace?: string } = {},
): KubeObject =>
  object("discovery.k8s.io/v1 EndpointSlice", `${of}-${number}`, {
    namespace: fields.namespace ?? "demo",
    labels: { "kubernetes.io/service-name": of },
    endpoints: (fields.ready ?? [true]).map((ready) => ({ addresses: ["10.0.0.1"], conditions: { ready } })),
  });
const route = (
  kind: string,
  name: string,
  fields: Fields & { readonly gateway?: string; readonly version?: string } = {},
): KubeObject =>
  object(`${gatewayApi}/${fields.version ?? "v1"} ${kind}`, name, {
    spec: {
      hostnames: [host(name)],
      parentRefs: [{ name: fields.gateway ?? "g1" }],
      rules: [{ backendRefs: [{ name: `s-${name}` }] }],
    },
    ...fields,
  });
const gateway = (name: string, status: object, fields: Fields = {}): KubeObject =>
  object(`${gatewayApi}/v1 Gateway`, name, { spec: { listeners: [] }, status, ...fields });
const at = (value: string): object => ({ addresses: [{ value }] });

function gslb(name: string, ref: object | undefined, fields: Fields = {}): KubeObject {
  const spec = {
    strategy: { type: "roundRobin" },
    ...(ref === undefined
      ? {
          ingress: {
            rules: [
              {
                host: host(name),
                http: { paths: [{ pathType: "Prefix", backend: { service: { name: `s-${name}` } } }] },
              },
            ],
          },
        }
      : { resourceRef: ref }),
  };
  return object("k8gb.io/v1beta1 Gslb", name, { spec, ...fields });
}

const toIngress = { apiVersion: "networking.k8s.io/v1", kind: "Ingress" };
const toRoute = (kind: string, version = "v1"): object => ({ apiVersion: `${gatewayApi}/${version}`, kind });
const exposed = { "k8gb.io/exposed-ip-addresses": "10.9.9.9" };

/** Creates one Gslb for each kind of reference. */
function fill({ truth, define }: GslbFixture): void {
  define(httpRouteObjects, "v1");
  define(tlsRouteObjects, "v1alpha3");
  define(gatewayObjects, "v1");
  define(virtualServiceObjects, "v1");
  define(istioGatewayObjects, "v1");
  const objects = [
    ingress("named"),
    gslb("named", { ...toIngress, name: "named" }),
    // Shares its Service with "named".
    ingress("twin", { service: "s-named" }),
    gslb("twin", { ...toIngress, name: "twin" }),
    ingress("labelled", { labels: { team: "a" } }),
    gslb("labelled", { ...toIngress, matchLabels: { team: "a" } }),
    gslb("embedded", undefined),
    service("balancer"),
    gslb(
      "balancer",
      { apiVersion: "v1", kind: "Service", name: "balancer" },
      { annotations: { "k8gb.io/hostname": host("balancer") } },
    ),
    gateway("g1", at("192.0.2.2")),
    gateway("g2", at("192.0.2.3")),
    route("HTTPRoute", "http"),
    gslb("http", { ...toRoute("HTTPRoute"), name: "http" }),
    route("HTTPRoute", "told"),
    gslb("told", { ...toRoute("HTTPRoute"), name: "told" }, { annotations: exposed }),
    route("TLSRoute", "tls", { gateway: "g2", version: "v1alpha3" }),
    gslb("tls", { ...toRoute("TLSRoute", "v1alpha2"), name: "tls" }),
    // Its backend is in another namespace.
    route("HTTPRoute", "far", {
      spec: {
        hostnames: [host("far")],
        parentRefs: [{ name: "g2" }],
        rules: [{ backendRefs: [{ name: "s-far", namespace: "other" }] }],
      },
    }),
    gslb("far", { ...toRoute("HTTPRoute"), name: "far" }, { annotations: exposed }),
    service("s-far", { namespace: "other" }),
    object(`${istio} VirtualService`, "mesh", {
      spec: {
        hosts: [host("mesh")],
        gateways: ["edge"],
        http: [{ route: [{ destination: { host: "s-mesh" } }] }],
      },
    }),
    object(`${istio} Gateway`, "edge", { spec: { selector: { app: "gateway" } } }),
    service("istio", { namespace: "istio-ingress", labels: { app: "gateway" }, status: istioAddress }),
    gslb("mesh", { apiVersion: "networking.istio.io/v1beta1", kind: "VirtualService", name: "mesh" }),
    gslb("missing", { ...toIngress, name: "missing" }),
  ];
  for (const each of objects) truth.put(each);
  for (const name of ["named", "labelled", "embedded", "http", "told", "tls", "mesh", "missing"]) {
    truth.put(service(`s-${name}`, { spec: { type: "ClusterIP" }, status: {} }));
    truth.put(slice(`s-${name}`, 1));
  }
  truth.put(slice("balancer", 1));
}

interface Change {
  readonly name: string;
  readonly change: (fixture: GslbFixture) => void;
  readonly reconciles: readonly string[];
}

const put =
  (...objects: readonly KubeObject[]) =>
  ({ truth }: GslbFixture): void => {
    for (const each of objects) truth.put(each);
  };
const remove =
  (type: ResourceType, name: string, namespace = "demo") =>
  ({ truth }: GslbFixture): void =>
    truth.remove(type, { name, namespace });
/** Updates a stored object. */
const change =
  (
    type: ResourceType,
    name: string,
    fields: { readonly metadata?: object; readonly namespace?: string } & Fields,
  ) =>
  ({ truth }: GslbFixture): void => {
    const { metadata, namespace = "demo", ...rest } = fields;
    const stored = truth.get(type, { name, namespace })!;
    truth.put({ ...stored, ...rest, metadata: { ...stored.metadata, ...metadata } });
  };
const inV1 = (
  kind:
    | typeof gatewayObjects
    | typeof httpRouteObjects
    | typeof istioGatewayObjects
    | typeof virtualServiceObjects,
  version = "v1",
): ResourceType => ({ ...kind, version });

const changes: readonly Change[] = [
  {
    name: "a change in ready endpoints reconciles every Gslb that uses the Service",
    change: put(slice("s-named", 1, { ready: [true, true] })),
    reconciles: ["named", "twin"],
  },
  {
    name: "an EndpointSlice changes but its readiness does not",
    change: change(endpointSliceType, "s-named-1", {
      labels: {},
      metadata: { annotations: { touched: "x" } },
    }),
    reconciles: [],
  },
  {
    name: "an EndpointSlice is created in a backend's other namespace",
    change: put(slice("s-far", 1, { namespace: "other" }), slice("s-far", 2)),
    reconciles: ["far"],
  },
  { name: "an EndpointSlice is created", change: put(slice("s-http", 2)), reconciles: ["http"] },
  {
    name: "an EndpointSlice is deleted",
    change: remove(endpointSliceType, "s-mesh-1"),
    reconciles: ["mesh"],
  },
  {
    name: "an EndpointSlice moves to another Service",
    change: change(endpointSliceType, "s-mesh-1", {
      metadata: { labels: { "kubernetes.io/service-name": "s-tls" } },
    }),
    reconciles: ["mesh", "tls"],
  },
  {
    name: "an EndpointSlice of an unused Service is created",
    change: put(slice("other", 1)),
    reconciles: [],
  },
  { name: "a Service is deleted", change: remove(serviceType, "s-tls"), reconciles: ["tls"] },
  { name: "an unused Service is created", change: put(service("s-twin-new")), reconciles: [] },
  {
    name: "a referenced Service gets another address",
    change: change(serviceType, "balancer", { status: { loadBalancer: { ingress: [{ ip: "192.0.2.8" }] } } }),
    reconciles: ["balancer"],
  },
  {
    name: "the Service of an Istio Gateway gets another address",
    change: change(serviceType, "istio", {
      namespace: "istio-ingress",
      status: { loadBalancer: { ingress: [{ ip: "192.0.2.8" }] } },
    }),
    reconciles: ["mesh"],
  },
  {
    name: "another Service gets the address of an Istio Gateway",
    change: put(service("s-twin-new", { status: istioAddress })),
    reconciles: ["mesh"],
  },
  {
    name: "another Service gets the labels that an Istio Gateway selects",
    change: put(service("istio-2", { labels: { app: "gateway" } })),
    reconciles: ["mesh"],
  },
  {
    name: "the Service of an Istio Gateway gets an annotation",
    change: change(serviceType, "istio", {
      namespace: "istio-ingress",
      metadata: { annotations: { a: "b" } },
    }),
    reconciles: [],
  },
  {
    name: "a referenced Ingress gets another address",
    change: change(ingressType, "named", { status: { loadBalancer: { ingress: [{ ip: "192.0.2.9" }] } } }),
    reconciles: ["named"],
  },
  {
    name: "a referenced Ingress gets an unrelated annotation",
    change: change(ingressType, "named", { metadata: { annotations: { "cert.example/a": "b" } } }),
    reconciles: [],
  },
  {
    name: "a referenced Ingress gets a label that no selector uses",
    change: change(ingressType, "labelled", { metadata: { labels: { team: "a", more: "x" } } }),
    reconciles: [],
  },
  {
    name: "a selected Ingress loses the label",
    change: change(ingressType, "labelled", { metadata: { labels: {} } }),
    reconciles: ["labelled"],
  },
  {
    name: "a second Ingress gets the label",
    change: put(ingress("second", { labels: { team: "a" } })),
    reconciles: ["labelled"],
  },
  {
    name: "an Ingress with the label in another namespace",
    change: put(ingress("far", { namespace: "other", labels: { team: "a" } })),
    reconciles: [],
  },
  { name: "a referenced Ingress is deleted", change: remove(ingressType, "twin"), reconciles: ["twin"] },
  { name: "a missing Ingress is created", change: put(ingress("missing")), reconciles: ["missing"] },
  {
    name: "a user edits an embedded Ingress",
    change: change(ingressType, "embedded", { spec: { rules: [] } }),
    // Reconciled once for the edit, and once more after it is reverted.
    reconciles: ["embedded", "embedded"],
  },
  {
    name: "a route gets another host",
    change: put(
      route("HTTPRoute", "http", {
        spec: { hostnames: [host("http2")], parentRefs: [{ name: "g1" }], rules: [] },
      }),
    ),
    reconciles: ["http"],
  },
  {
    name: "a route's status, which its controller writes",
    change: change(inV1(httpRouteObjects), "http", { status: { parents: [{}] } }),
    reconciles: [],
  },
  { name: "a route is deleted", change: remove(inV1(httpRouteObjects), "told"), reconciles: ["told"] },
  {
    name: "a Gateway gets another address: all its routes, since the address identifies its proxy",
    change: put(gateway("g1", at("192.0.2.99"))),
    reconciles: ["http", "told"],
  },
  {
    name: "a Gateway's count of attached routes changes",
    change: put(gateway("g2", { ...at("192.0.2.3"), listeners: [{ name: "a", attachedRoutes: 7 }] })),
    reconciles: [],
  },
  { name: "a Gateway is deleted", change: remove(inV1(gatewayObjects), "g2"), reconciles: ["far", "tls"] },
  {
    name: "a VirtualService changes",
    change: change(inV1(virtualServiceObjects), "mesh", {
      spec: { hosts: [host("mesh2")], gateways: ["edge"] },
    }),
    reconciles: ["mesh"],
  },
  {
    name: "an Istio Gateway's selector changes",
    change: change(inV1(istioGatewayObjects), "edge", { spec: { selector: { app: "other" } } }),
    reconciles: ["mesh"],
  },
  {
    name: "the annotation with the exposed addresses changes",
    change: change(gslbType, "told", {
      metadata: { annotations: { "k8gb.io/exposed-ip-addresses": "10.8.8.8" } },
    }),
    reconciles: ["told"],
  },
  {
    name: "the annotation with the host changes",
    change: change(gslbType, "balancer", {
      metadata: { annotations: { "k8gb.io/hostname": host("balancer2") } },
    }),
    reconciles: ["balancer"],
  },
  {
    name: "another controller changes its own annotation on a Gslb",
    change: change(gslbType, "told", {
      metadata: { annotations: { ...exposed, "other.example/tick": "17" } },
    }),
    reconciles: [],
  },
  {
    name: "a Gslb's spec changes",
    change: change(gslbType, "named", {
      spec: { strategy: { type: "geoip" }, resourceRef: { ...toIngress, name: "named" } },
    }),
    reconciles: ["named"],
  },
  {
    name: "a Gslb's labels change",
    change: change(gslbType, "named", { metadata: { labels: { a: "b" } } }),
    reconciles: [],
  },
  {
    name: "a user edits a DNSEndpoint",
    change: change(dnsEndpointType, "http", { spec: { endpoints: [] } }),
    reconciles: ["http"],
  },
  { name: "a DNSEndpoint is deleted", change: remove(dnsEndpointType, "tls"), reconciles: ["tls"] },
  {
    name: "a CRD is deleted with its objects",
    change: ({ undefine }) => undefine(tlsRouteObjects),
    reconciles: ["tls", "tls", "tls"],
  },
  {
    name: "a kind's served version changes but its objects do not",
    change: ({ define }) => define(tlsRouteObjects, "v1"),
    reconciles: [],
  },
];

for (const { name, change: make, reconciles } of changes)
  test(`one change: ${name}`, async () => {
    const fixture = createGslbFixture();
    fill(fixture);
    await fixture.start();
    const all = fixture.takeReconciled();
    // One reconcile each, although the controller's own writes come back as watch events.
    assert.deepEqual([all.length, new Set(all).size], [11, 11], all.join());
    make(fixture);
    await fixture.clock.advance(5000);
    const found = fixture.takeReconciled().map((key) => key.replace("demo/", ""));
    assert.deepEqual(found, reconciles);
    await fixture.close();
  });

const named = { ...toIngress, name: "named" };
const reverted = [
  ["an EndpointSlice fails", "named", slice("s-named", 1, { ready: [false] }), put(slice("s-named", 1))],
  [
    "an EndpointSlice is added",
    "far",
    slice("s-far", 1, { namespace: "other" }),
    remove(endpointSliceType, "s-far-1", "other"),
  ],
  [
    "an Ingress gets another address",
    "named",
    ingress("named", { status: istioAddress }),
    put(ingress("named")),
  ],
  [
    "a Gateway gets another address",
    "http",
    gateway("g1", at("192.0.2.9")),
    put(gateway("g1", at("192.0.2.2"))),
  ],
  ["a Gslb is annotated", "named", gslb("named", named, { annotations: exposed }), put(gslb("named", named))],
  ["a Gslb is added", "added", gslb("added", undefined), remove(gslbType, "added")],
] as const;

for (const [what, name, changed, revert] of reverted)
  test(`${what}, is read by a reconcile, and is reverted before the handler has its event`, async (t) => {
    const fixture = createGslbFixture();
    const { clock, gslbs, truth, runtime } = fixture;
    // oxlint-disable-next-line typescript/unbound-method -- called with `this` below
    const { addHandler } = Informer.prototype;
    t.mock.method(Informer.prototype, "addHandler", function (this: Informer, handler: InformerHandler) {
      return addHandler.call(this, {
        ...handler,
        onKey: (event) =>
          event.key.startsWith("slow/") ? runtime.clock.sleep(2_000) : handler.onKey?.(event),
      });
    });
    fill(fixture);
    await fixture.start();
    truth.put({ ...changed, metadata: { namespace: "slow", name: "first" } });
    truth.put(changed);
    await clock.advance(100);
    gslbs.controller.enqueue(`demo/${name}`);
    await clock.advance(1_000);
    const outdated = gslbs.plans.get(`demo/${name}`);
    revert(fixture);
    await clock.advance(10_000);
    assert.notEqual(gslbs.plans.get(`demo/${name}`)?.at, outdated!.at);
    await fixture.close();
  });

for (const [what, make, expected] of [
  ["a deleted Service", remove(serviceType, "s-http"), ["demo/http"]],
  ["a deleted Ingress", remove(ingressType, "named"), ["demo/named"]],
  ["a new address", change(ingressType, "named", { status: istioAddress }), ["demo/named"]],
  ["a Gslb's annotation", change(gslbType, "named", { metadata: { annotations: exposed } }), ["demo/named"]],
  ["a new Ingress", put(ingress("missing")), []],
] as const)
  test(`${what} is ${expected.length > 0 ? "" : "not "}reconciled as a failover`, async (t) => {
    const fixture = createGslbFixture();
    fill(fixture);
    await fixture.start();
    const { mock } = t.mock.method(fixture.gslbs, "enqueueUrgent");
    make(fixture);
    await fixture.clock.advance(1_000);
    assert.deepEqual([...new Set(mock.calls.map((call) => call.arguments[0]))], expected);
    await fixture.close();
  });
