import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeObject } from "@meridian/kube";
import { Simulation } from "@meridian/runtime/sim";
import { fakeSource } from "../testdata/fake-source.ts";
import {
  gatewayApi,
  istio,
  istioGateway,
  service,
  object,
  referTo,
  route,
  serversText,
  to,
  toHosts,
  virtualService,
} from "../testdata/routing-objects.ts";
import { withAddressHealth } from "./addresses/address-health.ts";
import { hostAddresses } from "./addresses/host-addresses.ts";
import { resolveInSteps, resolveReference } from "./resolve-reference.ts";
import { candidatePorts, slicesServing } from "./service-ports.ts";

const times = <T>(count: number, make: (index: number) => T) =>
  Array.from({ length: count }, (_, index) => make(index));
const hosts = (count: number) => times(count, (index) => `h${index}.x`);
const names = (count: number) => times(count, (index) => `s${index}`);
const path = (name: string, port: object = { number: 80 }) => ({
  path: "/",
  backend: { service: { name, port } },
});
const ingress = (rules: readonly object[]) =>
  object("networking.k8s.io/v1", "Ingress", { name: "app", spec: { rules } });
const sharedPaths = (hostCount: number, services: readonly string[]) =>
  ingress([
    { http: { paths: services.map((name) => path(name)) } },
    ...hosts(hostCount).map((host) => ({ host })),
  ]);
const ports = (count: number) => times(count, (index) => ({ name: `p${index}`, port: index + 1 }));
const istioRoutes = (hostCount: number, routes: number) =>
  virtualService({ hosts: hosts(hostCount), ...toHosts(...times(routes, () => "s")) });
const istioServers = (count: number, serverHosts: readonly string[]) => [
  virtualService({ hosts: hosts(1_000), gateways: ["edge"], ...toHosts("s") }),
  object(`${istio}/v1`, "Gateway", {
    name: "edge",
    spec: { servers: times(count, () => ({ hosts: serverHosts })) },
  }),
];
const traefik = (kind: string, spec: object) => object("traefik.io/v1alpha1", kind, { name: "app", spec });
const contour = (name: string, spec: object) => object("projectcontour.io/v1", "HTTPProxy", { name, spec });

/** Resolves a reference to the first object. */
function resolve(objects: readonly KubeObject[]) {
  const steps = resolveInSteps(referTo(objects[0]!), fakeSource(objects));
  for (let pauses = 0; ; pauses++) {
    const step = steps.next();
    if (step.done) return { ...step.value, pauses };
  }
}

