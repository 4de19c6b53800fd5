import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordedReads } from "../references/reference-source.ts";
import { ingressObjects, serviceObjects } from "../resources/object-kind.ts";
import { fakeSource } from "../testdata/fake-source.ts";
import { object } from "../testdata/routing-objects.ts";
import { ReferenceIndex } from "./reference-index.ts";

/** Which changes enqueue a Gslb that has read an Ingress and 200 Services. */
function triggers(namespaceOf: (index: number) => string, { isServed }: { isServed: boolean }) {
  const services = Array.from({ length: 200 }, (_, at) => ({ namespace: namespaceOf(at), name: `s${at}` }));
  const reads = new RecordedReads(fakeSource([]), "n0");
  reads.get(ingressObjects, "n0/s0");
  for (const { namespace, name } of services) reads.get(serviceObjects, `${namespace}/${name}`);
  const index = new ReferenceIndex();
  index.set("n0/app", reads, { services: isServed ? services : [], addressCount: 0 });
  assert.ok(index.covers("n0/app", reads));
  return [ingressObjects, serviceObjects].map((kind) =>
    ["n0/s0", "n0/unused", "other/unused"].filter((key) => {
      const [namespace = "", name = ""] = key.split("/");
      const now = object("v1", kind.kind, { namespace, name });
      return index.ofChange(kind, { old: now, now, isSame: false }).some((keys) => keys.has("n0/app"));
    }),
  );
}

test("a Gslb depends on exactly the Services that it serves", () => {
  assert.deepEqual(
    triggers(() => "n0", { isServed: true }),
    [["n0/s0"], ["n0/s0"]],
  );
});

test("a refused Gslb that has read many objects depends on their namespace, or else on their kind", () => {
  assert.deepEqual(
    triggers(() => "n0", { isServed: false }),
    [["n0/s0"], ["n0/s0", "n0/unused"]],
  );
  assert.deepEqual(
    triggers((at) => `n${at}`, { isServed: false }),
    [["n0/s0"], ["n0/s0", "n0/unused", "other/unused"]],
  );
});
