import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeObject } from "@meridian/kube";
import { createApiServer } from "../api-server.ts";
import { builtInResources } from "../resource/builtin/built-in-resources.ts";
import {
  definitionsPath,
  namesOf,
  TestApi,
  type TestJson,
  widget,
  widgetDefinition,
  widgetsPath,
} from "../testdata/test-api.ts";

const definitionPath = `${definitionsPath}/widgets.example.com`;

async function apiWithWidgets(
  version: Readonly<Record<string, unknown>> = {},
  spec: Readonly<Record<string, unknown>> = {},
): Promise<TestApi> {
  const api = await TestApi.start();
  await api.given(definitionsPath, widgetDefinition(version, spec));
  await api.advance(10);
  return api;
}

function conditionOf(
  definition: TestJson,
  type: string,
): { readonly status: string; readonly reason: string } | undefined {
  const { conditions = [] } = definition["status"] as unknown as {
    readonly conditions?: readonly {
      readonly type: string;
      readonly status: string;
      readonly reason: string;
    }[];
  };
  return conditions.find((condition) => condition.type === type);
}

test("a CRD is established immediately, with accepted names and a stored version", async () => {
  await using api = await apiWithWidgets();
  const { body } = await api.get(definitionPath);
  assert.equal(conditionOf(body, "NamesAccepted")?.reason, "NoConflicts");
  assert.equal(conditionOf(body, "Established")?.reason, "InitialNamesAccepted");
  assert.equal(body["status"]?.["acceptedNames"]?.["listKind"], "WidgetList");
  assert.equal(body["status"]?.["acceptedNames"]?.["singular"], "widget");
  assert.deepEqual(body["status"]?.["storedVersions"], ["v1"]);
  assert.deepEqual(body["metadata"]?.["finalizers"], ["customresourcecleanup.apiextensions.k8s.io"]);
});

test("objects are pruned, defaulted and validated", async () => {
  await using api = await apiWithWidgets();
  const { body } = await api.post(widgetsPath, widget("w", { size: 1, unknown: true }));
  assert.deepEqual(body["spec"], { color: "red", size: 1 });
  const bad = await api.post(widgetsPath, widget("x", { size: 0, color: "blue" }));
  assert.equal(bad.status, 422);
  assert.equal(bad.body["details"]?.["kind"], "Widget");
  assert.match(String(bad.body["message"]), /spec.size in body should be greater than or equal to 1/);
  assert.match(
    String(bad.body["message"]),
    /spec.color: Unsupported value: "blue": supported values: "red", "green"/,
  );
  const typed = await api.post(widgetsPath, widget("x", { size: "big" }));
  assert.match(String(typed.body["message"]), /spec.size in body must be of type integer: "string"/);
});

test("custom resources have kind and apiVersion in lists, and require them in request bodies", async () => {
  await using api = await apiWithWidgets();
  await api.given(widgetsPath, widget("w"));
  const { body } = await api.get(widgetsPath);
  assert.equal(body["items"]?.[0]?.["kind"], "Widget");
  assert.equal((await api.post(widgetsPath, { metadata: { name: "x" } })).status, 400);
});

test("a default added later applies to objects that are already stored", async () => {
  await using api = await apiWithWidgets();
  await api.given(widgetsPath, widget("w", { size: 1 }));
  const { body } = await api.get(definitionPath);
  const changed = JSON.parse(
    JSON.stringify(body).replace('"minimum":1', '"minimum":1,"default":7'),
  ) as unknown;
  await api.put(
    definitionPath,
    JSON.parse(JSON.stringify(changed).replace('"default":"red"', '"default":"green"')),
  );
  await api.advance(10);
  await api.given(widgetsPath, widget("x"));
  assert.deepEqual((await api.get(`${widgetsPath}/w`)).body["spec"], { color: "red", size: 1 });
  assert.deepEqual((await api.get(`${widgetsPath}/x`)).body["spec"], { color: "green", size: 7 });
});

