import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Informer } from "@meridian/controller";
import { testApi } from "@meridian/controller/testing";
import { ingressType, parseLabelSelector, parseObjectKey, type KubeObject } from "@meridian/kube";
import { cacheDemandOf } from "./budget/cache-cost.ts";
import { LabelIndex } from "./label-index.ts";

const ingress = (namespace: string, name: string, labels?: Record<string, string>) => ({
  apiVersion: "networking.k8s.io/v1",
  kind: "Ingress",
  metadata: { namespace, name, ...(labels && { labels }) },
});

async function startInformer(t: TestContext, objects: readonly KubeObject[]) {
  const { runtime, client, truth, clock } = testApi({ types: [ingressType] });
  for (const object of objects) truth.put(object);
  const informer = new Informer(runtime, { client, type: ingressType });
  const stop = new AbortController();
  t.after(() => stop.abort());
  void informer.run(stop.signal);
  await clock.outcome(informer.synced);
  const index = new LabelIndex(informer);
  const candidates = (selector: string, namespace?: string) =>
    index.candidates(parseLabelSelector(selector), namespace);
  const matching = (selector: string, namespace?: string) =>
    index.matching(parseLabelSelector(selector), namespace).map((key) => parseObjectKey(key).name);
  return { truth, clock, informer, candidates, matching };
}

test("a selector for one of 1,000 applications is matched against few others, whatever labels they share", async (t) => {
  const names = Array.from({ length: 1_000 }, (_, index) => `app-${index}`);
  const objects = names.map((name) =>
    ingress("shop", name, { component: "web", instance: name, tier: "front" }),
  );
  const { candidates, matching } = await startInformer(t, objects);
  let matched = 0;
  for (const name of names) {
    const selector = `component=web,instance=${name},tier=front`;
    matched += candidates(selector, "shop").length;
    assert.deepEqual(matching(selector, "shop"), [name]);
  }
  assert.ok(matched < 3_000, `${matched} objects were matched`);
});

test("every kind of selector finds its objects once, and only in its namespace", async (t) => {
  const many = Object.fromEntries(Array.from({ length: 40 }, (_, index) => [`label-${index}`, "x"]));
  const { matching } = await startInformer(t, [
    ingress("shop", "a", { app: "a" }),
    ingress("shop", "b", { app: "b", empty: "" }),
    ingress("shop", "many", { ...many, app: "a" }),
    ingress("shop", "none", undefined),
    // Some of these share a bucket with each label above.
    ...Array.from({ length: 500 }, (_, index) =>
      ingress(`other-${index}`, "other", { ...Object.fromEntries(Object.entries(many).slice(10)), app: "a" }),
    ),
  ]);
  const expected = {
    "app=a": ["a", "many"],
    "app in (a,b,a)": ["a", "b", "many"],
    "app=c": [],
    "empty=": ["b"],
    "label-39=x": ["many"],
    app: ["a", "b", "many"],
    "!app": ["none"],
    "app notin (a)": ["b", "none"],
    "app=a,!label-0": ["a"],
    "label-20=x": ["many"],
  };
  for (const [selector, names] of Object.entries(expected))
    assert.deepEqual(matching(selector, "shop"), names, selector);
  assert.equal(matching("app=a", undefined).length, 502);
});

test("the index follows new, relabelled and deleted objects", async (t) => {
  const { truth, clock, informer, matching } = await startInformer(t, [
    ingress("shop", "a", { app: "a" }),
    ingress("shop", "b", { app: "a" }),
  ]);
  assert.deepEqual(matching("app=a", "shop"), ["a", "b"]);
  truth.put(ingress("shop", "a", { app: "moved" }));
  truth.put(ingress("shop", "c", { app: "a" }));
  truth.remove(ingressType, { namespace: "shop", name: "b" });
  await clock.until(() => !informer.lister.has("shop/b"));
  assert.deepEqual([matching("app=a", "shop"), matching("app=moved", "shop")], [["c"], ["a"]]);
});

test("the budget counts each label after the eighth", () => {
  const bytesOf = (count: number) => {
    const labels = Array.from({ length: count }, (_, index) => [`label-${index}`, "x"] as const);
    const object = ingress("shop", "a", Object.fromEntries(labels));
    return cacheDemandOf(object, new Uint8Array(), "Ingress").bytes;
  };
  assert.deepEqual([0, 8, 9, 32, 33].map(bytesOf), [600, 600, 696, 2_904, 3_000]);
});

test("matching decodes no object", async (t) => {
  const { matching } = await startInformer(t, [ingress("shop", "a", { app: "a" }), ingress("shop", "b")]);
  const parse = t.mock.method(JSON, "parse");
  assert.deepEqual([matching("!app", "shop"), matching("app=a", "shop")], [["b"], ["a"]]);
  assert.equal(parse.mock.callCount(), 0);
});
