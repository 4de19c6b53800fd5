import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "yaml";
import { definitionsPath, TestApi, widget, widgetDefinition, widgetsPath } from "./testdata/test-api.ts";

const anyFields = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
const listOf = (items: object) => ({ type: "object", properties: { list: { type: "array", items } } });
const definitionOf = (spec: object) =>
  widgetDefinition({ schema: { openAPIV3Schema: { type: "object", properties: { spec } } } }) as {
    spec: object;
  };
const nested = (depth: number, value: unknown): Record<string, unknown> => ({
  a: depth === 1 ? value : nested(depth - 1, value),
});

async function startWith(spec: object): Promise<TestApi> {
  const api = await TestApi.start();
  await api.given(definitionsPath, definitionOf(spec));
  await api.advance(10);
  return api;
}

test("an object that a new default makes too large can be read, finalized and corrected", async () => {
  await using api = await startWith(listOf({ type: "object" }));
  const spec = { list: Array(2_000).fill({}) };
  await api.given(widgetsPath, { ...widget("w", spec), metadata: { name: "w", finalizers: ["a.test/b"] } });
  const text = "x".repeat(4_000);
  const changed = definitionOf(
    listOf({ type: "object", properties: { text: { type: "string", default: text } } }),
  );
  await api.merge(`${definitionsPath}/widgets.example.com`, { spec: changed.spec });
  await api.advance(10);

  assert.deepEqual((await api.get(`${widgetsPath}/w`)).body["spec"], spec);
  assert.equal((await api.post(widgetsPath, widget("new", spec))).status, 413);
  assert.equal((await api.merge(`${widgetsPath}/w`, { metadata: { finalizers: null } })).status, 200);
  const corrected = await api.merge(`${widgetsPath}/w`, { spec: { list: [{}] } });
  assert.deepEqual(corrected.body["spec"], { list: [{ text }] });
  assert.equal((await api.merge(`${widgetsPath}/w`, { spec })).status, 413);
});

test("a dry run is refused if the object is too large with its managedFields", async () => {
  await using api = await startWith(anyFields);
  await api.given(widgetsPath, widget("w", {}));
  const spec = { ["k".repeat(2_200_000)]: 1 };
  for (const query of ["?dryRun=All", ""]) {
    assert.equal((await api.post(`${widgetsPath}${query}`, widget("new", spec))).status, 413);
    assert.equal((await api.merge(`${widgetsPath}/w${query}`, { spec })).status, 413);
  }
});

test("the validation of a custom resource stops after 1,000 errors", async () => {
  await using api = await startWith(listOf({ type: "string" }));
  const { body } = await api.post(widgetsPath, widget("w", { list: Array(5_000).fill(1) }));
  assert.match(String(body["message"]), /, and 900 more\]$/);
});

test("a YAML response is indented unless that is too costly, and has the same value either way", async () => {
  await using api = await startWith(anyFields);
  for (const [name, spec, start] of [
    ["small", nested(100, [1, "a\nb"]), "apiVersion: "],
    ["deep", nested(100, Array(2_000).fill(1)), '{"apiVersion"'],
    ["lines", nested(100, "a\n".repeat(100_000)), '{"apiVersion"'],
  ] as const) {
    await api.given(widgetsPath, widget(name, spec));
    const response = await api.send("GET", `${widgetsPath}/${name}`, {
      headers: { accept: "application/yaml" },
    });
    const text = new TextDecoder().decode(response.body as Uint8Array);
    assert.equal(response.headers["content-type"], "application/yaml");
    assert.equal(text.slice(0, start.length), start);
    assert.deepEqual(parse(text).spec, spec);
  }
});

test("deep conflicts are all counted, and unchanged fields beside them are no conflict", async () => {
  await using api = await startWith(anyFields);
  const applyAs = (manager: string, value: number) => {
    const fields = Object.fromEntries(Array.from({ length: 3_000 }, (_, index) => [`f${index}`, value]));
    const spec = nested(100, { ...fields, same: { list: [1], text: "a" } });
    return api.apply(`${widgetsPath}/w?fieldManager=${manager}`, widget("w", spec));
  };
  assert.equal((await applyAs("one", 1)).status, 201);
  const { body } = await applyAs("two", 2);
  assert.match(
    String(body["message"]),
    /^Apply failed with 3000 conflicts: conflicts with "one":\n- \.spec\.a/,
  );
});

const asTable = { accept: "application/json;as=Table;v=v1;g=meta.k8s.io" };
const cellsOf = ({ text }: { text: string }) => JSON.parse(text).rows[0].cells;

