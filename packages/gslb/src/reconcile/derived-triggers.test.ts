import assert from "node:assert/strict";
import { test } from "node:test";
import { serviceType, type KubeObject, type ResourceType } from "@meridian/kube";
import { routeEventBytesMax } from "../cache/cache-transforms.ts";
import { kindName } from "../resources/object-kind.ts";
import {
  gatewayObjects,
  httpRouteObjects,
  referenceGrantObjects,
  type Gateway,
  type Route,
} from "../resources/gateway-api.ts";
import type { Gslb } from "../resources/gslb.ts";
import { nodeObjects, type Node } from "../resources/node.ts";
import { gslbType } from "../resources/resource-types.ts";
import {
  endpointSlice,
  gateway,
  gatewayApi,
  ip,
  node,
  nodePort,
  object,
  referTo,
  route,
  to,
  type Backend,
} from "../testdata/routing-objects.ts";
import { createGslbFixture, type GslbFixture } from "../testdata/gslb-fixture.ts";

// Checks which Gslbs are reconciled after changes to Gateways, ReferenceGrants and the nodes behind NodePort Services.

const host = (name: string): string => `${name}.cloud.example.com`;
const typeOf = (
  kind: typeof gatewayObjects | typeof httpRouteObjects | typeof nodeObjects,
): ResourceType => ({
  ...kind,
  version: "v1",
});
const grants: ResourceType = { ...referenceGrantObjects, version: "v1beta1" };
const stated = { "k8gb.io/exposed-ip-addresses": "10.9.9.9" };

function gslb(
  name: string,
  target: KubeObject,
  annotations: Readonly<Record<string, string>> = {},
): KubeObject {
  const { spec, ...rest } = referTo({ ...target, metadata: { name } }, annotations);
  return {
    ...rest,
    metadata: { name, namespace: "demo", annotations },
    spec: { ...spec, strategy: { type: "roundRobin" } },
  } as KubeObject;
}

const webRoute = (name: string, ...backends: readonly Backend[]): KubeObject => ({
  ...route("HTTPRoute", { hostnames: [host(name)], ...to(...backends) }),
  metadata: { name, namespace: "demo" },
});
const listeners = [{ name: "web", hostname: "*.cloud.example.com", port: 80, protocol: "HTTP" }];
const grant = object(`${gatewayApi}/v1beta1`, "ReferenceGrant", {
  name: "g",
  namespace: "other",
  spec: {
    from: [{ group: gatewayApi, kind: "HTTPRoute", namespace: "demo" }],
    to: [{ group: "", kind: "Service" }],
  },
});

function fill({ truth, define }: GslbFixture): void {
  define(httpRouteObjects, "v1");
  define(gatewayObjects, "v1");
  define(referenceGrantObjects, "v1beta1");
  // The core group has no CRDs. This only registers the type with the fake API server.
  define(nodeObjects, "v1");
  const named = (name: string): Readonly<Record<string, string>> => ({ "k8gb.io/hostname": host(name) });
  for (const each of [
    gateway("edge", [ip("192.0.2.1")], { spec: { listeners } }),
    webRoute("near", { name: "s" }),
    gslb("near", webRoute("near")),
    webRoute("stated", { name: "s" }),
    gslb("stated", webRoute("stated"), stated),
    webRoute("far", { name: "t", namespace: "other" }),
    gslb("far", webRoute("far"), stated),
    nodePort("wide"),
    gslb("wide", nodePort("wide"), named("wide")),
    nodePort("local", { externalTrafficPolicy: "Local" }),
    gslb("local", nodePort("local"), named("local")),
    nodePort("told"),
    gslb("told", nodePort("told"), { ...named("told"), ...stated }),
    endpointSlice("wide", 1, { a: true }),
    endpointSlice("local", 1, { a: true }),
    node("a", { InternalIP: ["10.0.0.1"] }),
    node("b", { InternalIP: ["10.0.0.2"] }),
  ])
    truth.put(each);
}

const put =
  (...objects: readonly KubeObject[]) =>
  ({ truth }: GslbFixture): void => {
    for (const each of objects) truth.put(each);
  };
