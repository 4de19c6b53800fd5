import { Lexer } from "yaml";

/** Well below the depth at which the parser overflows the stack. */
export const depthMax = 250;

const blank = /^[ \t\r\n]*$/;
/** Control tokens that the lexer emits before a scalar, a document and a flow error. */
const scalarMark = "\u001f";
const otherMarks: ReadonlySet<string> = new Set(["\u0002", "\u0018", "\ufeff"]);

/**
 * The first line at which collections may be nested deeper than `limit`; the estimate can be up to twice the real depth.
 * This must run before parsing: the parser recurses, and V8 aborts the whole process if the stack overflows while it
 * compiles a regular expression.
 */
export function findYamlDeeperThan(text: string, limit: number): number | undefined {
  let line = 1;
  /** Columns at which block collections may be open, from left to right. */
  const columns: number[] = [];
  let column = 0;
  let isLineStart = true;
  let flow = 0;
  /** Block indicators inside flow collections. They are errors, but the parser still nests them. */
  let strays = 0;
  let isScalar = false;
  for (const token of new Lexer().lex(text)) {
    if (token === scalarMark) {
      isScalar = true;
      continue;
    }
    if (otherMarks.has(token)) continue;
    if (!isScalar && (token === "[" || token === "{")) flow++;
    else if (!isScalar && (token === "]" || token === "}")) flow = Math.max(0, flow - 1);
    else if (flow > 0 && !isScalar && (token === "-" || token === "?")) strays++;
    if (flow === 0) strays = 0;

    if (flow === 0 && !blank.test(token)) {
      if (isLineStart) while ((columns.at(-1) ?? -1) > column) columns.pop();
      if ((columns.at(-1) ?? -1) < column) columns.push(column);
      isLineStart = false;
    }
    // A sequence may start in the same column as its parent mapping, so each column counts as two levels.
    if (2 * columns.length + flow + strays > limit) return line;

    const lineEnd = token.lastIndexOf("\n");
    if (lineEnd < 0) {
      column += token.length;
    } else {
      column = token.length - lineEnd - 1;
      line += token.split("\n").length - 1;
      isLineStart = true;
    }
    isScalar = false;
  }
  return undefined;
}
