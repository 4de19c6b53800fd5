/**
 * Returns the CEL identifiers of a property: `a__dot__b` for `a.b`, and `a__dash__b` for `a-b`. The reserved word
 * `namespace` is both itself and `__namespace__`. There are none if the name cannot be escaped, in which case rules
 * cannot access the field.
 */
export function fieldIdentifiers(name: string): string[] {
  if (reservedWords.has(name)) return [`__${name}__`, name];
  // The library reads `constructor` to determine a message's type.
  if (name === "constructor") return [];
  const escaped = name.replace(/__|\.|-|\//g, (part) => escapes[part] ?? part);
  return /^[A-Za-z_][A-Za-z0-9_]*$/.test(escaped) ? [escaped] : [];
}

const escapes: Readonly<Record<string, string>> = {
  __: "__underscores__",
  ".": "__dot__",
  "-": "__dash__",
  "/": "__slash__",
};

const reservedWords = new Set([
  "true",
  "false",
  "null",
  "in",
  "as",
  "break",
  "const",
  "continue",
  "else",
  "for",
  "function",
  "if",
  "import",
  "let",
  "loop",
  "package",
  "namespace",
  "return",
  "var",
  "void",
  "while",
]);