test("the table of Endpoints counts the combinations of addresses and ports that it does not show", async () => {
  await using api = await TestApi.start();
  const path = "/api/v1/namespaces/default/endpoints";
  const addresses = Array.from({ length: 5_000 }, (_, at) => ({ ip: `10.0.${at >> 8}.${at & 255}` }));
  const ports = addresses.map((_, at) => ({ name: `p${at}`, port: at + 1 }));
  await api.given(path, { metadata: { name: "a" }, subsets: [{ addresses, ports }] });
  const [, cell] = cellsOf(await api.get(`${path}/a`, asTable));
  assert.equal(cell, "10.0.0.0:1,10.0.0.1:1,10.0.0.2:1 + 24999997 more...");
});

test("cells are empty after 100 columns, or 1 MiB of text", async () => {
  await using api = await TestApi.start();
  const additionalPrinterColumns = Array.from({ length: 150 }, (_, at) => ({
    name: `c${at}`,
    type: "string",
    jsonPath: ".spec.text",
  }));
  const schema = { openAPIV3Schema: { type: "object", properties: { spec: anyFields } } };
  await api.given(definitionsPath, widgetDefinition({ schema, additionalPrinterColumns }));
  await api.advance(10);
  for (const [name, length, filled] of [
    ["short", 1, 100],
    ["long", 600_000, 3],
  ] as const) {
    await api.given(widgetsPath, widget(name, { text: "x".repeat(length) }));
    const cells = cellsOf(await api.get(`${widgetsPath}/${name}`, asTable));
    assert.deepEqual([cells.length, cells.indexOf(null)], [151, filled]);
  }
});

test("a large list is streamed in every representation", async () => {
  await using api = await startWith(anyFields);
  const names = ["a", "b", "c", "d", "e", "f"];
  const annotations = { text: "x".repeat(200_000) };
  for (const name of names)
    await api.given(widgetsPath, { ...widget(name), metadata: { name, annotations } });
  const partial = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io";
  for (const accept of ["application/json", "application/yaml", partial, asTable.accept]) {
    const { body } = await api.send("GET", widgetsPath, { headers: { accept } });
    assert.ok(!(body instanceof Uint8Array), accept);
    const { items, rows } = JSON.parse(Buffer.concat(await Array.fromAsync(body)).toString());
    const objects: { metadata: { name: string; annotations: unknown } }[] =
      items ?? rows.map(({ object }: { object: unknown }) => object);
    assert.deepEqual(
      objects.map(({ metadata }) => [metadata.name, metadata.annotations]),
      names.map((name) => [name, annotations]),
    );
  }
});

test("only the first unknown fields are reported, however many or long their paths are", async () => {
  await using api = await startWith({ type: "object", additionalProperties: { type: "object" } });
  await api.given(widgetsPath, widget("w", {}));
  const fields = Object.fromEntries(Array.from({ length: 10_000 }, (_, index) => [`f${index}`, 1]));
  const warned = await api.post(widgetsPath, widget("a", { a: fields }));
  assert.deepEqual(warned.body["spec"], { a: {} });
  assert.match(String(warned.headers["warning"]), /^299 - "unknown field \\"spec.a.f0\\"", .*f100\\/);

  const long = widget("w", { ["k".repeat(100_000)]: fields });
  for (const [response, status] of [
    [await api.post(`${widgetsPath}?fieldValidation=Strict`, long), 400],
    [await api.merge(`${widgetsPath}/w?fieldValidation=Strict`, long), 422],
    [await api.apply(`${widgetsPath}/w?fieldManager=a`, long), 400],
  ] as const) {
    assert.equal(response.status, status);
    assert.match(String(response.body["message"]), /\.f31("|: field not declared in schema)$/);
  }
});

test("unknown fields at the top level are dropped, unless the schema preserves them", async () => {
  await using api = await startWith(anyFields);
  const post = async (name: string) => (await api.post(widgetsPath, { ...widget(name, {}), extra: 1 })).body;
  assert.equal((await post("pruned"))["extra"], undefined);
  const { spec } = widgetDefinition({ schema: { openAPIV3Schema: anyFields } }) as { spec: object };
  await api.merge(`${definitionsPath}/widgets.example.com`, { spec });
  await api.advance(10);
  assert.equal((await post("kept"))["extra"], 1);
});

test("a dependent with thousands of references to large objects is collected", async () => {
  await using api = await TestApi.start();
  const path = "/api/v1/namespaces/default/configmaps";
  for (let at = 0; at < 40; at++)
    await api.given(path, { metadata: { name: `o${at}` }, data: { a: "x".repeat(900_000) } });
  const ownerReferences = Array.from({ length: 10_000 }, (_, at) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    name: `o${at % 40}`,
    uid: `former-${at}`,
  }));
  await api.given(path, { metadata: { name: "dependent", ownerReferences } });
  await api.advance(2_000);
  assert.equal((await api.get(`${path}/dependent`)).status, 404);
});
