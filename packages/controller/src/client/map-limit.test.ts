import assert from "node:assert/strict";
import { test } from "node:test";
import { configMapType, type ConfigMap } from "@meridian/kube";
import * as fc from "fast-check";
import { Informer } from "../informer/informer.ts";
import { testApi } from "../testing/test-api.ts";
import { createOrUpdate } from "../writing/create-or-update.ts";
import { limitMaps, truncatedMapOf } from "./map-limit.ts";
import { readingOf } from "./object-reading.ts";

const mapLimit = { entriesMax: 2, neededKeys: /x\d/, requiredKeys: /z9/ };
const metadata = { namespace: "demo", name: "a", uid: "u-1" };
const mapOf = (keys: string) => Object.fromEntries(keys.split(" ").map((key) => [key, "v"]));

function limited(object: object, text = JSON.stringify(object)): Record<string, unknown> {
  const octets = Buffer.from(`[${text}]`);
  const uidStart = octets.indexOf(metadata.uid);
  const span = { octets, start: 1, end: octets.length - 1, uidStart, uidEnd: uidStart + 3 };
  const result = limitMaps({ ...readingOf(object), ...span }, mapLimit);
  assert.equal(result.octets.toString("utf8", result.uidStart, result.uidEnd), metadata.uid);
  return result.format.decode(result.octets, result.start, result.end) as Record<string, unknown>;
}

test("a map keeps its first entries and a limited number of needed ones, with or without white space", () => {
  const object = { metadata, spec: { list: [1, 2, { map: mapOf("a b c x1 x10 ax2 x2 x3 d") }] } };
  for (const space of [0, 2])
    assert.deepEqual(limited(object, JSON.stringify(object, undefined, space)), {
      metadata,
      spec: { list: [1, 2, { map: mapOf("a b x1 x2") }] },
      truncatedMap: "spec.list[2].map",
    });
});

test("needed entries do not displace a required one", () => {
  const { spec } = limited({ metadata, spec: { map: mapOf("a b x1 x2 x3 z8 z9 z90") } });
  assert.deepEqual(spec, { map: mapOf("a b x1 x2 z9") });
});

test("the status, managed fields and needed entries do not count as a truncation", () => {
  const object = { metadata: { ...metadata, labels: mapOf("a b x1") }, status: { hosts: mapOf("a b c") } };
  const managedFields = [{ fieldsV1: mapOf("a b c") }];
  assert.deepEqual(limited({ ...object, metadata: { managedFields, ...object.metadata } }), {
    ...object,
    metadata: { ...object.metadata, managedFields: [] },
  });
});

test("an object without a long map is not copied", () => {
  const reading = readingOf({ metadata: { ...metadata, managedFields: [{ a: 1 }], labels: mapOf("a b") } });
  assert.equal(limitMaps(reading, mapLimit), reading);
});

test("truncating the bytes equals truncating the decoded value", async () => {
  const text = fc.string({ unit: fc.constantFrom("a", "é", '"', "\\", ",", ":", "{", "]", '"x1":') });
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      text,
      fc.integer(),
      fc.array(tie("value")),
      fc.dictionary(text, tie("value")),
    ),
  }));
  const firstEntries = (_key: string, each: object) =>
    each.constructor === Object ? Object.fromEntries(Object.entries(each).slice(0, 2)) : each;
  await fc.assert(
    fc.property(value, (field) => {
      const expected: unknown = JSON.parse(JSON.stringify({ field }), firstEntries);
      assert.deepEqual(limited({ metadata, spec: { field } })["spec"], expected);
    }),
    { seed: 1 },
  );
});

test("incomplete JSON is left for the decoder to report", () => {
  const reading = readingOf({ metadata: { ...metadata, managedFields: [{}], labels: mapOf("a b c d") } });
  for (let end = 0; end < reading.end; end++) {
    const part = { ...reading, end };
    assert.equal(limitMaps(part, mapLimit), part);
  }
});

test("an informer truncates listed and watched objects, and no write loses the omitted entries", async () => {
  const { runtime, client, apiServer, clock } = testApi({ types: [configMapType] });
  const labels = mapOf("a b c");
  const put = (name: string) =>
    apiServer.put<ConfigMap>({
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { namespace: "demo", name, labels },
    });
  put("listed");
  const informer = new Informer(runtime, { client, type: configMapType, mapLimit });
  const stopping = new AbortController();
  const running = informer.run(stopping.signal);
  await clock.outcome(informer.synced);
  put("watched");
  await clock.until(() => informer.lister.list().length === 2);
  for (const current of informer.lister.list()) {
    assert.deepEqual([current.metadata.labels, truncatedMapOf(current)], [mapOf("a b"), "metadata.labels"]);
    await assert.rejects(client.update(configMapType, current), /omits some of its fields/);
    const mutate = (stored: ConfigMap) => ({ ...stored, data: { a: "b" } });
    const { object } = await clock.outcome(
      createOrUpdate(client, configMapType, { desired: current, current, mutate }),
    );
    assert.deepEqual([object.metadata.labels, object.data], [labels, { a: "b" }]);
  }
  stopping.abort();
  await clock.outcome(running);
});