test("all versions serve the same objects, pruned by their own schema, and deprecated versions warn", async () => {
  const v1 = (widgetDefinition() as { readonly spec: { readonly versions: readonly object[] } }).spec
    .versions[0];
  const old = {
    name: "v1beta1",
    served: true,
    storage: false,
    deprecated: true,
    schema: {
      openAPIV3Schema: {
        type: "object",
        properties: { spec: { type: "object", properties: { size: { type: "integer" } } } },
      },
    },
  };
  await using api = await apiWithWidgets(
    {},
    { versions: [v1, old, { ...old, name: "v2alpha1", served: false }] },
  );
  const created = await api.given(widgetsPath, widget("w", { size: 2 }));
  const { body, headers } = await api.get("/apis/example.com/v1beta1/namespaces/default/widgets/w");
  assert.equal(body["apiVersion"], "example.com/v1beta1");
  assert.deepEqual(body["spec"], { size: 2 });
  assert.equal(body["metadata"]?.["resourceVersion"], created["metadata"]?.["resourceVersion"]);
  assert.equal(
    headers["warning"],
    '299 - "example.com/v1beta1 Widget is deprecated; use example.com/v1 Widget"',
  );
  assert.equal((await api.get("/apis/example.com/v2alpha1/namespaces/default/widgets")).status, 404);
  const group = await api.get("/apis/example.com");
  assert.equal(group.body["preferredVersion"]?.["version"], "v1");
});

test("CEL rules are enforced, including transition rules on update", async () => {
  const schema = {
    openAPIV3Schema: {
      type: "object",
      properties: {
        spec: {
          type: "object",
          properties: { size: { type: "integer" } },
          "x-kubernetes-validations": [
            { rule: "self.size < 10", message: "too big" },
            { rule: "self.size >= oldSelf.size", message: "may not shrink" },
          ],
        },
      },
    },
  };
  await using api = await apiWithWidgets({ schema });
  const big = await api.post(widgetsPath, widget("w", { size: 10 }));
  assert.equal(big.status, 422);
  assert.match(String(big.body["message"]), /too big/);
  await api.given(widgetsPath, widget("w", { size: 5 }));
  assert.match(
    String((await api.merge(`${widgetsPath}/w`, { spec: { size: 4 } })).body["message"]),
    /may not shrink/,
  );
  assert.equal((await api.merge(`${widgetsPath}/w`, { spec: { size: 6 } })).status, 200);
});

test("selectableFields work in field selectors", async () => {
  await using api = await apiWithWidgets({ selectableFields: [{ jsonPath: ".spec.color" }] });
  await api.given(widgetsPath, widget("r"));
  await api.given(widgetsPath, widget("g", { color: "green" }));
  assert.deepEqual(namesOf((await api.get(`${widgetsPath}?fieldSelector=spec.color%3Dgreen`)).body), ["g"]);
  const watch = await api.watch(`${widgetsPath}?watch=1&fieldSelector=spec.color%3Dgreen`);
  await api.merge(`${widgetsPath}/g`, { spec: { color: "red" } });
  await watch.settle();
  assert.deepEqual(watch.summaries, ["ADDED g", "DELETED g"]);
  watch.stop();
});

test("the scale subresource uses the paths in the CRD", async () => {
  const scale = { specReplicasPath: ".spec.size", statusReplicasPath: ".status.size" };
  await using api = await apiWithWidgets({ subresources: { status: {}, scale } });
  await api.given(widgetsPath, widget("w", { size: 2 }));
  assert.deepEqual((await api.get(`${widgetsPath}/w/scale`)).body["spec"], { replicas: 2 });
  await api.merge(`${widgetsPath}/w/scale`, { spec: { replicas: 5 } });
  assert.equal((await api.get(`${widgetsPath}/w`)).body["spec"]?.["size"], 5);
});

