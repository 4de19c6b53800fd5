import type { ErrorCode } from "yaml";

/** YAML that cannot be read. The message has the line and the cause, and never quotes a value. */
export class YamlError extends Error {
  override readonly name = "YamlError";
  /** Counted from 1. */
  readonly line: number;
  /** The message without the line number. */
  readonly reason: string;

  constructor(line: number, reason: string) {
    super(`line ${line}: ${reason}`);
    this.line = line;
    this.reason = reason;
  }
}

const misplacedColon = 'unexpected ": "; check the indentation, or put the value in quotes';

const syntaxReasons: Partial<Record<ErrorCode, string>> = {
  BAD_DIRECTIVE: "invalid % directive",
  BAD_DQ_ESCAPE: "invalid backslash escape in double quotes; use single quotes",
  BAD_INDENT: "wrong indentation, or a missing closing bracket",
  BAD_SCALAR_START: "the value starts with a reserved character; put it in quotes",
  BLOCK_AS_IMPLICIT_KEY: misplacedColon,
  BLOCK_IN_FLOW: "a missing comma or closing bracket",
  MISSING_CHAR: 'a missing closing quote, bracket, comma, "- " or ": "',
  MULTILINE_IMPLICIT_KEY: 'wrong indentation, or a missing ": " after a key',
  TAB_AS_INDENT: "a tab is used as indentation; use spaces",
};

/** Describes a syntax error by its code. The parser's own messages quote the input, which may be a secret. */
export function syntaxError(line: number, code: ErrorCode): YamlError {
  const reason =
    syntaxReasons[code] ?? "unexpected character; check the indentation, or put the value in quotes";
  return new YamlError(line, `invalid YAML: ${reason}`);
}

/** Text copied from a web page often has U+00A0, which looks like a space but is not YAML whitespace. */
export function nonBreakingSpaceError(line: number): YamlError {
  return new YamlError(line, "this line has a non-breaking space (U+00A0); replace it with a plain space");
}
