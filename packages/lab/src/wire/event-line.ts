import { tryParseJson } from "@meridian/runtime/internal";

/** An object event in a watch stream. */
export interface EventLine {
  readonly change: "created" | "changed" | "deleted";
  readonly name: string;
  readonly resourceVersion: string;
}

/** Parses one line of a watch stream. Returns `undefined` for bookmarks, errors and malformed lines. */
export function parseEventLine(line: Uint8Array): EventLine | undefined {
  const event = tryParseJson(decoder.decode(line));
  if (typeof event !== "object" || event === null) return undefined;
  const { type, object } = event as { readonly type?: unknown; readonly object?: unknown };
  const change = typeof type === "string" ? changes.get(type) : undefined;
  const { metadata } = (object ?? {}) as { readonly metadata?: Readonly<Record<string, unknown>> };
  const { name, resourceVersion } = metadata ?? {};
  if (change === undefined || typeof name !== "string" || typeof resourceVersion !== "string")
    return undefined;
  return { change, name, resourceVersion };
}

const decoder = new TextDecoder();
const changes: ReadonlyMap<string, EventLine["change"]> = new Map([
  ["ADDED", "created"],
  ["MODIFIED", "changed"],
  ["DELETED", "deleted"],
]);
