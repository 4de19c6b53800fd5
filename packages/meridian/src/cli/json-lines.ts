/** Indented JSON, line by line. `printable` changes no value in it, because its escapes are JSON's. */
export function jsonLines(value: unknown): readonly string[] {
  return JSON.stringify(value, undefined, 2).split("\n");
}