const excessive: Record<string, readonly [RegExp, () => readonly KubeObject[]]> = {
  "ReferenceGrants in a backend's namespace": [
    /fields in the ReferenceGrant objects/,
    () => [
      route("HTTPRoute", { hostnames: hosts(1), ...to({ name: "s", namespace: "other" }) }),
      ...names(2_000).map((name) => ({
        apiVersion: `${gatewayApi}/v1beta1`,
        kind: "ReferenceGrant",
        metadata: { namespace: "other", name },
        spec: { from: [], to: times(16, () => ({ group: "", kind: "Service" })) },
      })),
    ],
  ],
  "an ALB action with many target groups": [
    /values in its ALB actions/,
    () => {
      const action = JSON.stringify({
        type: "forward",
        forwardConfig: { targetGroups: times(85_000, () => ({})) },
      });
      const { metadata, ...rest } = ingress([
        { host: "a.x", http: { paths: [path("a", { name: "use-annotation" })] } },
      ]);
      return [
        {
          ...rest,
          metadata: { ...metadata, annotations: { "alb.ingress.kubernetes.io/actions.a": action } },
        },
      ];
    },
  ],
  "a long list of Istio Gateways": [
    /entries in spec.gateways/,
    () => [virtualService({ hosts: hosts(1), gateways: names(20_000), ...toHosts("s") })],
  ],
  "many short Traefik hosts": [
    /has over 50,000 hosts/,
    () => [
      traefik("IngressRoute", {
        routes: times(6, () => ({
          match: `Host(${names(10_000)
            .map((name) => `"${name}"`)
            .join()})`,
        })),
      }),
    ],
  ],
  "a Service with very many ports": [
    /too many fields in Service demo\/s, which it uses/,
    () => [
      ingress([{ host: "a.x", http: { paths: [path("s")] } }]),
      object("v1", "Service", { name: "s", spec: { ports: ports(20_000) } }),
    ],
  ],
  "a long port name": [
    /a name with over 1,000 characters/,
    () => [
      ingress([{ host: "a.x", http: { paths: [path("s", { name: "p".repeat(2_000) })] } }]),
      object("v1", "Service", { name: "s" }),
    ],
  ],
  "hosts that share many Services": [/hosts and Services/, () => [sharedPaths(5_000, names(900))]],
  "hosts that share many paths": [
    /hosts, rules and backends/,
    () => [
      sharedPaths(
        5_000,
        times(5_000, () => "s"),
      ),
    ],
  ],
  "a host with many Services": [
    /routes host h0.x to over 1,000 distinct backends/,
    () => [sharedPaths(1, names(1_001))],
  ],
  "paths to the ports of a large Service": [
    /backends and ports/,
    () => [
      ingress([{ host: "a.x", http: { paths: times(5_000, (index) => path("s", { number: index + 1 })) } }]),
      object("v1", "Service", { name: "s", spec: { ports: ports(5_000) } }),
    ],
  ],
  "paths to a large ALB action": [
    /hosts, rules and backends/,
    () => {
      const plain = ingress([
        { host: "a.x", http: { paths: times(3_000, () => path("a", { name: "use-annotation" })) } },
      ]);
      const action = {
        type: "forward",
        forwardConfig: { targetGroups: times(3_000, () => ({ serviceName: "s" })) },
      };
      const annotations = { "alb.ingress.kubernetes.io/actions.a": JSON.stringify(action) };
      return [{ ...plain, metadata: { ...plain.metadata, annotations } }];
    },
  ],
  "Istio hosts with many routes": [/hosts, rules and backends/, () => [istioRoutes(3_000, 3_000)]],
  "Istio hosts on many servers": [/combinations of hosts/, () => istioServers(3_000, ["*"])],
  "a very long destination": [
    /a name with over 1,000 characters/,
    () => [virtualService({ hosts: hosts(1), ...toHosts("s".repeat(2_000)) })],
  ],
  "Traefik rules that share a large TraefikService": [
    /hosts, rules and backends/,
    () => [
      traefik("IngressRoute", {
        routes: hosts(3_000).map((host) => ({
          match: `Host("${host}")`,
          services: [{ kind: "TraefikService", name: "app" }],
        })),
      }),
      traefik("TraefikService", { weighted: { services: names(900).map((name) => ({ name })) } }),
    ],
  ],
  "many large HTTPProxies": [
    /in total/,
    () => {
      const routes = times(4_000, () => ({ services: [{ name: "s" }] }));
      const root = contour("app", {
        virtualhost: { fqdn: "a.x" },
        includes: names(100).map((name) => ({ name })),
      });
      return [root, ...names(100).map((name) => contour(name, { routes }))];
    },
  ],
};

for (const [name, [cause, objects]] of Object.entries(excessive))
  test(`too complex: ${name}`, () => {
    const text = serversText(resolve(objects()).outcome);
    assert.match(
      text,
      /^TooComplex: \w+ demo\/app .*; until it is simplified, the Gslb keeps its last hosts and Services$/,
    );
    assert.match(text, cause);
  });

