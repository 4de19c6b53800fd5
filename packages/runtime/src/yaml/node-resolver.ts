import { isAlias, isMap, isNode, isPair, isScalar, isSeq, type Document, type Pair, type Scalar } from "yaml";
import { depthMax } from "./yaml-depth.ts";
import { nonBreakingSpaceError, YamlError } from "./yaml-error.ts";
import type { YamlEntry, YamlNode, YamlScalar } from "./yaml-node.ts";
import { charactersPerToken, type YamlUsage } from "./yaml-size.ts";

/** How much the aliases and merge keys of one file, or of those that share a `YamlUsage`, may expand to. Each value counts as its text plus `nodeBytes`. */
const expansionMiBMax = 16;
const nodeBytes = 16;
/** The memory of an empty object, with room for the garbage collector. No value takes more for its text. */
const heldNodeBytes = 96;

interface ResolverOptions {
  readonly lineAt: (offset: number) => number;
  /** Set if invalid bytes were replaced with U+FFFD. */
  readonly encodingError: { readonly reason: string } | undefined;
  readonly keepDuplicateKeys?: boolean;
  readonly tokensMax?: number;
  readonly usage: YamlUsage;
}

/** A node with the size and depth that it has once its aliases are expanded. */
interface Resolved {
  readonly node: YamlNode;
  readonly bytes: number;
  readonly depth: number;
}

/** Turns the parser's tree into `YamlNode`s in one pass. An alias shares the nodes of its anchor. */
export class NodeResolver {
  readonly #options: ResolverOptions;
  readonly #anchors = new Map<string, Resolved>();
  #expansionBytes = 0;
  #heldBytes = 0;

  constructor(options: ResolverOptions) {
    this.#options = options;
  }

  /** @throws YamlError */
  resolveDocument({ contents }: Document): YamlNode {
    this.#anchors.clear();
    return this.#resolve(contents, 1).node;
  }

  /** Adds the resolved documents to the usage. A refused file is not counted, so that it does not affect the others. */
  commitUsage(): void {
    const { usage } = this.#options;
    usage.expansionBytes += this.#expansionBytes;
    usage.heldBytes += this.#heldBytes + (this.#expansionBytes / nodeBytes) * heldNodeBytes;
  }

