import { type ApiObject, asJson, asObject } from "../../definition.ts";
import { type Defaults, withDefaults } from "../defaults.ts";
import { type Field, fieldOf } from "../field.ts";

export function specOf(object: ApiObject): Field {
  return fieldOf(asJson(object)).at("spec");
}

/** Applies a table of defaults to an object's spec. Returns the same reference if nothing changes. */
export function withSpec(object: ApiObject, spec: Defaults): ApiObject {
  return asObject(withDefaults(asJson(object), { spec }));
}
