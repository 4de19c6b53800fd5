import assert from "node:assert/strict";
import { test } from "node:test";
import { configMapType, leaseType, namespaceType, seriesEventType, serviceType } from "@meridian/kube";
import type { ConfigMap, KubeObject, Lease, ResourceType } from "@meridian/kube";
import { Informer } from "../../informer/informer.ts";
import { HandlerHistory } from "../programs/handler-history.ts";
import { testApi, type TestApi } from "../test-api.ts";

const types = [configMapType, leaseType, serviceType];
const ref = { namespace: "n", name: "a" };

function configMap(name: string, data: Readonly<Record<string, string>> = {}, rest: object = {}): ConfigMap {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { namespace: "n", name, ...rest }, data };
}

/** Each case starts with one ConfigMap `a`. */
const cases: Readonly<Record<string, (api: TestApi, a: ConfigMap) => Promise<unknown>>> = {
  "an object gets its UID, version and creation time on create": async ({ client, apiServer }, a) => {
    assert.match(a.metadata.uid ?? "", /^[0-9a-f-]{36}$/);
    assert.equal(a.metadata.resourceVersion, String(apiServer.version));
    assert.equal(a.metadata.creationTimestamp, "2026-01-01T00:00:00Z");
    const changed = await client.update(configMapType, { ...a, data: { v: "2" } });
    assert.deepEqual({ ...changed.metadata, resourceVersion: "" }, { ...a.metadata, resourceVersion: "" });
  },
  "a no-op write keeps the resource version": async ({ client, apiServer }, a) => {
    const { version } = apiServer;
    await client.update(configMapType, a);
    assert.equal(apiServer.version, version);
  },
  "a write with a stale resource version conflicts": async ({ client }, a) => {
    await client.update(configMapType, { ...a, data: { v: "2" } });
    await assert.rejects(client.update(configMapType, { ...a, data: { v: "3" } }), {
      code: 409,
      reason: "Conflict",
    });
  },
  "names are unique, including generated ones": async ({ client }) => {
    await assert.rejects(client.create(configMapType, configMap("a")), { reason: "AlreadyExists" });
    const generated = (): Promise<ConfigMap> =>
      client.create<ConfigMap>(configMapType, {
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { namespace: "n", generateName: "b-" },
      });
    assert.notEqual((await generated()).metadata.name, (await generated()).metadata.name);
  },
  "missing objects and unserved kinds return 404": async ({ client }) => {
    await assert.rejects(client.get(configMapType, { namespace: "n", name: "b" }), { reason: "NotFound" });
    await assert.rejects(client.list({ ...configMapType, plural: "others" }), { code: 404 });
  },
  "pages share one version and expire with it": async ({ client, apiServer }) => {
    for (const name of ["b", "c"]) apiServer.put(configMap(name));
    const first = await client.list<ConfigMap>(configMapType, { limit: 2 });
    apiServer.remove(configMapType, { namespace: "n", name: "c" });
    const continueToken = first.metadata.continue ?? "";
    const second = await client.list<ConfigMap>(configMapType, { limit: 2, continueToken });
    const names = [...first.items, ...second.items].map(({ metadata }) => metadata.name);
    assert.deepEqual(names, ["a", "b", "c"]);
    apiServer.compact();
    await assert.rejects(client.list(configMapType, { limit: 2, continueToken }), { reason: "Expired" });
  },
  "lists are filtered by selectors and namespace": async ({ client, apiServer }) => {
    apiServer.put(configMap("b", {}, { labels: { app: "web" } }));
    apiServer.put(configMap("c", {}, { namespace: "m" }));
    const names = async (options: object): Promise<readonly (string | undefined)[]> =>
      (await client.list(configMapType, options)).items.map(({ metadata }) => metadata.name);
    assert.deepEqual(await names({ labelSelector: "app=web" }), ["b"]);
    assert.deepEqual(await names({ fieldSelector: "metadata.name=a" }), ["a"]);
    assert.deepEqual(await names({ namespace: "m" }), ["c"]);
  },
  "supports merge, JSON and apply patches": async ({ client }) => {
    const merged = await client.patch<ConfigMap>(configMapType, ref, {
      type: "merge",
      body: { data: { v: null, w: "2" } },
    });
    assert.deepEqual(merged.data, { w: "2" });
    const body = [{ op: "replace", path: "/data/w", value: "3" }];
    assert.deepEqual((await client.patch<ConfigMap>(configMapType, ref, { type: "json", body })).data, {
      w: "3",
    });
    const applied = await client.apply<ConfigMap>(configMapType, configMap("new", { v: "1" }), {
      fieldManager: "t",
    });
    assert.deepEqual([applied.metadata.name, applied.data], ["new", { v: "1" }]);
  },
  "status is written separately, and only a spec change increments the generation": async ({ client }) => {
    type Halves = KubeObject & {
      readonly spec: { readonly v: number };
      readonly status?: { readonly v: number };
    };
    const { group, version, plural, kind, namespaced } = serviceType;
    const halves: ResourceType<Halves> = { group, version, plural, kind, namespaced };
    const sent: Halves = {
      apiVersion: "v1",
      kind: "Service",
      metadata: { namespace: "n", name: "web" },
      spec: { v: 1 },
    };
    const created = await client.create<Halves>(halves, sent);
    const observed = await client.updateStatus<Halves>(halves, {
      ...created,
      spec: { v: 9 },
      status: { v: 1 },
    });
    assert.deepEqual([observed.spec, observed.status, observed.metadata.generation], [{ v: 1 }, { v: 1 }, 1]);
    const { status: _, ...rest } = observed;
    const changed = await client.update<Halves>(halves, { ...rest, spec: { v: 2 } });
    assert.deepEqual([changed.spec, changed.status, changed.metadata.generation], [{ v: 2 }, { v: 1 }, 2]);
  },
  "a finalizer delays deletion until it is removed": async ({ client, apiServer }, a) => {
    await client.update(configMapType, { ...a, metadata: { ...a.metadata, finalizers: ["x.y/z"] } });
    await client.delete(configMapType, ref);
    const deleting = apiServer.get<ConfigMap>(configMapType, ref);
    assert.ok(deleting?.metadata.deletionTimestamp !== undefined);
    await client.update(configMapType, { ...deleting, metadata: { ...deleting.metadata, finalizers: [] } });
    assert.equal(apiServer.get(configMapType, ref), undefined);
  },
  "delete checks its preconditions": async ({ client, apiServer }) => {
    await assert.rejects(client.delete(configMapType, ref, { preconditions: { uid: "another" } }), {
      code: 409,
    });
    assert.ok(apiServer.get(configMapType, ref) !== undefined);
  },
  "Lease timestamps must have six decimals": async ({ client, clock }) => {
    const lease = (renewTime: string): Lease => ({
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { namespace: "n", name: "l" },
      spec: { renewTime },
    });
    const milliseconds = new Date(clock.now()).toISOString();
    await assert.rejects(client.create(leaseType, lease(milliseconds)), { code: 400 });
    await client.create(leaseType, lease(milliseconds.replace("Z", "000Z")));
  },
};

