import assert from "node:assert/strict";
import { test } from "node:test";
import { isStatusError } from "@meridian/kube";
import { builtInKinds } from "@meridian/kube/built-in";
import * as fc from "fast-check";
import { configMapsPath, TestApi } from "../testdata/test-api.ts";
import { decodeProtobufBody } from "./protobuf-body.ts";

/** Encodes messages by hand, so that the decoder is tested against the wire format independently. */
const varint = (value: bigint): number[] => {
  const bytes: number[] = [];
  for (let left = BigInt.asUintN(64, value); ; left >>= 7n) {
    if (left < 0x80n) return [...bytes, Number(left)];
    bytes.push(Number(left & 0x7fn) | 0x80);
  }
};
const bytes = (number: number, content: readonly number[]): number[] => [
  ...varint(BigInt(number << 3) | 2n),
  ...varint(BigInt(content.length)),
  ...content,
];
const text = (number: number, content: string): number[] =>
  bytes(number, [...new TextEncoder().encode(content)]);
const integer = (number: number, value: bigint): number[] => [
  ...varint(BigInt(number << 3)),
  ...varint(value),
];
const envelope = (apiVersion: string, kind: string, raw: readonly number[]): Uint8Array =>
  Uint8Array.from([
    0x6b,
    0x38,
    0x73,
    0,
    ...bytes(1, [...text(1, apiVersion), ...text(2, kind)]),
    ...bytes(2, raw),
  ]);

test("a ConfigMap decodes to its JSON form", () => {
  const metadata = [
    ...text(1, "a"),
    ...text(3, "default"),
    ...bytes(8, []),
    ...bytes(11, [...text(1, "l"), ...text(2, "x")]),
  ];
  const body = envelope("v1", "ConfigMap", [
    ...bytes(1, metadata),
    ...bytes(2, [...text(1, "k"), ...text(2, "v")]),
    ...bytes(3, [...text(1, "b"), ...bytes(2, [0, 255])]),
  ]);
  assert.deepEqual(decodeProtobufBody(body), {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "a", namespace: "default", labels: { l: "x" } },
    data: { k: "v" },
    binaryData: { b: "AP8=" },
  });
});

test("zero values are kept for pointer fields and dropped for other fields", () => {
  const spec = [...integer(1, 0n), ...integer(5, 0n), ...bytes(4, [])];
  assert.deepEqual(decodeProtobufBody(envelope("apps/v1", "Deployment", [...bytes(2, spec)])), {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: {},
    spec: {
      replicas: 0,
      selector: null,
      template: { metadata: {}, spec: { containers: null } },
      strategy: {},
    },
    status: {},
  });
});

test("timestamps, ports, inline fields and negative numbers are decoded", () => {
  const lease = bytes(2, [
    ...text(1, "me"),
    ...integer(2, 15n),
    ...bytes(3, [...integer(1, 1_767_225_600n), ...integer(2, 123_456_000n)]),
  ]);
  assert.deepEqual(decodeProtobufBody(envelope("coordination.k8s.io/v1", "Lease", lease)), {
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: {},
    spec: { holderIdentity: "me", leaseDurationSeconds: 15, acquireTime: "2026-01-01T00:00:00.123456Z" },
  });
  const port = (target: readonly number[]): number[] => bytes(1, [...integer(3, 80n), ...bytes(4, target)]);
  const service = bytes(2, [
    ...port([...integer(1, 0n), ...integer(2, 8080n)]),
    ...port([...integer(1, 1n), ...text(3, "http")]),
  ]);
  assert.deepEqual(decodeProtobufBody(envelope("v1", "Service", service)), {
    apiVersion: "v1",
    kind: "Service",
    metadata: {},
    status: { loadBalancer: {} },
    spec: {
      ports: [
        { port: 80, targetPort: 8080 },
        { port: 80, targetPort: "http" },
      ],
    },
  });
  const options = [...integer(1, -1n), ...text(4, "Foreground")];
  assert.deepEqual(decodeProtobufBody(envelope("v1", "DeleteOptions", options)), {
    apiVersion: "v1",
    kind: "DeleteOptions",
    gracePeriodSeconds: -1,
    propagationPolicy: "Foreground",
  });
});

test("unknown fields are skipped and unknown kinds are reported", () => {
  const body = envelope("v1", "ConfigMap", [
    ...bytes(1, text(1, "a")),
    ...integer(99, 5n),
    0x85 + 0,
    0x06,
    1,
    2,
    3,
    4,
  ]);
  assert.deepEqual(decodeProtobufBody(body), {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "a" },
  });
  assert.equal(decodeProtobufBody(envelope("example.com/v1", "Widget", [])), undefined);
});

