import { parseApiVersion } from "@meridian/kube";
import { builtInKinds, type SubresourceDescription } from "@meridian/kube/built-in";
import { ownHandler } from "../discovery/own-handlers.ts";
import { type ServedResource, servedApiVersion, subresourcesOf } from "../resource/definition.ts";
import { messageSchemaName, metaPrefix, type OpenApiNode, schemaRef } from "./built-in-schemas.ts";
import { listSchemaName, schemaName } from "./schema-document.ts";

/** Returns the OpenAPI paths and operations of a resource. Clients use them to discover the supported parameters. */
export function pathItems(resource: ServedResource): Readonly<Record<string, OpenApiNode>> {
  const { definition, version } = resource;
  const root = definition.group === "" ? `/api/${version.name}` : `/apis/${definition.group}/${version.name}`;
  const collection = definition.namespaced
    ? `${root}/namespaces/{namespace}/${definition.plural}`
    : `${root}/${definition.plural}`;
  const item = `${collection}/{name}`;
  const { verbs } = definition.rules;
  const subresources = subresourcesOf(resource).filter(
    ({ name }) =>
      name === "status" ||
      name === "scale" ||
      (definition.rules.subresources?.[name] ?? ownHandler(definition, name)) !== undefined,
  );
  return {
    [collection]: collectionItem(resource),
    ...(verbs.includes("get") && { [item]: objectItem(resource) }),
    ...Object.fromEntries(subresources.map((of) => [`${item}/${of.name}`, objectItem(resource, of)])),
    ...(definition.namespaced &&
      verbs.includes("list") && {
        [`${root}/${definition.plural}`]: {
          get: listOperation(resource, "ForAllNamespaces"),
          parameters: listParameters,
        },
      }),
  };
}

function collectionItem(resource: ServedResource): OpenApiNode {
  const { verbs } = resource.definition.rules;
  return {
    parameters: pathParameters(resource, { named: false }),
    ...(verbs.includes("list") && { get: { ...listOperation(resource, ""), parameters: listParameters } }),
    ...(verbs.includes("create") && { post: writeOperation(resource, { action: "post", name: "create" }) }),
    ...(verbs.includes("deletecollection") && {
      delete: deleteOperation(resource, "deletecollection", listParameters),
    }),
  };
}

function objectItem(resource: ServedResource, subresource?: SubresourceDescription): OpenApiNode {
  const verbs: readonly string[] = (subresource ?? resource.definition.rules).verbs;
  return {
    parameters: pathParameters(resource, { named: true }),
    ...(verbs.includes("get") && { get: operation(resource, { action: "get", name: "read", subresource }) }),
    ...(subresource?.verbs.includes("create") && {
      post: writeOperation(resource, { action: "post", name: "create", subresource }),
    }),
    ...(verbs.includes("update") && {
      put: writeOperation(resource, { action: "put", name: "replace", subresource }),
    }),
    ...(verbs.includes("patch") && { patch: patchOperation(resource, subresource) }),
    ...(verbs.includes("delete") && { delete: deleteOperation(resource, "delete", deleteParameters) }),
  };
}

function writeOperation(resource: ServedResource, of: Operation): OpenApiNode {
  return operation(resource, {
    ...of,
    body: schemaRef(kindSchemaName(resource, of.subresource)),
    parameters: writeParameters,
  });
}

function deleteOperation(
  resource: ServedResource,
  action: string,
  parameters: readonly OpenApiNode[],
): OpenApiNode {
  const body = schemaRef(`${metaPrefix}.DeleteOptions`);
  return operation(resource, {
    action,
    name: action,
    body,
    responseSchema: `${metaPrefix}.Status`,
    parameters,
  });
}

function kindSchemaName(resource: ServedResource, subresource: SubresourceDescription | undefined): string {
  const message = subresource && builtInKinds.ofKind(subresource.apiVersion, subresource.kind);
  return message === undefined ? schemaName(resource) : messageSchemaName(message);
}

interface Operation {
  readonly action: string;
  readonly name: string;
  readonly subresource?: SubresourceDescription | undefined;
  readonly body?: OpenApiNode;
  readonly bodyTypes?: readonly string[];
  /** The name of the response schema. Defaults to the kind's schema. */
  readonly responseSchema?: string;
  readonly parameters?: readonly OpenApiNode[];
}

