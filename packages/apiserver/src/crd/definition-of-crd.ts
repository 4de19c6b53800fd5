import {
  compareKubeVersions,
  compileSchema,
  type CustomResourceDefinition,
  type StructuralSchema,
} from "@meridian/kube";
import { standardVerbs } from "@meridian/kube/built-in";
import {
  type PrinterColumn,
  type ResourceDefinition,
  type ResourceVersion,
  type Verb,
} from "../resource/definition.ts";

type CustomVersion = CustomResourceDefinition["spec"]["versions"][number];

/** Converts a CRD to a resource definition, which the handlers serve in the same way as a built-in kind. */
export function definitionOfCrd(
  crd: CustomResourceDefinition,
  options: { readonly terminating: boolean },
): ResourceDefinition {
  const { group, names, scope, versions } = crd.spec;
  const storage = versions.find((version) => version.storage)?.name ?? "";
  const singular = names.singular ?? names.kind.toLowerCase();
  return {
    group,
    plural: names.plural,
    singular,
    kind: names.kind,
    listKind: names.listKind ?? `${names.kind}List`,
    shortNames: names.shortNames ?? [],
    categories: names.categories ?? [],
    namespaced: scope === "Namespaced",
    custom: true,
    versions: [...versions]
      .sort((a, b) => compareKubeVersions(a.name, b.name))
      .map((version) => versionOf(crd, version)),
    stored: { folder: `${group}/${names.plural}`, apiVersion: `${group}/${storage}` },
    terminating: options.terminating,
    rules: {
      nameRule: "subdomain",
      tracksGeneration: true,
      allowsUnconditionalUpdate: false,
      allowsCreateOnUpdate: false,
      returnsDeleted: false,
      statusTakesMetadata: false,
      verbs: standardVerbs as readonly Verb[],
    },
  };
}

function versionOf(crd: CustomResourceDefinition, version: CustomVersion): ResourceVersion {
  const scale = version.subresources?.scale;
  return {
    name: version.name,
    served: version.served,
    schema: compileSchema(version.schema?.openAPIV3Schema ?? anything),
    hasStatus: version.subresources?.status !== undefined,
    scale: scale && {
      specReplicas: dottedPath(scale.specReplicasPath),
      statusReplicas: dottedPath(scale.statusReplicasPath),
      labelSelector: scale.labelSelectorPath === undefined ? undefined : dottedPath(scale.labelSelectorPath),
    },
    columns: (version.additionalPrinterColumns ?? []).map(columnOf),
    selectableFields: new Map(
      (version.selectableFields ?? []).map(({ jsonPath }) => [
        jsonPath.replace(/^\./, ""),
        dottedPath(jsonPath),
      ]),
    ),
    deprecationWarning: version.deprecated === true ? deprecationOf(crd, version) : undefined,
  };
}

const anything: StructuralSchema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };

function dottedPath(path: string): readonly string[] {
  return path.split(".").filter((field) => field !== "");
}

function columnOf(column: NonNullable<CustomVersion["additionalPrinterColumns"]>[number]): PrinterColumn {
  const { description, format, jsonPath, name, priority, type } = column;
  return { name, type: type as PrinterColumn["type"], cell: jsonPath, description, format, priority };
}

/** Returns the warning for a deprecated version: the CRD's own text, or a default that names a newer version. */
function deprecationOf(crd: CustomResourceDefinition, version: CustomVersion): string {
  if (version.deprecationWarning !== undefined && version.deprecationWarning !== null)
    return version.deprecationWarning;
  const { group, names, versions } = crd.spec;
  const text = `${group}/${version.name} ${names.kind} is deprecated`;
  const better = versions
    .filter(({ deprecated, served }) => served && deprecated !== true)
    .map(({ name }) => name)
    .sort(compareKubeVersions)
    .find((name) => compareKubeVersions(name, version.name) < 0);
  return better === undefined ? text : `${text}; use ${group}/${better} ${names.kind}`;
}
