import { customResourceDefinitions } from "@meridian/gslb";
import type { CustomResourceDefinition, StructuralSchema } from "@meridian/kube";
import { blocks, code, codeList, plain, table } from "./markdown.ts";

type Row = readonly [field: string, type: string, description: string];

function typeOf({ type, items, additionalProperties: values }: StructuralSchema): string {
  if (items !== undefined) return `list of ${typeOf(items)}`;
  return typeof values === "object" ? `map of ${typeOf(values)}` : (type ?? "any");
}

/** The rows of a field and of all fields below it. */
function rowsOf(path: string, field: StructuralSchema, isRequired = false): Row[] {
  const fallback = field.default === undefined ? "" : ` Default: ${code(JSON.stringify(field.default))}.`;
  const { properties = {}, required = [] } = field.items ?? field;
  const prefix = field.items === undefined ? path : `${path}[]`;
  return [
    [code(path), typeOf(field) + (isRequired ? ", required" : ""), plain(field.description ?? "") + fallback],
    ...Object.entries(properties).flatMap(([name, child]) =>
      rowsOf(`${prefix}.${name}`, child, required.includes(name)),
    ),
  ];
}

function schemaOf({ spec }: CustomResourceDefinition): StructuralSchema {
  return spec.versions[0]!.schema!.openAPIV3Schema!;
}

function fieldRows(definition: CustomResourceDefinition): Row[] {
  return ["spec", "status"].flatMap((part) => rowsOf(part, schemaOf(definition).properties![part]!));
}

function section(definition: CustomResourceDefinition): string {
  const { group, names, scope, versions } = definition.spec;
  const shortName = names.shortNames === undefined ? "" : ` Short name: ${codeList(names.shortNames)}.`;
  const introduction = blocks(
    plain(schemaOf(definition).description ?? ""),
    `API version: ${code(`${group}/${versions[0]!.name}`)}. Scope: ${scope}.${shortName}`,
  );
  const rows = fieldRows(definition);
  const current = customResourceDefinitions.find(({ spec }) => spec.names.kind === names.kind)!;
  if (current === definition)
    return blocks(`## ${names.kind}`, introduction, table(["Field", "Type", "Description"], rows));
  const missing = fieldRows(current)
    .map(([field]) => field)
    .filter((field) => !rows.some(([own]) => own === field));
  return blocks(
    `## Legacy ${names.kind}`,
    introduction,
    `It has the fields above, except ${missing.join(", ")}.`,
  );
}

export function crdsPage(): string {
  return blocks(
    "# Custom resources",
    `The fields of Meridian's CRDs, which \`kubectl explain\` also shows. A required field is required only if its parent is
set. The Helm chart installs the CRDs, and \`meridian crds\` prints them. See also [annotations and labels](annotations.md)
and [conditions and events](conditions.md).`,
    ...customResourceDefinitions.map(section),
  );
}
