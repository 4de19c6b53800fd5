import assert from "node:assert/strict";
import { test } from "node:test";
import { configMapType } from "@meridian/kube";
import { json, scriptedHarness } from "../testdata/scripted-http.ts";
import type { ApiError } from "./api-error.ts";
import { KubeClient } from "./kube-client.ts";
import { RateLimiter } from "./rate-limiter.ts";

test("allows a burst, then the configured rate", async () => {
  const { simulation, runtime } = scriptedHarness(() => json({}));
  const rate = new RateLimiter(runtime.clock, { qps: 5, burst: 10 });
  const waits = Array.from({ length: 13 }, () => rate.take(10_000));
  assert.deepEqual(waits, [...Array.from({ length: 10 }, () => 0), 200, 400, 600]);
  await simulation.run({ untilMs: 60_000 });
  assert.deepEqual(
    Array.from({ length: 11 }, () => rate.take(10_000)),
    [...Array.from({ length: 10 }, () => 0), 200],
  );
});

test("a request that would wait too long consumes no token", () => {
  const { runtime } = scriptedHarness(() => json({}));
  const rate = new RateLimiter(runtime.clock, { qps: 1, burst: 1 });
  assert.equal(rate.take(0), 0);
  for (let count = 0; count < 5; count++) assert.equal(rate.take(999), undefined);
  assert.equal(rate.take(1000), 1000);
});

test("a limit that allows no requests is rejected", () => {
  const { runtime } = scriptedHarness(() => json({}));
  for (const limit of [
    { qps: 0, burst: 1 },
    { qps: 1, burst: 0 },
    { qps: Number.NaN, burst: 1 },
  ]) {
    assert.throws(() => new RateLimiter(runtime.clock, limit), RangeError);
  }
});

test("client requests are sent in order at the rate limit, and never past their deadline", async () => {
  const sentAtMs: number[] = [];
  const harness = scriptedHarness(() => {
    sentAtMs.push(harness.simulation.nowMs);
    return json({ metadata: { name: "a" } });
  });
  const client = new KubeClient(harness.runtime, {
    origin: "https://10.0.0.2:6443",
    rateLimit: { qps: 10, burst: 2 },
    deadlineMs: 350,
  });
  const asking = Array.from({ length: 6 }, (_, index) =>
    client.get(configMapType, { namespace: "n", name: `a${index}` }),
  );
  const outcomes = await harness.simulation.complete(Promise.allSettled(asking));
  assert.deepEqual(sentAtMs, [0, 0, 100, 200, 300]);
  assert.deepEqual(
    harness.requests.map(({ target }) => target.at(-1)),
    ["0", "1", "2", "3", "4"],
  );
  const refused = outcomes.flatMap((outcome) => (outcome.status === "rejected" ? [outcome.reason] : []));
  assert.deepEqual(
    refused.map((error: ApiError) => [error.reason, error.objectName]),
    [["RateLimited", "a5"]],
  );
});

test("a request aborted while waiting for a token is not sent", async () => {
  const harness = scriptedHarness(() => json({ metadata: { name: "a" } }));
  const client = new KubeClient(harness.runtime, { origin: "https://h", rateLimit: { qps: 1, burst: 1 } });
  const ref = { namespace: "n", name: "a" };
  await client.get(configMapType, ref);
  const stop = new AbortController();
  const reason = new Error("enough");
  harness.simulation.schedule(500, () => stop.abort(reason));
  await assert.rejects(
    harness.simulation.complete(client.get(configMapType, ref, { signal: stop.signal })),
    reason,
  );
  assert.deepEqual([harness.requests.length, harness.simulation.pendingTimers], [1, 0]);
});