test("deleting a CRD deletes its objects and rejects new ones", async () => {
  await using api = await apiWithWidgets();
  await api.given(widgetsPath, {
    ...widget("held"),
    metadata: { name: "held", finalizers: ["example.com/hold"] },
  });
  await api.given(widgetsPath, widget("free"));
  const deleted = await api.delete(definitionPath);
  assert.equal(deleted.body["kind"], "CustomResourceDefinition");
  await api.advance(1_000);
  assert.deepEqual(namesOf((await api.get(widgetsPath)).body), ["held"]);
  assert.equal((await api.post(widgetsPath, widget("new"))).status, 405);
  assert.equal(conditionOf((await api.get(definitionPath)).body, "Terminating")?.status, "True");
  await api.merge(`${widgetsPath}/held`, { metadata: { finalizers: null } });
  await api.advance(1_000);
  assert.equal((await api.get(definitionPath)).status, 404);
  assert.equal((await api.get(widgetsPath)).status, 404);
  await api.given(definitionsPath, widgetDefinition());
  await api.advance(10);
  assert.deepEqual(namesOf((await api.get(widgetsPath)).body), []);
});

test("a name held by another CRD conflicts until that CRD is deleted", async () => {
  await using api = await apiWithWidgets();
  const gadget = {
    ...(widgetDefinition() as object),
    metadata: { name: "gadgets.example.com" },
    spec: {
      ...(widgetDefinition() as { readonly spec: object }).spec,
      names: { plural: "gadgets", kind: "Gadget", shortNames: ["wd"] },
    },
  };
  await api.given(definitionsPath, gadget);
  await api.advance(10);
  const waiting = await api.get(`${definitionsPath}/gadgets.example.com`);
  assert.equal(conditionOf(waiting.body, "NamesAccepted")?.reason, "ShortNamesConflict");
  assert.equal(conditionOf(waiting.body, "Established")?.status, "False");
  assert.equal((await api.get("/apis/example.com/v1/gadgets")).status, 404);
  await api.delete(definitionPath);
  await api.advance(1_000);
  const granted = await api.get(`${definitionsPath}/gadgets.example.com`);
  assert.equal(conditionOf(granted.body, "NamesAccepted")?.status, "True");
  assert.equal((await api.get("/apis/example.com/v1/gadgets")).status, 200);
});

const refusals: readonly (readonly [name: string, definition: unknown, message: RegExp])[] = [
  [
    "a name that is not plural and group",
    { ...(widgetDefinition() as object), metadata: { name: "other.example.com" } },
    /metadata.name/,
  ],
  ["no stored version", widgetDefinition({ storage: false }), /storage/],
  ["no schema", widgetDefinition({ schema: undefined }), /schema/],
  [
    "a schema without types",
    widgetDefinition({
      schema: { openAPIV3Schema: { type: "object", properties: { spec: { properties: {} } } } },
    }),
    /spec.versions\[0\].schema.openAPIV3Schema.properties\[spec\].type: Required value/,
  ],
  [
    "a rule that does not parse",
    widgetDefinition({
      schema: { openAPIV3Schema: { type: "object", "x-kubernetes-validations": [{ rule: "self.." }] } },
    }),
    /x-kubernetes-validations/,
  ],
  [
    "a conversion webhook without an address",
    widgetDefinition(
      {},
      { conversion: { strategy: "Webhook", webhook: { conversionReviewVersions: ["v1"] } } },
    ),
    /spec.conversion.webhook.clientConfig: Required value: needs either a url or a service/,
  ],
];
for (const [name, definition, message] of refusals) {
  test(`a CRD is rejected for ${name}`, async () => {
    await using api = await TestApi.start();
    const response = await api.post(definitionsPath, definition);
    assert.equal(response.status, 422, response.text);
    assert.equal(response.body["reason"], "Invalid");
    assert.match(String(response.body["message"]), message);
  });
}

test("a path with the wrong scope is not found", async () => {
  await using api = await apiWithWidgets({}, { scope: "Cluster" });
  assert.equal((await api.get(widgetsPath)).status, 404);
  assert.equal((await api.get("/apis/example.com/v1/widgets")).status, 200);
});

