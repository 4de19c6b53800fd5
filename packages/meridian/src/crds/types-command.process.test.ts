import assert from "node:assert/strict";
import { spawnSync, type SpawnSyncReturns } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { customResourceDefinitions } from "@meridian/gslb";
import type { StructuralSchema } from "@meridian/kube";
import { stringify } from "yaml";
import { testCrd } from "../testdata/test-crd.ts";

const cwd = mkdtempSync(join(tmpdir(), "meridian-types-"));
after(() => rmSync(cwd, { recursive: true }));

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

function run(program: string, args: readonly string[], input = ""): SpawnSyncReturns<string> {
  return spawnSync(process.execPath, [pathOf(program), ...args], { cwd, input, encoding: "utf8" });
}

const text: StructuralSchema = { type: "string" };
const awkward: StructuralSchema = {
  type: "object",
  description: "ends */ export const injected = 1; /*\r\n@ts-expect-error\u2028`${x}`",
  required: ["a-b"],
  properties: {
    "a-b": { ...text, description: "@ts-expect-error" },
    '1 "quoted"\n': text,
    constructor: text,
    mode: { ...text, enum: ["on", 'o"ff', null], nullable: true },
    modes: { type: "array", items: { ...text, enum: ["a", "b"] } },
    grid: { type: "array", items: { type: "array", items: { type: "number" } } },
    rows: { type: "array", items: { type: "object", nullable: true, properties: { a: text } } },
    port: { "x-kubernetes-int-or-string": true },
    anything: { "x-kubernetes-preserve-unknown-fields": true },
    open: { type: "object", "x-kubernetes-preserve-unknown-fields": true, properties: { a: text } },
    empty: { type: "object" },
    sizes: { type: "object", additionalProperties: { type: "integer" } },
    embedded: { type: "object", "x-kubernetes-embedded-resource": true, properties: { a: text } },
  },
};

const usage = `
import * as api from "./api.js";
const spec = (fields: Omit<api.WidgetSpec2, "a-b">): api.Widget["spec"] => ({ "a-b": "", ...fields });
spec({ mode: null, modes: ["a"], grid: [[1]], rows: [null, { a: "" }], port: "http", anything: 1 });
spec({ open: { a: "", b: 1 }, empty: {}, sizes: { x: 1 }, embedded: { apiVersion: "v1", kind: "A" } });
[api.widgetType, api.widgetV2alpha1Type, api.widgetSpecType, api.recordType, api.k8gbIoGslbType];
// @ts-expect-error
spec({ mode: "off" });
// @ts-expect-error
spec({ modes: "a" });
// @ts-expect-error
spec({ sizes: { x: "1" } });
// @ts-expect-error
spec({ empty: { a: 1 } });
// @ts-expect-error
spec({ embedded: { a: "" } });
// @ts-expect-error
const withoutRequired: api.WidgetSpec2 = {};
// @ts-expect-error
api.injected;
// @ts-expect-error
api.widgetV0Type;
`;

test("the types of awkward CRDs, from a file and standard input, compile and are exact", () => {
  const widget = testCrd("Widget", awkward);
  const [v1] = widget.spec.versions;
  const versions = [
    { ...v1, name: "v2alpha1", storage: false },
    { ...v1, name: "v0", storage: false, served: false },
    v1,
  ];
  const items = [{ ...widget, spec: { ...widget.spec, versions } }, testCrd("WidgetSpec"), testCrd("Record")];
  writeFileSync(join(cwd, "crds.yaml"), stringify({ kind: "List", items }));
  const kube = `--import-from=${pathOf("../../../kube/dist/index.js")}`;
  const generated = run(
    "../main.js",
    ["types", kube, "crds.yaml", "-"],
    JSON.stringify(customResourceDefinitions),
  );
  assert.equal(generated.stderr, "");

  writeFileSync(join(cwd, "api.ts"), generated.stdout);
  writeFileSync(join(cwd, "usage.ts"), usage);
  const flags = ["--strict", "--noEmit", "--skipLibCheck", "--module", "nodenext", "usage.ts"];
  const { status, stdout } = run("../../../../node_modules/typescript/bin/tsc", flags);
  assert.deepEqual({ status, stdout }, { status: 0, stdout: "" });
});

test("an invalid CRD is reported with its field, and nothing is generated", () => {
  const yaml = stringify(testCrd());
  for (const [input, message] of [
    [yaml.replace("integer", "int"), /standard input:1: CRD widgets.example.com .*properties\[size\].type/],
    [yaml.replace("versions:", "version:"), /spec.versions must be a list/],
    [yaml.replace("kind: Widget", "kind: 7"), /spec.names.kind must be a string/],
    [yaml.replace("served: true", "served: 'false'"), /served must be a boolean/],
    [yaml.replace("served: true", "served: false"), /no served version/],
  ] as const) {
    const { status, stdout, stderr } = run("../main.js", ["types", "-"], input);
    assert.deepEqual({ status, stdout }, { status: 1, stdout: "" });
    assert.match(stderr, message);
  }
});

test("standard input has the size limit of a file", () => {
  const { status, stderr } = run("../main.js", ["types", "-"], " ".repeat(32 * 2 ** 20 + 1));
  assert.equal(status, 1);
  assert.match(stderr, /standard input .*exceeds the limit of 32 MiB; make it smaller/);
});
