import assert from "node:assert/strict";
import { test } from "node:test";
import { listOf, scriptedInformer } from "../testdata/scripted-informer.ts";

const metadata = `{"name":"a","namespace":"n","uid":"a","resourceVersion":"6"}`;
const broken = `{"apiVersion":"v1","kind":"ConfigMap","metadata":${metadata},"data":{"a":oops}}`;
const brokenList = { steps: [{ send: `{"metadata":{"resourceVersion":"6"},"items":[${broken}]}` }] };
const brokenWatch = { steps: [{ send: `{"type":"ADDED","object":${broken}}\n` }], open: true };

for (const [source, answers, requests] of [
  ["watch event", [listOf("5", []), brokenWatch], ["list 0", "watch 5"]],
  ["list", [brokenList], ["list 0"]],
] as const) {
  test(`invalid JSON in a ${source} is named, counted and replaced by a relist of the same version`, async () => {
    const { informer, cache, requested, pass, stop } = scriptedInformer([...answers, listOf("6", ["a@6"])]);
    await pass(10_000);
    assert.deepEqual(requested(), [...requests, "list 6", "watch 6"]);
    assert.deepEqual(cache(), ["a@6"]);
    assert.equal(informer.status.failures, 1);
    assert.match(informer.status.lastFailure?.message ?? "", /^cannot decode n\/a: .* is not valid JSON$/);
    await stop();
  });
}
