import type { KubeObject } from "@meridian/kube";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiObject } from "../resource/definition.ts";

/** Reads a built-in object of the core group. The cast to `T` is unchecked. */
export async function readCore<T extends KubeObject = ApiObject>(
  { objects, registry }: ApiContext,
  plural: string,
  ref: { readonly namespace?: string; readonly name: string },
): Promise<T | undefined> {
  return (await objects.read(registry.builtIn("", plural), ref))?.object as T | undefined;
}

/** Lists the objects of a built-in resource in one namespace, by name. The cast to `T` is unchecked. */
export async function listInNamespace<T extends KubeObject>(
  { objects, registry }: ApiContext,
  { group = "", plural }: { readonly group?: string; readonly plural: string },
  namespace: string,
): Promise<T[]> {
  return (await objects.all(registry.builtIn(group, plural), namespace)).toArray() as unknown as T[];
}
