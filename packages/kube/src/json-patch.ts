import { type Operation, applyPatch } from "rfc6902";
import { deepEqual } from "./deep-equal.ts";
import { type Json, isJsonArray, isJsonObject, jsonText, setField } from "./json.ts";
import { badRequest, requestEntityTooLarge, unprocessable } from "./status-errors.ts";
import type { StatusError } from "./status.ts";

/** The maximum number of operations in a JSON patch. */
export const jsonPatchOperationsMax: number = 10_000;

/**
 * The maximum number of characters that the `copy` operations of a JSON patch may add in total. Without a limit, each
 * operation could double the document.
 */
export const jsonPatchCopiedCharactersMax: number = 3 * 1024 * 1024;

/** Adding or removing an array item shifts all items after it. This limits their total for one patch. */
const shiftedItemsMax = 100_000_000;

/** One operation of a JSON patch (RFC 6902 §4). */
export interface JsonPatchOperation {
  readonly op: string;
  readonly path: string;
  readonly from?: string;
  readonly value?: Json;
}

/**
 * Applies a JSON patch (RFC 6902) atomically and returns the result. The target is not modified.
 *
 * @throws StatusError 400 BadRequest if the patch is malformed, 413 RequestEntityTooLarge if it has too many operations
 * or copies or shifts too much, and 422 Invalid if an operation fails, for example on a missing path or a failed `test`.
 */
export function applyJsonPatch(target: Json, operations: readonly JsonPatchOperation[] | Json): Json {
  const patch = parseOperations(operations);
  let document = copyOf(target);
  let copied = 0;
  let shifted = 0;
  for (const operation of patch) {
    if (operation.op === "add" || operation.op === "replace") {
      if (operation.path === "") {
        // The library patches in place and cannot replace the root.
        document = copyOf(operation.value ?? null);
        continue;
      }
    }
    const parent = requireParent(document, operation.path, operation);
    if (operation.op === "test") {
      requireEqual(parent, operation);
      continue;
    }
    shifted += shiftedItems(document, parent, operation);
    if (shifted > shiftedItemsMax)
      throw requestEntityTooLarge(
        `the operations of the patch shift more than ${shiftedItemsMax} array items; replace the whole array instead`,
      );
    if (operation.op === "replace" || operation.op === "remove") requireValue(parent, operation);
    if (operation.op === "copy" || operation.op === "move") {
      const source = requireSource(document, operation);
      if (operation.op === "copy") copied += jsonText(source).length;
      if (copied > jsonPatchCopiedCharactersMax) {
        throw requestEntityTooLarge(
          `the copy operations of the patch add more than ${jsonPatchCopiedCharactersMax} characters`,
        );
      }
    }
    const [error] = applyPatch(document, [operation as unknown as Operation]);
    if (error !== null && error !== undefined) throw cannotApply(operation, error.message);
  }
  return document;
}

const operationNames = new Set(["add", "remove", "replace", "move", "copy", "test"]);

function parseOperations(operations: readonly JsonPatchOperation[] | Json): readonly JsonPatchOperation[] {
  if (!Array.isArray(operations))
    throw badRequest("error decoding patch: a JSON patch must be an array of operations");
  if (operations.length > jsonPatchOperationsMax) {
    throw requestEntityTooLarge(
      `The allowed maximum operations in a JSON patch is ${jsonPatchOperationsMax}, got ${operations.length}`,
    );
  }
  return operations.map((operation: unknown, index) => parseOperation(operation, index));
}

function parseOperation(operation: unknown, index: number): JsonPatchOperation {
  if (!isJsonObject(operation)) throw badRequest(`error decoding patch: operation ${index} is not an object`);
  const { op, path, from } = operation;
  if (typeof op !== "string" || !operationNames.has(op)) {
    throw badRequest(`error decoding patch: operation ${index} has unknown op ${jsonText(op ?? null)}`);
  }
  if (!isPointer(path))
    throw badRequest(`error decoding patch: operation ${index}: "path" must be a JSON pointer`);
  if ((op === "move" || op === "copy") && !isPointer(from)) {
    throw badRequest(`error decoding patch: operation ${index}: "from" must be a JSON pointer`);
  }
  const needsValue = op === "add" || op === "replace" || op === "test";
  if (needsValue && !Object.hasOwn(operation, "value")) {
    throw badRequest(`error decoding patch: operation ${index}: "value" is required`);
  }
  return operation as unknown as JsonPatchOperation;
}