const large: Record<string, readonly [number, () => readonly KubeObject[]]> = {
  "20,000 hosts with two Services": [20_000, () => [sharedPaths(20_000, names(2))]],
  "a host with 1,000 Services": [1, () => [sharedPaths(1, names(1_000))]],
  "1,000 Istio hosts with 500 routes": [
    1_000,
    () => [
      virtualService({
        hosts: times(1_000, (index) => `customer-${index}.shop.cloud.example.com`),
        gateways: ["edge"],
        ...toHosts(...times(500, () => "s")),
      }),
      istioServers(2, ["*"])[1]!,
    ],
  ],
  "1,000 Istio hosts that two servers list": [1_000, () => istioServers(2, hosts(1_000))],
  "the most parents, listeners and hosts that the Gateway API allows": [
    16,
    () => [
      route("HTTPRoute", {
        hostnames: hosts(16),
        parentRefs: names(32).map((name) => ({ name })),
        ...to({ name: "s" }),
      }),
      ...names(32).map((name) =>
        object(`${gatewayApi}/v1`, "Gateway", { name, spec: { listeners: ports(64) } }),
      ),
    ],
  ],
};

for (const [name, [hostCount, objects]] of Object.entries(large))
  test(`resolved in slices: ${name}`, () => {
    const { outcome, pauses } = resolve(objects());
    assert.equal(outcome.kind === "resolved" ? outcome.servers.length : serversText(outcome), hostCount);
    assert.ok(pauses > hostCount, `${pauses} pauses`);
  });

test("a too complex route follows the address of its Gateway, but does not mix those of several", () => {
  const addressesWith = (gateways: readonly string[]) => {
    const target = virtualService({ hosts: hosts(3_000), gateways, ...toHosts(...names(500)) });
    const resolved = resolve([
      target,
      ...gateways.flatMap((app, at) => [
        istioGateway(app, { app }),
        service(app, { labels: { app }, ips: [`192.0.2.${at + 1}`] }),
      ]),
    ]);
    assert.match(serversText(resolved.outcome), /^TooComplex.*in total/);
    const status = { geoTag: "eu", healthyRecords: {}, serviceHealth: {}, servers: [{ host: "h0.x" }] };
    const { targets, hosts: byHost } = hostAddresses({ ...referTo(target), status }, resolved, {
      override: [],
      lookUp: () => ({ state: "pending" }),
      isBalanced: () => false,
      published: () => [],
      before: undefined,
      graceMs: 0,
      clock: new Simulation({ seed: 1 }).node({ name: "eu", addresses: ["10.0.0.1"] }).runtime.clock,
    });
    return [targets?.A, byHost?.get("h0.x")];
  };
  assert.deepEqual(addressesWith(["public"]), [["192.0.2.1"], undefined]);
  assert.deepEqual(addressesWith(["public", "internal"]), [undefined, { source: "the referenced object" }]);
});

test("an ordinary reference is resolved at once", () => {
  assert.equal(resolve([sharedPaths(20, names(10))]).pauses, 0);
});

test("a selector with too many values is refused", () => {
  const textFor = (count: number) => {
    const gslb = referTo(ingress([]));
    const matchExpressions = [{ key: "app", operator: "In", values: names(count) }];
    const spec = { resourceRef: { ...gslb.spec?.resourceRef, name: "", matchExpressions } };
    return serversText(resolveReference({ ...gslb, spec }, fakeSource([])).outcome);
  };
  assert.match(textFor(127), /^NotFound gone/);
  assert.match(
    textFor(128),
    /^TooComplex: the label selector of spec.resourceRef has over 128 keys and values/,
  );
});

test("only Services in the Gslb's own namespace can make the check of its proxy too complex", () => {
  const reasonsWith = (namespace: string) => {
    const spec = { externalIPs: ["192.0.2.1"], ports: ports(5_000) };
    const services = names(50).map((name) => object("v1", "Service", { name, namespace, spec }));
    const { outcome, reads } = resolve([sharedPaths(1, ["app"]), ...services]);
    assert.ok(outcome.kind === "resolved");
    const exposed = { source: "test", targets: { A: ["192.0.2.1"], AAAA: [] } };
    return withAddressHealth(outcome, { reads, exposed, lastKnown: [] }).problems?.map(
      ({ reason }) => reason,
    );
  };
  assert.deepEqual([reasonsWith("demo"), reasonsWith("other")], [["TooComplex"], undefined]);
});

