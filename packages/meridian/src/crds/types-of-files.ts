import { createRequire } from "node:module";
import { resolve } from "node:path";
import { buffer } from "node:stream/consumers";
import {
  causesText,
  defaultCustomResourceDefinition,
  generateCrdTypes,
  isJsonArray,
  isJsonObject,
  validateCustomResourceDefinition,
  type CustomResourceDefinition,
} from "@meridian/kube";
import { MeridianError } from "../meridian-error.ts";
import { crdError, distinctCrds, parseCrds, readCrds, type FoundCrd } from "./read-crds.ts";

/** The fields that decide the generated code. A fault elsewhere, such as in a CEL rule, is left to the API server. */
const relevantFields =
  /^spec\.(group|scope|names|versions$|versions\[\d+\]\.(name|schema))(?!.*\.(x-kubernetes-validations|pattern$|default\b))/;

/** Generates the types of the CRDs in files, folders or standard input (`-`). @throws MeridianError `BadFile` */
export async function typesOfFiles(
  paths: readonly string[],
  importFrom: string | undefined,
): Promise<string> {
  const found: FoundCrd[] = [];
  for (const path of new Set(paths))
    found.push(...(path === "-" ? await readStandardInput() : await readCrds([path])));
  return generateCrdTypes(distinctCrds(found).map(validated), importFrom ?? installedKubeModule());
}

async function readStandardInput(): Promise<FoundCrd[]> {
  // The command handles SIGINT itself, so Ctrl-C would not end a read from the terminal.
  if (process.stdin.isTTY)
    throw new MeridianError("Usage", "standard input is a terminal; pipe CRDs into it");
  return parseCrds(await buffer(process.stdin), "standard input");
}

function validated(found: FoundCrd): CustomResourceDefinition {
  const { spec } = found.crd;
  const { versions } = spec;
  if (!isJsonArray(versions) || !versions.every(isJsonObject))
    throw crdError(found, "is invalid: spec.versions must be a list of objects");
  const texts = [
    ["spec.group", spec.group],
    ["spec.names.kind", spec.names?.kind],
    ["spec.names.plural", spec.names?.plural],
    ...spec.versions.map(({ name }, index) => [`spec.versions[${index}].name`, name]),
  ];
  for (const [field, value] of texts)
    if (typeof value !== "string") throw crdError(found, `is invalid: ${field} must be a string`);

  const crd = defaultCustomResourceDefinition(found.crd);
  const causes = validateCustomResourceDefinition(crd).filter(({ field = "" }) => relevantFields.test(field));
  if (causes.length > 0) throw crdError(found, `is invalid: ${causesText(causes)}`);
  if (!spec.versions.some(({ served }) => served))
    throw crdError(found, "has no served version; set served: true in spec.versions");
  return crd;
}

/** A project has either the separate packages or the single package `meridian`. */
function installedKubeModule(): string {
  try {
    createRequire(resolve("package.json")).resolve("@meridian/kube");
    return "@meridian/kube";
  } catch {
    return "meridian/kube";
  }
}
