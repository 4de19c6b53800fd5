import type { CompactVersion } from "./object-reading.ts";

const slash = 0x2f;
/** Reused, and ample for `namespace/name`. Longer keys allocate. */
const keyBuffer: Buffer = Buffer.allocUnsafe(512);

/** Builds an object's key from its encoded name and namespace, as one flat string and not a concatenation. */
export function keyAt(
  bytes: Buffer,
  at: Readonly<Record<"nameStart" | "nameEnd" | "namespaceStart" | "namespaceEnd", number>>,
): string {
  const namespaceLength = at.namespaceEnd - at.namespaceStart;
  if (namespaceLength === 0) return bytes.toString("utf8", at.nameStart, at.nameEnd);
  const length = namespaceLength + 1 + at.nameEnd - at.nameStart;
  const key = length <= keyBuffer.length ? keyBuffer : Buffer.allocUnsafe(length);
  let filled = 0;
  let seen = 0;
  for (let from = at.namespaceStart; from < at.namespaceEnd; from++)
    seen |= key[filled++] = bytes[from] as number;
  key[filled++] = slash;
  for (let from = at.nameStart; from < at.nameEnd; from++) seen |= key[filled++] = bytes[from] as number;
  return key.toString(seen < 0x80 ? "latin1" : "utf8", 0, length);
}

/** Returns a number if the version is a safe decimal integer, and otherwise the string. */
export function versionAt(bytes: Buffer, start: number, end: number): CompactVersion {
  let version = 0;
  for (let at = start; at < end; at++) {
    const digit = (bytes[at] as number) - 0x30;
    if (digit < 0 || digit > 9 || (digit === 0 && at === start)) return bytes.toString("utf8", start, end);
    version = version * 10 + digit;
  }
  const exact = end > start && end - start <= 16 && version <= Number.MAX_SAFE_INTEGER;
  return exact ? version : bytes.toString("utf8", start, end);
}
