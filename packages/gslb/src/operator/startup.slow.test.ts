import assert from "node:assert/strict";
import { test } from "node:test";
import { KubeClient } from "@meridian/controller";
import { httpTo, testApi, type TestApi } from "@meridian/controller/testing";
import { Authority, DnsClient } from "@meridian/dns";
import { configMapType, type ConfigMap, type Ingress, type KubeObject } from "@meridian/kube";
import type { HttpClientRequest } from "@meridian/runtime";
import { parseOperatorConfig } from "../config/operator-config.ts";
import { drainConfigMap, drainLabel } from "../reports/drain-object.ts";
import type { Gslb } from "../resources/gslb.ts";
import { dnsEndpointType, gslbType, zoneDelegationType } from "../resources/resource-types.ts";
import { desiredEndpoint } from "../status/desired-dns-endpoint.ts";
import { operatorTypes } from "../testdata/operator-types.ts";
import { textHash } from "../text/text-hash.ts";
import { startOperator, type OperatorReplica } from "./operator.ts";

const host = "app.cloud.example.com";
const app = { namespace: "demo", name: "app" };
const ingress: Ingress = {
  apiVersion: "networking.k8s.io/v1",
  kind: "Ingress",
  metadata: app,
  spec: {
    rules: [
      {
        host,
        http: {
          paths: [
            { path: "/", pathType: "Prefix", backend: { service: { name: "app", port: { number: 80 } } } },
          ],
        },
      },
    ],
  },
};
const gslb: Gslb = {
  apiVersion: "k8gb.io/v1beta1",
  kind: "Gslb",
  metadata: app,
  spec: {
    resourceRef: { apiVersion: ingress.apiVersion, kind: "Ingress", name: "app" },
    strategy: { type: "roundRobin", splitBrainThresholdSeconds: 300 },
  },
};

interface Started extends Pick<TestApi, "truth" | "clock"> {
  readonly operator: OperatorReplica;
  readonly readyAfterMs: number;
}

/**
 * Starts an operator on these objects. `intercept` runs before each request, and yielding to the event loop takes
 * `yieldMs`. With `peerMs`, the peer answers queries for its targets after that long.
 */
async function started(
  objects: readonly KubeObject[],
  intercept: (request: HttpClientRequest, api: TestApi) => Promise<unknown> | undefined,
  {
    yieldMs = 0,
    settings = {},
    peerMs,
  }: { readonly peerMs?: number; readonly yieldMs?: number; readonly settings?: object } = {},
): Promise<Started> {
  const api = testApi({ types: operatorTypes, unserved: "answer" });
  const { clock, truth, box } = api;
  for (const object of objects) truth.put(object);
  const server = box.client(httpTo(truth.handler));
  const intercepted = {
    request: async (request: HttpClientRequest) => {
      await intercept(request, api);
      return server.request(request);
    },
    [Symbol.asyncDispose]: async () => {},
  };
  const runtime = {
    ...api.runtime,
    network: { ...api.runtime.network, httpClient: () => intercepted },
    clock: {
      now: () => clock.now(),
      monotonicMs: () => clock.monotonicMs(),
      after: (ms: number, callback: () => void) => clock.after(ms, callback),
      sleep: (ms: number, signal?: AbortSignal) => clock.sleep(ms === 0 ? yieldMs : ms, signal),
    },
  };
  const { config } = parseOperatorConfig({
    CLUSTER_GEO_TAG: "eu",
    EXT_GSLB_CLUSTERS_GEO_TAGS: "eu,us",
    EDGE_DNS_SERVERS: "10.0.0.53",
    DNS_ZONES: "example.com:cloud.example.com:30",
    MERIDIAN_DNS_ADDRESSES: "10.0.0.1",
    CLUSTER_EXPOSED_IPS: "192.0.2.1",
    ...settings,
  });
  const dnsClient = new DnsClient(runtime, { from: "10.0.0.1" });
  if (peerMs !== undefined)
    dnsClient.query = async ({ name, type, servers, signal }) => {
      if (name.startsWith("localtargets-")) await clock.sleep(peerMs, signal);
      const records = type === "A" ? [{ name, type, class: 1, ttl: 30, data: "192.0.2.9" }] : [];
      const outcome = type === "A" ? "data" : "nodata";
      return {
        state: "answered",
        outcome,
        authoritative: true,
        records,
        authority: [],
        additional: [],
        server: servers[0]!,
      };
    };
  const operator = startOperator(runtime, {
    client: new KubeClient(runtime, { origin: "http://truth" }),
    authority: new Authority({ random: runtime.random, clock: runtime.clock }),
    dnsClient,
    config: config!,
  });
  const startedMs = clock.monotonicMs();
  await clock.outcome(operator.ready);
  return { truth, clock, operator, readyAfterMs: clock.monotonicMs() - startedMs };
}

