import { DnsError } from "../dns-error.ts";

/**
 * An uncompressed domain name in wire format: length-prefixed labels ending with the root label, at most 255 octets.
 * Labels are 8-bit clean and keep their case; only `foldName` changes it.
 */
export type Name = Uint8Array;

/** Maximum length of a name in wire format, including the root label (RFC 1035 §3.1). */
export const nameOctetsMax = 255;
const labelOctetsMax = 63;

const rootName: Name = new Uint8Array(1);

const dot = 0x2e;
const backslash = 0x5c;

/**
 * Parses a name in presentation format (RFC 1035 §5.1), with `\.` and `\DDD` escapes and an optional trailing dot. If
 * `origin` is given, a name without a trailing dot is relative to it and `@` is the origin itself.
 *
 * @throws DnsError `BadName`
 */
export function nameFromText(text: string, origin?: Name): Name {
  if (text === ".") return rootName;
  if (text === "@" && origin !== undefined) return origin;
  if (text === "") throw new DnsError("BadName", "the name is empty; write . for the root");
  // Allocate no more than needed: V8 keeps typed arrays of up to 64 bytes on its heap, which is much cheaper.
  const octets = new Uint8Array(Math.min(nameOctetsMax, text.length + 1 + (origin ?? rootName).length));
  let labelAt = 0;
  let at = 1;
  let absolute = false;
  for (let index = 0; index < text.length; index++) {
    let code = text.charCodeAt(index);
    if (code === dot) {
      closeLabel();
      absolute = index === text.length - 1;
      continue;
    }
    if (code === backslash) {
      const escaped = readEscape(text, index);
      code = escaped.octet;
      index += escaped.length - 1;
    } else if (code > 0x7e || code <= 0x20) {
      throw new DnsError(
        "BadName",
        `name ${quote(text)} has a character that must be escaped at position ${index + 1}; write \\DDD, or the xn-- form of an international name`,
      );
    }
    if (at - labelAt > labelOctetsMax) {
      throw new DnsError(
        "BadName",
        `name ${quote(text)} has a label longer than ${labelOctetsMax} bytes; shorten it`,
      );
    }
    if (at >= nameOctetsMax - 1) throw tooLong(text);
    octets[at++] = code;
  }
  if (!absolute) closeLabel();
  const tail = absolute || origin === undefined ? rootName : origin;
  // `at` is past the length octet reserved for another label, which the tail overwrites.
  const length = at - 1;
  if (length + tail.length > nameOctetsMax) throw tooLong(text);
  octets.set(tail, length);
  return length + tail.length === octets.length ? octets : octets.slice(0, length + tail.length);

  function closeLabel(): void {
    const length = at - labelAt - 1;
    if (length === 0)
      throw new DnsError("BadName", `name ${quote(text)} has an empty label; remove the extra dot`);
    octets[labelAt] = length;
    labelAt = at;
    at++;
  }
}

/** Formats a name in presentation format without the trailing dot. The root is `.`. */
export function nameToText(name: Name): string {
  if (name[0] === 0) return ".";
  let text = "";
  for (let at = 0; ;) {
    const length = name[at]!;
    if (length === 0) return text;
    if (at > 0) text += ".";
    for (const end = at + 1 + length; ++at < end;) text += labelOctetToText(name[at]!);
  }
}

export function nameToAbsoluteText(name: Name): string {
  return name[0] === 0 ? "." : `${nameToText(name)}.`;
}

/** Returns a copy with A-Z lowercased (RFC 4343). Length octets are below `A`, so they are unaffected. */
export function foldName(name: Name): Name {
  const folded = new Uint8Array(name.length);
  for (let index = 0; index < name.length; index++) {
    const octet = name[index]!;
    folded[index] = octet >= 0x41 && octet <= 0x5a ? octet | 0x20 : octet;
  }
  return folded;
}

/** Normalizes a domain name for comparison: lowercase, without the trailing dot. */
export function foldNameText(text: string): string {
  return nameToText(foldName(nameFromText(text)));
}

/** Compares two names case-insensitively. */
export function equalNames(left: Name, right: Name): boolean {
  return left.length === right.length && endsWithName(left, right);
}

/** Whether `name` is `ancestor` or a subdomain of it, ignoring case. */
export function isAtOrBelow(name: Name, ancestor: Name): boolean {
  if (name.length < ancestor.length || !endsWithName(name, ancestor)) return false;
  const start = name.length - ancestor.length;
  let at = 0;
  while (at < start) at += name[at]! + 1;
  return at === start;
}

/** Counts the labels of a name, excluding the root label. */
export function countLabels(name: Name): number {
  let count = 0;
  for (let at = 0; name[at] !== 0; at += name[at]! + 1) count++;
  return count;
}

/** Returns a view of the name without its first label, or `undefined` for the root. */
export function parentName(name: Name): Name | undefined {
  return name[0] === 0 ? undefined : name.subarray(name[0]! + 1);
}

/** Whether the first label is the asterisk of a wildcard (RFC 4592 §2.1.1). */
export function isWildcardName(name: Name): boolean {
  return name[0] === 1 && name[1] === 0x2a;
}

/** Decodes the escape sequence at `index`. Returns its value and its length in characters. */
export function readEscape(text: string, index: number): { readonly octet: number; readonly length: number } {
  const digits = /^[0-9]{3}/.exec(text.slice(index + 1, index + 4))?.[0];
  if (digits !== undefined) {
    const octet = Number(digits);
    if (octet <= 255) return { octet, length: 4 };
  } else {
    const code = text.charCodeAt(index + 1);
    if (code >= 0x20 && code <= 0x7e && !(code >= 0x30 && code <= 0x39)) return { octet: code, length: 2 };
  }
  throw new DnsError(
    "BadName",
    `${quote(text)} has an invalid escape; write \\DDD with 000 to 255, or \\ and one printable character`,
  );
}

function endsWithName(name: Name, tail: Name): boolean {
  const start = name.length - tail.length;
  for (let index = 0; index < tail.length; index++) {
    const left = name[start + index]!;
    const right = tail[index]!;
    if (left !== right && foldOctet(left) !== foldOctet(right)) return false;
  }
  return true;
}

function foldOctet(octet: number): number {
  return octet >= 0x41 && octet <= 0x5a ? octet | 0x20 : octet;
}

function labelOctetToText(octet: number): string {
  if (octet >= 0x61 && octet <= 0x7a) return String.fromCharCode(octet);
  if (octet <= 0x20 || octet >= 0x7f) return `\\${String(octet).padStart(3, "0")}`;
  const character = String.fromCharCode(octet);
  return '."\\;()@$'.includes(character) ? `\\${character}` : character;
}

function quote(text: string): string {
  return JSON.stringify(text.length > 300 ? `${text.slice(0, 300)}...` : text);
}

function tooLong(text: string): DnsError {
  return new DnsError(
    "BadName",
    `name ${quote(text)} is longer than ${nameOctetsMax} bytes in wire format; shorten it`,
  );
}
