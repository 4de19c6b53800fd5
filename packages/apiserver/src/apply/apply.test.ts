import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { configMapsPath, TestApi, type TestResponse, type TestJson } from "../testdata/test-api.ts";
import { composeFieldsV1, FieldSet, parseFieldsV1 } from "./field-set.ts";

const path = `${configMapsPath}/a`;
const services = "/api/v1/namespaces/default/services";

const config = (data: Readonly<Record<string, string>>, metadata: object = {}): unknown => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "a", ...metadata },
  data,
});

function managersOf(body: TestJson): Readonly<Record<string, unknown>> {
  const entries = (body["metadata"]?.["managedFields"] ?? []) as unknown as readonly {
    readonly manager: string;
    readonly operation: string;
    readonly fieldsV1: unknown;
  }[];
  return Object.fromEntries(
    entries.map(({ fieldsV1, manager, operation }) => [`${manager}/${operation}`, fieldsV1]),
  );
}

/** Applies as the given field manager. More query parameters may be appended to its name. */
const as = (api: TestApi, manager: string, body: unknown): Promise<TestResponse> =>
  api.apply(`${path}?fieldManager=${manager}`, body);

test("apply creates the object and owns the applied fields", async () => {
  await using api = await TestApi.start();
  const { body, status } = await as(api, "one", config({ k: "v" }, { labels: { l: "x" } }));
  assert.equal(status, 201);
  assert.deepEqual(managersOf(body), {
    "one/Apply": { "f:data": { "f:k": {} }, "f:metadata": { "f:labels": { "f:l": {} } } },
  });
  const again = await as(api, "one", config({ k: "v" }, { labels: { l: "x" } }));
  assert.equal(again.status, 200);
  assert.equal(again.body["metadata"]?.["resourceVersion"], body["metadata"]?.["resourceVersion"]);
});

test("a field that is no longer applied is removed, unless another manager also owns it", async () => {
  await using api = await TestApi.start();
  await as(api, "one", config({ a: "1", b: "1", c: "1" }));
  await as(api, "two", config({ b: "1" }));
  const { body } = await as(api, "one", config({ a: "2" }));
  assert.deepEqual(body["data"], { a: "2", b: "1" });
  assert.deepEqual(managersOf(body), {
    "one/Apply": { "f:data": { "f:a": {} } },
    "two/Apply": { "f:data": { "f:b": {} } },
  });
});

test("a manager that applies nothing gives up its entry", async () => {
  await using api = await TestApi.start();
  await as(api, "one", config({ a: "1" }));
  const { body } = await as(api, "one", { apiVersion: "v1", kind: "ConfigMap" });
  assert.deepEqual([body["data"], managersOf(body)], [undefined, {}]);
});

test("changing another manager's field is a conflict, unless forced", async () => {
  await using api = await TestApi.start();
  await as(api, "one", config({ a: "1", b: "1" }));
  const refused = await as(api, "two", config({ a: "2" }));
  assert.equal(refused.status, 409);
  assert.equal(refused.body["reason"], "Conflict");
  assert.equal(refused.body["message"], 'Apply failed with 1 conflict: conflict with "one": .data.a');
  assert.deepEqual(refused.body["details"]?.["causes"], [
    { reason: "FieldManagerConflict", message: 'conflict with "one"', field: ".data.a" },
  ]);
  const forced = await as(api, "two&force=true", config({ a: "2" }));
  assert.deepEqual(forced.body["data"], { a: "2", b: "1" });
  assert.deepEqual(managersOf(forced.body), {
    "one/Apply": { "f:data": { "f:b": {} } },
    "two/Apply": { "f:data": { "f:a": {} } },
  });
});

test("multiple conflicts are grouped by manager", async () => {
  await using api = await TestApi.start();
  await as(api, "one", config({ a: "1", b: "1" }));
  await as(api, "two", config({ c: "1" }));
  const { body } = await as(api, "three", config({ a: "2", b: "2", c: "2" }));
  assert.equal(
    body["message"],
    'Apply failed with 3 conflicts: conflicts with "one":\n- .data.a\n- .data.b\nconflicts with "two":\n- .data.c',
  );
});