const longNames = names(900).map((name) => name.padEnd(900, "x"));

for (const [name, lengthMax, objects] of [
  [
    "unverifiable backends",
    2_000,
    [
      ingress([
        {
          host: "a.x",
          http: { paths: longNames.map((name) => ({ backend: { resource: { kind: "B", name } } })) },
        },
      ]),
    ],
  ],
  ["Services with invalid names", 900 * 100, [sharedPaths(1, longNames)]],
  ["missing Gateways", 20_000, [virtualService({ hosts: hosts(1), gateways: names(900), ...toHosts("s") })]],
  [
    "Traefik entry points",
    2_000,
    [
      traefik("IngressRoute", {
        entryPoints: [...names(900), ...longNames],
        routes: [{ match: "Host(`a.x`)" }],
      }),
    ],
  ],
] as const)
  test(`a host keeps little text about many ${name}`, () => {
    const { outcome } = resolve(objects);
    assert.equal(outcome.kind, "resolved");
    const { length } = JSON.stringify(outcome);
    assert.ok(length < lengthMax, `${length} characters`);
  });

test("a long list of ports is narrowed to those that can match", () => {
  const wanted = [
    { port: 8080 },
    { name: "web", port: 9000 },
    { port: 9001, targetPort: 8080 },
    { port: 9002, targetPort: "http" },
  ];
  const all = [...ports(5_000), { name: "dns", port: 8080, protocol: "UDP" as const }, ...wanted];
  assert.deepEqual(candidatePorts(all, { protocol: "TCP", names: ["web", "dns"], numbers: [8080] }), wanted);
});

test("a long list of ports is not read again for each listener", () => {
  let reads = 0;
  const all = new Proxy(
    times(5_000, (at) => ({ name: `p${at}`, port: 1 + at })),
    { get: (list, key): unknown => (reads++, Reflect.get(list, key)) },
  );
  const lookUp = (port: number) => {
    const [found] = candidatePorts(all, { protocol: "TCP", names: [], numbers: [port] });
    assert.equal(found?.port, port);
    slicesServing(
      { apiVersion: "v1", kind: "Service", metadata: {}, spec: { ports: all } },
      [],
      [found.name!],
    );
  };
  lookUp(1);
  reads = 0;
  for (let port = 2; port <= 64; port++) lookUp(port);
  assert.ok(reads < 1_000, `${reads} reads`);
});

test("dependencies on long names are short and distinct", () => {
  const { reads } = resolve([
    sharedPaths(
      1,
      names(100).map((name) => name.padStart(900, "x")),
    ),
  ]);
  assert.ok(reads.objects.size > 100);
  for (const dependency of reads.objects) assert.ok(dependency.length < 100, dependency);
});

test("Gslbs that share a Gateway with one server per host are resolved without slices, and at the same cost", () => {
  const servers = hosts(1_500).map((host, index) => ({
    port: { number: 443, name: `https-${index}`, protocol: "HTTPS" },
    tls: { mode: "SIMPLE", credentialName: `certificate-${index}` },
    hosts: [host],
  }));
  const objects = [
    virtualService({ hosts: ["H700.x"], gateways: ["edge"], ...toHosts("s") }),
    object(`${istio}/v1`, "Gateway", { name: "edge", spec: { servers } }),
    service("s"),
  ];
  const [first, second] = [resolve(objects), resolve(objects)];
  assert.deepEqual([first.reads.cost.isHigh, second.reads.cost.isHigh, second.pauses], [true, false, 0]);
  assert.deepEqual([second.reads.cost.total, second.outcome], [first.reads.cost.total, first.outcome]);
  assert.ok(second.outcome.kind === "resolved" && second.outcome.problems === undefined);
});
