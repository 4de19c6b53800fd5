import assert from "node:assert/strict";
import { test } from "node:test";
import { Informer } from "@meridian/controller";
import { testApi } from "@meridian/controller/testing";
import { serviceType } from "@meridian/kube";
import { trimService } from "./cache-transforms.ts";
import { ExposureIndex, exposureIndexBytes } from "./exposure-index.ts";

const service = (namespace: string, name: string, ports: number) => ({
  apiVersion: "v1",
  kind: "Service",
  metadata: { namespace, name },
  spec: {
    externalIPs: ["192.0.2.1"],
    ports: Array.from({ length: ports }, (_, index) => ({ port: index + 1 })),
  },
});

test("large Services at an address hide only later ones of their own namespace", async (t) => {
  const { runtime, client, truth, clock } = testApi({ types: [serviceType] });
  for (const name of ["a", "b", "c"]) truth.put(service("tenant", name, 2_000));
  truth.put(service("web", "proxy", 2));
  const informer = new Informer(runtime, { client, type: serviceType });
  const index = new ExposureIndex(informer);
  const stop = new AbortController();
  t.after(() => stop.abort());
  void informer.run(stop.signal);
  await clock.outcome(informer.synced);
  assert.deepEqual(index.keysOf("address 192.0.2.1"), ["tenant/a", "tenant/b", "web/proxy"]);
  truth.remove(serviceType, { namespace: "tenant", name: "a" });
  await clock.until(() => !informer.lister.has("tenant/a"));
  assert.deepEqual(index.keysOf("address 192.0.2.1"), ["tenant/b", "tenant/c", "web/proxy"]);
  truth.put(service("tenant", "d", 1));
  await clock.until(() => informer.lister.has("tenant/d"));
  assert.equal(index.keysOf("address 192.0.2.1"), index.keysOf("address 192.0.2.1"), "the result is reused");
  truth.put(service("tenant", "b", 1));
  await clock.until(() => informer.lister.get("tenant/b")?.spec?.ports?.length === 1);
  assert.ok(index.keysOf("address 192.0.2.1").includes("tenant/d"));
});

test("the first 1,000 labels of a Service are cached", () => {
  const entries = Array.from({ length: 1_001 }, (_, at) => [`label-${at}`, "x"] as const);
  const { metadata } = trimService({
    ...service("tenant", "a", 1),
    metadata: { labels: Object.fromEntries(entries) },
  });
  assert.deepEqual(Object.entries(metadata.labels!), entries.slice(0, -1));
});

test("the budget counts the indexed addresses of a Service, of which there are at most 1,000", () => {
  const bytesOf = (length: number) =>
    exposureIndexBytes({
      ...service("tenant", "a", 1),
      spec: { externalIPs: Array.from({ length }, (_, at) => `10.0.${at >> 8}.${at & 255}`) },
    });
  assert.deepEqual([16, 17, 1_000, 60_000].map(bytesOf), [0, 256, 251_904, 251_904]);
});
