import assert from "node:assert/strict";
import { test } from "node:test";
import { notFound, unprocessable, type KubeObject } from "@meridian/kube";
import { gslbType } from "../resources/resource-types.ts";
import { createGslbFixture } from "../testdata/gslb-fixture.ts";
import { AnnotatedIngressController } from "./annotated-ingress-controller.ts";

test("a rejected Gslb is retried without any change to the Ingress", async () => {
  const fixture = createGslbFixture();
  fixture.truth.put({
    apiVersion: "networking.k8s.io/v1",
    kind: "Ingress",
    metadata: {
      namespace: "demo",
      name: "app",
      uid: "1",
      annotations: { "k8gb.io/strategy": "roundRobin" },
    },
    spec: { rules: [{ host: "app.cloud.example.com" }] },
  });
  await fixture.start();
  const events: string[] = [];
  let tries = 0;
  const annotated = new AnnotatedIngressController(fixture.runtime, {
    client: {
      get: async <T extends KubeObject>(type: unknown): Promise<T> => {
        if (type === gslbType) throw notFound(gslbType, "app");
        return fixture.cache.ingresses.lister.get("demo/app") as unknown as T;
      },
      apply: async <T extends KubeObject>(_type: unknown, object: KubeObject): Promise<T> => {
        tries += 1;
        if (tries === 1) throw unprocessable("a quota");
        return object as T;
      },
      patch: () => assert.fail("no field is removed"),
      delete: async (_type, { name }) => ({ apiVersion: "v1", kind: "Status", metadata: { name } }),
    },
    cache: fixture.cache,
    events: { record: (_about, { reason, message }) => void events.push(`${reason}: ${message}`) },
  });
  const stop = new AbortController();
  const running = annotated.controller.run(stop.signal);
  await fixture.clock.advance(1_000);
  assert.equal(tries, 1);
  assert.match(events.join(), /^AnnotationRefused: the API server rejected the Gslb .*: a quota$/);
  await fixture.clock.advance(61_000);
  assert.equal(tries, 2);
  stop.abort();
  await fixture.clock.outcome(running);
  await fixture.close();
});

test("edits of a Gslb do not decode a large Ingress that has its name", async (t) => {
  const fixture = createGslbFixture();
  const metadata = { namespace: "demo", name: "app" };
  const host = "only-in-the-spec.cloud.example.com";
  const spec = { rules: Array.from({ length: 1_000 }, () => ({ host })) };
  fixture.truth.put({ apiVersion: "networking.k8s.io/v1", kind: "Ingress", metadata, spec });
  await fixture.start();
  const { runtime, client, cache } = fixture;
  const annotated = new AnnotatedIngressController(runtime, { client, cache, events: { record() {} } });
  const stop = new AbortController();
  const running = annotated.controller.run(stop.signal);
  const parse = t.mock.method(JSON, "parse");
  for (const generation of [1, 2]) {
    fixture.truth.put({ apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { ...metadata, generation } });
    await fixture.clock.advance(1_000);
  }
  assert.equal(cache.canonicalGslbs.lister.get("demo/app")?.metadata.generation, 2);
  assert.equal(parse.mock.calls.filter(({ arguments: [text] }) => text.includes(host)).length, 0);
  stop.abort();
  await fixture.clock.outcome(running);
  await fixture.close();
});