  #resolve(source: unknown, parentLine: number): Resolved {
    const line = isNode(source) && source.range ? this.#options.lineAt(source.range[0]) : parentLine;
    if (isAlias(source)) return this.#alias(source.source, line);
    const anchor = isNode(source) ? source.anchor : undefined;
    // An anchor is undefined inside its own value, which rules out cycles.
    if (anchor !== undefined) this.#anchors.delete(anchor);
    const resolved = this.#value(source, line);
    this.#heldBytes += resolved.node.kind === "scalar" ? 2 * resolved.bytes : heldNodeBytes;
    if (resolved.depth > depthMax)
      throw new YamlError(line, `collections are nested deeper than ${depthMax} levels`);
    if (anchor !== undefined) this.#anchors.set(anchor, resolved);
    return resolved;
  }

  #value(source: unknown, line: number): Resolved {
    if (isMap(source)) return this.#map(source.items, line);
    if (isPair(source)) return this.#map([source], line);
    if (isSeq(source)) {
      const items = source.items.map((item) => this.#resolve(item, line));
      return collection({ kind: "list", line, items: items.map(({ node }) => node) }, items);
    }
    const node = this.#scalar(isScalar(source) ? source : undefined, line);
    return { node, bytes: nodeBytes + node.text.length, depth: 0 };
  }

  #alias(name: string, line: number): Resolved {
    const target = this.#anchors.get(name);
    if (target === undefined)
      throw new YamlError(line, "an alias has no anchor before it; put a value that starts with * in quotes");
    this.#expand("aliases", target.bytes, line);
    return { ...target, node: { ...target.node, line } };
  }

  #expand(cause: string, bytes: number, line: number): void {
    this.#expansionBytes += bytes;
    const { usage, tokensMax = Infinity } = this.#options;
    const limitMiB = Math.min(expansionMiBMax, Math.ceil((tokensMax * charactersPerToken) / 2 ** 20));
    if (usage.expansionBytes + this.#expansionBytes <= limitMiB * 2 ** 20) return;
    const problem = `${cause} expand to more than ${limitMiB} MiB`;
    if (this.#expansionBytes > limitMiB * 2 ** 20) throw new YamlError(line, problem);
    usage.isOverLimit = true;
    throw new YamlError(
      line,
      `${problem} in this and the earlier files; use fewer, or read fewer files at once`,
    );
  }

  #scalar(source: Scalar | undefined, line: number): YamlScalar {
    const value = source?.value ?? null;
    const text = value === null ? "" : (source?.source ?? "");
    const { encodingError } = this.#options;
    if (encodingError !== undefined && text.includes("\ufffd"))
      throw new YamlError(line, encodingError.reason);
    if (text === "" && source?.tag?.startsWith("!") === true)
      throw new YamlError(line, "a tag has no value; put a value that starts with ! in quotes");
    if (typeof value === "bigint")
      return {
        kind: "scalar",
        line,
        text,
        value: Number.isSafeInteger(Number(value)) ? Number(value) : value,
      };
    const isJson = value === null || typeof value === "number" || typeof value === "boolean";
    return { kind: "scalar", line, text, value: isJson ? value : text };
  }

  #map(pairs: readonly Pair[], line: number): Resolved {
    const parts: Resolved[] = [];
    const entries: YamlEntry[] = [];
    const merges: YamlNode[] = [];
    const keys = new Set<string>();
    for (const pair of pairs) {
      const key = this.#resolve(pair.key, line);
      const value = this.#resolve(pair.value, key.node.line);
      parts.push(key, value);
      if (isScalar(pair.key) && pair.key.type === "PLAIN" && pair.key.source === "<<") {
        merges.push(value.node);
        continue;
      }
      const entry = entryOf(key.node, value.node, pair.value !== null);
      if (keys.has(entry.key) && this.#options.keepDuplicateKeys !== true)
        throw new YamlError(entry.line, `duplicate key ${entry.label}; keep one`);
      keys.add(entry.key);
      entries.push(entry);
    }
    // Own keys win over merged ones, and earlier merges over later ones (https://yaml.org/type/merge.html).
    for (const merged of merges.flatMap((node) => (node.kind === "list" ? node.items : [node]))) {
      if (merged.kind !== "map") throw new YamlError(merged.line, "the value of << must be a mapping");
      this.#expand("merge keys", nodeBytes * merged.entries.length, line);
      const added = merged.entries.filter(({ key }) => !keys.has(key));
      for (const entry of added) {
        keys.add(entry.key);
        entries.push(entry);
      }
    }
    return collection({ kind: "map", line, entries }, parts);
  }
}

function entryOf(key: YamlNode, value: YamlNode, hasColon: boolean): YamlEntry {
  if (key.kind !== "scalar")
    throw new YamlError(key.line, "a key is a list or a mapping, as in an unrendered {{ template }}");
  if (key.text.startsWith("\u00a0")) throw nonBreakingSpaceError(key.line);
  const label = hasColon
    ? key.text.replace(/([:=\s]).+/s, "$1[hidden]")
    : `${/^[a-z]+:/i.exec(key.text)?.[0] ?? ""}[hidden]`;
  return { key: key.text, label, line: key.line, value };
}

function collection(node: YamlNode, parts: readonly Resolved[]): Resolved {
  return {
    node,
    bytes: parts.reduce((sum, { bytes }) => sum + bytes, nodeBytes),
    depth: 1 + parts.reduce((max, { depth }) => Math.max(max, depth), 0),
  };
}
