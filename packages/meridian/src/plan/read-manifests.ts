import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import type { ManifestFinding, PlanManifest } from "@meridian/gslb";
import { isJsonObject, jsonText, type Json, type KubeObject } from "@meridian/kube";
import { messageOf, systemCodeOf } from "@meridian/runtime";
import { readInputFile } from "@meridian/runtime/node";
import { readYamlDocuments, YamlError, yamlToJson, YamlUsage } from "@meridian/runtime/yaml";
import { MeridianError } from "../meridian-error.ts";

export interface ReadManifests {
  readonly manifests: readonly PlanManifest[];
  /** The files and documents that are not valid manifests. */
  readonly findings: readonly ManifestFinding[];
}

/**
 * Reads files, folders with their subfolders, and `-` for standard input.
 *
 * @param namespace for objects that name none
 * @throws MeridianError `BadFile` if a path cannot be read
 */
export async function readManifests(paths: readonly string[], namespace: string): Promise<ReadManifests> {
  const all: ReadManifests[] = [];
  const usage = new YamlUsage();
  for (const path of new Set(paths))
    for (const file of path === "-" ? [path] : await reading(path, filesAt(path))) {
      // Each further file would repeat the error.
      if (usage.isOverLimit) break;
      const content = await reading(file, readInputFile(file === "-" ? process.stdin : file));
      all.push(parseManifestFile(content, { name: file === "-" ? "stdin" : file, namespace, usage }));
    }
  return {
    manifests: all.flatMap(({ manifests }) => manifests),
    findings: all.flatMap(({ findings }) => findings),
  };
}

/** Skips hidden files, which include editors' lock files, and does not follow links to folders. */
async function filesAt(path: string): Promise<readonly string[]> {
  if (!(await stat(path)).isDirectory()) return [path];
  const entries = (await readdir(path, { withFileTypes: true })).filter(({ name }) => !name.startsWith("."));
  const files: string[] = [];
  for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    if (entry.isDirectory()) files.push(...(await filesAt(join(path, entry.name))));
    else if (/\.(ya?ml|json)$/i.test(entry.name)) files.push(join(path, entry.name));
  }
  return files;
}

async function reading<T>(path: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (cause) {
    const code = cause instanceof RangeError ? messageOf(cause) : systemCodeOf(cause);
    const problem = code === "ENOENT" ? "no such file or folder" : code;
    throw new MeridianError("BadFile", `--filename ${path}: cannot be read (${problem})`, { cause });
  }
}

/** Documents that are not Kubernetes objects, such as a chart's values, are skipped. */
export function parseManifestFile(
  content: Uint8Array,
  {
    name,
    namespace,
    usage,
  }: { readonly name: string; readonly namespace: string; readonly usage?: YamlUsage },
): ReadManifests {
  const manifests: PlanManifest[] = [];
  const findings: ManifestFinding[] = [];
  const add = (value: Json | undefined, origin: string): void => {
    if (!isJsonObject(value) || typeof value["kind"] !== "string") return;
    const { kind, apiVersion, items, metadata } = value;
    if (kind.endsWith("List") && Array.isArray(items))
      return items.forEach((item: Json) => add(item, origin));
    if (typeof apiVersion === "string" && isJsonObject(metadata) && typeof metadata["name"] === "string") {
      // A template leaves null where it has no value.
      const present = Object.entries(metadata).filter(([, field]) => field !== null && field !== "");
      manifests.push({
        origin,
        object: {
          ...value,
          metadata: { namespace, ...Object.fromEntries(present) },
        } as unknown as KubeObject,
      });
    } else if (kind === "Gslb" || kind === "Ingress")
      findings.push({
        severity: "error",
        origin,
        object: kind,
        message: "apiVersion or metadata.name is missing; set both",
      });
  };
  try {
    for (const document of readYamlDocuments(content, usage))
      add(JSON.parse(jsonText(yamlToJson(document))) as Json, `${name}:${document.line}`);
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    const hint = Buffer.from(content).includes("{{") ? '; render Helm templates with "helm template"' : "";
    findings.push({ severity: "error", origin: name, object: "", message: error.message + hint });
  }
  return { manifests, findings };
}
