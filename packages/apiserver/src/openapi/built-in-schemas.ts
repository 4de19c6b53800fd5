import { parseApiVersion, type StructuralSchema } from "@meridian/kube";
import {
  builtInKinds,
  type FieldDescription,
  type MessageDescription,
  type ScalarType,
} from "@meridian/kube/built-in";
import { objectSchema } from "../resource/builtin/message-schema.ts";
import { scalars } from "../resource/builtin/scalars.ts";

export type OpenApiNode = { readonly [field: string]: unknown };

export function schemaRef(name: string): OpenApiNode {
  return { $ref: `#/components/schemas/${name}` };
}

/** The prefix of `meta/v1` schema names, as in kube-apiserver. */
export const metaPrefix = "io.k8s.apimachinery.pkg.apis.meta.v1";

/** The Go packages outside k8s.io/api. */
const modules: Readonly<Record<string, string>> = {
  meta: "apimachinery.pkg.apis",
  apiextensions: "apiextensions-apiserver.pkg.apis",
  apiregistration: "kube-aggregator.pkg.apis",
};

/** Returns a name such as `io.k8s.api.core.v1.Pod`. */
export function messageSchemaName({ name }: MessageDescription): string {
  return `io.k8s.${modules[name.slice(0, name.indexOf("/"))] ?? "api"}.${name.replace("/", ".")}`;
}

/** The scalars that have a schema of their own. */
const namedScalars: Partial<Record<ScalarType, readonly [name: string, schema: OpenApiNode]>> = {
  Quantity: [
    "io.k8s.apimachinery.pkg.api.resource.Quantity",
    { oneOf: [{ type: "string" }, { type: "number" }] },
  ],
  IntOrString: [
    "io.k8s.apimachinery.pkg.util.intstr.IntOrString",
    { format: "int-or-string", oneOf: [{ type: "integer" }, { type: "string" }] },
  ],
  Time: [`${metaPrefix}.Time`, { ...scalars.Time.schema }],
  MicroTime: [`${metaPrefix}.MicroTime`, { ...scalars.MicroTime.schema }],
};

/** The only descriptions of built-in fields. Kubernetes' conformance tests match their first words. */
export const descriptions = {
  apiVersion: "APIVersion defines the API group and version of the object, such as `apps/v1`.",
  kind: "Kind of the object, in CamelCase.",
  metadata: "Standard object's metadata.",
  creationTimestamp: "CreationTimestamp is a timestamp that the server sets when it creates the object.",
} as const;

/** Returns the schemas of some messages, of everything that they refer to, and of the messages that all kinds use. */
export function messageSchemas(
  messages: readonly MessageDescription[],
): Readonly<Record<string, OpenApiNode>> {
  const schemas: Record<string, OpenApiNode> = { [`${metaPrefix}.Patch`]: { type: "object" } };
  const shared = ["ObjectMeta", "ListMeta", "DeleteOptions", "Status"].map((name) =>
    builtInKinds.message(`meta/v1.${name}`),
  );
  // Iterating a Set also visits the members that are added meanwhile.
  const reached = new Set([...shared, ...messages]);

  function reference(type: FieldDescription["type"]): StructuralSchema {
    if (typeof type !== "string") {
      reached.add(type);
      return { allOf: [schemaRef(messageSchemaName(type))] };
    }
    const named = namedScalars[type];
    if (named === undefined) return scalars[type].schema;
    schemas[named[0]] = named[1];
    return { allOf: [schemaRef(named[0])] };
  }

  for (const message of reached)
    schemas[messageSchemaName(message)] = published(message, objectSchema(message, reference));
  return schemas;
}

/** DeleteOptions and Status have a kind, but they are not objects. */
const plainKinds = new Map(
  ["DeleteOptions", "Status"].map((kind) => [`meta/v1.${kind}`, { apiVersion: "v1", kind }]),
);

function published(message: MessageDescription, schema: StructuralSchema): OpenApiNode {
  const typeMeta = message.typeMeta ?? plainKinds.get(message.name);
  if (typeMeta === undefined && message.name !== "meta/v1.ObjectMeta") return { ...schema };
  const text = scalars.string.schema;
  const properties: Record<string, StructuralSchema> = {
    ...(typeMeta && { apiVersion: text, kind: text }),
    ...schema.properties,
  };
  for (const [name, description] of Object.entries(descriptions)) {
    if (name in properties) properties[name] = { ...properties[name], description };
  }
  return {
    ...schema,
    properties,
    ...(typeMeta && {
      "x-kubernetes-group-version-kind": [{ ...parseApiVersion(typeMeta.apiVersion), kind: typeMeta.kind }],
    }),
  };
}
