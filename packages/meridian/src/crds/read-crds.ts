import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { deepEqual, isJsonArray, isJsonObject, jsonText } from "@meridian/kube";
import type { CustomResourceDefinition, Json } from "@meridian/kube";
import { systemCodeOf } from "@meridian/runtime";
import { readInputFile } from "@meridian/runtime/node";
import { readYamlDocuments, YamlError, yamlToJson, YamlUsage } from "@meridian/runtime/yaml";
import { MeridianError } from "../meridian-error.ts";

/** A CRD or a list of CRDs as an object, or the path or `file:` URL of a YAML or JSON file or of a folder of them. */
export type CrdSource = string | URL | object;

/** A CRD that has not been validated yet. */
export interface FoundCrd {
  readonly crd: CustomResourceDefinition;
  /** Where it came from, for error messages: `crds/widget.yaml:12`. */
  readonly origin: string;
}

const crdKind = "CustomResourceDefinition";
const crdApiVersion = "apiextensions.k8s.io/v1";

/**
 * Reads the CRDs of each source. Other kinds are skipped, but a source without any CRD is an error. As in kubectl,
 * subfolders are not read.
 *
 * @throws MeridianError `BadFile`
 */
export async function readCrds(
  sources: readonly CrdSource[],
  usage: YamlUsage = new YamlUsage(),
): Promise<FoundCrd[]> {
  const found: FoundCrd[] = [];
  for (const [index, source] of sources.entries()) {
    const origin = `crds[${index}]`;
    // `import.meta.resolve` returns a URL as a string.
    if (source instanceof URL || (typeof source === "string" && source.startsWith("file://")))
      found.push(...(await readPath(fileURLToPath(source), usage)));
    else if (typeof source === "string") found.push(...(await readPath(source, usage)));
    else found.push(...atLeastOne(crdsIn(source ?? null, origin), origin));
  }
  return found;
}

/** Parses the CRDs of one file. @throws MeridianError `BadFile` */
export function parseCrds(content: Uint8Array, name: string, usage?: YamlUsage): FoundCrd[] {
  return atLeastOne(parseFile(content, name, usage), name);
}

/** Drops repeated CRDs. @throws MeridianError `BadFile` if two of the same name differ */
export function distinctCrds(found: readonly FoundCrd[]): FoundCrd[] {
  const byName = new Map<string | undefined, FoundCrd>();
  for (const each of found) {
    const first = byName.get(each.crd.metadata.name);
    if (first === undefined) byName.set(each.crd.metadata.name, each);
    else if (!deepEqual(first.crd.spec, each.crd.spec))
      throw crdError(each, `differs from the one in ${first.origin}; keep only one of them`);
  }
  return [...byName.values()];
}

/** An error that names the CRD and its file. */
export function crdError({ crd, origin }: FoundCrd, problem: string, cause?: unknown): MeridianError {
  return new MeridianError("BadFile", `${origin}: CRD ${crd.metadata.name} ${problem}`, { cause });
}

async function readPath(path: string, usage: YamlUsage): Promise<FoundCrd[]> {
  if (path.includes("\n"))
    throw new MeridianError("BadFile", "expected the path of a CRD file, but got text with several lines");
  if (!(await reading(path, stat(path))).isDirectory())
    return parseCrds(await reading(path, readInputFile(path)), path, usage);

  const entries = await reading(path, readdir(path, { withFileTypes: true }));
  // Hidden files include editors' lock files and macOS's binary `._name.yaml`.
  const visible = entries.filter(({ name }) => !name.startsWith("."));
  const found: FoundCrd[] = [];
  const files = visible.filter((entry) => !entry.isDirectory() && /\.(ya?ml|json)$/i.test(entry.name));
  for (const file of files.map(({ name }) => join(path, name)).sort())
    found.push(...parseFile(await reading(file, readInputFile(file)), file, usage));
  const subfolders = visible.filter((entry) => entry.isDirectory()).map(({ name }) => join(path, name));
  const hint = `; subfolders are not read, so name the one that you need: ${subfolders.join(", ")}`;
  return atLeastOne(found, path, subfolders.length > 0 ? hint : "");
}

async function reading<T>(path: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (cause) {
    const problem = `cannot read ${path} (${systemCodeOf(cause)}); relative paths start at ${process.cwd()}`;
    throw new MeridianError("BadFile", problem, { cause });
  }
}

function parseFile(content: Uint8Array, name: string, usage: YamlUsage | undefined): FoundCrd[] {
  try {
    return readYamlDocuments(content, usage).flatMap((document) =>
      // Integers such as `maximum: 9223372036854775807` are read as bigints, but CRDs store them as floats.
      crdsIn(JSON.parse(jsonText(yamlToJson(document))) as Json, `${name}:${document.line}`),
    );
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    const hint = Buffer.from(content).includes("{{") ? '; render Helm templates with "helm template"' : "";
    throw new MeridianError("BadFile", `${name}:${error.line}: ${error.reason}${hint}`);
  }
}

function crdsIn(value: unknown, origin: string): FoundCrd[] {
  if (isJsonArray(value)) return value.flatMap((item) => crdsIn(item, origin));
  if (!isJsonObject(value)) return [];
  const { items, spec, metadata } = value;
  if (isJsonArray(items)) {
    // The items of a typed list have no `kind` of their own.
    const implied =
      value["kind"] === `${crdKind}List` ? { apiVersion: value["apiVersion"], kind: crdKind } : {};
    return items.filter(isJsonObject).flatMap((item) => crdsIn({ ...implied, ...item }, origin));
  }
  const { apiVersion, kind } = value;
  const inGroup = typeof apiVersion === "string" && apiVersion.startsWith("apiextensions.k8s.io/");
  if (kind !== crdKind && !inGroup) return [];
  if (!isJsonObject(metadata) || typeof metadata["name"] !== "string")
    throw new MeridianError("BadFile", `${origin}: a CRD has no metadata.name; set it to PLURAL.GROUP`);

  // `kubectl get -o yaml` adds a status and metadata that only the original cluster accepts.
  const { status: _status, ...fields } = value;
  const { name, labels, annotations } = metadata;
  const crd = { ...fields, metadata: { name, labels, annotations } } as unknown as CustomResourceDefinition;
  const found = { crd, origin };
  if (kind !== crdKind) throw crdError(found, `has kind ${jsonText(kind)}; set it to ${crdKind}`);
  if (apiVersion !== crdApiVersion)
    throw crdError(found, `has apiVersion ${jsonText(apiVersion)}; convert it to ${crdApiVersion}`);
  if (!isJsonObject(spec)) throw crdError(found, "has no spec; check the indentation");
  return [found];
}

function atLeastOne(found: FoundCrd[], name: string, hint = ""): FoundCrd[] {
  if (found.length > 0) return found;
  throw new MeridianError("BadFile", `${name} contains no object of kind ${crdKind}${hint}`);
}
