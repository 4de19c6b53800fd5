import assert from "node:assert/strict";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";
import { stringify } from "yaml";
import { readManifests } from "../plan/read-manifests.ts";
import { testCrd } from "../testdata/test-crd.ts";
import { distinctCrds, parseCrds, readCrds } from "./read-crds.ts";

const scratch = await mkdtemp(join(tmpdir(), "read-crds-"));
after(() => rm(scratch, { recursive: true }));

async function folderWith(files: Readonly<Record<string, string>>): Promise<string> {
  const folder = await mkdtemp(join(scratch, "case-"));
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder, name)), { recursive: true });
    await writeFile(join(folder, name), text);
  }
  return folder;
}

const widget = testCrd();
const yaml = stringify(widget);
const { metadata, spec } = widget;

const forms: Readonly<Record<string, string | Buffer>> = {
  "a BOM and CRLF": `\uFEFF${yaml.replaceAll("\n", "\r\n")}`,
  "UTF-16": Buffer.from(`\uFEFF${yaml}`, "utf16le"),
  "empty documents and other kinds": `---\n# Source: x\n---\n${yaml}---\napiVersion: v1\nkind: Namespace\n---\n`,
  "a JSON array": JSON.stringify([widget]),
  "a List": stringify({ apiVersion: "v1", kind: "List", items: [widget] }),
  "a typed list": stringify({ ...widget, kind: "CustomResourceDefinitionList", items: [{ metadata, spec }] }),
  "an export from a cluster": stringify({
    ...widget,
    metadata: { ...metadata, uid: "1", resourceVersion: "7", creationTimestamp: null },
    status: { conditions: null },
  }),
};
for (const [name, content] of Object.entries(forms)) {
  test(`reads a file with ${name}`, () => {
    const crds = parseCrds(Buffer.from(content), "crd.yaml").map(({ crd }) => crd);
    assert.equal(JSON.stringify(crds), JSON.stringify([widget]));
  });
}

test("an int64 limit can be sent as JSON", () => {
  const text = yaml.replace(/^( +)type: integer/m, "$&\n$1maximum: 9223372036854775807");
  assert.match(JSON.stringify(parseCrds(Buffer.from(text), "crd.yaml")), /"maximum":9223372036854776000/);
});

const faults: readonly (readonly [string, RegExp])[] = [
  ["", /^crd.yaml contains no object of kind CustomResourceDefinition/],
  ["a:\n\tb: 1", /^crd.yaml:2: .*tab/],
  [`{{- if .Values.crds }}\n${yaml}{{- end }}`, /helm template/],
  [`\n${yaml.replace("/v1", "/v1beta1")}`, /^crd.yaml:2: CRD widgets.example.com has apiVersion .*v1beta1/],
  [yaml.replace("Definition", "Defintion"), /has kind "CustomResourceDefintion"/],
  [stringify({ ...widget, metadata: {} }), /^crd.yaml:1: a CRD has no metadata.name/],
  [stringify({ ...widget, spec: null }), /has no spec/],
];
for (const [text, message] of faults) {
  test(`rejects a file: ${message.source}`, () => {
    assert.throws(() => parseCrds(Buffer.from(text), "crd.yaml"), { code: "BadFile", message });
  });
}

test("reads objects, file URLs and a folder's manifests, and drops repeated CRDs", async () => {
  const folder = await folderWith({
    "a.YML": yaml,
    "b.json": JSON.stringify(testCrd("Gadget")),
    "kustomization.yaml": "resources: [a.YML]",
    "README.md": "a: b: c",
    "._a.yaml": "\0\u0005",
    "patches/a.yaml": "a: b: c",
  });
  const url = pathToFileURL(join(folder, "a.YML"));
  const found = distinctCrds(await readCrds([folder, url, testCrd("Nut"), url.href]));
  assert.deepEqual(
    found.map(({ origin }) => origin),
    [join(folder, "a.YML:1"), join(folder, "b.json:1"), "crds[2]"],
  );
});

test("errors name a missing file, the subfolders of an empty folder, and both of two different CRDs", async () => {
  const folder = await folderWith({ "bases/a.yaml": yaml });
  await assert.rejects(readCrds([join(folder, "b.yaml")]), /cannot read .*b.yaml \(ENOENT\)/);
  await assert.rejects(readCrds([folder]), /subfolders are not read.*bases$/);
  const found = await readCrds([join(folder, "bases"), testCrd("Widget", { type: "string" })]);
  assert.throws(() => distinctCrds(found), /crds\[1\]: .* differs from the one in .*a.yaml:1/);
});

test("the files of a folder share the limit on aliases, also for plan, which stops there", async () => {
  const text = `a: &a ${"x".repeat(2 ** 14)}\nb: [${"*a,".repeat(600)}]`;
  const folder = await folderWith({ "a.yaml": text, "b.yaml": text, "c.yaml": text });
  await assert.rejects(readCrds([folder]), /b.yaml:2: .*16 MiB in this and the earlier files/);
  const { findings } = await readManifests([folder], "demo");
  assert.deepEqual(
    findings.map(({ origin }) => origin),
    [join(folder, "b.yaml")],
  );
  assert.match(findings[0]!.message, /16 MiB in this and the earlier files/);
});