test("an update takes ownership of the fields that it sets", async () => {
  await using api = await TestApi.start();
  await as(api, "one", config({ a: "1", b: "1" }));
  await api.merge(`${path}?fieldManager=hand`, { data: { a: "9", b: null } });
  const { body } = await api.get(path);
  assert.deepEqual(managersOf(body), { "hand/Update": { "f:data": { "f:a": {} } } });
  const refused = await as(api, "one", config({ a: "1" }));
  assert.match(String(refused.body["message"]), /conflict with "hand" using v1: \.data\.a$/);
});

test("items of a list-map are owned individually", async () => {
  await using api = await TestApi.start();
  const service = (...ports: readonly object[]): unknown => ({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: "s" },
    spec: { ports },
  });
  await api.apply(`${services}/s?fieldManager=one`, service({ port: 80, name: "http" }));
  const both = await api.apply(`${services}/s?fieldManager=two`, service({ port: 443, name: "https" }));
  assert.equal(both.body["spec"]?.["ports"]?.["length"], 2);
  assert.deepEqual(managersOf(both.body)["two/Apply"], {
    "f:spec": { "f:ports": { 'k:{"port":443,"protocol":"TCP"}': { ".": {}, "f:name": {}, "f:port": {} } } },
  });
  const gone = await api.apply(`${services}/s?fieldManager=one`, service());
  assert.deepEqual(gone.body["spec"]?.["ports"], [
    { name: "https", port: 443, protocol: "TCP", targetPort: 443 },
  ]);
  const conflicting = await api.apply(`${services}/s?fieldManager=one`, service({ port: 443, name: "tls" }));
  assert.match(String(conflicting.body["message"]), /\.spec\.ports\[port=443,protocol="TCP"\]\.name$/);
  const doubled = await api.apply(`${services}/s?fieldManager=one`, service({ port: 1 }, { port: 1 }));
  assert.equal(doubled.status, 400);
});

test("fields of an object without managedFields belong to before-first-apply", async () => {
  await using api = await TestApi.start();
  await api.given(configMapsPath, config({ a: "1" }));
  await api.merge(path, { metadata: { managedFields: [] } });
  const { body } = await as(api, "one", config({ b: "2" }));
  assert.deepEqual(Object.keys(managersOf(body)).sort(), ["before-first-apply/Update", "one/Apply"]);
});

test("the status is applied separately and has its own managers", async () => {
  await using api = await TestApi.start();
  const ingresses = "/apis/networking.k8s.io/v1/namespaces/default/ingresses";
  const ingress = (fields: object): unknown => ({
    apiVersion: "networking.k8s.io/v1",
    kind: "Ingress",
    metadata: { name: "i" },
    ...fields,
  });
  await api.apply(
    `${ingresses}/i?fieldManager=one`,
    ingress({ spec: { ingressClassName: "nginx", rules: [{ host: "example.com" }] } }),
  );
  const status = ingress({ status: { loadBalancer: { ingress: [{ ip: "10.0.0.1" }] } } });
  const { body } = await api.apply(`${ingresses}/i/status?fieldManager=two`, status);
  assert.deepEqual(body["status"]?.["loadBalancer"]?.["ingress"], [{ ip: "10.0.0.1" }]);
  assert.equal(body["spec"]?.["ingressClassName"], "nginx");
  assert.match(JSON.stringify(body["metadata"]), /"subresource":"status"/);
});

const refusals: readonly (readonly [
  name: string,
  query: string,
  body: unknown,
  status: number,
  message: RegExp,
])[] = [
  ["without a manager", "", config({}), 422, /fieldManager: Required value/],
  [
    "with managed fields",
    "?fieldManager=x",
    config({}, { managedFields: [{ manager: "x", operation: "Apply" }] }),
    400,
    /metadata.managedFields must be nil/,
  ],
  ["without a kind", "?fieldManager=x", { metadata: { name: "a" } }, 400, /apiVersion and kind/],
  ["of a stale version", "?fieldManager=x", config({}, { resourceVersion: "1" }), 409, /./],
  [
    "with unknown fields, whatever the field validation,",
    "?fieldManager=x&fieldValidation=Ignore",
    { ...(config({}) as object), foo: 1 },
    400,
    /\.foo: field not declared in schema/,
  ],
  [
    "with a duplicate key, strictly",
    "?fieldManager=x&fieldValidation=Strict",
    "apiVersion: v1\nkind: ConfigMap\ndata:\n  k: a\n  k: b\n",
    400,
    /line 5: key "k" already set in map/,
  ],
  ["that is not YAML", "?fieldManager=x", "a: [", 400, /YAML/],
];
for (const [name, query, body, status, message] of refusals) {
  test(`an apply ${name} is rejected`, async () => {
    await using api = await TestApi.start();
    const response = await api.apply(`${path}${query}`, body);
    assert.equal(response.status, status, response.text);
    assert.match(String(response.body["message"]), message);
  });
}