function operation(resource: ServedResource, of: Operation): OpenApiNode {
  const { definition, version } = resource;
  const { subresource } = of;
  const schema = schemaRef(of.responseSchema ?? kindSchemaName(resource, subresource));
  const response = {
    description: "OK",
    content: { "application/json": { schema }, "application/yaml": { schema } },
  };
  const scope = definition.namespaced ? "Namespaced" : "";
  const groupText = `${definition.group === "" ? "core" : definition.group}.${version.name}`;
  return {
    description: `${of.name} ${definition.kind}`,
    operationId: `${of.name}${pascalCase(groupText)}${scope}${definition.kind}${pascalCase(subresource?.name ?? "")}`,
    tags: [groupText.replace(/[.]/g, "_")],
    ...(of.parameters !== undefined && { parameters: of.parameters }),
    ...(of.body !== undefined && {
      requestBody: {
        content: Object.fromEntries(
          (of.bodyTypes ?? ["application/json"]).map((type) => [type, { schema: of.body }]),
        ),
      },
    }),
    responses: {
      "200": response,
      ...(of.action === "post" && { "201": { ...response, description: "Created" } }),
      "401": { description: "Unauthorized" },
    },
    "x-kubernetes-action": of.action,
    "x-kubernetes-group-version-kind": {
      ...parseApiVersion(subresource?.apiVersion ?? servedApiVersion(resource)),
      kind: (subresource ?? definition).kind,
    },
  };
}

function listOperation(resource: ServedResource, suffix: string): OpenApiNode {
  return operation(resource, {
    action: "list",
    name: `list${suffix}`,
    responseSchema: listSchemaName(resource),
  });
}

function patchOperation(
  resource: ServedResource,
  subresource: SubresourceDescription | undefined,
): OpenApiNode {
  return operation(resource, {
    action: "patch",
    name: "patch",
    subresource,
    body: schemaRef(`${metaPrefix}.Patch`),
    bodyTypes: [
      "application/apply-patch+yaml",
      "application/json-patch+json",
      "application/merge-patch+json",
      ...(resource.definition.custom ? [] : ["application/strategic-merge-patch+json"]),
    ],
    parameters: [
      ...writeParameters,
      queryParameter(
        "force",
        "boolean",
        "Take ownership of fields that conflict with other field managers. Only valid for apply patches.",
      ),
    ],
  });
}

function pathParameters(
  resource: ServedResource,
  options: { readonly named: boolean },
): readonly OpenApiNode[] {
  const parameter = (name: string) => ({
    name,
    in: "path",
    required: true,
    schema: { type: "string", uniqueItems: true },
  });
  return [
    ...(options.named ? [parameter("name")] : []),
    ...(resource.definition.namespaced ? [parameter("namespace")] : []),
    queryParameter("pretty", "string", "Ignored."),
  ];
}

function queryParameter(name: string, type: string, description: string): OpenApiNode {
  return { name, in: "query", description, schema: { type, uniqueItems: true } };
}

const dryRun = queryParameter(
  "dryRun",
  "string",
  "If set to `All`, the request is processed but not persisted.",
);

const writeParameters: readonly OpenApiNode[] = [
  dryRun,
  queryParameter("fieldManager", "string", "Name of the field manager that makes the change."),
  queryParameter(
    "fieldValidation",
    "string",
    "How to handle unknown and duplicate fields: Ignore, Warn or Strict.",
  ),
];

const deleteParameters: readonly OpenApiNode[] = [
  dryRun,
  queryParameter("gracePeriodSeconds", "integer", "Seconds allowed for graceful termination."),
  queryParameter(
    "propagationPolicy",
    "string",
    "How dependents are garbage-collected: Background, Foreground or Orphan.",
  ),
];

const listParameters: readonly OpenApiNode[] = [
  queryParameter("allowWatchBookmarks", "boolean", "Request BOOKMARK events on a watch."),
  queryParameter("continue", "string", "Continue token from the previous page of the list."),
  queryParameter("fieldSelector", "string", "Restrict the result to objects that match this field selector."),
  queryParameter("labelSelector", "string", "Restrict the result to objects that match this label selector."),
  queryParameter("limit", "integer", "Maximum number of objects to return in one page."),
  queryParameter("resourceVersion", "string", "Resource version to list at or to start the watch from."),
  queryParameter("resourceVersionMatch", "string", "How resourceVersion is applied: Exact or NotOlderThan."),
  queryParameter(
    "sendInitialEvents",
    "boolean",
    "Start the watch with an ADDED event for each existing object.",
  ),
  queryParameter("timeoutSeconds", "integer", "Timeout for the watch, in seconds."),
  queryParameter("watch", "boolean", "Stream changes as watch events instead of returning a list."),
];

function pascalCase(text: string): string {
  return text
    .split(/[.-]/)
    .map((word) => word.slice(0, 1).toUpperCase() + word.slice(1))
    .join("");
}