test("a CRD schema decodes to its JSON form, including union fields", () => {
  const named = (name: string, schema: readonly number[]): number[] =>
    bytes(29, [...text(1, name), ...bytes(2, schema)]);
  const closed = bytes(30, integer(1, 0n));
  const texts = bytes(30, [...integer(1, 1n), ...bytes(2, text(5, "string"))]);
  const schema = [
    ...text(5, "object"),
    ...named("closed", closed),
    ...named("texts", texts),
    ...named("list", [...bytes(24, bytes(1, text(5, "integer"))), ...bytes(8, text(1, "[1]"))]),
    ...named("flag", bytes(8, text(1, "false"))),
    ...named("any", [...integer(38, 0n), ...integer(40, 1n), ...bytes(20, text(1, '"x"'))]),
  ];
  const version = [
    ...text(1, "v1"),
    ...integer(2, 0n),
    ...integer(3, 1n),
    ...bytes(4, bytes(1, schema)),
    ...bytes(5, bytes(1, [])),
  ];
  const spec = [...text(1, "example.com"), ...bytes(7, version), ...integer(10, 0n)];
  const body = envelope("apiextensions.k8s.io/v1", "CustomResourceDefinition", bytes(2, spec));
  assert.deepEqual((decodeProtobufBody(body) as { readonly spec: unknown }).spec, {
    group: "example.com",
    names: { plural: "", kind: "" },
    scope: "",
    versions: [
      {
        name: "v1",
        served: false,
        storage: true,
        subresources: { status: {} },
        schema: {
          openAPIV3Schema: {
            type: "object",
            properties: {
              closed: { additionalProperties: false },
              texts: { additionalProperties: { type: "string" } },
              flag: { default: false },
              list: { items: { type: "integer" }, default: [1] },
              any: {
                "x-kubernetes-preserve-unknown-fields": false,
                "x-kubernetes-int-or-string": true,
                enum: ["x"],
              },
            },
          },
        },
      },
    ],
  });
});

test("a 64-bit integer is exact", () => {
  const body = envelope("apps/v1", "DeleteOptions", integer(1, -(2n ** 62n) - 1n));
  assert.deepEqual(decodeProtobufBody(body), {
    apiVersion: "apps/v1",
    kind: "DeleteOptions",
    gracePeriodSeconds: -(2n ** 62n) - 1n,
  });
});

const nestedSchema = (depth: number): number[] => (depth === 0 ? [] : bytes(28, nestedSchema(depth - 1)));
const crdWith = (schema: readonly number[]): Uint8Array =>
  envelope(
    "apiextensions.k8s.io/v1",
    "CustomResourceDefinition",
    bytes(2, bytes(7, bytes(4, bytes(1, schema)))),
  );

for (const [body, message] of [
  [Uint8Array.of(1, 2, 3), /lacks the Kubernetes protobuf prefix/],
  [envelope("v1", "ConfigMap", [0x0a, 9, 1]), /extends past the end/],
  [envelope("v1", "ConfigMap", integer(2, 0n)), /wire type of field data/],
  [envelope("v1", "ConfigMap", bytes(1, bytes(1, [0xff]))), /not valid UTF-8/],
  [envelope("v1", "ConfigMap", bytes(2, text(1, "__proto__"))), /"__proto__" is not supported/],
  [crdWith(bytes(8, text(1, "{"))), /unexpected end of JSON/],
  [crdWith(nestedSchema(100)), /nested deeper than 100 levels/],
] as const) {
  test(`a malformed body is a bad request: ${message.source}`, () => {
    assert.throws(() => decodeProtobufBody(body), { code: 400, message });
  });
}

test("any input decodes or is a bad request", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 64 }), fc.constantFrom(...builtInKinds.kinds), (raw, type) => {
      try {
        decodeProtobufBody(envelope(type.apiVersion, type.kind, [...raw]));
      } catch (error) {
        assert.ok(isStatusError(error) && error.code === 400, String(error));
      }
    }),
    { numRuns: 500 },
  );
});

test("creating an object from protobuf is equivalent to JSON", async () => {
  await using api = await TestApi.start();
  const body = envelope("v1", "ConfigMap", [
    ...bytes(1, text(1, "a")),
    ...bytes(2, [...text(1, "k"), ...text(2, "v")]),
  ]);
  const created = await api.request("POST", configMapsPath, {
    body,
    contentType: "application/vnd.kubernetes.protobuf",
  });
  assert.equal(created.status, 201, created.text);
  assert.deepEqual(created.body["data"], { k: "v" });
  const options = envelope("v1", "DeleteOptions", bytes(2, text(1, "other")));
  const deleted = await api.request("DELETE", `${configMapsPath}/a`, {
    body: options,
    contentType: "application/vnd.kubernetes.protobuf",
  });
  assert.equal(deleted.status, 409);
  const broken = await api.request("POST", configMapsPath, {
    body: Uint8Array.of(1, 2, 3),
    contentType: "application/vnd.kubernetes.protobuf",
  });
  assert.equal(broken.status, 400);
});

test("messages and embedded JSON share the limit of 250,000 objects and arrays", () => {
  const owners = (count: number) => Array<number[]>(count).fill(bytes(13, [])).flat();
  const decode = (metadata: number[]) => decodeProtobufBody(envelope("v1", "ConfigMap", bytes(1, metadata)));
  const managedFields = bytes(17, bytes(7, text(1, `[${"{},".repeat(200_000)}{}]`)));
  assert.ok(decode(owners(249_999)));
  assert.throws(() => decode(owners(250_000)), /over 250000 objects/);
  assert.throws(() => decode([...owners(50_000), ...managedFields]), /over 250000 objects/);
});
