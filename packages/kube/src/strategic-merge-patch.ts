import { canonicalJson } from "./canonical-json.ts";
import {
  type Json,
  type JsonObject,
  isJsonArray,
  isJsonObject,
  jsonText,
  ownField,
  setField,
} from "./json.ts";
import { elementKey, orderElements } from "./element-order.ts";
import { badRequest, requestEntityTooLarge } from "./status-errors.ts";

/**
 * The schema information that strategic merge patch needs: which lists are merged, and by which key. A
 * `StructuralSchema` is assignable to it.
 */
export interface PatchSchema {
  readonly properties?: Readonly<Record<string, PatchSchema>>;
  readonly items?: PatchSchema;
  readonly additionalProperties?: PatchSchema | boolean;
  /** `merge`, `replace`, `retainKeys`, or several joined by commas. */
  readonly "x-kubernetes-patch-strategy"?: string;
  /** The field that identifies an item of a merged list. Unset for lists of scalars. */
  readonly "x-kubernetes-patch-merge-key"?: string;
}

/**
 * Applies a strategic merge patch. It works like a merge patch, except that lists with the `merge` strategy are merged
 * item by item using their merge key. Supports the directives `$patch: replace|delete|merge`, `$retainKeys`,
 * `$deleteFromPrimitiveList/FIELD` and `$setElementOrder/FIELD`. The target is not modified.
 *
 * For example, with containers merged by `name`, `{containers: [{name: "a", image: "v2"}]}` changes one field of one
 * container, and `{containers: [{name: "a", $patch: "delete"}]}` removes that container. Without `$setElementOrder`,
 * the patch's items give the order, so a new item comes first.
 *
 * @throws StatusError 400 BadRequest if a directive is unknown or a list item lacks its merge key, and 413
 * RequestEntityTooLarge if the patch repeats the merge keys of large items too often.
 */
export function applyStrategicMergePatch(target: Json, patch: Json, schema: PatchSchema): Json {
  if (!isJsonObject(patch))
    throw badRequest("error decoding patch: a strategic merge patch must be a JSON object");
  return mergeObject(isJsonObject(target) ? target : {}, patch, { schema, remerged: { characters: 0 } });
}

/** Each repeat of a merge key merges the whole item again. This limits the total size of those items. */
const remergedCharactersMax = 3 * 1024 * 1024;

interface MergeContext {
  readonly schema: PatchSchema | undefined;
  readonly remerged: { characters: number };
}

const deleteFromPrefix = "$deleteFromPrimitiveList/";
const orderPrefix = "$setElementOrder/";
const directives = new Set(["$patch", "$retainKeys"]);

function mergeObject(target: JsonObject, patch: JsonObject, { schema, remerged }: MergeContext): JsonObject {
  const directive = ownField(patch, "$patch");
  if (directive === "delete") return {};
  if (directive === "replace") return withoutDirectives(patch);
  if (directive !== undefined && directive !== "merge") throw unknownDirective(directive);

  const result: Record<string, Json> = { ...retainedFields(target, patch) };
  for (const name of fieldsToMerge(patch)) {
    const change = ownField(patch, name);
    if (change === null) {
      delete result[name];
      continue;
    }
    const field: FieldPatch = {
      path: name,
      change,
      remerged,
      schema: fieldSchema(schema, name),
      removed: listDirective(patch, deleteFromPrefix + name),
      order: listDirective(patch, orderPrefix + name),
    };
    const merged = mergeField(ownField(result, name), field);
    if (merged !== undefined) setField(result, name, merged);
  }
  return result;
}

/** One field of a patch, with its `$deleteFromPrimitiveList` and `$setElementOrder` directives. */
interface FieldPatch extends MergeContext {
  readonly path: string;
  readonly change: Json | undefined;
  readonly removed: readonly Json[] | undefined;
  readonly order: readonly Json[] | undefined;
}

/** Returns the fields that the patch sets or that one of its list directives names. */
function fieldsToMerge(patch: JsonObject): Set<string> {
  const names = new Set<string>();
  for (const key of Object.keys(patch)) {
    if (directives.has(key)) continue;
    if (key.startsWith(deleteFromPrefix)) names.add(key.slice(deleteFromPrefix.length));
    else if (key.startsWith(orderPrefix)) names.add(key.slice(orderPrefix.length));
    else names.add(key);
  }
  return names;
}

function mergeField(old: Json | undefined, field: FieldPatch): Json | undefined {
  const { change, schema } = field;
  const isList = change === undefined || isJsonArray(change);
  if (isList && (change === undefined || strategies(schema).includes("merge"))) {
    const oldList = old !== undefined && isJsonArray(old) ? old : undefined;
    if (change === undefined && oldList === undefined) return old;
    return mergeList(oldList ?? [], isJsonArray(change) ? change : [], field);
  }
  if (isJsonObject(change) && !strategies(schema).includes("replace")) {
    return mergeObject(old !== undefined && isJsonObject(old) ? old : {}, change, field);
  }
  return withoutNestedDirectives(change ?? null);
}

function mergeList(old: readonly Json[], change: readonly Json[], field: FieldPatch): Json {
  const mergeKey = field.schema?.["x-kubernetes-patch-merge-key"];
  const merged =
    mergeKey === undefined
      ? mergeScalars(old, change, field.removed ?? [])
      : mergeItems(old, change, { mergeKey, field });
  if (field.order !== undefined) checkOrderCovers(change, field.order, mergeKey);
  return orderElements(merged, { order: field.order ?? change, old, mergeKey });
}

