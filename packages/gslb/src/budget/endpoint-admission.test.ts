import assert from "node:assert/strict";
import { test } from "node:test";
import { testApi } from "@meridian/controller/testing";
import { BudgetLedger } from "./budget-ledger.ts";
import { EndpointAdmission } from "./endpoint-admission.ts";

test("a DNSEndpoint that is refused in full is decoded again only when it changes or gets room", () => {
  const limits = { totalBytes: 4_000, namespaceBytes: 4_000, objectBytes: 4_000 };
  const sizes: Record<string, number> = { "demo/a": 3, "demo/b": 3 };
  const versionOf = (key: string) => String(sizes[key]);
  const steps: string[] = [];
  const admission = new EndpointAdmission({
    ledger: new BudgetLedger(testApi({ types: [] }).runtime, limits),
    events: { record: (_object, { message }) => void steps.push(message.split(" entries")[0]!) },
    versionOf,
    decode(key) {
      steps.push("decoded");
      const metadata = { namespace: "demo", name: key.slice(-1), resourceVersion: versionOf(key) };
      return {
        object: { apiVersion: "externaldns.k8s.io/v1alpha1", kind: "DNSEndpoint", metadata },
        source: { key, since: "", isOwn: false, records: Array(sizes[key]).fill({}) },
      };
    },
  });
  const read = () => [admission.read("demo/b")?.source.records.length, ...steps.splice(0)];
  for (const key of Object.keys(sizes)) admission.reserve(key);
  steps.length = 0;
  assert.deepEqual(read(), [0, "none of 3"]);
  assert.deepEqual(read(), [0]);
  sizes["demo/b"] = 4;
  assert.deepEqual(read(), [0, "decoded", "none of 4"]);
  admission.release("demo/a");
  assert.deepEqual(read(), [2, "decoded", "only the first 2 of 4"]);
});