for (const [name, run] of Object.entries(cases)) {
  test(`fake API server: ${name}`, async () => {
    const api = testApi({ types, unserved: "answer" });
    await api.clock.outcome(run(api, api.apiServer.put(configMap("a", { v: "1" }))));
  });
}

test("a request for an unlisted kind makes every clock wait reject and name the kind", async () => {
  const { client, clock, runtime } = testApi({ types: [configMapType] });
  const copy = new Informer<KubeObject>(runtime, { client, type: serviceType });
  const stopping = new AbortController();
  void copy.run(stopping.signal);
  const named = {
    message:
      `the fake API server does not serve services in v1; add its type to "types", ` +
      `or set unserved: "answer" to return 404 instead`,
  };
  await assert.rejects(
    clock.until(() => copy.hasSynced),
    named,
  );
  await assert.rejects(clock.advance(1_000), named);
  stopping.abort();
});

test("the error for an unlisted kind names it as the request does", async () => {
  const event: KubeObject = {
    apiVersion: "events.k8s.io/v1",
    kind: "Event",
    metadata: { namespace: "n", name: "e" },
  };
  const routeType = { group: "e.com", version: "v1", plural: "routes", kind: "Route", namespaced: false };
  const forgotten: readonly (readonly [RegExp, (client: TestApi["client"]) => Promise<unknown>])[] = [
    [
      / does not serve Event \(events in events\.k8s\.io\/v1\);/,
      (client) => client.create<KubeObject>(seriesEventType, event),
    ],
    [/ does not serve leases in coordination\.k8s\.io\/v1;/, (client) => client.get(leaseType, ref)],
    [/ does not serve routes in e\.com\/v1;/, (client) => client.list(routeType)],
    [/ does not serve namespaces in v1;/, (client) => client.get(namespaceType, { name: "n" })],
    [
      / does not serve namespaces in v1;/,
      (client) => client.get(namespaceType, { name: "n" }, { subresource: "status" }),
    ],
  ];
  for (const [message, ask] of forgotten) {
    const { client, clock } = testApi({ types: [configMapType] });
    await assert.rejects(clock.outcome(ask(client)), { message });
    const answering = testApi({ types: [configMapType], unserved: "answer" });
    await assert.rejects(answering.clock.outcome(ask(answering.client)), {
      name: "ApiError",
      code: 404,
      message,
    });
  }
  const other = testApi({ types: [configMapType] });
  await assert.rejects(other.clock.outcome(other.client.getRaw("/apis")), { code: 404 });
});

