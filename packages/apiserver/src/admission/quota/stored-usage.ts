import type { ApiContext } from "../../context/api-context.ts";
import { collectionPrefix } from "../../objects/object-store.ts";
import { type ResourceDefinition, storedResource } from "../../resource/definition.ts";
import type { Amounts } from "../../resource/resource-amounts.ts";
import type { Revision, StoredRecord } from "../../storage/storage.ts";
import { inScope, type ResourceQuota, usageOf } from "./usage.ts";

/** Each record is measured once, because a namespace's objects may not all fit the decode cache. */
const usages = new WeakMap<StoredRecord, Amounts>();

/** Measures a resource's stored objects that are in the quota's namespace and scopes. Returns the usage by storage key. */
export async function storedUsage(
  { objects, runtime }: ApiContext,
  quota: ResourceQuota,
  { definition, revision }: { readonly definition: ResourceDefinition; readonly revision?: Revision },
): Promise<Map<string, Amounts>> {
  const prefix = collectionPrefix(definition, quota.metadata.namespace);
  const resource = storedResource(definition);
  const isScoped = quota.spec?.scopes !== undefined || quota.spec?.scopeSelector !== undefined;
  const measure = (record: StoredRecord): Amounts => {
    // Custom resources are only counted, so they need no conversion.
    const object = objects.decode(resource, record);
    const usage = usageOf(definition, object, runtime.clock.now());
    // The usage of a terminating Pod depends on the time.
    if (object.metadata.deletionTimestamp === undefined) usages.set(record, usage);
    return usage;
  };
  const byKey = new Map<string, Amounts>();
  for (const record of (await objects.storage.list({ prefix, revision })).records) {
    if (isScoped && !inScope(quota, definition, objects.decode(resource, record))) continue;
    byKey.set(record.key, usages.get(record) ?? measure(record));
  }
  return byKey;
}