const writesEndpoint = ({ method, target }: HttpClientRequest): boolean =>
  method !== "GET" && target.includes("/dnsendpoints");

const cases: readonly {
  readonly what: string;
  readonly stored?: readonly KubeObject[];
  readonly intercept: Parameters<typeof started>[1];
}[] = [
  { what: "that is written successfully", intercept: () => undefined },
  {
    what: "that the API server refuses",
    intercept: (request, { box }) => {
      const refusal = { code: 403, reason: "Forbidden", message: "exceeded quota" };
      if (writesEndpoint(request)) box.befallRequest({ do: "refuse", with: refusal });
      return undefined;
    },
  },
  {
    what: "whose write fails temporarily",
    intercept: (request, { box }) => {
      const refusal = { code: 500, reason: "InternalError", message: "failed calling webhook" };
      if (writesEndpoint(request)) box.befallRequest({ do: "refuse", with: refusal });
      return undefined;
    },
  },
  {
    what: "that a terminating Gslb never gets",
    stored: [
      {
        ...gslb,
        metadata: { ...app, finalizers: ["example.com/kept"], deletionTimestamp: "2026-01-01T00:00:00Z" },
      },
    ],
    intercept: () => undefined,
  },
];

let usualMs = 0;
for (const { what, stored = [gslb], intercept } of cases)
  test(`startup does not wait for a DNSEndpoint ${what}`, async () => {
    const { operator, clock, readyAfterMs } = await started([ingress, ...stored], intercept);
    usualMs ||= readyAfterMs;
    assert.ok(readyAfterMs < usualMs + 1_000, `${readyAfterMs} ms, and ${usualMs} ms as usual`);
    await clock.outcome(operator.stop());
  });

test("the operator is not ready until every Gslb is planned, however slow the machine", async () => {
  const many = Array.from({ length: 350 }, (_, index) => ({
    ...gslb,
    metadata: { ...app, name: `app-${index}` },
  }));
  const { operator, clock } = await started(many, () => undefined, { yieldMs: 10_000 });
  assert.equal([...operator.readings.plans].length, many.length);
  await clock.outcome(operator.stop());
});

const polledPeer = { MERIDIAN_PEERS: "us=10.0.0.2:53", MERIDIAN_HEARTBEAT_MS: "0" };

function ingressWith(length: number): Ingress {
  const rules = Array.from({ length }, (_, at) => ({ ...ingress.spec!.rules![0], host: `h${at}.${host}` }));
  return { ...ingress, spec: { rules } };
}

test("without the peer key, the first answers for new hosts have the peer's targets", async () => {
  const { operator, clock } = await started([ingressWith(300), gslb], () => undefined, {
    settings: polledPeer,
    peerMs: 1_000,
  });
  const records = [...operator.readings.plans].flatMap(([, { plan }]) => plan.records ?? []);
  assert.equal(records.filter(({ targets }) => targets?.join() === "192.0.2.9").length, 300);
  await clock.outcome(operator.stop());
});

for (const [what, peerMs, limitMs] of [
  ["stops answering", 60_000, 4_000],
  ["needs a long time for all hosts", 3_000, 15_000],
] as const)
  test(`a peer that ${what} delays the start by ${limitMs} ms`, async () => {
    const { operator, clock, readyAfterMs } = await started([ingressWith(600), gslb], () => undefined, {
      settings: polledPeer,
      peerMs,
    });
    assert.ok(readyAfterMs >= limitMs && readyAfterMs < limitMs + 500, `${readyAfterMs} ms`);
    await clock.outcome(operator.stop());
  });

test("a start does not wait for a polled peer if the answers are stored", async () => {
  const endpoints = [{ dnsName: host, recordType: "A", targets: ["192.0.2.9"] }];
  const { operator, clock, readyAfterMs } = await started(
    [ingress, gslb, desiredEndpoint(gslb, endpoints)],
    () => undefined,
    { settings: polledPeer, peerMs: 1_000 },
  );
  assert.ok(readyAfterMs < 1_000, `${readyAfterMs} ms`);
  await clock.outcome(operator.stop());
});

