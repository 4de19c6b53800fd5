import assert from "node:assert/strict";
import { test } from "node:test";
import { Informer } from "@meridian/controller";
import { testApi } from "@meridian/controller/testing";
import { endpointSliceType } from "@meridian/kube";
import { SliceIndex } from "./slice-index.ts";

const slice = (at: number, { service = "web", ready = true } = {}) => ({
  apiVersion: "discovery.k8s.io/v1",
  kind: "EndpointSlice",
  metadata: { namespace: "demo", name: `s${at}`, labels: { "kubernetes.io/service-name": service } },
  endpoints: [{ addresses: [`10.0.0.${at}`], conditions: { ready } }],
});

test("a Service's list of summaries is reused until a slice changes, moves or is deleted", async (t) => {
  const { runtime, client, truth, clock } = testApi({ types: [endpointSliceType] });
  for (let at = 0; at < 20; at++) truth.put(slice(at));
  const informer = new Informer(runtime, { client, type: endpointSliceType });
  const index = new SliceIndex(informer);
  const stop = new AbortController();
  t.after(() => stop.abort());
  void informer.run(stop.signal);
  await clock.outcome(informer.synced);
  const first = index.summariesOf("demo/web");
  truth.put(slice(50, { service: "other" }));
  await clock.advance(1_000);
  assert.equal(index.summariesOf("demo/web"), first);

  const remove = (name: string) => truth.remove(endpointSliceType, { namespace: "demo", name });
  const readyCounts = [];
  for (const change of [
    () => truth.put(slice(0, { ready: false })),
    () => truth.put(slice(1, { service: "other" })),
    () => remove("s2"),
    () => [remove("s3"), truth.put(slice(20, { ready: false }))],
  ]) {
    change();
    await clock.advance(1_000);
    readyCounts.push(index.summariesOf("demo/web").reduce((sum, { ready }) => sum + ready.length, 0));
  }
  assert.deepEqual(readyCounts, [19, 18, 17, 16]);
});
