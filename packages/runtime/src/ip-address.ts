/** Rejects leading zeros, because some parsers read `010` as 8 and others as 10. */
const dotted = /^(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})$/;
const textLengthMax = 45;
/** `::ffff:0:0/96` (RFC 4291 §2.5.5.2). */
const ipv4Mapped = new Uint8Array(12).fill(0xff, 10);

/** Parses an IPv4 or IPv6 address into 4 or 16 bytes. Returns `undefined` if it is invalid or has a zone (`%eth0`). */
export function ipFromText(text: string): Uint8Array | undefined {
  if (text.length > textLengthMax) return undefined;
  return text.includes(":") ? ipv6FromText(text) : ipv4FromText(text);
}

/** Formats 4 or 16 bytes as an address. IPv6 has the canonical form of RFC 5952, without dotted notation. */
export function ipToText(bytes: Uint8Array): string {
  return bytes.length === 4 ? ipv4ToText(bytes) : ipv6ToText(bytes);
}

/** The IPv4 address in an IPv4-mapped IPv6 address. Any other address is returned unchanged. */
export function unmapIpv4(bytes: Uint8Array): Uint8Array {
  return bytes.length === 16 && sharesPrefix(bytes, ipv4Mapped, 96) ? bytes.subarray(12) : bytes;
}

/** Whether two addresses of one family have the same leading bits. It does not allocate, so it can run per query. */
export function sharesPrefix(a: Uint8Array, b: Uint8Array, prefixLength: number): boolean {
  const whole = prefixLength >> 3;
  for (let index = 0; index < whole; index++) if (a[index] !== b[index]) return false;
  const spare = 8 - (prefixLength & 7);
  return spare === 8 || a[whole]! >>> spare === b[whole]! >>> spare;
}

/** Whether any bit after the prefix is set. */
export function hasHostBits(bytes: Uint8Array, prefixLength: number): boolean {
  return bytes.some((byte, at) => (byte & (0xff >> Math.min(8, Math.max(0, prefixLength - at * 8)))) !== 0);
}

/** Parses a dotted IPv4 address without leading zeros into 4 bytes. Returns `undefined` if it is invalid. */
export function ipv4FromText(text: string): Uint8Array | undefined {
  const parts = dotted.exec(text);
  if (parts === null) return undefined;
  const bytes = new Uint8Array(4);
  for (let index = 0; index < 4; index++) {
    const value = Number(parts[index + 1]);
    if (value > 255) return undefined;
    bytes[index] = value;
  }
  return bytes;
}

/** Formats an IPv4 address in dotted form. */
export function ipv4ToText(bytes: Uint8Array): string {
  return bytes.join(".");
}

/** Parses an IPv6 address without a zone (RFC 4291 §2.2) into 16 bytes. Returns `undefined` if it is invalid. */
export function ipv6FromText(text: string): Uint8Array | undefined {
  let hex = text;
  const lastColon = text.lastIndexOf(":");
  if (text.includes(".")) {
    const tail = ipv4FromText(text.slice(lastColon + 1));
    if (tail === undefined || lastColon < 0) return undefined;
    const high = (tail[0]! << 8) | tail[1]!;
    const low = (tail[2]! << 8) | tail[3]!;
    hex = `${text.slice(0, lastColon + 1)}${high.toString(16)}:${low.toString(16)}`;
  }
  const halves = hex.split("::");
  if (halves.length > 2) return undefined;
  const head = readGroups(halves[0]!);
  const tail = halves.length === 2 ? readGroups(halves[1]!) : [];
  if (head === undefined || tail === undefined) return undefined;
  const missing = 8 - head.length - tail.length;
  if (halves.length === 2 ? missing < 1 : missing !== 0) return undefined;
  const bytes = new Uint8Array(16);
  [...head, ...Array<number>(missing).fill(0), ...tail].forEach((group, index) => {
    bytes[2 * index] = group >>> 8;
    bytes[2 * index + 1] = group & 0xff;
  });
  return bytes;
}

/** Formats an IPv6 address in the canonical form of RFC 5952. */
export function ipv6ToText(bytes: Uint8Array): string {
  const groups: number[] = [];
  for (let index = 0; index < 16; index += 2) groups.push((bytes[index]! << 8) | bytes[index + 1]!);
  let best = { start: -1, length: 1 };
  for (let start = 0; start < 8; start++) {
    let length = 0;
    while (start + length < 8 && groups[start + length] === 0) length++;
    if (length > best.length) best = { start, length };
  }
  const write = (part: readonly number[]): string => part.map((group) => group.toString(16)).join(":");
  if (best.start < 0) return write(groups);
  return `${write(groups.slice(0, best.start))}::${write(groups.slice(best.start + best.length))}`;
}

/** By character code. -1 for a character that is not a hexadecimal digit. */
const hexDigits = Int8Array.from({ length: 128 }, (_, code) =>
  "0123456789abcdef".indexOf(String.fromCharCode(code).toLowerCase()),
);

function readGroups(text: string): number[] | undefined {
  if (text === "") return [];
  const groups: number[] = [];
  let [value, digits] = [0, 0];
  // Scanning is faster than `split` and a regular expression, and a zone can have 100,000 addresses.
  for (let at = 0; at <= text.length; at++) {
    if (at === text.length || text[at] === ":") {
      if (digits === 0) return undefined;
      groups.push(value);
      value = digits = 0;
    } else {
      const digit = hexDigits[text.charCodeAt(at)] ?? -1;
      if (digit < 0 || ++digits > 4) return undefined;
      value = 16 * value + digit;
    }
  }
  return groups;
}