test("a filtered watch sees objects start and stop matching, from any uncompacted version", async () => {
  const { client, clock, apiServer } = testApi({ types });
  apiServer.put(configMap("a", {}, { labels: { app: "web" } }));
  const start = String(apiServer.version);
  apiServer.put(configMap("a", {}, { labels: {} }));
  apiServer.put(configMap("b", {}, { labels: { app: "web" } }));
  apiServer.remove(configMapType, { namespace: "n", name: "b" });
  const watch = (resourceVersion: string): Promise<readonly string[]> =>
    clock.outcome(
      (async () => {
        const observed: string[] = [];
        const options = { resourceVersion, labelSelector: "app=web", timeoutSeconds: 1 };
        for await (const { type, object } of await client.watch<ConfigMap>(configMapType, options)) {
          if (type !== "ERROR")
            observed.push(`${type} ${object.metadata.name}@${object.metadata.resourceVersion}`);
        }
        return observed;
      })(),
    );
  assert.deepEqual(await watch(start), ["DELETED a@12", "ADDED b@13", "DELETED b@14"]);
  apiServer.tick();
  apiServer.compact();
  await assert.rejects(watch(start), { reason: "Expired" });
});

test("an informer progresses only when the clock advances, and leaves no timers", async () => {
  const { client, clock, apiServer, runtime } = testApi({ types });
  apiServer.put(configMap("a"));
  const copy = new Informer<ConfigMap>(runtime, { client, type: configMapType });
  const stopping = new AbortController();
  const running = copy.run(stopping.signal);
  await clock.until(() => copy.connected);
  assert.equal(apiServer.openWatches, 1);
  apiServer.put(configMap("b"));
  assert.equal(copy.lister.list().length, 1);
  await clock.advance(1);
  assert.equal(copy.lister.list().length, 2);
  stopping.abort();
  await clock.outcome(running);
  assert.deepEqual([apiServer.openWatches, clock.pendingTimers], [0, 0]);
});

test("an informer follows a server that is restored from a backup", async () => {
  const { client, clock, apiServer, runtime } = testApi({ types });
  apiServer.put(configMap("a", { v: "1" }));
  const { version } = apiServer;
  const copy = new Informer<ConfigMap>(runtime, { client, type: configMapType });
  const history = new HandlerHistory<ConfigMap>();
  copy.addHandler(history.handler);
  const stopping = new AbortController();
  const running = copy.run(stopping.signal);
  await clock.until(() => copy.connected);
  apiServer.put(configMap("a", { v: "2" }));
  apiServer.put(configMap("b"));
  await clock.advance(5_000);
  assert.equal(copy.lister.list().length, 2);
  apiServer.restore(version);
  await clock.advance(120_000);
  assert.deepEqual(copy.lister.list(), apiServer.list(configMapType));
  apiServer.put(configMap("c"));
  await clock.advance(1_000);
  assert.deepEqual(copy.lister.keys ? [...copy.lister.keys()] : [], ["n/a", "n/c"]);
  assert.deepEqual([...history.objects.keys()].sort(), ["n/a", "n/c"]);
  stopping.abort();
  await clock.outcome(running);
});

test("a wall clock jump does not affect the monotonic clock", async () => {
  const { clock } = testApi({ types });
  const [wallMs, startMs] = [clock.now(), clock.monotonicMs()];
  clock.jumpWall(-3_600_000);
  await clock.advance(1_000);
  assert.equal(clock.now() - wallMs, -3_599_000);
  assert.equal(Math.round(clock.monotonicMs() - startMs), 1_000);
  await assert.rejects(
    clock.until(() => false, { withinMs: 1_000 }),
    /condition is still false/,
  );
});
