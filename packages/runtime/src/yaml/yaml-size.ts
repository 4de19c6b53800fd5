import { getHeapStatistics } from "node:v8";
import { Lexer } from "yaml";

/** The parser's peak memory per token. Measured: 540 for a long list, 580 for a mapping, and up to 1,200 for errors. */
const tokenBytes = 768;
/** Node's heap limit in any container of up to 512 MiB. */
const defaultHeapBytesMin = 256 * 2 ** 20;
/** A line costs less than a token, even inside a scalar. */
const linesPerToken = 4;
export const charactersPerToken = 128;
/** The parser builds a double-quoted string character by character, at about 50 bytes each. */
const quotedCharactersPerToken = 16;
const commentTokens = 0.5;
/** Each document has its own schema. */
const documentTokens = 8;
/** White space and the lexer's control tokens, for which the parser builds no node. */
// oxlint-disable-next-line no-control-regex -- the lexer's own marks
const withoutNode = /^[\s\u0002\u0018\u001f]/;

/** What the files of one command have used so far. Files that are read with the same instance share the size limits. */
export class YamlUsage {
  /** What aliases and merge keys expanded to. */
  expansionBytes = 0;
  /** An estimate of the memory that the values take as JSON. */
  heldBytes = 0;
  /** Whether a file was refused because of the earlier ones. */
  isOverLimit = false;
}

/** The number of tokens that can be parsed in half of the memory that this process may use, less `heldBytes`. */
export function tokensThatFit(heldBytes = 0): number {
  const limitBytes = process.constrainedMemory() || Infinity;
  const heapBytes = getHeapStatistics().heap_size_limit;
  // A heap that was reduced to fit a small container holds as much as a larger one did there.
  const isFitted = heapBytes >= limitBytes / 2;
  const bytes = Math.min(limitBytes, isFitted ? Math.max(heapBytes, defaultHeapBytesMin) : heapBytes);
  return Math.floor((bytes / 2 - heldBytes) / tokenBytes);
}

/**
 * The line at which the text exceeds `limit` tokens. A token is a key, a value or a punctuation mark. This must run before
 * parsing, which takes hundreds of times the memory of the text.
 */
export function findYamlLargerThan(text: string, limit: number): number | undefined {
  let line = 1;
  let tokens = 0;
  let tagDirectiveTokens = 0;
  for (const token of new Lexer().lex(text)) {
    const lineBreaks = count(token, "\n");
    tokens += lineBreaks / linesPerToken + token.length / charactersPerToken;
    tokens += nodeTokens(token);
    // The parser copies %TAG directives into each document and each tag.
    if (token.startsWith("%TAG")) tagDirectiveTokens += token.length / charactersPerToken;
    else if (isDocumentMarker(token) || token.startsWith("!")) tokens += tagDirectiveTokens;
    if (tokens > limit) return line;
    line += lineBreaks;
  }
  return undefined;
}

function nodeTokens(token: string): number {
  if (token.startsWith("#")) return commentTokens;
  if (withoutNode.test(token)) return 0;
  if (isDocumentMarker(token)) return documentTokens;
  if (!token.startsWith('"')) return 1;
  // Each invalid escape becomes an error with a stack trace.
  const escapes = count(token, "\\") - count(token, '\\"') - count(token, "\\n");
  return Math.max(1, token.length / quotedCharactersPerToken) + escapes;
}

function isDocumentMarker(token: string): boolean {
  return token === "---" || token === "...";
}

function count(text: string, part: string): number {
  let found = 0;
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + 1)) found++;
  return found;
}
