import assert from "node:assert/strict";
import { test } from "node:test";
import { configMapType, type ConfigMap, type KubeObject } from "@meridian/kube";
import { KubeClient } from "../client/kube-client.ts";
import { unknownFields, unknownFieldsOf } from "../client/unknown-fields.ts";
import { recordedResponses } from "../testdata/recorded-responses.ts";
import { json, scriptedHarness } from "../testdata/scripted-http.ts";
import { createOrUpdate } from "../writing/create-or-update.ts";
import { writeStatus } from "../writing/write-status.ts";
import { protobuf } from "./protobuf.ts";

/** Field number 100, which a newer server might send. */
const newerField: Buffer = Buffer.from([0xa2, 0x06, 1, 0x78]);

/** The first recorded ConfigMap, decoded with one extra unknown field. */
function partlySeen(): ConfigMap {
  let object: unknown;
  const reader = protobuf.of(configMapType)?.listReader(({ octets: bytes, start, end, format }) => {
    const newer = Buffer.concat([bytes.subarray(start, end), newerField]);
    object = format.decode(newer, 0, newer.length);
  });
  reader?.push(recordedResponses.lists.configMaps.protobuf);
  const { metadata, data } = object as ConfigMap;
  return { ...(object as ConfigMap), apiVersion: "v1", kind: "ConfigMap", metadata, data: { ...data } };
}

function clientOf(object: KubeObject): {
  readonly client: KubeClient;
  readonly requests: readonly string[];
} {
  const { runtime, requests } = scriptedHarness(() => json(object));
  const client = new KubeClient(runtime, { origin: "https://10.0.0.2:6443" });
  return {
    client,
    get requests() {
      return requests.map(({ method }) => method);
    },
  };
}

test("the unknownFields marker survives a spread and is otherwise invisible", () => {
  const object = partlySeen();
  assert.equal(unknownFieldsOf(object), 1);
  assert.equal(unknownFieldsOf({ ...object, data: {} }), 1);
  assert.equal(JSON.stringify(object).includes("left out"), false);
  assert.equal(object[unknownFields as never], 1);
  assert.equal(unknownFieldsOf({ metadata: {} }), 0);
});

test("update rejects an object with unknown fields", async () => {
  const object = partlySeen();
  const server = clientOf(object);
  for (const refused of [
    server.client.update(configMapType, { ...object, data: {} }),
    server.client.updateStatus(configMapType, object),
  ])
    await assert.rejects(refused, { reason: "InvalidRequest", message: /omits 1 of its fields/ });
  assert.deepEqual(server.requests, []);
});

test("createOrUpdate and writeStatus reread an object with unknown fields", async () => {
  const current = partlySeen();
  const whole = JSON.parse(JSON.stringify(current)) as ConfigMap;
  const creating = clientOf(whole);
  const desired = { ...whole, data: { wanted: "yes" } };
  await createOrUpdate(creating.client, configMapType, { desired, current });
  assert.deepEqual(creating.requests, ["GET", "PUT"]);

  const writing = clientOf(whole);
  await writeStatus(writing.client, configMapType, { object: current, status: () => ({ ready: true }) });
  assert.deepEqual(writing.requests, ["GET", "PUT"]);
});
