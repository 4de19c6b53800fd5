import { builtInKinds, type MessageDescription } from "@meridian/kube/built-in";
import { messageOfKind } from "../resource/builtin/message-schema.ts";
import { type ServedResource, servedApiVersion, subresourcesOf } from "../resource/definition.ts";
import {
  descriptions,
  messageSchemaName,
  messageSchemas,
  metaPrefix,
  type OpenApiNode,
  schemaRef,
} from "./built-in-schemas.ts";

/** Returns the schema name of a kind. For a custom kind, it is the reversed group, version and kind: `io.k8gb.v1beta1.Gslb`. */
export function schemaName(resource: ServedResource): string {
  const { custom, group, kind } = resource.definition;
  if (!custom) return messageSchemaName(messageOfKind(servedApiVersion(resource), kind));
  return `${group.split(".").reverse().join(".")}.${resource.version.name}.${kind}`;
}

export function listSchemaName(resource: ServedResource): string {
  return schemaName(resource).replace(/[^.]+$/, resource.definition.listKind);
}

/** Returns the schemas of some resources, of their lists and subresources, and of everything that these refer to. */
export function schemasOf(resources: readonly ServedResource[]): Readonly<Record<string, OpenApiNode>> {
  const schemas = { ...messageSchemas(resources.flatMap(messagesOf)) };
  for (const resource of resources) {
    const { custom, rules } = resource.definition;
    if (custom) schemas[schemaName(resource)] = customSchema(resource);
    if (rules.verbs.includes("list")) schemas[listSchemaName(resource)] = listSchema(resource);
  }
  return schemas;
}

function messagesOf(resource: ServedResource): readonly MessageDescription[] {
  const { definition } = resource;
  const own = definition.custom ? [] : [{ apiVersion: servedApiVersion(resource), kind: definition.kind }];
  return [...own, ...subresourcesOf(resource)].flatMap(
    ({ apiVersion, kind }) => builtInKinds.ofKind(apiVersion, kind) ?? [],
  );
}

const typeMeta = {
  apiVersion: { type: "string", description: descriptions.apiVersion },
  kind: { type: "string", description: descriptions.kind },
};

/** The schema from the CRD, with the standard fields and the group, version and kind. */
function customSchema({ definition, version }: ServedResource): OpenApiNode {
  const { properties, ...root } = version.schema.schema;
  const metadata = {
    description: descriptions.metadata,
    default: {},
    allOf: [schemaRef(`${metaPrefix}.ObjectMeta`)],
  };
  return {
    ...root,
    properties: { ...properties, ...typeMeta, metadata },
    "x-kubernetes-group-version-kind": [
      { group: definition.group, version: version.name, kind: definition.kind },
    ],
  };
}

function listSchema(resource: ServedResource): OpenApiNode {
  const { definition, version } = resource;
  return {
    type: "object",
    description: `${definition.listKind} is a list of ${definition.kind}.`,
    required: ["items"],
    properties: {
      ...typeMeta,
      metadata: { default: {}, allOf: [schemaRef(`${metaPrefix}.ListMeta`)] },
      items: { type: "array", description: "List of objects.", items: schemaRef(schemaName(resource)) },
    },
    "x-kubernetes-group-version-kind": [
      { group: definition.group, version: version.name, kind: definition.listKind },
    ],
  };
}
