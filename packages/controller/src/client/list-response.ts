import { apiVersionOf, type KubeList, type ObjectLike, type ResourceType } from "@meridian/kube";

/**
 * Normalizes a list response: built-in lists omit `apiVersion` and `kind` from items, and some servers send `items:
 * null`. Returns `undefined` if the response is not a list.
 */
export function completeList<T extends ObjectLike>(
  type: ResourceType,
  response: object,
): KubeList<T> | undefined {
  const { items, metadata, apiVersion, kind } = response as Partial<KubeList<T>> & {
    readonly items?: T[] | null;
  };
  if (metadata === undefined || (items !== null && !Array.isArray(items))) return undefined;
  const itemVersion = apiVersionOf(type);
  return {
    apiVersion: apiVersion ?? itemVersion,
    kind: kind ?? `${type.kind}List`,
    metadata,
    items: (items ?? []).map((item: T) =>
      item.kind === undefined || item.apiVersion === undefined
        ? { ...item, apiVersion: itemVersion, kind: type.kind }
        : item,
    ),
  };
}
