import type { ApiContext } from "../../context/api-context.ts";
import { collectionPrefix } from "../../objects/object-store.ts";
import { type ApiObject, type ResourceDefinition, storedResource } from "../../resource/definition.ts";
import type { Amounts } from "../../resource/resource-amounts.ts";
import type { Revision } from "../../storage/storage.ts";
import { inScope, type ResourceQuota, usageOf } from "./usage.ts";

/** Decoded objects are shared and immutable, so each is measured once. */
const usages = new WeakMap<ApiObject, Amounts>();

/** Measures a resource's stored objects that are in the quota's namespace and scopes. Returns the usage by storage key. */
export async function storedUsage(
  { objects, runtime }: ApiContext,
  quota: ResourceQuota,
  { definition, revision }: { readonly definition: ResourceDefinition; readonly revision?: Revision },
): Promise<Map<string, Amounts>> {
  const prefix = collectionPrefix(definition, quota.metadata.namespace);
  const resource = storedResource(definition);
  const byKey = new Map<string, Amounts>();
  for (const record of (await objects.storage.list({ prefix, revision })).records) {
    // Custom resources are only counted, so they need no conversion.
    const object = objects.decode(resource, record);
    if (!inScope(quota, definition, object)) continue;
    const usage = usages.get(object) ?? usageOf(definition, object, runtime.clock.now());
    // The usage of a terminating Pod depends on the time.
    if (object.metadata.deletionTimestamp === undefined) usages.set(object, usage);
    byKey.set(record.key, usage);
  }
  return byKey;
}
