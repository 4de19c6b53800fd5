const headersMax = 16;
const lengthMax = 4096;
/** A token and a value of visible ASCII characters (RFC 9110 §5), so that neither can end the line. */
const headerLine = /^([\w!#$%&'*+.^`|~-]+):([\t\x20-\x7e]*)$/;
/** These would change where the request goes, where it ends, or how the response is read. */
const reserved =
  /^(host|connection|keep-alive|upgrade|expect|te|trailer|transfer-encoding|content-length|accept-encoding|http2-settings|proxy-.*)$/i;

/** Completes the sentence "it must be ...". */
export const headersRule: string = `up to ${headersMax} lines of the form "Name: value" in ASCII, with different names, ${lengthMax} characters in all, and without Host or a header that controls the connection or the encoding`;

export function parseHeaders(text: string): readonly (readonly [name: string, value: string])[] | undefined {
  if (text.length > lengthMax) return undefined;
  const headers = new Map<string, readonly [string, string]>();
  for (const line of text
    .split("\n")
    .map((each) => each.trim())
    .filter(Boolean)) {
    const [, name, value = ""] = headerLine.exec(line) ?? [];
    if (name === undefined || reserved.test(name) || headers.has(name.toLowerCase())) return undefined;
    headers.set(name.toLowerCase(), [name, value.trim()]);
  }
  return headers.size > headersMax ? undefined : [...headers.values()];
}
