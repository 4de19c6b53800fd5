/**
 * Escapes a property name as a CEL identifier: `a.b` becomes `a__dot__b`, `a-b` becomes `a__dash__b`, and the reserved
 * word `in` becomes `__in__`. Returns `undefined` if the name cannot be escaped, in which case rules cannot access the
 * field.
 */
export function escapedFieldName(name: string): string | undefined {
  if (reservedWords.has(name)) return `__${name}__`;
  const escaped = name.replace(/__|\.|-|\//g, (part) => escapes[part] ?? part);
  return /^[A-Za-z_][A-Za-z0-9_]*$/.test(escaped) ? escaped : undefined;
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
