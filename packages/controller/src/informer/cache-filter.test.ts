import assert from "node:assert/strict";
import { test } from "node:test";
import { configMapType, type ConfigMap } from "@meridian/kube";
import { Registry } from "prom-client";
import { readingOf } from "../client/object-reading.ts";
import { registerInformerMetrics } from "../metrics/informer-metrics.ts";
import type { CollectionClient } from "../reflector/reflector-options.ts";
import { testApi } from "../testing/index.ts";
import { Informer } from "./informer.ts";

const configMap = (name: string, verdict: string): ConfigMap => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { namespace: "demo", name },
  data: { verdict },
});

function open() {
  const api = testApi({ types: [configMapType] });
  const deleted: string[] = [];
  const informer = new Informer<ConfigMap>(api.runtime, {
    client: api.client,
    type: configMapType,
    filter: {
      admits({ data }) {
        if (data?.["verdict"] === "throw") throw new Error("odd object");
        return data?.["verdict"] === "admit";
      },
      onDelete: (key) => void deleted.push(key),
      onListed() {},
    },
  });
  return { ...api, informer, deleted, keys: () => [...informer.lister.keys()].sort() };
}

test("a filter omits objects from lists and watches, and one for which it throws is cached", async () => {
  const { truth, clock, client, informer, deleted, keys } = open();
  for (const [name, verdict] of Object.entries({ a: "admit", b: "omit", c: "throw" }))
    truth.put(configMap(name, verdict));
  const missed: string[] = [];
  informer.addHandler({ onDelete: ({ metadata }) => void missed.push(metadata.name!) });
  const stopping = new AbortController();
  const running = informer.run(stopping.signal);
  await clock.outcome(informer.synced);
  assert.deepEqual([keys(), informer.status.handlerErrors], [["demo/a", "demo/c"], 1]);

  truth.put(configMap("a", "omit"));
  truth.put(configMap("b", "admit"));
  await clock.advance(1_000);
  informer.evict("demo/c");
  await clock.outcome(client.delete(configMapType, { namespace: "demo", name: "a" }));
  await clock.advance(1_000);
  assert.deepEqual([keys(), missed, deleted], [["demo/b"], ["a", "c"], ["demo/a"]]);
  stopping.abort(new Error("stopped"));
  await clock.outcome(running);
});

test("a filter sees restored objects", () => {
  const { informer, keys } = open();
  informer.restore([configMap("a", "admit"), configMap("b", "omit")]);
  assert.deepEqual(keys(), ["demo/a"]);
});

test("handlers get the object that the filter saw, and a large one only after a turn of the event loop", async () => {
  const { truth, clock, client, runtime } = testApi({ types: [configMapType] });
  const order: string[] = [];
  let admitted: ConfigMap | undefined;
  const admits = (object: ConfigMap): boolean => {
    admitted = object;
    clock.after(0, () => void order.push("timer"));
    return true;
  };
  const filter = { admits, onDelete() {}, onListed() {} };
  const informer = new Informer<ConfigMap>(runtime, { client, type: configMapType, filter });
  informer.addHandler({
    onAdd: (object) => void order.push(object === admitted ? "shared" : "decoded again"),
  });
  const stopping = new AbortController();
  const running = informer.run(stopping.signal);
  await clock.outcome(informer.synced);
  for (const [name, length] of Object.entries({ small: 1, large: 300_000 })) {
    await clock.advance(1_000);
    truth.put(configMap(name, "x".repeat(length)));
  }
  await clock.advance(1_000);
  assert.deepEqual(order, ["shared", "timer", "timer", "shared"]);
  stopping.abort(new Error("stopped"));
  await clock.outcome(running);
});

test("objects that are indexed during a restore do not stay decoded", () => {
  const { informer } = open();
  const indexed = informer.addSummaries("whole", (object) => object);
  informer.restore([configMap("a", "admit")]);
  assert.deepEqual(informer.getOnce("demo/a"), indexed.get("demo/a"));
  assert.notEqual(informer.getOnce("demo/a"), indexed.get("demo/a"));
});

test("fetchOmitted brings objects back while the watch continues, but not one that is deleted meanwhile", async () => {
  const { truth, clock, client, runtime } = testApi({ types: [configMapType] });
  for (const name of "abc") truth.put(configMap(name, ""));
  let lateItems: readonly object[] = [];
  const slowClient: CollectionClient = {
    watchRaw: (type, options) => client.watchRaw(type, options),
    async listRaw(type, options, onItem) {
      await clock.sleep(1_000);
      for (const item of lateItems) onItem(readingOf(item));
      return client.listRaw(type, options, onItem);
    },
  };
  const informer = new Informer<ConfigMap>(runtime, { client: slowClient, type: configMapType, pageSize: 1 });
  const stopping = new AbortController();
  const running = informer.run(stopping.signal);
  await clock.outcome(informer.synced);
  const metadata = { namespace: "demo", name: "ahead-of-the-watch", resourceVersion: "999999" };
  lateItems = [informer.lister.get("demo/b")!, { ...configMap("", ""), metadata }];
  for (const name of "abc") informer.evict(`demo/${name}`);
  const fetched = informer.fetchOmitted();
  truth.remove(configMapType, { namespace: "demo", name: "b" });
  truth.put(configMap("d", ""));
  await clock.advance(500);
  assert.deepEqual([...informer.lister.keys()], ["demo/d"]);
  assert.equal(await clock.outcome(fetched), true);
  assert.deepEqual(
    [[...informer.lister.keys()].sort(), informer.status.watches],
    [["demo/a", "demo/c", "demo/d"], 1],
  );
  const registry = new Registry();
  registerInformerMetrics(registry, [informer]);
  assert.match(await registry.metrics(), /^reflector_lists_total\S+ 2$/m);
  assert.equal(informer.status.resyncs, 0);
  stopping.abort(new Error("stopped"));
  await clock.outcome(running);
  assert.equal(await informer.fetchOmitted(), false);
});

test("fetchOmitted with keys requests only those objects, within the informer's namespace and selectors", async (t) => {
  const { truth, clock, client, runtime } = testApi({ types: [configMapType] });
  for (const name of ["a", "b,c=d", "e", "unselected"]) truth.put(configMap(name, ""));
  const fieldSelector = "metadata.name!=unselected";
  truth.put({ ...configMap("", ""), metadata: { namespace: "other", name: "e" } });
  const informer = new Informer<ConfigMap>(runtime, {
    client,
    type: configMapType,
    namespace: "demo",
    fieldSelector,
  });
  const stopping = new AbortController();
  const running = informer.run(stopping.signal);
  await clock.outcome(informer.synced);
  for (const key of [...informer.lister.keys()]) informer.evict(key);
  const lists = t.mock.method(client, "listRaw");
  const keys = ["demo/a", "demo/b,c=d", "demo/unselected", "other/e"];
  await clock.outcome(informer.fetchOmitted({ keys }));
  assert.deepEqual([[...informer.lister.keys()].sort(), lists.mock.callCount()], [keys.slice(0, 2), 3]);
  stopping.abort(new Error("stopped"));
  await clock.outcome(running);
});
