import assert from "node:assert/strict";
import { test } from "node:test";
import { testApi } from "@meridian/controller/testing";
import { configMapType, secretType, type ConfigMap } from "@meridian/kube";
import { gslbType, legacyGslbType } from "../../resources/resource-types.ts";
import { TaskScope } from "../../tasks/task-scope.ts";
import { CacheBudget } from "./cache-budget.ts";

test("an object that gets room during the list that omitted it is listed again", async () => {
  const { runtime, client, truth, clock } = testApi({ types: [configMapType, secretType] });
  const put = (kind: string, name: string, length: number) => {
    const metadata = { namespace: "demo", name, annotations: { padding: "x".repeat(length) } };
    truth.put({ apiVersion: "v1", kind, metadata });
  };
  put("Secret", "a", 60_000);
  put("ConfigMap", "b", 60_000);
  put("ConfigMap", "c", 0);
  const limits = { cacheBytes: 100_000, totalBytes: 200_000, peerCount: 0 };
  const budget = new CacheBudget(runtime, { limits, exemptNamespace: "k8gb", events: { record() {} } });
  const tasks = new TaskScope(runtime.log);
  const secrets = budget.informer({ client, type: secretType });
  tasks.start("secrets", (signal) => secrets.run(signal));
  await clock.outcome(secrets.synced);

  const omissions: boolean[] = [];
  const makeRoom = (object: ConfigMap) => {
    if (object.metadata.name === "c") {
      omissions.push(budget.omission(configMapType, "demo/b") !== undefined);
      budget.release(secrets);
      budget.settle();
    }
    return object;
  };
  const configMaps = budget.informer({ client, type: configMapType, transform: makeRoom });
  tasks.start("configmaps", (signal) => configMaps.run(signal));
  await clock.outcome(configMaps.synced);
  const isComplete = budget.settle();
  assert.deepEqual([[...configMaps.lister.keys()], isComplete()], [["demo/c"], false]);
  // Only a changed object is transformed again.
  put("ConfigMap", "c", 1);
  await clock.until(isComplete);
  assert.deepEqual([...configMaps.lister.keys()].sort(), ["demo/b", "demo/c"]);
  // It is still unreadable in the middle of the list that brings it back.
  assert.deepEqual([omissions, budget.omission(configMapType, "demo/b")], [[true, true], undefined]);
  await clock.outcome(tasks.close());
});

test("a failed list of omitted objects is retried within seconds, and the watch stays open", async (t) => {
  const { runtime, client, truth, clock } = testApi({ types: [configMapType] });
  for (const name of ["a", "b"]) {
    const metadata = { namespace: "demo", name, annotations: { padding: "x".repeat(60_000) } };
    truth.put({ apiVersion: "v1", kind: "ConfigMap", metadata });
  }
  const limits = { cacheBytes: 100_000, totalBytes: 200_000, peerCount: 0 };
  const budget = new CacheBudget(runtime, { limits, exemptNamespace: "k8gb", events: { record() {} } });
  const tasks = new TaskScope(runtime.log);
  const configMaps = budget.informer({ client, type: configMapType });
  tasks.start("configmaps", (signal) => configMaps.run(signal));
  await clock.outcome(configMaps.synced);
  const failed = t.mock.method(client, "listRaw", () => Promise.reject(new Error("reset")), { times: 1 });
  truth.remove(configMapType, { namespace: "demo", name: "a" });
  await clock.advance(15_000);
  assert.deepEqual(
    [failed.mock.callCount(), [...configMaps.lister.keys()], configMaps.status.watches],
    [1, ["demo/b"], 1],
  );
  await clock.outcome(tasks.close());
});

