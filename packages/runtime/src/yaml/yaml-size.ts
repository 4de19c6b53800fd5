import { getHeapStatistics } from "node:v8";
import { Lexer } from "yaml";

/** The parser's peak memory per token. Measured: 540 for a long list, 580 for a mapping, and up to 1,200 for errors. */
const tokenBytes = 768;
/** A line costs less than a token, even inside a scalar. */
const linesPerToken = 4;
const charactersPerToken = 128;
/** White space, comments and the lexer's control tokens, for which the parser builds no node. */
// oxlint-disable-next-line no-control-regex -- the lexer's own marks
const withoutNode = /^[\s#\u0002\u0018\u001f]/;

/** The number of tokens that can be parsed in half of the memory that this process may use. */
export function tokensThatFit(): number {
  const bytes = Math.min(getHeapStatistics().heap_size_limit, process.constrainedMemory() || Infinity);
  return Math.floor(bytes / 2 / tokenBytes);
}

/**
 * The line at which the text exceeds `limit` tokens. A token is a key, a value or a punctuation mark. This must run before
 * parsing, which takes hundreds of times the memory of the text.
 */
export function findYamlLargerThan(text: string, limit: number): number | undefined {
  let line = 1;
  let tokens = 0;
  for (const token of new Lexer().lex(text)) {
    const lineBreaks = count(token, "\n");
    tokens += lineBreaks / linesPerToken + token.length / charactersPerToken;
    if (!withoutNode.test(token)) tokens++;
    // Each invalid escape becomes an error with a stack trace.
    if (token.startsWith('"')) tokens += count(token, "\\") - count(token, '\\"') - count(token, "\\n");
    if (tokens > limit) return line;
    line += lineBreaks;
  }
  return undefined;
}

function count(text: string, part: string): number {
  let found = 0;
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + 1)) found++;
  return found;
}