test("cleared managedFields stay cleared until the next apply", async () => {
  await using api = await TestApi.start();
  await api.given(configMapsPath, config({ a: "1" }));
  await api.merge(path, { metadata: { managedFields: [{}] } });
  assert.deepEqual(managersOf((await api.merge(path, { data: { b: "1" } })).body), {});
  const { body } = await as(api, "one", config({ c: "1" }));
  assert.deepEqual(Object.keys(managersOf(body)), ["one/Apply", "before-first-apply/Update"]);
});

test("force is for apply only", async () => {
  await using api = await TestApi.start();
  await api.given(configMapsPath, config({}));
  assert.equal((await api.merge(`${path}?force=true`, {})).status, 422);
});

test("the number of Update entries in managedFields is capped", async () => {
  await using api = await TestApi.start();
  await api.given(configMapsPath, config({ k: "v" }));
  for (let index = 0; index < 15; index++) {
    await api.merge(`${path}?fieldManager=m${index}`, { data: { [`k${index}`]: "v" } });
    await api.advance(1_000);
  }
  const managers = Object.keys(managersOf((await api.get(path)).body));
  assert.equal(managers.length, 10);
  assert.ok(managers.includes("ancient-changes/Update"));
});

const element = fc.constantFrom("f:a", "f:b", 'k:{"name":"x"}', 'v:"m"', "i:0");
const fieldSetOf = (depth: number): fc.Arbitrary<FieldSet> =>
  fc
    .tuple(
      fc.uniqueArray(element),
      depth === 0 ? fc.constant({}) : fc.dictionary(element, fieldSetOf(depth - 1), { maxKeys: 3 }),
    )
    .map(([members, children]) => {
      const kept = Object.entries<FieldSet>(children).filter(([, child]) => !child.isEmpty);
      return new FieldSet(new Set(members), new Map(kept));
    });
const fieldSet = fieldSetOf(2);

test("field sets round-trip through fieldsV1 and obey set laws", async () => {
  await fc.assert(
    fc.property(fieldSet, fieldSet, (a, b) => {
      assert.deepEqual(parseFieldsV1(JSON.parse(JSON.stringify(composeFieldsV1(a)))), a);
      assert.deepEqual(a.union(b), b.union(a));
      assert.ok(a.difference(b).intersection(b).isEmpty);
      assert.deepEqual(a.difference(b).union(a.intersection(b)), a);
    }),
  );
});

test("kubectl takes over the fields of its client-side apply, except those changed since", async () => {
  await using api = await TestApi.start();
  const lastApplied = JSON.stringify(config({ a: "1", b: "1" }));
  const annotations = { "kubectl.kubernetes.io/last-applied-configuration": lastApplied };
  const created = await api.request("POST", `${configMapsPath}?fieldManager=kubectl-client-side-apply`, {
    body: config({ a: "1", b: "1" }, { annotations }),
  });
  assert.equal(created.status, 201);
  await api.merge(`${path}?fieldManager=other`, { data: { b: "2" } });
  const refused = await as(api, "kubectl", config({ a: "3", b: "3" }));
  assert.equal(refused.status, 409);
  assert.equal(
    refused.body["message"],
    'Apply failed with 1 conflict: conflict with "other" using v1: .data.b',
  );
  const taken = await as(api, "kubectl", config({ a: "3", b: "2" }));
  assert.deepEqual(taken.body["data"], { a: "3", b: "2" });
});

const deploymentPath = "/apis/apps/v1/namespaces/default/deployments/a";