test("persisted peer state is pruned only once all hosts are known", async () => {
  const gone = "gone.cloud.example.com";
  const entry = { A: { targets: ["192.0.2.9"] } };
  const refOf = (name: string): { readonly namespace: string; readonly name: string } => ({
    namespace: "k8gb",
    name: `meridian-peer-us-cloud-example-com-${textHash(name) % 16}`,
  });
  const mapOf = (name: string): ConfigMap => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: {
      ...refOf(name),
      labels: { "app.kubernetes.io/managed-by": "meridian", "app.kubernetes.io/component": "peer-views" },
    },
    data: {
      "views.json": JSON.stringify({
        zone: "cloud.example.com",
        geoTag: "us",
        hosts: { [name]: entry },
      }),
    },
  });
  assert.notEqual(textHash(host) % 16, textHash(gone) % 16);
  let answer = (): void => {};
  const answered = new Promise<void>((resolve) => (answer = resolve));
  const { operator, clock, truth } = await started([ingress, gslb, mapOf(host), mapOf(gone)], ({ target }) =>
    target.includes("/customresourcedefinitions") ? answered : undefined,
  );
  const kept = (): readonly string[] =>
    [host, gone].filter((name) => truth.get(configMapType, refOf(name)) !== undefined);
  await clock.advance(30_000);
  assert.deepEqual(kept(), [host, gone], "legacy Gslbs may still claim them");
  answer();
  await clock.advance(30_000);
  assert.deepEqual(kept(), [host]);
  await clock.outcome(operator.stop());
});

const readsDrains = ({ target }: HttpClientRequest): boolean =>
  decodeURIComponent(target).includes(drainLabel);

test("the operator waits for its drains before it answers", async () => {
  const { operator, clock } = await started(
    [ingress, gslb, drainConfigMap({ cluster: "eu" }, "k8gb")],
    (request, api) => (readsDrains(request) ? api.clock.sleep(6_000) : undefined),
  );
  const drains = [...(operator.readings.drains ?? [])].flatMap(([, each]) => each);
  assert.deepEqual(
    drains.map(({ geoTag }) => geoTag),
    ["eu"],
  );
  await clock.outcome(operator.stop());
});

test("a forbidden watch of drains does not delay startup", async () => {
  const usual = await started([ingress, gslb], () => undefined);
  const forbidden = await started([ingress, gslb], (request, { box }) => {
    const refusal = { code: 403, reason: "Forbidden", message: "cannot list resource" };
    if (readsDrains(request)) box.befallRequest({ do: "refuse", with: refusal });
    return undefined;
  });
  assert.ok(forbidden.readyAfterMs < usual.readyAfterMs + 3_000, `${forbidden.readyAfterMs} ms`);
  for (const { operator, clock } of [usual, forbidden]) await clock.outcome(operator.stop());
});

for (const [what, type, ref] of [
  ["a configured ZoneDelegation", zoneDelegationType, { name: "cloud-example-com" }],
  [
    "the delegation's DNSEndpoint",
    dnsEndpointType,
    { namespace: "k8gb", name: "k8gb-ns-extdns-cloud-example-com" },
  ],
  ["CoreDNS's ConfigMap", configMapType, { namespace: "k8gb", name: "k8gb-zone-delegation" }],
  ["the Gslb of an annotated Ingress", gslbType, app],
] as const)
  test(`${what} is recreated, but not by a replica that is shutting down`, async () => {
    const annotated = { ...ingress, metadata: { ...app, annotations: { "k8gb.io/strategy": "roundRobin" } } };
    const settings = { EXTDNS_ENABLED: "true" };
    const { operator, clock, truth } = await started([annotated], () => undefined, { settings });
    const isRecreated = async (): Promise<boolean> => {
      assert.ok(truth.get<KubeObject>(type, ref));
      truth.remove(type, ref);
      await clock.advance(60_000);
      return truth.get<KubeObject>(type, ref) !== undefined;
    };
    await clock.advance(60_000);
    assert.equal(await isRecreated(), true);
    await clock.outcome(operator.resign());
    assert.equal(await isRecreated(), false);
    await clock.outcome(operator.stop());
  });

test("an ALB action with a value of the wrong type is reported, and the operator starts", async () => {
  const action = '{"type":"forward","forwardConfig":{"targetGroups":[{"serviceName":1}]}}';
  const metadata = {
    ...app,
    labels: { "app.k8gb.io/managed-by": "gslb" },
    annotations: { "alb.ingress.kubernetes.io/actions.app": action },
  };
  const spec = {
    defaultBackend: { service: { name: "app", port: { name: "use-annotation" } } },
    rules: [{ host }],
  };
  const embedded = {
    ...gslb,
    spec: { strategy: gslb.spec!.strategy, ingress: { backend: spec.defaultBackend, rules: spec.rules } },
  };
  const { truth, clock, operator } = await started(
    [{ ...ingress, metadata, spec } as Ingress, embedded],
    () => undefined,
  );
  await clock.outcome(operator.stop());
  assert.match(
    JSON.stringify(truth.get(gslbType, app)),
    /actions.app of Ingress demo\/app is not a valid JSON action/,
  );
});
