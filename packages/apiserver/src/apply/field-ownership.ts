import {
  deepEqual,
  isJsonArray,
  isJsonObject,
  type Json,
  type JsonObject,
  requestEntityTooLarge,
  type StructuralSchema,
} from "@meridian/kube";
import { type ApiObject, asJson, type ServedResource } from "../resource/definition.ts";
import { valueBytesMax } from "../storage/revision-store.ts";
import { FieldSet, FieldSetBuilder, type PathElement } from "./field-set.ts";
import { isNamedField, partsOf, valueKind } from "./typed-value.ts";

/** Server-owned fields, which never appear in `managedFields`. */
const unmanaged: FieldSet = new FieldSet(
  new Set(["f:apiVersion", "f:kind", "f:metadata"]),
  new Map([
    [
      "f:metadata",
      new FieldSet(
        new Set(
          [
            "name",
            "namespace",
            "uid",
            "creationTimestamp",
            "deletionTimestamp",
            "deletionGracePeriodSeconds",
            "generation",
            "selfLink",
            "resourceVersion",
            "managedFields",
          ].map((field): PathElement => `f:${field}`),
        ),
        new Map(),
      ),
    ],
  ]),
);

/** Removes the server-owned fields from a set. */
function managed(set: FieldSet): FieldSet {
  if (set.isEmpty) return set;
  const below = set.child("f:metadata").differenceBelow(unmanaged.child("f:metadata"));
  const without = set.differenceBelow(unmanaged);
  return below.isEmpty ? without : without.union(new FieldSet(new Set(), new Map([["f:metadata", below]])));
}

/**
 * Removes the fields that a write to the object (`""`) or to a subresource resets. Its manager does not own them, even if
 * the request or a default set them.
 */
export function withoutResetFields(set: FieldSet, resource: ServedResource, subresource: string): FieldSet {
  if (set.isEmpty) return set;
  const { statusTakesMetadata, statusKeepsMetadata } = resource.definition.rules;
  const reset = new FieldSetBuilder();
  if (subresource === "status") {
    reset.add("f:spec");
    if (!statusTakesMetadata) reset.add("f:metadata");
    if (statusKeepsMetadata !== undefined) reset.below("f:metadata").add(`f:${statusKeepsMetadata}`);
  } else if (resource.version.hasStatus && subresource === "") reset.add("f:status");
  return set.differenceBelow(reset.build());
}

/** Returns a builder that throws a 413 as soon as its set is too large to be stored in `managedFields`. */
function storableSet(): FieldSetBuilder {
  let bytes = 0;
  return new FieldSetBuilder((element) => {
    bytes += element.length + '"":{}'.length;
    if (bytes > valueBytesMax)
      throw requestEntityTooLarge(
        `limit is ${valueBytesMax} bytes for an object with its managedFields; split the object`,
      );
  });
}

/** Returns the fields that an applied configuration sets. */
export function fieldsOf(object: ApiObject, schema: StructuralSchema): FieldSet {
  const builder = storableSet();
  collect(asJson(object), schema, builder);
  return managed(builder.build());
}

function collect(value: Json, schema: StructuralSchema | undefined, into: FieldSetBuilder): void {
  const listed = valueKind(value, schema).kind === "keyed items";
  for (const [element, part, below] of partsOf(value, schema)) {
    const whole = valueKind(part, below).kind === "whole";
    const empty = isJsonObject(part) && Object.keys(part).length === 0;
    const entry = element.startsWith("f:") && !isNamedField(schema, element.slice(2));
    if (whole || empty || listed || entry) into.add(element);
    if (!whole) collect(part, below, into.below(element));
  }
}

export interface FieldChanges {
  readonly removed: FieldSet;
  /** Added or modified fields. */
  readonly set: FieldSet;
}

/** Diffs two versions of an object at the granularity of field ownership. */
export function compareFields(old: ApiObject, now: ApiObject, schema: StructuralSchema): FieldChanges {
  const removed = new FieldSetBuilder();
  const set = storableSet();
  compare(asJson(old), asJson(now), { schema, removed, set, depth: 0 });
  return { removed: managed(removed.build()), set: managed(set.build()) };
}

interface Comparison {
  readonly schema: StructuralSchema | undefined;
  readonly removed: FieldSetBuilder;
  readonly set: FieldSetBuilder;
  readonly depth: number;
}

/**
 * Down to this depth, equal values are skipped as a whole, which is much cheaper than comparing their parts. Doing that at
 * every level would read a deep value once for each of its parents.
 */
const skippingDepthMax = 8;

