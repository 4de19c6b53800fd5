import type { HttpHeaders } from "@meridian/runtime";

/**
 * Parses the API server's `Warning` headers, such as for a deprecated version or an unknown field. Codes other than 299
 * come from proxies and are ignored (RFC 9111 §5.5, RFC 7234 §5.5.7).
 */
export function warningsOf(headers: HttpHeaders): readonly string[] {
  const value = headers["warning"];
  if (value === undefined) return [];
  return Array.from(value.matchAll(/(?:^|,)\s*299\s+\S+\s+"((?:[^"\\]|\\.)*)"/g), ([, text = ""]) =>
    text.replace(/\\(.)/g, "$1"),
  );
}
