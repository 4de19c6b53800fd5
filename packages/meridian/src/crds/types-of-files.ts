import { createRequire } from "node:module";
import { resolve } from "node:path";
import {
  causesText,
  defaultCustomResourceDefinition,
  generateCrdTypes,
  isJsonObject,
  validateCustomResourceDefinition,
  type CustomResourceDefinition,
} from "@meridian/kube";
import { messageOf } from "@meridian/runtime";
import { readInputFile } from "@meridian/runtime/node";
import { YamlUsage } from "@meridian/runtime/yaml";
import { MeridianError } from "../meridian-error.ts";
import { crdError, distinctCrds, parseCrds, readCrds, type FoundCrd } from "./read-crds.ts";

/** Errors in these fields do not affect the generated code, and are left to the API server. */
const irrelevantFields = /^metadata\.|\.(x-kubernetes-validations|pattern$|default\b)/;

/** Generates the types of the CRDs in files, folders or standard input (`-`). @throws MeridianError `BadFile` */
export async function typesOfFiles(
  paths: readonly string[],
  importFrom: string | undefined,
): Promise<string> {
  const found: FoundCrd[] = [];
  const usage = new YamlUsage();
  for (const path of new Set(paths))
    found.push(
      ...(path === "-"
        ? parseCrds(await readStandardInput(), "standard input", usage)
        : await readCrds([path], usage)),
    );
  return generateCrdTypes(distinctCrds(found).map(validated), importFrom ?? installedKubeModule());
}

async function readStandardInput(): Promise<Uint8Array> {
  // The command handles SIGINT itself, so Ctrl-C would not end a read from the terminal.
  if (process.stdin.isTTY)
    throw new MeridianError("Usage", "standard input is a terminal; pipe CRDs into it");
  return readInputFile(process.stdin).catch((cause: unknown) => {
    throw new MeridianError("BadFile", `cannot read standard input (${messageOf(cause)})`, { cause });
  });
}

/** Returns the parts of a CRD that decide the generated code. */
function validated(found: FoundCrd): CustomResourceDefinition {
  const { group, scope, names, versions } = found.crd.spec;
  const check = (field: string, value: unknown, type: "string" | "boolean"): void => {
    if (typeof value !== type) throw crdError(found, `is invalid: ${field} must be a ${type}`);
  };
  check("spec.group", group, "string");
  check("spec.names.kind", names?.kind, "string");
  check("spec.names.plural", names?.plural, "string");
  if (!isListOfObjects(versions))
    throw crdError(found, "is invalid: spec.versions must be a list of objects");
  const spec = {
    group,
    scope,
    names: { kind: names.kind, plural: names.plural },
    versions: versions.map(({ name, served, storage, schema = {} }, index) => {
      check(`spec.versions[${index}].name`, name, "string");
      check(`spec.versions[${index}].served`, served ?? false, "boolean");
      return { name, served, storage, schema };
    }),
  };

  const crd = defaultCustomResourceDefinition({ ...found.crd, spec });
  const causes = validateCustomResourceDefinition(crd).filter(
    ({ field = "" }) => !irrelevantFields.test(field),
  );
  if (causes.length > 0) throw crdError(found, `is invalid: ${causesText(causes)}`);
  if (!versions.some(({ served }) => served))
    throw crdError(found, "has no served version; set served: true in spec.versions");
  return crd;
}

function isListOfObjects(value: unknown): boolean {
  return Array.isArray(value) && value.every(isJsonObject);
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