function compare(old: Json, now: Json, { removed, schema, set, depth }: Comparison): void {
  const before = partsByElement(old, schema);
  for (const [element, { part, below }] of partsByElement(now, schema)) {
    const earlier = before.get(element)?.part;
    before.delete(element);
    const isGranular = earlier !== undefined && areGranular(earlier, part, below);
    if ((!isGranular || depth < skippingDepthMax) && deepEqual(earlier, part)) continue;
    if (isGranular) {
      compare(earlier, part, {
        schema: below,
        removed: removed.below(element),
        set: set.below(element),
        depth: depth + 1,
      });
    } else addAll(element, part, { schema: below, into: set });
  }
  for (const [element, { part, below }] of before) addAll(element, part, { schema: below, into: removed });
}

/** Whether two values are compared part by part. Go writes an empty list or map as null. */
function areGranular(a: Json, b: Json, schema: StructuralSchema | undefined): boolean {
  const { kind } = valueKind(a ?? b, schema);
  return kind !== "whole" && kind === valueKind(b ?? a, schema).kind;
}

/** Some built-in lists, such as a container's `env`, can repeat a key. Those items become one atomic value. */
function partsByElement(
  value: Json,
  schema: StructuralSchema | undefined,
): Map<PathElement, { readonly part: Json; readonly below: StructuralSchema | undefined }> {
  const parts = new Map<PathElement, { part: Json; below: StructuralSchema | undefined; repeats?: Json[] }>();
  for (const [element, part, below] of partsOf(value, schema)) {
    const known = parts.get(element);
    if (known === undefined) parts.set(element, { part, below });
    else {
      const repeats = known.repeats ?? [known.part];
      repeats.push(part);
      parts.set(element, { part: repeats, below: undefined, repeats });
    }
  }
  return parts;
}

/** Adds an element and all its descendants. */
function addAll(
  element: PathElement,
  part: Json,
  to: { readonly schema: StructuralSchema | undefined; readonly into: FieldSetBuilder },
): void {
  to.into.add(element);
  if (typeof part !== "object") return;
  const into = to.into.below(element);
  for (const [next, { part: inner, below }] of partsByElement(part, to.schema))
    addAll(next, inner, { schema: below, into });
}

/** Merges an applied configuration into the live value. */
export function mergeFields(
  live: Json | undefined,
  applied: Json,
  schema: StructuralSchema | undefined,
): Json {
  if (live === undefined) return applied;
  const kind = valueKind(applied, schema);
  if (kind.kind === "whole" || kind.kind !== valueKind(live, schema).kind) return applied;
  if (kind.kind === "fields") {
    const merged: Record<string, Json> = { ...(live as JsonObject) };
    for (const [element, part, below] of partsOf(applied, schema)) {
      const field = element.slice(2);
      merged[field] = mergeFields(Object.hasOwn(merged, field) ? merged[field] : undefined, part, below);
    }
    return merged;
  }
  return mergeItems(live, applied, schema);
}

/** The applied items come in their order. Each other item stays ahead of the applied items that it preceded. */
function mergeItems(live: Json, applied: Json, schema: StructuralSchema | undefined): Json[] {
  const liveParts = partsByElement(live, schema);
  const pending = partsOf(applied, schema).toReversed();
  const appliedElements = new Set(pending.map(([element]) => element));
  const shared = [...appliedElements].filter((element) => liveParts.has(element));
  const merged: Json[] = [];
  const mergeUpTo = (last: PathElement | undefined): void => {
    for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
      const [element, part, below] = next;
      merged.push(mergeFields(liveParts.get(element)?.part, part, below));
      if (element === last) return;
    }
  };
  for (const [element, part] of partsOf(live, schema)) {
    if (!appliedElements.has(element)) merged.push(part);
    else if (element === shared.at(-1)) mergeUpTo(shared.pop());
  }
  mergeUpTo(undefined);
  return merged;
}

/**
 * Removes what a manager `applied` before and no manager `owns` now. Owning a part of a declared field counts as owning
 * that field, so a probe goes with its defaults once its last owned field goes. That is not so for list and map items.
 */
export function removeFields(
  value: Json,
  schema: StructuralSchema | undefined,
  { applied, owned }: { readonly applied: FieldSet; readonly owned: FieldSet },
): Json {
  const parts = applied.isEmpty ? [] : partsOf(value, schema);
  if (parts.length === 0) return value;
  const left: (readonly [PathElement, Json])[] = [];
  for (const [element, part, below] of parts) {
    const isDeclared = element.startsWith("f:") && isNamedField(schema, element.slice(2));
    const isIn = (set: FieldSet): boolean =>
      set.members.has(element) || (isDeclared && set.children.has(element));
    if (isIn(applied) && !isIn(owned)) continue;
    const remaining = removeFields(part, below, {
      applied: applied.child(element),
      owned: owned.child(element),
    });
    if (!isEmpty(remaining) || isEmpty(part) || (isIn(owned) && isJsonObject(part)))
      left.push([element, remaining]);
  }
  return isJsonArray(value)
    ? left.map(([, part]) => part)
    : Object.fromEntries(left.map(([element, part]) => [element.slice(2), part]));
}

function isEmpty(value: Json): boolean {
  return typeof value === "object" && value !== null && Object.keys(value).length === 0;
}
