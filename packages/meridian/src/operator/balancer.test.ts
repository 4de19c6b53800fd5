import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { createApiServer, openMemoryStorage, requestBodyBytesMax } from "@meridian/apiserver";
import { KubeClient } from "@meridian/controller";
import { composeMessage } from "@meridian/dns";
import { processMemory } from "@meridian/dns/service/node";
import { parseOperatorConfig, type OperatorConfig } from "@meridian/gslb";
import { endpointSliceType, leaseType, serviceType } from "@meridian/kube";
import { ClosingStack, type HttpServer, type Runtime } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { Registry } from "prom-client";
import { installCrds } from "../playground/cluster/install-crds.ts";
import { startBalancer, type Balancer } from "./balancer.ts";
import { defaultCrds } from "./default-crds.ts";

const address = "10.0.0.1";

function configWith(negativeTtl: number, settings: Record<string, string> = {}): OperatorConfig {
  const { config } = parseOperatorConfig({
    CLUSTER_GEO_TAG: "eu",
    EDGE_DNS_SERVERS: "10.0.0.53",
    DNS_ZONES: `example.com:cloud.example.com:${negativeTtl}`,
    MERIDIAN_DNS_ADDRESSES: address,
    ...settings,
  });
  assert.ok(config);
  return config;
}

interface Harness {
  readonly balancer: Balancer;
  readonly client: KubeClient;
  readonly runtime: Runtime;
  readonly closing: ClosingStack;
  readonly complete: <T>(work: Promise<T>) => Promise<T>;
  readonly pass: (ms: number) => Promise<void>;
  readonly readyz: () => Promise<string>;
  /** Stops the API server's listener until it is reopened. */
  readonly leave: () => Promise<void>;
  readonly open: () => Promise<void>;
}

async function runningBalancer(settings: Record<string, string> = {}): Promise<Harness> {
  const simulation = new Simulation({ seed: 7 });
  const complete = <T>(work: Promise<T>): Promise<T> =>
    simulation.complete(work, { untilMs: simulation.nowMs + 60_000 });
  const { runtime } = simulation.node({ name: "eu", addresses: [address] });
  const serve = await complete(apiServerOn(runtime));
  let server = await complete(serve());
  const client = new KubeClient(runtime, { origin: `http://${address}:6443`, token: "token" });
  await complete(installCrds(runtime, client, defaultCrds()));
  const closing = new ClosingStack();
  const balancer = await complete(
    startBalancer(
      runtime,
      {
        client,
        config: configWith(30, settings),
        registry: new Registry(),
        dns: [{ address, port: 53 }],
        from: address,
        hostname: "own",
      },
      closing,
    ),
  );
  await complete(balancer.operator.ready);
  const readyz = async (): Promise<string> => {
    const { status, body } = await balancer.metrics({
      method: "GET",
      target: "/readyz",
      headers: {},
      body: new Uint8Array(),
      client: { address, port: 1 },
      signal: new AbortController().signal,
    });
    return `${status} ${new TextDecoder().decode(body as Uint8Array).trim()}`;
  };
  return {
    balancer,
    client,
    runtime,
    closing,
    complete,
    readyz,
    pass: (ms) => simulation.run({ untilMs: simulation.nowMs + ms }),
    leave: () => complete(Promise.resolve(server[Symbol.asyncDispose]())),
    open: async () => void (server = await complete(serve())),
  };
}

async function apiServerOn(runtime: Runtime): Promise<() => Promise<HttpServer>> {
  const storage = await openMemoryStorage(runtime, { persistent: false });
  const apiServer = createApiServer(runtime, {
    storage,
    tokens: [{ token: "token", username: "admin", groups: ["system:masters"] }],
  });
  await apiServer.ready;
  return () =>
    runtime.network.serveHttp({
      address,
      port: 6443,
      handler: apiServer.handler,
      bodyBytesMax: requestBodyBytesMax,
    });
}

test("if a reconfigured operator cannot start, /readyz fails once the lease expires, and the next configuration replaces it", async () => {
  const { balancer, closing, complete, pass, readyz, leave, open } = await runningBalancer();
  assert.equal(await readyz(), "200 ok");

  await leave();
  const first = await complete(balancer.reconfigure(configWith(31)));
  const outcome = first.ready.then(
    () => "ready",
    (error: Error) => error.message,
  );
  await pass(20_000);
  assert.equal(await readyz(), "200 ok", "the published targets stay valid until the lease expires");
  await pass(20_000);
  assert.match(await readyz(), /^503 not ready: the operator is not ready yet after a configuration change/);

  const second = await complete(balancer.reconfigure(configWith(32)));
  assert.equal(await complete(outcome), "the operator was stopped");
  assert.match(await readyz(), /^503 /);
  await open();
  await complete(second.ready);
  assert.equal(await readyz(), "200 ok");
  assert.equal(balancer.operator, second);
  await complete(closing.close());
});

