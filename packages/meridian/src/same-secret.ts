import { createHash, timingSafeEqual } from "node:crypto";

/** Compares two secrets by their digests in constant time, so that timing reveals neither content nor length. */
export function isSameSecret(given: string, expected: string): boolean {
  return timingSafeEqual(digest(given), digest(expected));
}

function digest(text: string): Uint8Array {
  return createHash("sha256").update(text).digest();
}
