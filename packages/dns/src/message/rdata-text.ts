import { DnsError } from "../dns-error.ts";
import { readEscape } from "../name/name.ts";
import { octetsKey, type OctetReader } from "./octets.ts";

/** Up to this length, a loop is faster than a call of the encoder. */
const shortTextLength = 64;
const encoder = new TextEncoder();
const decoder = new TextDecoder();
const ascii = { space: 0x20, quote: 0x22, backslash: 0x5c, tilde: 0x7e };
/** Reused by `plainStringsToText`. An empty string takes one octet and three characters. */
const textBuffer = new Uint8Array(3 * 65_535);

/** A token of presentation format, with its quotes removed and its escapes not yet decoded. */
export interface TextToken {
  readonly text: string;
  readonly quoted: boolean;
}

/** Splits one record's RDATA in presentation format into tokens. @throws DnsError `BadRecord` */
export function tokenizeRdata(text: string): TextToken[] {
  const tokens: TextToken[] = [];
  for (let at = 0; at < text.length;) {
    const character = text[at]!;
    if (character === " " || character === "\t" || character === "\n" || character === "\r") {
      at++;
      continue;
    }
    const quoted = character === '"';
    const start = quoted ? at + 1 : at;
    at = start;
    while (at < text.length && (quoted ? text[at] !== '"' : !/[ \t\r\n"]/.test(text[at]!)))
      at += text[at] === "\\" ? 2 : 1;
    if (quoted && at >= text.length) {
      throw new DnsError(
        "BadRecord",
        `unterminated quoted string in ${JSON.stringify(text.slice(0, 80))}; add the closing "`,
      );
    }
    tokens.push({ text: text.slice(start, at), quoted });
    if (quoted) at++;
  }
  return tokens;
}

export function joinTokens(tokens: readonly TextToken[]): string {
  return tokens.map((token) => token.text).join("");
}

/** Decodes the escapes of a token. Non-ASCII characters are encoded as UTF-8. */
export function octetsFromText(text: string): Uint8Array {
  // A list of numbers takes about 25 bytes of garbage per character, which matters for large TXT records.
  if (text.length > shortTextLength && !text.includes("\\")) return encoder.encode(text);
  const octets: number[] = [];
  for (let at = 0; at < text.length;) {
    if (text[at] === "\\") {
      const { octet, length } = readEscape(text, at);
      octets.push(octet);
      at += length;
    } else if (text.charCodeAt(at) < 0x80) octets.push(text.charCodeAt(at++));
    else {
      const escapeAt = text.indexOf("\\", at);
      const end = escapeAt < 0 ? text.length : escapeAt;
      for (const octet of encoder.encode(text.slice(at, end))) octets.push(octet);
      at = end;
    }
  }
  return new Uint8Array(octets);
}

/** Formats a quoted character string. Anything but printable ASCII is escaped as `\DDD`. */
export function octetsToQuotedText(octets: Uint8Array): string {
  return `"${octetsToText(octets)}"`;
}

export function octetsToText(octets: Uint8Array): string {
  return octetsKey(octets).replace(/[^ -~]|["\\]/g, (character) =>
    character === '"' || character === "\\"
      ? `\\${character}`
      : `\\${String(character.charCodeAt(0)).padStart(3, "0")}`,
  );
}

/** Formats the character strings that fill the rest of the RDATA. There must be at least one. */
export function quotedStringsToText(reader: OctetReader): string {
  const start = reader.at;
  const plain = plainStringsToText(reader);
  if (plain !== undefined) return plain;
  reader.at = start;
  const strings: string[] = [];
  do strings.push(octetsToQuotedText(reader.take(reader.uint8())));
  while (reader.remaining > 0);
  return strings.join(" ");
}

/** The fast path, which builds one string for the whole record. `undefined` if the text needs an escape or is too long. */
function plainStringsToText(reader: OctetReader): string | undefined {
  let length = 0;
  do {
    const octets = reader.take(reader.uint8());
    textBuffer[length++] = ascii.quote;
    for (let at = 0; at < octets.length; at++) {
      const octet = octets[at]!;
      if (octet < ascii.space || octet > ascii.tilde || octet === ascii.quote || octet === ascii.backslash)
        return undefined;
      textBuffer[length++] = octet;
    }
    textBuffer[length++] = ascii.quote;
    textBuffer[length++] = ascii.space;
  } while (reader.remaining > 0);
  return length > textBuffer.length ? undefined : decoder.decode(textBuffer.subarray(0, length - 1));
}

/**
 * Converts text of any length to TXT RDATA in presentation format, split into strings of at most 255 octets.
 *
 * Use it for external input, in which a space or a quote must not split or end the string.
 */
export function textToTxtData(text: string): string {
  const octets = encoder.encode(text);
  const strings: string[] = [];
  for (let at = 0; at === 0 || at < octets.length; at += 255)
    strings.push(octetsToQuotedText(octets.subarray(at, at + 255)));
  return strings.join(" ");
}
