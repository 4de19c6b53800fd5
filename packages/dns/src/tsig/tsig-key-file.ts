import { decodeText, parseChoice } from "@meridian/runtime";
import { DnsError } from "../dns-error.ts";
import { parseTsigKey, type TsigKey } from "./tsig-key.ts";

interface Token {
  readonly text: string;
  readonly line: number;
}

/**
 * Parses a key file in BIND's format, as written by `tsig-keygen`:
 * `key "x" { algorithm hmac-sha256; secret "…"; };`. It may have any number of keys and `#`, `//` or `/* *\/` comments.
 *
 * @param content the text, or the bytes of the file
 * @param onWarning called for a key that sets a field twice; the last value is used
 * @throws DnsError `BadKey`. The error has the line number and never contains the secret.
 */
export function parseTsigKeyFile(
  content: string | Uint8Array,
  onWarning?: (message: string) => void,
): readonly TsigKey[] {
  const tokens = tokenize(typeof content === "string" ? content : decodeText(content, { lossy: true }));
  const keys: TsigKey[] = [];
  let ahead = tokens.next().value;
  let line = 1;
  const next = (): string => {
    const token = ahead;
    ahead = tokens.next().value;
    line = token?.line ?? line;
    return token?.text ?? "";
  };
  // The token that was found instead is not quoted: it may be the secret.
  const expect = (...words: readonly string[]): string => {
    const word = parseChoice(next(), words);
    if (word !== undefined) return word;
    throw syntaxError(line, `expected ${words.map((each) => `"${each}"`).join(" or ")}`);
  };
  while (ahead !== undefined) {
    expect("key");
    const keyLine = line;
    const name = next();
    expect("{");
    const fields = new Map<string, string>();
    while (ahead?.text !== "}") {
      const field = expect("algorithm", "secret");
      if (fields.has(field)) onWarning?.(`line ${line}: duplicate ${field}; the last one is used`);
      fields.set(field, next());
      expect(";");
    }
    expect("}");
    expect(";");
    const algorithm = fields.get("algorithm");
    const secret = fields.get("secret");
    if (algorithm === undefined || secret === undefined)
      throw syntaxError(keyLine, `the key has no ${algorithm === undefined ? "algorithm" : "secret"}`);
    try {
      keys.push(parseTsigKey({ name, algorithm, secret }));
    } catch (error) {
      throw error instanceof DnsError ? new DnsError("BadKey", `line ${keyLine}: ${error.message}`) : error;
    }
  }
  return keys;
}

/**
 * Yields punctuation, quoted strings without their quotes, and bare words. Comments are dropped. It is lazy, so that a
 * large file is never in memory as tokens.
 */
function* tokenize(text: string): Generator<Token, undefined> {
  // Found once, because a search from every unclosed comment would take quadratic time.
  const lastCommentEnd = text.lastIndexOf("*/");
  const delimiter = /"([^"\n]*)"|([{};])|(?:#|\/\/)[^\n]*|\/\*|\s+|"|$/g;
  for (let at = 0, line = 1; at < text.length;) {
    const { 0: found, 1: quoted, 2: punctuation, index } = delimiter.exec(text)!;
    if (found === "/*") {
      // An unclosed comment is part of a bare word.
      if (delimiter.lastIndex > lastCommentEnd) continue;
      delimiter.lastIndex = text.indexOf("*/", delimiter.lastIndex) + 2;
    }
    if (index > at) yield { text: text.slice(at, index), line };
    const token = quoted ?? punctuation;
    if (token !== undefined) yield { text: token, line };
    for (at = index; at < delimiter.lastIndex; at++) if (text[at] === "\n") line++;
  }
}

function syntaxError(line: number, problem: string): DnsError {
  return new DnsError(
    "BadKey",
    `line ${line}: ${problem}; write keys as: key "name" { algorithm hmac-sha256; secret "base64"; };`,
  );
}
