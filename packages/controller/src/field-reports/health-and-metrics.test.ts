import assert from "node:assert/strict";
import { test } from "node:test";
import { expired } from "@meridian/kube";
import { Registry } from "prom-client";
import { registerInformerMetrics } from "../metrics/informer-metrics.ts";
import { freshness } from "../program/health.ts";
import { informerHarness } from "../testdata/informer-harness.ts";

/** Health checks and metrics that users often request, especially in reports of hung watches (js#596). */

test("js#596: readiness fails if the cache is stale, even with an open watch", async () => {
  const { apiServer, informer, start, stop, pass } = await informerHarness();
  apiServer.put("a", {});
  assert.match(String(freshness([informer])), /configmaps cache has not synced/);
  start();
  await pass(1000);
  const bounds = { silentMsMax: 150_000 };
  for (let minute = 0; minute < 5; minute++) {
    await pass(60_000);
    apiServer.bookmark();
    await pass(1000);
    assert.equal(freshness([informer], bounds), true);
  }
  await pass(160_000);
  assert.equal(informer.connected, true);
  assert.match(String(freshness([informer], bounds)), /^configmaps cache is \d+ s stale$/);
  apiServer.bookmark();
  await pass(1000);
  assert.equal(freshness([informer], bounds), true);
  await stop();
});

test("informer metrics report the version, lag, and watch, list and expiry counts", async () => {
  const { apiServer, informer, start, stop, pass } = await informerHarness();
  const registry = new Registry();
  registerInformerMetrics(registry, [informer]);
  apiServer.put("a", {});
  start();
  await pass(1000);
  apiServer.endWatches();
  await pass(5000);
  apiServer.failWatches(expired("the history is gone"));
  await pass(60_000);
  apiServer.put("c", {});
  await pass(30_000);
  const text = await registry.metrics();
  const value = (name: string): number =>
    Number(new RegExp(`^${name}\\{name="configmaps"\\} (.*)$`, "m").exec(text)?.[1]);
  const { status } = informer;
  assert.equal(value("reflector_last_resource_version"), Number(informer.version));
  assert.ok(value("informer_lag_seconds") > 25 && value("informer_lag_seconds") < 35);
  assert.equal(value("informer_connected"), 1);
  assert.ok(value("reflector_watches_total") >= 2);
  assert.equal(value("reflector_watches_total"), status.watches);
  assert.equal(value("reflector_lists_total"), status.replaces);
  assert.equal(value("reflector_lists_total"), 1 + status.resyncs);
  assert.equal(value("reflector_expired_total"), status.expired);
  assert.ok(status.expired >= 1 && status.resyncs >= 1, JSON.stringify(status));
  await stop();
});
