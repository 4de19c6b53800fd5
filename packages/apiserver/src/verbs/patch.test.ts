import assert from "node:assert/strict";
import { test } from "node:test";
import { textsAt } from "../resource/builtin/columns/column.ts";
import {
  configMap,
  configMapsPath,
  definitionsPath,
  TestApi,
  widget,
  widgetDefinition,
  widgetsPath,
} from "../testdata/test-api.ts";

const path = `${configMapsPath}/a`;
const merge = "application/merge-patch+json";
const json = "application/json-patch+json";
const strategic = "application/strategic-merge-patch+json";

const cases: readonly {
  readonly name: string;
  readonly contentType: string;
  readonly patch: unknown;
  readonly status: number;
  readonly data?: unknown;
  readonly message?: RegExp;
}[] = [
  {
    name: "a merge patch sets and removes",
    contentType: merge,
    patch: { data: { a: null, b: "2" } },
    status: 200,
    data: { b: "2" },
  },
  {
    name: "a strategic patch sets",
    contentType: strategic,
    patch: { data: { b: "2" } },
    status: 200,
    data: { a: "1", b: "2" },
  },
  {
    name: "a JSON patch replaces",
    contentType: json,
    patch: [{ op: "replace", path: "/data/a", value: "9" }],
    status: 200,
    data: { a: "9" },
  },
  {
    name: "a JSON patch whose test fails is invalid",
    contentType: json,
    patch: [{ op: "test", path: "/data/a", value: "no" }],
    status: 422,
  },
  {
    name: "a JSON patch that removes nothing is invalid",
    contentType: json,
    patch: [{ op: "remove", path: "/data/z" }],
    status: 422,
  },
  { name: "a patch that is not JSON is rejected", contentType: merge, patch: "{", status: 400 },
  { name: "a merge patch that is not an object is rejected", contentType: merge, patch: "[]", status: 400 },
  { name: "a patch may not rename", contentType: merge, patch: { metadata: { name: "b" } }, status: 400 },
  { name: "a patch may not change the kind", contentType: merge, patch: { kind: "Secret" }, status: 400 },
  {
    name: "a patch that names a stale version conflicts",
    contentType: merge,
    patch: { metadata: { resourceVersion: "1" }, data: { a: "2" } },
    status: 409,
  },
  { name: "a patch of an unknown type is rejected", contentType: "application/json", patch: {}, status: 415 },
];

for (const { contentType, data, name, patch, status } of cases) {
  test(name, async () => {
    await using api = await TestApi.start();
    await api.given(configMapsPath, configMap("a", { a: "1" }));
    const response = await api.request("PATCH", path, { body: patch, contentType });
    assert.equal(response.status, status, response.text);
    if (data !== undefined) assert.deepEqual(response.body["data"], data);
  });
}

test("a patch of a missing object returns NotFound", async () => {
  await using api = await TestApi.start();
  assert.equal((await api.merge(path, {})).status, 404);
});

test("custom resources reject strategic merge patches, and the error lists the supported types", async () => {
  await using api = await TestApi.start();
  await api.given(definitionsPath, widgetDefinition());
  await api.advance(10);
  await api.given(widgetsPath, widget("w"));
  const response = await api.request("PATCH", `${widgetsPath}/w`, { body: {}, contentType: strategic });
  assert.equal(response.status, 415);
  assert.match(String(response.body["message"]), /application\/merge-patch\+json/);
  assert.doesNotMatch(String(response.body["message"]), /strategic/);
});

test("strict validation rejects unknown fields in a patch", async () => {
  await using api = await TestApi.start();
  await api.given(configMapsPath, configMap("a"));
  const response = await api.request("PATCH", `${path}?fieldValidation=Strict`, {
    body: { foo: 1 },
    contentType: merge,
  });
  assert.equal(response.status, 422);
  assert.match(String(response.body["message"]), /strict decoding error: unknown field "foo"/);
  assert.equal(response.body["details"]?.["causes"]?.[0]?.["field"], "patch");
});

test("concurrent patches all take effect", async () => {
  await using api = await TestApi.start();
  await api.given(configMapsPath, configMap("a"));
  const writers = Array.from({ length: 20 }, (_, index) => api.merge(path, { data: { [`k${index}`]: "v" } }));
  for (const { status } of await Promise.all(writers)) assert.equal(status, 200);
  const { body } = await api.get(path);
  assert.equal(Object.keys(body["data"]!).length, 20);
});