test("a replaced operator's caches can be garbage collected before the next operator is ready", async () => {
  const { balancer, closing, complete, pass, leave } = await runningBalancer();
  const caches = [new WeakRef(balancer.operator.copies[0]!)];
  await complete((await complete(balancer.reconfigure(configWith(31)))).ready);
  caches.push(new WeakRef(balancer.operator.copies[0]!));
  await leave();
  await complete(balancer.reconfigure(configWith(32)));
  await pass(1);
  await setImmediate();
  processMemory().collector.collectOnce();
  assert.deepEqual(
    caches.map((cache) => cache.deref() === undefined),
    [true, true],
  );
  await complete(closing.close());
});

test("a balancer can be closed while its new operator cannot start, and a pending reconfiguration starts nothing", async () => {
  const { balancer, closing, complete, leave } = await runningBalancer();
  await leave();
  const hanging = await complete(balancer.reconfigure(configWith(31)));
  const ready = assert.rejects(hanging.ready, /the operator was stopped/);
  const next = assert.rejects(balancer.reconfigure(configWith(32)), /the balancer is closed/);
  await complete(closing.close());
  await complete(Promise.all([ready, next]));
  assert.equal(balancer.operator, hanging);
});

/** Sends identical queries without cookies, all at once, and counts the replies. */
async function countReplies({ runtime, complete, pass }: Harness, queries: number): Promise<number> {
  let replies = 0;
  await using socket = await complete(
    runtime.network.bindUdp({ address, port: 0, onDatagram: () => replies++ }),
  );
  const query = composeMessage({ questions: [{ name: "cloud.example.com", type: "SOA", class: 1 }] });
  for (let sent = 0; sent < queries; sent++) socket.send(query, { address, port: 53 });
  await pass(500);
  return replies;
}

test("an operator without zones is ready", async () => {
  const { balancer, closing, complete, readyz } = await runningBalancer({ DNS_ZONES: "" });
  assert.deepEqual([await readyz(), balancer.authority.zones], ["200 ok", []]);
  await complete(closing.close());
});

test("a draining replica stays ready, releases the leader Lease and keeps answering", async () => {
  const harness = await runningBalancer({ MERIDIAN_LEADER_ELECTION: "true" });
  const { balancer, client, closing, complete, pass, readyz } = harness;
  const leader = async () =>
    (await complete(client.get(leaseType, { namespace: "k8gb", name: "meridian-operator" }))).spec
      ?.holderIdentity ?? "";
  await pass(1_000);
  assert.notEqual(await leader(), "");

  let isDrained = false;
  const drained = balancer.drain(10_000, new AbortController().signal).then(() => (isDrained = true));
  await pass(8_000);
  assert.equal(await readyz(), "200 ok\nshutting down");
  assert.deepEqual([await leader(), await countReplies(harness, 1), isDrained], ["", 1, false]);
  await complete(drained);
  await complete(closing.close());
});

test("a draining replica announces a restart only if no other one stays, and hands its flows over", async () => {
  const { balancer, client, closing, complete, pass, readyz } = await runningBalancer({
    MERIDIAN_LEADER_ELECTION: "true",
  });
  const metadata = { namespace: "k8gb", name: "dns" };
  const ports = [{ port: 53, protocol: "UDP" }] as const;
  await complete(
    client.create(serviceType, {
      apiVersion: "v1",
      kind: "Service",
      metadata: { ...metadata, labels: { "app.kubernetes.io/name": "coredns" } },
      spec: { ports },
    }),
  );
  const setSibling = (ready: boolean) =>
    complete(
      client.apply(
        endpointSliceType,
        {
          apiVersion: "discovery.k8s.io/v1",
          kind: "EndpointSlice",
          metadata: { ...metadata, labels: { "kubernetes.io/service-name": "dns" } },
          addressType: "IPv4",
          ports,
          endpoints: [
            { addresses: [address], targetRef: { name: "own" } },
            { addresses: ["10.0.0.2"], targetRef: { name: "sibling" }, conditions: { ready } },
          ],
        },
        { fieldManager: "test" },
      ),
    );
  const isAnnounced = (): boolean =>
    balancer.authority.zone("_localtargets.cloud.example.com")?.soa.refresh === 0;
  await setSibling(true);
  await pass(1_000);
  const drained = balancer.drain(10_000, new AbortController().signal);
  await pass(3_000);
  assert.equal(isAnnounced(), false);
  await setSibling(false);
  await pass(600);
  assert.equal(isAnnounced(), true);
  await setSibling(true);
  await pass(6_000);
  assert.equal(await readyz(), "200 ok\nshutting down");
  await pass(1_000);
  assert.match(await readyz(), /^503 .*shutting down/);
  await complete(drained);
  await complete(closing.close());
});

for (const [settings, min, max] of [
  [{}, 1_000, 1_600],
  [{ MERIDIAN_RATE_LIMIT: "off" }, 2_000, 2_000],
  [{ MERIDIAN_RATE_LIMIT: "perSecond=10,slip=0" }, 10, 11],
  [{ MERIDIAN_PROXIES: address }, 0, 0],
] as const)
  test(`with ${JSON.stringify(settings)}, ${min} to ${max} of 2,000 queries get a reply`, async () => {
    const harness = await runningBalancer(settings);
    const replies = await countReplies(harness, 2_000);
    assert.ok(replies >= min && replies <= max, `${replies} replies`);
    await harness.complete(harness.closing.close());
  });