/** Updates a stored object. */
function change<T extends KubeObject>(
  type: ResourceType<T>,
  name: string,
  fields: { readonly spec?: T extends { spec?: infer S } ? Partial<S> : never; readonly status?: object },
): (fixture: GslbFixture) => void {
  return ({ truth }) => {
    const namespace = type.namespaced ? "demo" : "";
    const stored = truth.get(type, { name, namespace })! as T & {
      readonly spec?: object;
      readonly status?: object;
    };
    truth.put({
      ...stored,
      ...(fields.spec && { spec: { ...stored.spec, ...fields.spec } }),
      ...(fields.status && { status: { ...stored.status, ...fields.status } }),
    });
  };
}
const accepted = (status: string, lastTransitionTime: string): object => ({
  parents: [
    {
      parentRef: { name: "edge" },
      conditions: [{ type: "Accepted", status, reason: "X", message: "", lastTransitionTime }],
    },
  ],
});
const heartbeat = [{ type: "Ready", status: "True", lastHeartbeatTime: "2026-01-01T00:00:10Z" }];

const changes: readonly {
  readonly name: string;
  readonly change: (fixture: GslbFixture) => void;
  readonly reconciles: readonly string[];
}[] = [
  {
    name: "a route is no longer accepted",
    change: change<Route>(typeOf(httpRouteObjects), "near", {
      status: accepted("False", "2026-01-01T00:00:00Z"),
    }),
    reconciles: ["near"],
  },
  {
    name: "a route is accepted, which overrides allowedRoutes",
    change: change<Route>(typeOf(httpRouteObjects), "near", {
      status: accepted("True", "2026-01-01T00:00:00Z"),
    }),
    reconciles: ["near"],
  },
  {
    name: "changed listeners affect all their routes, even with annotated addresses",
    change: change<Gateway>(typeOf(gatewayObjects), "edge", { spec: { listeners: [] } }),
    reconciles: ["far", "near", "stated"],
  },
  {
    name: "an unprogrammed Gateway affects all its routes, even with annotated addresses",
    change: change<Gateway>(typeOf(gatewayObjects), "edge", {
      status: { conditions: [{ type: "Programmed", status: "False", reason: "Pending" }] },
    }),
    reconciles: ["far", "near", "stated"],
  },
  {
    name: "a Gateway becomes programmed",
    change: change<Gateway>(typeOf(gatewayObjects), "edge", {
      status: { conditions: [{ type: "Programmed", status: "True", observedGeneration: 7 }] },
    }),
    reconciles: [],
  },
  {
    name: "a Gateway's count of attached routes changes",
    change: change<Gateway>(typeOf(gatewayObjects), "edge", {
      status: {
        listeners: [{ name: "web", attachedRoutes: 3, conditions: [{ type: "Programmed", status: "True" }] }],
      },
    }),
    reconciles: [],
  },
  { name: "a ReferenceGrant is created in a backend's namespace", change: put(grant), reconciles: ["far"] },
  {
    name: "a ReferenceGrant is created in an unrelated namespace",
    change: put({ ...grant, metadata: { name: "g", namespace: "third" } }),
    reconciles: [],
  },
  {
    name: "the ReferenceGrant CRD is removed",
    change: ({ undefine }) => undefine(referenceGrantObjects),
    reconciles: ["far"],
  },
  {
    name: "a node sends a heartbeat",
    change: change<Node>(typeOf(nodeObjects), "a", {
      status: { conditions: heartbeat, images: [{ names: ["x"] }] },
    }),
    reconciles: [],
  },
  {
    name: "a node is no longer ready",
    change: change<Node>(typeOf(nodeObjects), "a", {
      status: { conditions: [{ type: "Ready", status: "Unknown" }] },
    }),
    reconciles: ["local", "wide"],
  },
  {
    name: "a node without local endpoints loses its addresses",
    change: change<Node>(typeOf(nodeObjects), "b", { status: { addresses: [] } }),
    reconciles: ["wide"],
  },
  { name: "a node is added", change: put(node("c", { InternalIP: ["10.0.0.3"] })), reconciles: ["wide"] },
  {
    name: "an endpoint moves to another node",
    change: put(endpointSlice("wide", 1, { b: true }), endpointSlice("local", 1, { b: true })),
    reconciles: ["local"],
  },
  {
    name: "an unready endpoint is added",
    change: put(endpointSlice("local", 1, { a: true, b: false })),
    reconciles: [],
  },
  {
    name: "a Service switches to externalTrafficPolicy Local",
    change: change(serviceType, "wide", { spec: { externalTrafficPolicy: "Local" } }),
    reconciles: ["wide"],
  },
];

for (const { name, change: make, reconciles } of changes)
  test(`one change: ${name}`, async () => {
    const fixture = createGslbFixture();
    fill(fixture);
    await fixture.start();
    assert.deepEqual(new Set(fixture.takeReconciled()).size, 6);
    make(fixture);
    await fixture.clock.advance(5000);
    const found = fixture.takeReconciled().map((key) => key.replace("demo/", ""));
    assert.deepEqual(found, reconciles);
    await fixture.close();
  });

