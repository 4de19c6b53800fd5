import type { Revision } from "../storage/storage.ts";

export function resourceVersionOf(revision: Revision): string {
  return String(revision);
}

/** Parses a client's `resourceVersion`, or returns `undefined` if it is invalid. `"0"`, which means "any", is valid. */
export function parseResourceVersion(text: string): Revision | undefined {
  if (!/^(0|[1-9]\d{0,15})$/.test(text)) return undefined;
  const value = Number(text);
  return Number.isSafeInteger(value) ? (value as Revision) : undefined;
}
