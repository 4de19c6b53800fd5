/** A YAML value with aliases and merge keys resolved. Lines are counted from 1. */
export type YamlNode = YamlScalar | YamlList | YamlMap;

/** A string, number, boolean or null. */
export interface YamlScalar {
  readonly kind: "scalar";
  readonly line: number;
  /** The value as written, so that `007` and `2.10` keep their zeros. Empty for null. */
  readonly text: string;
  /** The value with its YAML type. Integers are bigints only where a number would lose digits. */
  readonly value: string | number | bigint | boolean | null;
}

/** A sequence. */
export interface YamlList {
  readonly kind: "list";
  readonly line: number;
  readonly items: readonly YamlNode[];
}

/** A mapping, with its entries in file order. */
export interface YamlMap {
  readonly kind: "map";
  readonly line: number;
  readonly entries: readonly YamlEntry[];
}

/** One key of a mapping and its value. */
export interface YamlEntry {
  readonly key: string;
  /**
   * The key for error messages. A typo such as `{secret:abc}` makes a secret part of the key, so that part is hidden.
   */
  readonly label: string;
  readonly line: number;
  readonly value: YamlNode;
}

/** Whether the value is null or was left empty. */
export function isYamlNull(node: YamlNode): boolean {
  return node.kind === "scalar" && node.value === null;
}

/** Converts a node to plain objects, arrays and scalars. Of duplicate keys the last one wins. */
export function yamlToJson(node: YamlNode): unknown {
  if (node.kind === "scalar") return node.value;
  if (node.kind === "list") return node.items.map(yamlToJson);
  return Object.fromEntries(node.entries.map(({ key, value }) => [key, yamlToJson(value)]));
}