function mergeScalars(old: readonly Json[], change: readonly Json[], removed: readonly Json[]): Json[] {
  const removedTexts = new Set(removed.map(canonicalJson));
  const kept = old.filter((item) => !removedTexts.has(canonicalJson(item)));
  const present = new Set(kept.map(canonicalJson));
  const added = change.filter((item) => {
    const text = canonicalJson(item);
    return !present.has(text) && present.add(text);
  });
  return [...kept, ...added];
}

function mergeItems(
  old: readonly Json[],
  change: readonly Json[],
  { mergeKey, field }: { readonly mergeKey: string; readonly field: FieldPatch },
): Json[] {
  const changes = change.map((item) => {
    if (isJsonObject(item)) return item;
    throw badRequest(`cannot merge ${field.path}: items must be objects with the merge key ${mergeKey}`);
  });
  // A {$patch: replace} item means that the other items replace the whole list.
  if (changes.some((item) => ownField(item, "$patch") === "replace")) {
    return changes.filter((item) => !Object.hasOwn(item, "$patch")).map(withoutDirectives);
  }
  const result: (Json | undefined)[] = [...old];
  const indexes = indexesByKey(old, mergeKey);
  for (const item of changes) {
    const key = ownField(item, mergeKey);
    if (key === undefined) {
      throw badRequest(`map: ${jsonText(item)} does not contain declared merge key: ${mergeKey}`);
    }
    const text = canonicalJson(key);
    if (ownField(item, "$patch") === "delete") {
      for (const at of indexes.get(text) ?? []) result[at] = undefined;
      indexes.delete(text);
      continue;
    }
    const at = indexes.get(text)?.[0];
    const current = at === undefined ? undefined : result[at];
    const base = current !== undefined && isJsonObject(current) ? current : {};
    const { remerged } = field;
    if (at !== undefined && current !== old[at]) remerged.characters += jsonText(base).length;
    if (remerged.characters > remergedCharactersMax)
      throw requestEntityTooLarge(
        `the items whose merge key the patch repeats exceed the limit of ${remergedCharactersMax} characters; list each item of ${field.path} once`,
      );
    const merged = mergeObject(base, item, { schema: field.schema?.items, remerged });
    if (at === undefined) indexes.set(text, [result.push(merged) - 1]);
    else result[at] = merged;
  }
  return result.filter((item) => item !== undefined);
}

/** Maps each merge key to the indexes of its items. */
function indexesByKey(items: readonly Json[], mergeKey: string): Map<string, number[]> {
  const indexes = new Map<string, number[]>();
  items.forEach((item, at) => {
    const key = isJsonObject(item) ? ownField(item, mergeKey) : undefined;
    if (key === undefined) return;
    const text = canonicalJson(key);
    const known = indexes.get(text);
    if (known === undefined) indexes.set(text, [at]);
    else known.push(at);
  });
  return indexes;
}

/** Drops the fields that `$retainKeys` does not list. Clients use it to clear the other members of a union. */
function retainedFields(target: JsonObject, patch: JsonObject): JsonObject {
  const listed = listDirective(patch, "$retainKeys");
  if (listed === undefined) return target;
  const retained = new Set(listed);
  for (const name of fieldsToMerge(patch)) {
    if (ownField(patch, name) !== null && !retained.has(name)) {
      throw badRequest(`field ${name} is in the patch but not in its $retainKeys list`);
    }
  }
  return Object.fromEntries(Object.entries(target).filter(([name]) => retained.has(name)));
}

function listDirective(patch: JsonObject, name: string): readonly Json[] | undefined {
  const value = ownField(patch, name);
  if (value === undefined) return undefined;
  if (isJsonArray(value)) return value;
  throw badRequest(`${name} in a patch must be a list, got ${jsonText(value)}`);
}

function checkOrderCovers(
  change: readonly Json[],
  order: readonly Json[],
  mergeKey: string | undefined,
): void {
  const ordered = new Set(order.map((item) => elementKey(item, mergeKey)));
  for (const item of change) {
    if (isJsonObject(item) && Object.hasOwn(item, "$patch")) continue;
    if (ordered.has(elementKey(item, mergeKey))) continue;
    throw badRequest(`patch item ${jsonText(item)} is missing from the $setElementOrder list`);
  }
}

const strategies = (schema: PatchSchema | undefined): readonly string[] =>
  schema?.["x-kubernetes-patch-strategy"]?.split(",") ?? [];

function fieldSchema(schema: PatchSchema | undefined, name: string): PatchSchema | undefined {
  const properties = schema?.properties;
  if (properties !== undefined && Object.hasOwn(properties, name)) return properties[name];
  const additional = schema?.additionalProperties;
  return typeof additional === "object" ? additional : undefined;
}

/** Strips the directives from a patch that replaces a value instead of merging with it. */
function withoutDirectives(patch: JsonObject): JsonObject {
  const result: Record<string, Json> = {};
  for (const [name, value] of Object.entries(patch)) {
    if (directives.has(name) || name.startsWith(deleteFromPrefix) || name.startsWith(orderPrefix)) continue;
    setField(result, name, withoutNestedDirectives(value));
  }
  return result;
}

function withoutNestedDirectives(value: Json): Json {
  if (isJsonArray(value)) return value.map(withoutNestedDirectives);
  return isJsonObject(value) ? withoutDirectives(value) : value;
}

function unknownDirective(directive: Json): Error {
  return badRequest(
    `unknown patch type found: ${jsonText(directive)}; supported values: replace, merge, delete`,
  );
}
