import { badRequest } from "./status-errors.ts";

/** One term of a field selector. `field` is a selectable field, such as `metadata.name` or `spec.nodeName`. */
export interface FieldRequirement {
  readonly field: string;
  readonly operator: "=" | "!=";
  readonly value: string;
}

/** A parsed field selector. A selector without requirements matches everything. */
export interface FieldSelector {
  readonly requirements: readonly FieldRequirement[];
}

/**
 * Parses a field selector such as `metadata.name=a,status.phase!=Running`. In values, `\`, `,` and `=` must be escaped
 * with a backslash. Field names are not validated, because they depend on the resource.
 *
 * @throws StatusError 400 BadRequest if the syntax is invalid.
 */
export function parseFieldSelector(text: string): FieldSelector {
  const requirements: FieldRequirement[] = [];
  for (const term of splitTerms(text)) {
    if (term === "") continue;
    const parts = /^(?<field>[^=!]*(?:![^=!]*)*?)(?<operator>!=|==|=)(?<value>.*)$/su.exec(term)?.groups;
    if (parts === undefined) throw badRequest(`invalid selector: '${text}'; can't understand '${term}'`);
    const { field = "", operator, value = "" } = parts;
    requirements.push({ field, operator: operator === "!=" ? "!=" : "=", value: unescapeValue(value) });
  }
  return { requirements };
}

/** Formats a selector in the syntax that `parseFieldSelector` accepts. */
export function formatFieldSelector(selector: FieldSelector): string {
  return selector.requirements
    .map(({ field, operator, value }) => `${field}${operator}${value.replace(/[\\,=]/g, "\\$&")}`)
    .join(",");
}

/** True if all requirements match. `valueOf` returns a field's value; an absent field counts as the empty string. */
export function matchesFields(
  selector: FieldSelector,
  valueOf: (field: string) => string | undefined,
): boolean {
  return selector.requirements.every(
    ({ field, operator, value }) => ((valueOf(field) ?? "") === value) === (operator === "="),
  );
}

/** Splits at unescaped commas. */
function splitTerms(text: string): string[] {
  const terms: string[] = [];
  let start = 0;
  for (let at = 0; at < text.length; at++) {
    if (text[at] === "\\") at++;
    else if (text[at] === ",") {
      terms.push(text.slice(start, at));
      start = at + 1;
    }
  }
  return [...terms, text.slice(start)];
}

function unescapeValue(escaped: string): string {
  let value = "";
  for (let at = 0; at < escaped.length; at++) {
    let char = escaped[at] ?? "";
    if (char === "\\") {
      char = escaped[++at] ?? "";
      if (char !== "\\" && char !== "," && char !== "=") {
        throw badRequest(`invalid field selector: invalid escape sequence: \\${char}`);
      }
    } else if (char === "=") {
      throw badRequest(`invalid field selector: unescaped character in value: ${char}`);
    }
    value += char;
  }
  return value;
}
