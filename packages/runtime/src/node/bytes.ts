/**
 * Returns a plain `Uint8Array` view of the same memory. `Buffer.slice` does not copy, unlike `Uint8Array.slice`, so no
 * `Buffer` may be passed to users of the runtime's interfaces.
 */
export function plainBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Returns a copy, even of a `Buffer`. */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}