const isPointer = (path: unknown): path is string =>
  typeof path === "string" && (path === "" || path.startsWith("/"));

/**
 * Resolves a pointer to its parent container and last token. The library would follow inherited properties
 * (`/constructor/…`, `/items/map/…`) and allow prototype pollution, so every step is checked here first.
 */
function requireParent(document: Json, pointer: string, operation: JsonPatchOperation): Parent {
  const tokens = pointer.split("/").slice(1).map(unescapeToken);
  const last = tokens.pop();
  if (last === undefined) return { container: document, member: undefined };
  let container: Json = document;
  for (const token of tokens) {
    const next = memberOf(container, token);
    if (next === undefined) throw cannotApply(operation, `missing path: ${pointer}`);
    container = next;
  }
  if (inheritedNames.has(last)) throw cannotApply(operation, `the member name ${last} is not supported`);
  const isArray = isJsonArray(container);
  if (!isArray && !isJsonObject(container)) throw cannotApply(operation, `missing path: ${pointer}`);
  const appends = last === "-" && operation.op !== "test";
  if (isArray && !appends && !isIndex(last)) {
    throw cannotApply(operation, `the array index ${last} is not valid`);
  }
  return { container, member: last };
}

interface Parent {
  readonly container: Json;
  readonly member: string | undefined;
}

const inheritedNames = new Set(["__proto__", "constructor", "prototype"]);
const isIndex = (token: string): boolean => /^(0|[1-9][0-9]{0,8})$/.test(token);
const unescapeToken = (token: string): string => token.replaceAll("~1", "/").replaceAll("~0", "~");

function memberOf(container: Json, token: string): Json | undefined {
  if (isJsonArray(container)) return isIndex(token) ? container[Number(token)] : undefined;
  return isJsonObject(container) && Object.hasOwn(container, token) ? container[token] : undefined;
}

function requireValue({ container, member }: Parent, operation: JsonPatchOperation): void {
  if (member === undefined || memberOf(container, member) === undefined) {
    throw cannotApply(operation, `missing path: ${operation.path}`);
  }
}

/** The library would compare arrays by their edit distance, which takes quadratic time or more. */
function requireEqual({ container, member }: Parent, operation: JsonPatchOperation): void {
  const actual = member === undefined ? container : memberOf(container, member);
  if (!deepEqual(actual, operation.value))
    throw cannotApply(operation, `Test failed: ${jsonText(actual)} != ${jsonText(operation.value)}`);
}

function shiftedItems(document: Json, parent: Parent, operation: JsonPatchOperation): number {
  const after = ({ container, member = "" }: Parent): number =>
    isJsonArray(container) && isIndex(member) ? Math.max(container.length - Number(member), 0) : 0;
  if (operation.op === "move")
    return after(parent) + after(requireParent(document, operation.from ?? "", operation));
  return operation.op === "replace" ? 0 : after(parent);
}

function requireSource(document: Json, operation: JsonPatchOperation): Json {
  const from = operation.from ?? "";
  const { container, member } = requireParent(document, from, operation);
  const source = member === undefined ? container : memberOf(container, member);
  if (source === undefined) throw cannotApply(operation, `missing path: ${from}`);
  return source;
}

function cannotApply(operation: JsonPatchOperation, why: string): StatusError {
  return unprocessable(
    `${operation.op} operation does not apply at ${JSON.stringify(operation.path)}: ${why}`,
  );
}

/** A deep copy, since the library changes its document in place. */
function copyOf(value: Json): Json {
  if (isJsonArray(value)) return value.map(copyOf);
  if (!isJsonObject(value)) return value;
  const copy: Record<string, Json> = {};
  for (const name of Object.keys(value)) setField(copy, name, copyOf(value[name] ?? null));
  return copy;
}