function deployment(...containers: readonly object[]): object {
  const labels = { app: "a" };
  const spec = { containers: containers.map((container) => ({ image: "a", ...container })) };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

function containersOf({ body, text }: TestResponse): readonly Readonly<Record<string, unknown>>[] {
  const containers: unknown = body["spec"]?.["template"]?.["spec"]?.["containers"];
  return Array.isArray(containers) ? containers : assert.fail(text);
}

test("applied list items take the applied order, and the others keep their place", async () => {
  await using api = await TestApi.start();
  const apply = async (manager: string, names: string): Promise<string> => {
    const body = deployment(...names.split("").map((name) => ({ name })));
    const containers = containersOf(await api.apply(`${deploymentPath}?fieldManager=${manager}`, body));
    return containers.map(({ name }) => name).join("");
  };
  await apply("one", "ab");
  assert.equal(await apply("two", "x"), "abx");
  assert.equal(await apply("one", "cba"), "cbxa");
});

test("a field or item that is no longer applied goes with its defaults and with changes by others", async () => {
  await using api = await TestApi.start();
  const target = `${deploymentPath}?fieldManager=one`;
  await api.apply(
    target,
    deployment({ name: "a", livenessProbe: { tcpSocket: { port: 80 } } }, { name: "b" }),
  );
  await api.request("PATCH", deploymentPath, {
    body: [{ op: "replace", path: "/spec/template/spec/containers/1/image", value: "b" }],
    contentType: "application/json-patch+json",
  });
  const containers = containersOf(await api.apply(target, deployment({ name: "a" })));
  assert.deepEqual(
    containers.map(({ name, livenessProbe }) => [name, livenessProbe]),
    [["a", undefined]],
  );
});

test("an apply keeps the repeated keys of a live list", async () => {
  await using api = await TestApi.start();
  const env = ["1", "2"].map((value) => ({ name: "X", value }));
  await api.given(deploymentPath.slice(0, -2), {
    ...deployment({ name: "a", env }),
    metadata: { name: "a" },
  });
  const applied = deployment({ name: "a", env: [{ name: "Y" }] });
  const [container] = containersOf(await api.apply(`${deploymentPath}?fieldManager=one`, applied));
  assert.deepEqual(container?.["env"], [...env, { name: "Y" }]);
});

test("an apply to the scale subresource owns the replica count", async () => {
  await using api = await TestApi.start();
  await api.apply(`${deploymentPath}?fieldManager=one`, deployment({ name: "a" }));
  const scale = (replicas: number) => ({ apiVersion: "autoscaling/v1", kind: "Scale", spec: { replicas } });
  assert.equal((await api.apply(`${deploymentPath}/scale?fieldManager=two`, scale(3))).status, 200);
  const refused = await api.apply(`${deploymentPath}/scale?fieldManager=three`, scale(4));
  assert.match(
    String(refused.body["message"]),
    /conflict with "two" with subresource "scale": .spec.replicas/,
  );
});

test("the creator of an object does not own its defaulted status", async () => {
  await using api = await TestApi.start();
  const status = { type: "object", default: { phase: "Pending" }, properties: { phase: { type: "string" } } };
  const schema = { openAPIV3Schema: { type: "object", properties: { spec: { type: "object" }, status } } };
  await api.given("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
    metadata: { name: "things.example.com" },
    spec: {
      group: "example.com",
      scope: "Cluster",
      names: { plural: "things", kind: "Thing" },
      versions: [{ name: "v1", served: true, storage: true, schema, subresources: { status: {} } }],
    },
  });
  await api.advance(0);
  const thing = { apiVersion: "example.com/v1", kind: "Thing", metadata: { name: "a" } };
  await api.given("/apis/example.com/v1/things?fieldManager=creator", { ...thing, spec: {} });
  const ready = { ...thing, status: { phase: "Ready" } };
  const { body } = await api.apply("/apis/example.com/v1/things/a/status?fieldManager=controller", ready);
  assert.deepEqual(managersOf(body), {
    "creator/Update": { "f:spec": {} },
    "controller/Apply": { "f:status": { "f:phase": {} } },
  });
});

test("an apply to a Deployment's status can set finalizers, but not labels", async () => {
  await using api = await TestApi.start();
  await api.apply(`${deploymentPath}?fieldManager=one`, deployment({ name: "a" }));
  const metadata = { labels: { a: "b" }, finalizers: ["example.com/a"] };
  const { body } = await api.apply(`${deploymentPath}/status?fieldManager=two`, {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata,
  });
  assert.deepEqual(
    [body["metadata"]?.["labels"], body["metadata"]?.["finalizers"]],
    [undefined, ["example.com/a"]],
  );
  assert.deepEqual(managersOf(body)["two/Apply"], {
    "f:metadata": { "f:finalizers": { 'v:"example.com/a"': {} } },
  });
});