test("a new server on the same storage serves the stored CRDs", async () => {
  await using api = await apiWithWidgets();
  await api.given(widgetsPath, widget("w"));
  await using second = createApiServer(api.runtime, {
    storage: api.storage,
    tokens: [{ token: "t", username: "u", groups: ["system:masters"] }],
  });
  await second.ready;
  const { status } = await second.handler({
    method: "GET",
    target: `${widgetsPath}/w`,
    headers: { authorization: "Bearer t" },
    body: new Uint8Array(),
    client: { address: "10.0.0.9", port: 1 },
    signal: new AbortController().signal,
  });
  assert.equal(status, 200);
  const closing = Promise.resolve(second[Symbol.asyncDispose]());
  await api.simulation.complete(closing);
});

test("adding a finalizer without a domain warns once", async () => {
  await using api = await apiWithWidgets();
  const held = {
    ...widget("w", { size: 1 }),
    metadata: { name: "w", finalizers: ["mine", "example.com/fine"] },
  };
  const created = await api.post(widgetsPath, held);
  assert.match(
    String(created.headers["warning"]),
    /metadata\.finalizers: \\"mine\\": prefer a domain-qualified/,
  );
  assert.doesNotMatch(String(created.headers["warning"]), /fine/);
  const later = await api.merge(`${widgetsPath}/w`, { spec: { size: 2 } });
  assert.equal(later.headers["warning"], undefined);
});

test("the last of several name conflicts is reported", async () => {
  await using api = await apiWithWidgets();
  await api.given(definitionsPath, {
    ...(widgetDefinition({}, { names: { plural: "gadgets", kind: "Widget" } }) as object),
    metadata: { name: "gadgets.example.com" },
  });
  await api.advance(10);
  const { body } = await api.get(`${definitionsPath}/gadgets.example.com`);
  assert.equal(conditionOf(body, "NamesAccepted")?.reason, "ListKindConflict");
});

test("custom resources of a kind that is now built in are listed whole, whatever their version and scope", async () => {
  await using api = await TestApi.start();
  const fields = { spec: { own: 1 }, extra: ["a"] };
  const added = builtInResources().filter(
    ({ group, plural, rules }) =>
      group.includes(".") &&
      rules.verbs.includes("list") &&
      !["events", "customresourcedefinitions"].includes(plural),
  );
  for (const { group, kind, plural } of added) {
    for (const metadata of [{ name: "old" }, { namespace: "default", name: "old" }]) {
      const object = { apiVersion: `${group}/v1beta1`, kind, metadata, ...fields };
      const key = `/registry/${group}/${plural}/${Object.values(metadata).join("/")}`;
      await api.storage.create(key, Buffer.from(JSON.stringify(object)));
    }
    const { items } = JSON.parse((await api.get(`/apis/${group}/v1/${plural}`)).text) as {
      items: (KubeObject & typeof fields)[];
    };
    const old = items.filter(({ metadata }) => metadata.name === "old");
    assert.deepEqual(
      old.map(({ spec, extra }) => [spec.own, ...extra]),
      [
        [1, "a"],
        [1, "a"],
      ],
      plural,
    );
  }
  // The invalid ServiceCIDRs must not break allocation.
  await api.given("/api/v1/namespaces/default/services", {
    metadata: { name: "a" },
    spec: { ports: [{ port: 80 }] },
  });
});

test("an object stays readable when its managed fields exceed the nesting limit of requests", async () => {
  await using api = await TestApi.start();
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  await api.given(definitionsPath, widgetDefinition({ schema }));
  await api.advance(100);
  // Sixteen digits select the decoder for 64-bit integers.
  let spec: Record<string, unknown> = { id: "1234567890123456" };
  for (let depth = 0; depth < 247; depth++) spec = { a: spec };
  await api.given(widgetsPath, widget("deep", spec));
  assert.equal((await api.get(`${widgetsPath}?labelSelector=a`)).status, 200);
  assert.equal((await api.delete(`${widgetsPath}/deep`)).status, 200);
});
