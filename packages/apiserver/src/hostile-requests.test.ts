import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import {
  configMap,
  configMapsPath,
  definitionsPath,
  TestApi,
  widget,
  widgetDefinition,
  widgetsPath,
} from "./testdata/test-api.ts";

test("null is ignored in built-in kinds and is defaulted in custom ones", async () => {
  await using api = await TestApi.start();
  const service = await api.post("/api/v1/namespaces/default/services", {
    metadata: { name: "s", labels: null, creationTimestamp: null },
    spec: {
      ports: null,
      selector: null,
      type: "ExternalName",
      externalName: "a.test",
      sessionAffinity: null,
    },
    status: null,
  });
  assert.equal(service.status, 201, service.text);
  assert.deepEqual(service.body["spec"], {
    type: "ExternalName",
    externalName: "a.test",
    sessionAffinity: "None",
  });
  await api.given(definitionsPath, widgetDefinition());
  await api.advance(10);
  const custom = await api.post(widgetsPath, { ...widget("w"), spec: { color: null } });
  assert.deepEqual(custom.body["spec"], { color: "red" });
});

test("unknown fields of metadata are dropped, with a warning", async () => {
  await using api = await TestApi.start();
  const { body, headers } = await api.post(configMapsPath, { metadata: { name: "a", foo: 1 } });
  assert.equal(body["metadata"]?.["foo"], undefined);
  assert.equal(headers["warning"], '299 - "unknown field \\"metadata.foo\\""');
});

test("names of inherited JavaScript properties are treated as ordinary names", async () => {
  await using api = await TestApi.start();
  const data = { constructor: "a", toString: "b", hasOwnProperty: "c" };
  const { body, status } = await api.post(configMapsPath, { ...configMap("constructor"), data });
  assert.equal(status, 201);
  assert.deepEqual(body["data"], data);
  for (const path of [
    "/api/v1/constructor",
    "/apis/constructor/v1/x",
    "/apis/apps/toString",
    "/apis/__proto__/v1/x",
  ]) {
    assert.equal((await api.get(path)).status, 404, path);
  }
  assert.equal((await api.get(`${configMapsPath}?fieldSelector=constructor%3Dx`)).status, 400);
});

test("a body that is not valid UTF-8 is rejected", async () => {
  await using api = await TestApi.start();
  const response = await api.request("POST", configMapsPath, { body: Uint8Array.of(0x7b, 0xff, 0x7d) });
  assert.equal(response.status, 400);
});

test("a YAML body with unbounded expansion is rejected", async () => {
  await using api = await TestApi.start();
  const levels = Array.from(
    { length: 30 },
    (_, index) => `a${index}: &a${index} [${index === 0 ? "x" : `*a${index - 1}, *a${index - 1}`}]`,
  );
  const response = await api.request("POST", configMapsPath, {
    body: levels.join("\n"),
    contentType: "application/yaml",
  });
  assert.equal(response.status, 400);
});

test("an open watch does not prevent reusing a deleted namespace's name", async () => {
  await using api = await TestApi.start();
  await api.given("/api/v1/namespaces", { metadata: { name: "n" } });
  const watch = await api.watch("/api/v1/namespaces/n/configmaps?watch=1");
  await api.delete("/api/v1/namespaces/n");
  await api.advance(2_000);
  assert.equal((await api.get("/api/v1/namespaces/n")).status, 404);
  watch.stop();
  await watch.ended;
});

const manyKeys = (length: number, prefix: string) =>
  Object.fromEntries(Array.from({ length }, (_, index) => [`${prefix}${index}`, "!"]));

for (const [name, spec, status, message] of [
  ["null items", () => ({ tolerations: Array(250_001).fill(null) }), 400, /null items, it has over 250000/],
  ["defaults", () => ({ containers: Array(40_000).fill({}) }), 413, /4194304 bytes .* its defaults/],
  [
    "managed fields",
    () => ({
      containers: [
        {
          name: "a",
          image: "a",
          env: Array.from({ length: 140_000 }, (_, index) => ({ name: `a${index}` })),
        },
      ],
    }),
    413,
    /4194304 bytes .* its managedFields/,
  ],
  ["invalid labels", () => ({ nodeSelector: manyKeys(70_000, "!") }), 422, /and 139900 more/],
] as const) {
  test(`a Pod with too many ${name} is rejected`, async () => {
    await using api = await TestApi.start();
    const response = await api.post("/api/v1/namespaces/default/pods", {
      metadata: { name: "a" },
      spec: { containers: [{ name: "a", image: "a" }], ...spec() },
    });
    assert.equal(response.status, status);
    assert.match(response.text, message);
  });
}

