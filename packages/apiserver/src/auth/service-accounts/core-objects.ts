import type { ApiObject } from "../../resource/definition.ts";

/** The resources of the core group that tokens depend on. */
export type CorePlural = "serviceaccounts" | "secrets" | "pods" | "nodes" | "configmaps";

/** Returns the base64 values of a Secret, or the values of a ConfigMap. */
export function dataOf(object: ApiObject | undefined): Readonly<Record<string, string>> {
  return (object?.["data"] ?? {}) as Readonly<Record<string, string>>;
}