test("a strategic patch merges ports by their number", async () => {
  await using api = await TestApi.start();
  const services = "/api/v1/namespaces/default/services";
  await api.given(services, { metadata: { name: "s" }, spec: { ports: [{ name: "a", port: 80 }] } });
  const { body } = await api.request("PATCH", `${services}/s`, {
    body: {
      spec: {
        ports: [
          { name: "b", port: 81 },
          { $patch: "delete", port: 80 },
        ],
      },
    },
    contentType: strategic,
  });
  assert.deepEqual(body["spec"]?.["ports"], [{ name: "b", port: 81, protocol: "TCP", targetPort: 81 }]);
});

test("a workload is scaled through its scale subresource", async () => {
  await using api = await TestApi.start();
  const deployments = "/apis/apps/v1/namespaces/default/deployments";
  await api.given(deployments, {
    metadata: { name: "d" },
    spec: {
      selector: { matchLabels: { a: "b" } },
      template: { metadata: { labels: { a: "b" } }, spec: { containers: [{ name: "c", image: "i" }] } },
    },
  });
  const scale = await api.get(`${deployments}/d/scale`);
  assert.equal(scale.body["kind"], "Scale");
  assert.deepEqual(scale.body["spec"], { replicas: 1 });
  assert.deepEqual(scale.body["status"], { replicas: 0, selector: "a=b" });
  const patched = await api.merge(`${deployments}/d/scale`, { spec: { replicas: 3 } });
  assert.deepEqual(patched.body["spec"], { replicas: 3 });
  const negative = await api.merge(`${deployments}/d/scale`, { spec: { replicas: -1 } });
  assert.deepEqual([negative.status, negative.body["details"]?.["kind"]], [422, "Scale"]);
  const stale = await api.put(`${deployments}/d/scale`, { ...scale.body, spec: { replicas: 5 } });
  assert.equal(stale.status, 409);
  for (const metadata of [{ name: "other" }, { namespace: "other" }])
    assert.equal((await api.put(`${deployments}/d/scale`, { metadata, spec: { replicas: 5 } })).status, 400);
  const { body } = await api.get(`${deployments}/d`);
  assert.equal(body["spec"]?.["replicas"], 3);
  assert.equal(body["metadata"]?.["generation"], 2);
});

for (const [name, body] of [
  ["a recursive alias", "a: &a [*a]"],
  ["excessively nested mappings", '{"a":'.repeat(100_000)],
  ["excessively nested sequences", "- ".repeat(100_000)],
] as const) {
  test(`YAML with ${name} is rejected without affecting other requests`, async () => {
    await using api = await TestApi.start();
    const response = await api.request("PATCH", `${path}?fieldManager=me`, {
      body,
      contentType: "application/apply-patch+yaml",
    });
    assert.equal(response.status, 400, response.text);
  });
}

test("a strategic patch merges finalizers and owner references for every kind", async () => {
  await using api = await TestApi.start();
  const owner = (name: string) => ({ apiVersion: "example.com/v1", kind: "Tree", name, uid: `uid-${name}` });
  await api.given(configMapsPath, {
    metadata: { name: "a", finalizers: ["example.com/a"], ownerReferences: [owner("oak")] },
  });
  const added = await api.request("PATCH", path, {
    body: { metadata: { finalizers: ["example.com/b"], ownerReferences: [owner("elm")] } },
    contentType: strategic,
  });
  assert.deepEqual(added.body["metadata"]?.["finalizers"], ["example.com/b", "example.com/a"]);
  assert.deepEqual(added.body["metadata"]?.["ownerReferences"], [owner("elm"), owner("oak")]);
  const removed = await api.request("PATCH", path, {
    body: {
      metadata: {
        "$deleteFromPrimitiveList/finalizers": ["example.com/a"],
        ownerReferences: [{ uid: "uid-oak", $patch: "delete" }],
      },
    },
    contentType: strategic,
  });
  assert.deepEqual(removed.body["metadata"]?.["finalizers"], ["example.com/b"]);
  assert.deepEqual(removed.body["metadata"]?.["ownerReferences"], [owner("elm")]);
});

test("a strategic patch of a cron job's container leaves the others alone", async () => {
  await using api = await TestApi.start();
  const jobs = "/apis/batch/v1/namespaces/default/cronjobs";
  const spec = (containers: readonly unknown[]) => ({
    spec: {
      schedule: "@daily",
      jobTemplate: { spec: { template: { spec: { containers, restartPolicy: "Never" } } } },
    },
  });
  const both = [
    { name: "a", image: "1" },
    { name: "b", image: "1" },
  ];
  await api.given(jobs, { metadata: { name: "j" }, ...spec(both) });
  const { body } = await api.request("PATCH", `${jobs}/j`, {
    body: spec([{ name: "b", image: "2" }]),
    contentType: strategic,
  });
  assert.deepEqual(textsAt(body, "spec.jobTemplate.spec.template.spec.containers.*.image"), ["1", "2"]);
});
