import { Document, isMap, LineCounter, parseAllDocuments } from "yaml";
import { decodeText, TextEncodingError } from "../text-encoding.ts";
import { NodeResolver } from "./node-resolver.ts";
import { depthMax, findYamlDeeperThan } from "./yaml-depth.ts";
import { nonBreakingSpaceError, syntaxError, YamlError } from "./yaml-error.ts";
import { isYamlNull, yamlToJson, type YamlNode } from "./yaml-node.ts";
import { findYamlLargerThan, tokensThatFit, YamlUsage } from "./yaml-size.ts";
import { linearTimeTags } from "./yaml-tags.ts";

/** Options of {@link readYaml}. */
export interface ReadYamlOptions {
  /** Return duplicate keys as separate entries instead of throwing, for callers with their own rule. */
  readonly keepDuplicateKeys?: boolean;
  /** A limit on keys, values and punctuation marks, which also limits how far aliases expand. The limit that the process's memory sets always applies. */
  readonly tokensMax?: number;
}

interface ParsedDocument {
  readonly document: Document;
  readonly root: YamlNode;
}

/**
 * Reads a YAML or JSON file with one document. Empty documents are ignored, and an empty file is null.
 *
 * @throws YamlError
 */
export function readYaml(input: string | Uint8Array, options: ReadYamlOptions = {}): YamlNode {
  return parseSingle(input, options)?.root ?? { kind: "scalar", line: 1, text: "", value: null };
}

/**
 * Reads the documents of a YAML file, without the empty ones.
 *
 * @param usage shared by all files whose content the caller keeps
 * @throws YamlError
 */
export function readYamlDocuments(input: string | Uint8Array, usage?: YamlUsage): readonly YamlNode[] {
  return parse(input, {}, usage).map(({ root }) => root);
}

/**
 * Sets keys of the mapping at `path` and returns the new text. Comments are kept unless the path leads through an alias.
 *
 * @throws YamlError
 */
export function updateYaml(
  input: string | Uint8Array,
  path: readonly (string | number)[],
  values: Readonly<Record<string, unknown>>,
): string {
  const parsed = parseSingle(input, {});
  const document =
    parsed !== undefined && isMap(parsed.document.getIn(path))
      ? parsed.document
      : new Document(parsed && yamlToJson(parsed.root));
  for (const [key, value] of Object.entries(values)) document.setIn([...path, key], value);
  return document.toString();
}

function parseSingle(input: string | Uint8Array, options: ReadYamlOptions): ParsedDocument | undefined {
  const [first, second] = parse(input, options);
  if (second === undefined) return first;
  throw new YamlError(second.root.line, "a second YAML document starts here; remove the --- before it");
}

function parse(
  input: string | Uint8Array,
  options: ReadYamlOptions,
  usage = new YamlUsage(),
): readonly ParsedDocument[] {
  const { text, encodingError } = decode(typeof input === "string" ? new TextEncoder().encode(input) : input);
  checkSize(text, options.tokensMax ?? Infinity, usage);
  const tooDeep = findYamlDeeperThan(text, depthMax);
  if (tooDeep !== undefined)
    throw new YamlError(tooDeep, `collections are nested deeper than ${depthMax} levels`);
  const lines = new LineCounter();
  const lineAt = (offset: number): number => Math.max(1, lines.linePos(offset).line);
  const documents = parseAllDocuments(text, {
    lineCounter: lines,
    prettyErrors: false,
    intAsBigInt: true,
    // The parser's own check takes quadratic time.
    uniqueKeys: false,
    resolveKnownTags: false,
    customTags: linearTimeTags,
  });
  const [error] = "empty" in documents ? documents.errors : documents.flatMap(({ errors }) => errors);
  if (error !== undefined) {
    const line = lineAt(error.pos[0]);
    const hasNonBreakingSpace = text
      .slice(lines.lineStarts[line - 1], lines.lineStarts[line])
      .includes("\u00a0");
    throw hasNonBreakingSpace ? nonBreakingSpaceError(line) : syntaxError(line, error.code);
  }
  const resolver = new NodeResolver({ ...options, lineAt, encodingError, usage });
  const parsed = documents.map((document) => ({ document, root: resolver.resolveDocument(document) }));
  resolver.commitUsage();
  return parsed.filter(({ root }) => !isYamlNull(root));
}

function checkSize(text: string, tokensMax: number, usage: YamlUsage): void {
  const limit = Math.min(tokensMax, tokensThatFit());
  const lineOverRest = findYamlLargerThan(text, Math.min(limit, tokensThatFit(usage.heldBytes)));
  if (lineOverRest === undefined) return;
  const line = usage.heldBytes === 0 ? lineOverRest : findYamlLargerThan(text, limit);
  if (line === undefined) {
    usage.isOverLimit = true;
    throw new YamlError(
      lineOverRest,
      `this and the earlier files, which take ${Math.round(usage.heldBytes / 2 ** 20)} MiB, need more than half of the memory limit; read fewer files at once, or raise the memory limit`,
    );
  }
  const remedy =
    limit === tokensMax ? "make it smaller, or use JSON" : "make it smaller, or raise the memory limit";
  throw new YamlError(
    line,
    `the YAML exceeds the limit of ${limit} keys, values and punctuation marks; ${remedy}`,
  );
}

/** Invalid UTF-8 is harmless in a comment, so its error is only raised for a key or value that contains it. */
function decode(bytes: Uint8Array): { readonly text: string; readonly encodingError?: TextEncodingError } {
  try {
    return { text: decodeText(bytes) };
  } catch (error) {
    if (!(error instanceof TextEncodingError)) throw error;
    const text = decodeText(bytes, { lossy: true });
    if (text.includes("\0")) throw new YamlError(error.line, error.reason);
    return { text, encodingError: error };
  }
}
