import { StorageError } from "./storage.ts";

/**
 * The maximum key length in UTF-8. The longest Kubernetes key (group, resource, namespace, name) is under 700 bytes.
 */
const keyBytesMax = 1_024;

/**
 * Compares two keys in UTF-8 byte order.
 *
 * JavaScript compares UTF-16 code units. The two orders differ only when a surrogate (U+D800 to U+DFFF) is compared
 * with a unit from U+E000 up. The surrogate is part of a character above U+FFFF, so it must sort last.
 */
export function compareKeys(a: string, b: string): number {
  if (!highUnit.test(b)) return a < b ? -1 : a === b ? 0 : 1;
  const shorter = a.length < b.length ? a.length : b.length;
  for (let i = 0; i < shorter; i++) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x === y) continue;
    if (x >= 0xd800 && y >= 0xd800) return weight(x) - weight(y);
    return x - y;
  }
  return a.length - b.length;
}

const highUnit = /[\ud800-\uffff]/;

/** Remaps code units from U+D800 up so that surrogates sort last. */
function weight(unit: number): number {
  return unit >= 0xe000 ? unit - 0x800 : unit + 0x2000;
}

const loneSurrogate = /\p{Surrogate}/u;

/**
 * @throws StorageError `InvalidKey` if the key is empty, too long, or has a lone surrogate, which UTF-8 cannot encode.
 */
export function checkKey(key: string): void {
  if (key.length === 0) throw new StorageError("InvalidKey", "invalid key: must not be empty");
  // A code unit takes at most three bytes, so most keys need no exact count.
  if (key.length * 3 > keyBytesMax && Buffer.byteLength(key) > keyBytesMax) {
    throw new StorageError(
      "InvalidKey",
      `invalid key "${key.slice(0, 60)}...": ${Buffer.byteLength(key)} bytes exceeds the limit of ${keyBytesMax} bytes`,
    );
  }
  if (loneSurrogate.test(key)) {
    throw new StorageError("InvalidKey", `invalid key ${JSON.stringify(key)}: must be well-formed Unicode`);
  }
}
