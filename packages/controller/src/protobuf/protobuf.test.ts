import assert from "node:assert/strict";
import { test } from "node:test";
import { configMapType, leaseType, type KubeObject, type ResourceType } from "@meridian/kube";
import type { ObjectReading } from "../client/object-reading.ts";
import type { RawWatchEvent, WireFormatOfKind } from "../client/wire-format.ts";
import { dropManagedFields } from "../informer/managed-fields.ts";
import { recordedResponses } from "../testdata/recorded-responses.ts";
import type { RecordedEvent, RecordedObject } from "../testdata/recorded-responses.ts";
import { protobuf } from "./protobuf.ts";

const deploymentType: ResourceType = {
  group: "apps",
  version: "v1",
  plural: "deployments",
  kind: "Deployment",
  namespaced: true,
};
const lists = {
  configMaps: configMapType as ResourceType,
  deployments: deploymentType,
  leases: leaseType as ResourceType,
};
const listNames = Object.keys(lists) as (keyof typeof lists)[];
const steps = [1, 3, 64, 1000, 1_000_000];

function formatOf(type: ResourceType): WireFormatOfKind {
  const format = protobuf.of(type);
  assert.ok(format !== undefined);
  return format;
}

const decoded = ({ format, octets: bytes, start, end }: ObjectReading): unknown =>
  format.decode(bytes, start, end);

/** The fields of a reading that are available without decoding. */
const identity = (reading: ObjectReading): object => ({
  key: reading.key,
  version: String(reading.version),
  uid: reading.octets.toString("utf8", reading.uidStart, reading.uidEnd),
});

const identityOf = ({ metadata }: RecordedObject): object => {
  const { namespace, name, resourceVersion, uid } = metadata as KubeObject["metadata"];
  return { key: `${namespace}/${name}`, version: resourceVersion, uid };
};

function pushed(
  bytes: Uint8Array,
  step: number,
  reader: { readonly push: (chunk: Uint8Array) => void },
): void {
  for (let at = 0; at < bytes.length; at += step) {
    const chunk = bytes.slice(at, at + step);
    reader.push(chunk);
    chunk.fill(0xff); // Exposes a reader that keeps the chunk without copying it.
  }
}

for (const name of listNames) {
  test(`a list of ${name} matches its JSON form with any chunk size`, () => {
    const { json, protobuf } = recordedResponses.lists[name];
    assert.ok(json.items.length > 0);
    for (const step of steps) {
      const items: unknown[] = [];
      const identities: object[] = [];
      const reader = formatOf(lists[name]).listReader((item) => {
        items.push(decoded(item));
        identities.push(identity(item));
      });
      pushed(protobuf, step, reader);
      assert.deepEqual(reader.finish(), json.metadata);
      assert.deepEqual(items, json.items);
      assert.deepEqual(identities, json.items.map(identityOf));
    }
  });
}

test("only managedFields is removed from the encoded bytes", () => {
  for (const name of listNames) {
    const { json, protobuf } = recordedResponses.lists[name];
    const items: unknown[] = [];
    const identities: object[] = [];
    const reader = formatOf(lists[name]).listReader((item) => {
      const cut = item.format.withoutManagedFields?.(item) as ObjectReading;
      assert.ok(cut.end - cut.start <= item.end - item.start);
      items.push(decoded(cut));
      identities.push(identity(cut));
      assert.equal(
        cut.format.withoutManagedFields?.(cut),
        cut,
        "an object without managedFields is unchanged",
      );
    });
    reader.push(protobuf);
    const expected = json.items.map((item) => dropManagedFields(item as unknown as KubeObject));
    assert.deepEqual(items, expected);
    assert.deepEqual(identities, json.items.map(identityOf));
  }
});

function eventsOf(bytes: Uint8Array, step: number): readonly RecordedEvent[] {
  const events: RecordedEvent[] = [];
  const take = (event: RawWatchEvent | undefined): void => {
    assert.ok(event !== undefined);
    const object = "reading" in event ? decoded(event.reading) : event.object;
    events.push({ type: event.type, object: object as RecordedObject });
  };
  const reader = formatOf(configMapType).watchReader(take);
  pushed(bytes, step, reader);
  reader.finish();
  return events;
}

/** The kind and API version are in the envelope. The cache adds them to objects later. */
const withoutKind = ({ type, object }: RecordedEvent): RecordedEvent => {
  const { kind: _kind, apiVersion: _apiVersion, ...rest } = object;
  return { type, object: type === "ERROR" ? object : rest };
};

for (const name of ["watch", "stream", "expired"] as const) {
  test(`a recorded watch (${name}) matches its JSON form with any chunk size`, () => {
    const { json, protobuf } = recordedResponses[name];
    for (const step of steps) assert.deepEqual(eventsOf(protobuf, step), json.map(withoutKind));
  });
}

test("no events are delivered after the callback returns stop", () => {
  let events = 0;
  const reader = formatOf(configMapType).watchReader(() => {
    events++;
    return "stop";
  });
  pushed(recordedResponses.watch.protobuf, 100, reader);
  assert.equal(events, 1);
});

test("an error Status matches its JSON form", () => {
  const { json, protobuf } = recordedResponses.refusal;
  assert.deepEqual(formatOf(configMapType).readStatus(protobuf), json);
});

test("events of another kind are skipped, and a list of another kind is rejected", () => {
  const skipped: unknown[] = [];
  const reader = formatOf(leaseType).watchReader((event) => void skipped.push(event));
  reader.push(recordedResponses.watch.protobuf);
  assert.deepEqual(skipped, [undefined, undefined, undefined]);
  const list = formatOf(leaseType).listReader(() => {});
  assert.throws(() => list.push(recordedResponses.lists.configMaps.protobuf), {
    code: "MalformedResponse",
    message: /v1 ConfigMapList/,
  });
});

test("input that ends early at any offset is TruncatedResponse", () => {
  const { protobuf } = recordedResponses.lists.configMaps;
  for (let end = 0; end < protobuf.length; end++) {
    const reader = formatOf(configMapType).listReader(() => {});
    reader.push(protobuf.subarray(0, end));
    // Two empty envelope fields follow the list, and can be omitted.
    if (end === protobuf.length - 4 || end === protobuf.length - 2) continue;
    assert.throws(() => reader.finish(), { code: "TruncatedResponse" }, `${end} bytes`);
  }
  const events = recordedResponses.watch.protobuf;
  let whole = 0;
  for (let end = 0; end <= events.length; end++) {
    const reader = formatOf(configMapType).watchReader(() => {});
    reader.push(events.subarray(0, end));
    try {
      reader.finish();
      whole++;
    } catch (error) {
      assert.equal((error as { readonly code?: string }).code, "TruncatedResponse");
    }
  }
  assert.equal(whole, 4, "before, between and behind three events");
});

test("kinds without a schema, such as custom resources, have no protobuf format", () => {
  const custom = { ...configMapType, group: "example.com", kind: "Widget", plural: "widgets" };
  assert.equal(protobuf.of(custom), undefined);
  assert.equal(protobuf.of({ ...configMapType, version: "v2" }), undefined);
  assert.ok(protobuf.kinds.includes("apps/v1 Deployment"));
});
