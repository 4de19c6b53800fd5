import type { ServedResource } from "../resource/definition.ts";
import { listSchemaName, metaPrefix, type OpenApiNode, schemaName, schemaRef } from "./schema-document.ts";

/** Returns the OpenAPI paths and operations of a resource. Clients use them to discover the supported parameters. */
export function pathItems(resource: ServedResource): Readonly<Record<string, OpenApiNode>> {
  const { definition, version } = resource;
  const root = definition.group === "" ? `/api/${version.name}` : `/apis/${definition.group}/${version.name}`;
  const collection = definition.namespaced
    ? `${root}/namespaces/{namespace}/${definition.plural}`
    : `${root}/${definition.plural}`;
  const item = `${collection}/{name}`;
  return {
    [collection]: collectionItem(resource),
    [item]: objectItem(resource),
    ...(version.hasStatus && { [`${item}/status`]: statusItem(resource) }),
    ...(definition.namespaced && {
      [`${root}/${definition.plural}`]: {
        get: listOperation(resource, "ForAllNamespaces"),
        parameters: listParameters,
      },
    }),
  };
}

function collectionItem(resource: ServedResource): OpenApiNode {
  return {
    parameters: pathParameters(resource, { named: false }),
    get: { ...listOperation(resource, ""), parameters: listParameters },
    post: operation(resource, {
      action: "post",
      name: "create",
      body: schemaRef(schemaName(resource)),
      parameters: writeParameters,
    }),
    delete: operation(resource, {
      action: "deletecollection",
      name: "deletecollection",
      body: schemaRef(`${metaPrefix}.DeleteOptions`),
      answer: `${metaPrefix}.Status`,
      parameters: listParameters,
    }),
  };
}

function objectItem(resource: ServedResource): OpenApiNode {
  return {
    parameters: pathParameters(resource, { named: true }),
    get: operation(resource, { action: "get", name: "read" }),
    put: operation(resource, {
      action: "put",
      name: "replace",
      body: schemaRef(schemaName(resource)),
      parameters: writeParameters,
    }),
    patch: patchOperation(resource, "patch"),
    delete: operation(resource, {
      action: "delete",
      name: "delete",
      body: schemaRef(`${metaPrefix}.DeleteOptions`),
      answer: `${metaPrefix}.Status`,
      parameters: deleteParameters,
    }),
  };
}

function statusItem(resource: ServedResource): OpenApiNode {
  return {
    parameters: pathParameters(resource, { named: true }),
    get: operation(resource, { action: "get", name: "readStatus" }),
    put: operation(resource, {
      action: "put",
      name: "replaceStatus",
      body: schemaRef(schemaName(resource)),
      parameters: writeParameters,
    }),
    patch: patchOperation(resource, "patchStatus"),
  };
}

interface Operation {
  readonly action: string;
  readonly name: string;
  readonly body?: OpenApiNode;
  readonly bodyTypes?: readonly string[];
  /** The name of the response schema. Defaults to the kind's schema. */
  readonly answer?: string;
  readonly parameters?: readonly OpenApiNode[];
}

function operation(resource: ServedResource, of: Operation): OpenApiNode {
  const { definition, version } = resource;
  const answer = schemaRef(of.answer ?? schemaName(resource));
  const response = {
    description: "OK",
    content: { "application/json": { schema: answer }, "application/yaml": { schema: answer } },
  };
  const scope = definition.namespaced ? "Namespaced" : "";
  const groupText = `${definition.group === "" ? "core" : definition.group}.${version.name}`;
  return {
    description: `${of.name} ${definition.kind}`,
    operationId: `${of.name}${camel(groupText)}${scope}${definition.kind}`,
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
      group: definition.group,
      version: version.name,
      kind: definition.kind,
    },
  };
}

function listOperation(resource: ServedResource, suffix: string): OpenApiNode {
  return operation(resource, { action: "list", name: `list${suffix}`, answer: listSchemaName(resource) });
}

function patchOperation(resource: ServedResource, name: string): OpenApiNode {
  return operation(resource, {
    action: "patch",
    name,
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

const writeParameters: readonly OpenApiNode[] = [
  queryParameter("dryRun", "string", "If set to `All`, the request is processed but not persisted."),
  queryParameter("fieldManager", "string", "Name of the field manager that makes the change."),
  queryParameter(
    "fieldValidation",
    "string",
    "How to handle unknown and duplicate fields: Ignore, Warn or Strict.",
  ),
];

const deleteParameters: readonly OpenApiNode[] = [
  queryParameter("dryRun", "string", "If set to `All`, the request is processed but not persisted."),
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

function camel(text: string): string {
  return text
    .split(/[.-]/)
    .map((word) => word.slice(0, 1).toUpperCase() + word.slice(1))
    .join("");
}
