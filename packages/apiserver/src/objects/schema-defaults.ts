import type { CompiledSchema, Json } from "@meridian/kube";
import { type ApiObject, asJson, asObject } from "../resource/definition.ts";
import { valueBytesMax } from "../storage/revision-store.ts";

/** Applies a schema's defaults. `undefined` if they alone are too large to store, as they can be for a long list. */
export function storableDefaults(schema: CompiledSchema, value: Json): ApiObject | undefined {
  const defaulted = (schema.applyDefaultsWithin ?? schema.applyDefaults)(value, valueBytesMax);
  return defaulted === undefined ? undefined : asObject(defaulted);
}

/**
 * Prunes and defaults a stored custom resource. If its CRD has gained defaults that are too large, it gets none, so that
 * lists and watches still work and it can be corrected or deleted.
 */
export function prunedAndDefaulted(schema: CompiledSchema, object: ApiObject): ApiObject {
  const pruned = schema.prune(asJson(object));
  return storableDefaults(schema, pruned) ?? asObject(pruned);
}
