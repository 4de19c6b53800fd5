/** Smaller arrays are cheaper to collect than to free. */
const freedBytesMin = 1024;

/**
 * Frees an array that owns its buffer, and leaves it and all its views empty. V8 lets dead buffers reach 64 MiB before it
 * collects them, which is more than a small container has to spare. On Node.js 20, this function does nothing.
 */
export function freeBytes(bytes: Uint8Array | undefined): void {
  if (bytes === undefined || bytes.length < freedBytesMin || bytes.length !== bytes.buffer.byteLength) return;
  (bytes.buffer as { transfer?(length: number): unknown }).transfer?.(0);
}
