import { printable } from "@meridian/gslb/internal";

/** Parses a message of the server, and escapes its text as the command line does, so that no object can reorder a line. */
export function parsePrintable(json: string): unknown {
  return JSON.parse(json, (_key, value: unknown) => (typeof value === "string" ? printable(value) : value));
}
