import { isTypeText } from "../message/codes.ts";
import type { TextToken } from "../message/rdata-text.ts";
import type { ZoneEntry } from "./zone-text.ts";

// Messages that name the likely cause of a faulty entry, where the parser sees only a symptom.

const providerAlias =
  "is a DNS provider's own feature, not a DNS record type; replace it with A, AAAA or CNAME records";
const windowsLookup = "is a Windows DNS setting, not a DNS record type; remove the line";
const vendorTypes: ReadonlyMap<string, string> = new Map([
  ...["ALIAS", "ANAME", "AWS", "LUA", "URL"].map((type) => [type, providerAlias] as const),
  ...["WINS", "WINSR"].map((type) => [type, windowsLookup] as const),
]);

/** Explains why the file is not a zone file. Quotes nothing, because it may be a private key included by mistake. */
export function notZoneData({ tokens, problem }: ZoneEntry, isFirstRecord: boolean): string | undefined {
  if (tokens.some(({ text, quoted }) => !quoted && text.includes("\0")))
    return "NUL byte (binary data, or damaged UTF-16); save the file as UTF-8, or convert BIND's raw format with named-compilezone";
  if (isFirstRecord && problem === undefined && !tokens.some(isType))
    return "this line is not a directive and has no known record type; check that this is a zone file, and start comments with ;";
  return undefined;
}

/** Explains why the word at `index` was read as the record type. */
export function explainUnknownType(tokens: readonly TextToken[], index: number, isIndented: boolean): string {
  const { text } = tokens[index]!;
  const vendor = vendorTypes.get(text.toUpperCase());
  if (vendor !== undefined) return `${text} ${vendor}`;
  const quoted = JSON.stringify(text.slice(0, 80));
  if (!tokens.slice(index + 1, index + 4).some((token) => !token.quoted && isTypeText(token.text)))
    return /^\d/.test(text)
      ? `the record has no type before ${quoted}; write it as NAME TTL TYPE DATA`
      : `unknown record type ${quoted}; correct it, or write its number as TYPEnnn`;
  if (/^-?\d[\d.,]*[a-z\d]*$/i.test(text)) return `${quoted} is not a TTL; write a time such as 300 or 1h30m`;
  if (isIndented && index === 0)
    return `an indented line has no owner name, so ${quoted} is read as the type; remove the indentation`;
  return `${quoted} is not a TTL, class or record type; write the record as NAME TTL CLASS TYPE DATA`;
}

export function explainEntryError({ tokens, nonAscii }: ZoneEntry, message: string): string {
  if (/^(#|\/\/|\/\*)/.test(tokens[0]!.text))
    return "comments start with ; in a zone file; replace the comment marker";
  if (nonAscii === undefined) return message;
  if (/[\s\u200b]/.test(nonAscii))
    return `the line has the invisible character ${codePointOf(nonAscii)}; delete it, or type a plain space`;
  return `${message} (the line has ${describe(nonAscii)} outside quotes)`;
}

export function explainNonAscii(character: string): string {
  return `${describe(character)} outside quotes is served as raw bytes; write international names in their xn-- form, and put text in plain " quotes`;
}

function isType({ text }: TextToken): boolean {
  return isTypeText(text) || vendorTypes.has(text.toUpperCase());
}

function describe(character: string): string {
  return character === "\ufffd" ? "a non-ASCII byte" : `${character} ${codePointOf(character)}`;
}

function codePointOf(character: string): string {
  return `U+${character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0")}`;
}
