import type { ObjectRef } from "../../objects/object-store.ts";
import type { ApiObject, ServedResource } from "../../resource/definition.ts";
import type { ApiContext } from "../../verbs/api-context.ts";

/** The resources of the core group that tokens depend on. */
export type CorePlural = "serviceaccounts" | "secrets" | "pods" | "nodes" | "configmaps";

export function coreResource(context: ApiContext, plural: CorePlural): ServedResource {
  const resource = context.registry.served({ group: "", version: "v1", plural });
  if (resource === undefined) throw new Error(`the resource ${plural} is not served`);
  return resource;
}

/** Reads an object. The namespace is ignored for a Node. */
export async function readCoreObject(
  context: ApiContext,
  plural: CorePlural,
  ref: ObjectRef,
): Promise<ApiObject | undefined> {
  return (await context.objects.read(coreResource(context, plural), ref))?.object;
}

/** Returns the base64 values of a Secret, or the values of a ConfigMap. */
export function dataOf(object: ApiObject | undefined): Readonly<Record<string, string>> {
  return (object?.["data"] ?? {}) as Readonly<Record<string, string>>;
}