const methods = fc.constantFrom("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "BREW");
const segment = fc.constantFrom(
  "api",
  "apis",
  "v1",
  "apps",
  "namespaces",
  "default",
  "configmaps",
  "pods",
  "status",
  "watch",
  "..",
  "%2e%2e",
  "%",
  "a%00",
  "",
  "x".repeat(300),
  "ä",
  "openapi",
  "v3",
  "scale",
  "finalize",
);
const query = fc.constantFrom(
  "",
  "watch=1",
  "limit=x",
  "limit=99999999999999999999",
  "continue=%ff",
  "labelSelector=!!",
  "fieldSelector=%5c",
  "resourceVersion=99999999999999999999",
  "dryRun=x",
  "timeoutSeconds=-1",
  "includeObject=x",
  "fieldManager=%0a",
  "force=1",
);
const contentType = fc.constantFrom(
  "application/json",
  "application/yaml",
  "application/json-patch+json",
  "application/merge-patch+json",
  "application/strategic-merge-patch+json",
  "application/apply-patch+yaml",
  "application/vnd.kubernetes.protobuf",
  ";;;",
  "",
);
const body = fc.oneof(
  fc.constant(undefined),
  fc.json(),
  fc.string(),
  fc.uint8Array({ maxLength: 50 }),
  fc.constantFrom(
    '{"metadata":{"name":{}}}',
    '{"metadata":5}',
    '{"metadata":{"name":"a","ownerReferences":[{}]}}',
    '[{"op":"x"}]',
    '{"spec":{"$patch":"x"}}',
    "- a",
    '{"kind":[]}',
  ),
);

test("no request causes an internal error", async () => {
  const errors: unknown[] = [];
  await using api = await TestApi.start();
  await api.given(configMapsPath, configMap("a", { k: "v" }));
  await fc.assert(
    fc.asyncProperty(
      fc.record({ method: methods, segments: fc.array(segment, { maxLength: 8 }), query, contentType, body }),
      async (request) => {
        const stopping = new AbortController();
        const response = await api.send(request.method, `/${request.segments.join("/")}?${request.query}`, {
          body: request.body,
          contentType: request.contentType,
          signal: stopping.signal,
        });
        stopping.abort();
        if (response.status >= 500) errors.push([request, response.status]);
      },
    ),
    { numRuns: 1_500, endOnFailure: true },
  );
  assert.deepEqual(errors, []);
});

test("no body for a known kind causes an internal error", async () => {
  await using api = await TestApi.start();
  const paths = ["services", "configmaps", "pods", "secrets", "events"].map(
    (plural) => `/api/v1/namespaces/default/${plural}`,
  );
  const anything = fc.jsonValue({ maxDepth: 4 });
  const object = fc.record(
    {
      metadata: fc.record(
        {
          name: fc.constant("a"),
          labels: anything,
          finalizers: anything,
          ownerReferences: anything,
          managedFields: anything,
        },
        { requiredKeys: [] },
      ),
      spec: anything,
      status: anything,
      data: anything,
    },
    { requiredKeys: [] },
  );
  await fc.assert(
    fc.asyncProperty(
      fc.constantFrom(...paths),
      fc.constantFrom("POST", "PUT", "PATCH"),
      object,
      async (path, method, sent) => {
        const target = method === "POST" ? path : `${path}/a?fieldManager=f`;
        const type = method === "PATCH" ? "application/apply-patch+yaml" : "application/json";
        const { status, text } = await api.request(method, target, {
          body: JSON.stringify(sent),
          contentType: type,
        });
        assert.ok(status < 500, text);
        await api.delete(`${path}/a`, { gracePeriodSeconds: 0 });
      },
    ),
    { numRuns: 500 },
  );
});

test("a JSON patch cannot nest an object past the depth limit", async () => {
  await using api = await TestApi.start();
  const value = JSON.parse(`${'{"a":'.repeat(200)}1${"}".repeat(200)}`);
  for (const length of [2, 60]) {
    const operations = Array.from({ length }, (_, index) => ({
      op: "add",
      path: "/a".repeat(1 + 200 * index),
      value,
    }));
    const { status, text } = await api.request("PATCH", "/api/v1/namespaces/default", {
      body: JSON.stringify(operations),
      contentType: "application/json-patch+json",
    });
    assert.equal(status, 400);
    assert.match(text, /nested deeper than 250 levels/);
  }
});

test("an admission policy cannot nest an object past the depth limit", async () => {
  await using api = await TestApi.start();
  const copies = Array.from(
    { length: 9 },
    (_, index) => `JSONPatch{op: 'copy', from: '/a', path: '${"/a".repeat(1 + 2 ** index)}'}`,
  );
  const expression = `[JSONPatch{op: 'add', path: '/a', value: {'a': 1}}, ${copies.join()}]`;
  const group = "/apis/admissionregistration.k8s.io/v1";
  const metadata = { name: "deep" };
  await api.given(`${group}/mutatingadmissionpolicies`, {
    metadata,
    spec: {
      matchConstraints: {
        resourceRules: [
          { apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["configmaps"] },
        ],
      },
      reinvocationPolicy: "Never",
      mutations: [{ patchType: "JSONPatch", jsonPatch: { expression } }],
    },
  });
  await api.given(`${group}/mutatingadmissionpolicybindings`, { metadata, spec: { policyName: "deep" } });
  assert.match((await api.post(configMapsPath, configMap("a"))).text, /nested deeper than 250 levels/);
});