test("a namespace is reported until its ignored objects have returned", async (t) => {
  const { runtime, client, truth, clock } = testApi({ types: [configMapType] });
  for (const name of ["a", "b"]) {
    const metadata = { namespace: "demo", name, annotations: { padding: "x".repeat(60_000) } };
    truth.put({ apiVersion: "v1", kind: "ConfigMap", metadata });
  }
  const limits = { cacheBytes: 100_000, totalBytes: 200_000, peerCount: 0 };
  const logged: (readonly [string, boolean])[] = [];
  const info = (message: string) => logged.push([message, configMaps.lister.has("demo/b")]);
  const budget = new CacheBudget(runtime, { limits, exemptNamespace: "k8gb", events: { record() {} } });
  const tasks = new TaskScope(runtime.log);
  const configMaps = budget.informer({ client, type: configMapType });
  tasks.start("configmaps", (signal) => configMaps.run(signal));
  await clock.outcome(configMaps.synced);
  t.mock.method(runtime.log, "info", info);
  const failing = t.mock.method(client, "listRaw", () => Promise.reject(new Error("reset")));
  truth.remove(configMapType, { namespace: "demo", name: "a" });
  await clock.advance(15_000);
  assert.deepEqual([logged, budget.reading.refused.map(({ name }) => name)], [[], ["b"]]);
  assert.match(
    budget.reading.refused[0]!.message,
    /demo\/b is ignored until the operator has fetched it again/,
  );
  failing.mock.restore();
  await clock.advance(15_000);
  assert.deepEqual(
    [logged, budget.reading.refused],
    [[["a namespace fits the cache budget again", true]], []],
  );
  await clock.outcome(tasks.close());
});

test("objects that get room one after another return within seconds, and the others are not decoded", async () => {
  const { runtime, client, truth, clock } = testApi({ types: [configMapType] });
  for (const name of ["a", "b", "c", "d"]) {
    const metadata = { namespace: "demo", name, annotations: { padding: "x".repeat(60_000) } };
    truth.put({ apiVersion: "v1", kind: "ConfigMap", metadata });
  }
  const limits = { cacheBytes: 100_000, totalBytes: 200_000, peerCount: 0 };
  const budget = new CacheBudget(runtime, { limits, exemptNamespace: "k8gb", events: { record() {} } });
  const tasks = new TaskScope(runtime.log);
  const decoded = new Set<string | undefined>();
  const transform = (object: ConfigMap) => {
    decoded.add(object.metadata.name);
    return object;
  };
  const configMaps = budget.informer({ client, type: configMapType, transform });
  tasks.start("configmaps", (signal) => configMaps.run(signal));
  await clock.outcome(configMaps.synced);
  decoded.clear();
  for (const [name, next] of [
    ["a", "demo/b"],
    ["b", "demo/c"],
  ] as const) {
    truth.remove(configMapType, { namespace: "demo", name });
    await clock.advance(11_000);
    assert.deepEqual([...configMaps.lister.keys()], [next]);
  }
  assert.equal(decoded.has("d"), false);
  // A start does not wait for an object that gets room later.
  const wasComplete = budget.settle();
  truth.remove(configMapType, { namespace: "demo", name: "c" });
  await clock.advance(100);
  assert.deepEqual([budget.settle()(), wasComplete()], [false, true]);
  await clock.outcome(tasks.close());
});

test("planned hosts count once, although a legacy Gslb has the same name", async () => {
  const limitWith = async (types: readonly (typeof gslbType)[]) => {
    const { runtime, client, truth, clock } = testApi({ types });
    const limits = { cacheBytes: 100_000, totalBytes: 100_000, peerCount: 0 };
    const budget = new CacheBudget(runtime, { limits, exemptNamespace: "k8gb", events: { record() {} } });
    const tasks = new TaskScope(runtime.log);
    const object = { kind: "Gslb", metadata: { namespace: "demo", name: "app" } } as const;
    for (const type of types) {
      truth.put({ ...object, apiVersion: `${type.group}/${type.version}` });
      const informer = budget.informer({ client, type });
      tasks.start(type.group, (signal) => informer.run(signal));
      await clock.outcome(informer.synced);
    }
    const before = budget.limitBytes;
    const servers = [{ host: "app.cloud.example.com" }];
    const status = { geoTag: "eu", healthyRecords: {}, serviceHealth: {}, servers };
    budget.setPlanned({ ...object, apiVersion: "k8gb.io/v1beta1", status });
    assert.ok(budget.limitBytes < before);
    budget.stop();
    await clock.outcome(tasks.close());
    return budget.limitBytes;
  };
  assert.equal(await limitWith([gslbType, legacyGslbType]), await limitWith([gslbType]));
});