test("every edit of a large route is planned, although its events have no spec", async () => {
  const fixture = createGslbFixture();
  fill(fixture);
  await fixture.start();
  const matches = [{ path: { type: "PathPrefix", value: `/${"a".repeat(routeEventBytesMax)}` } }];
  for (const name of ["first", "second"]) {
    const rules = [{ matches, backendRefs: [{ name: "s", port: 80 }] }];
    change<Route>(typeOf(httpRouteObjects), "near", { spec: { hostnames: [host(name)], rules } })(fixture);
    await fixture.clock.advance(5000);
    const { servers = [] } =
      fixture.truth.get<Gslb>(gslbType, { name: "near", namespace: "demo" })?.status ?? {};
    assert.deepEqual(
      servers.map((server) => server.host),
      [host(name)],
    );
  }
  await fixture.close();
});

test("nodes are watched only if a Service needs them, and are trimmed in the cache", async () => {
  const fixture = createGslbFixture();
  fill(fixture);
  for (const name of ["wide", "local"]) fixture.truth.remove(gslbType, { name, namespace: "demo" });
  await fixture.start();
  const isWatched = (): boolean =>
    fixture.cache.optional.all.some(({ type }) => kindName(type) === kindName(nodeObjects));
  assert.equal(isWatched(), false);
  const long = node("d", { InternalIP: ["10.0.0.4"] }) as Node;
  fixture.truth.put({ ...long, status: { ...long.status, images: [{ names: ["x"] }] } } as KubeObject);
  fixture.truth.put(gslb("wide", nodePort("wide"), { "k8gb.io/hostname": host("wide") }));
  await fixture.clock.advance(5000);
  assert.equal(isWatched(), true);
  assert.deepEqual(fixture.cache.optional.of(nodeObjects).get("d")?.status, long.status);
  assert.deepEqual(fixture.gslbs.plans.get("demo/wide")?.exposed.targets?.A.toSorted(), [
    "10.0.0.1",
    "10.0.0.2",
    "10.0.0.4",
  ]);
  await fixture.close();
});

test("a backend without a ReferenceGrant is reported and counts as missing, which fails the All policy", async () => {
  const fixture = createGslbFixture();
  fill(fixture);
  fixture.truth.put(webRoute("far", { name: "wide" }, { name: "t", namespace: "other" }));
  for (const [name, namespace] of [
    ["t", "other"],
    ["wide", "demo"],
  ])
    fixture.truth.put({ ...nodePort(name!), metadata: { name: name!, namespace: namespace! } });
  fixture.truth.put({
    ...endpointSlice("t", 1, { a: true }),
    metadata: { name: "t", namespace: "other", labels: { "kubernetes.io/service-name": "t" } },
  });
  const seen = (): readonly string[] => {
    const { status } = fixture.gslbs.plans.get("demo/far")!.plan;
    const resolved = status.conditions?.find(({ type }) => type === "ResolvedRefs");
    return [status.serviceHealth[host("far")]!, resolved!.reason, resolved!.message.split(" allows ")[0]!];
  };
  await fixture.start();
  const notGranted = "no ReferenceGrant in the namespace of other/t";
  assert.deepEqual(seen(), ["Healthy", "RefNotPermitted", notGranted]);
  const [server] = fixture.gslbs.plans.get("demo/far")!.plan.status.servers ?? [];
  assert.deepEqual(server?.services, [{ name: "wide", namespace: "demo" }]);
  const stored = fixture.truth.get(gslbType, { name: "far", namespace: "demo" })! as KubeObject & {
    spec: object;
  };
  fixture.truth.put({
    ...stored,
    metadata: { ...stored.metadata, generation: 2 },
    spec: { ...stored.spec, serviceHealthPolicy: "All" },
  } as KubeObject);
  await fixture.clock.advance(5000);
  assert.deepEqual(seen(), ["NotFound", "RefNotPermitted", notGranted]);
  fixture.truth.put(grant);
  await fixture.clock.advance(5000);
  assert.deepEqual(seen().slice(0, 2), ["Healthy", "ResolvedRefs"]);
  fixture.truth.remove(grants, { name: "g", namespace: "other" });
  await fixture.clock.advance(5000);
  assert.deepEqual(seen(), ["NotFound", "RefNotPermitted", notGranted]);
  await fixture.close();
});
