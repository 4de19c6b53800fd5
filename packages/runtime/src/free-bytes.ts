/** Smaller arrays are cheaper to collect than to free. */
const freedBytesMin = 1024;

/**
 * Frees an array that owns its buffer, and leaves it and all its views empty. V8 lets dead buffers reach 64 MiB before it
 * collects them, which is more than a small container has to spare.
 */
export function freeBytes(bytes: Uint8Array | undefined): void {
  if (bytes === undefined || bytes.length < freedBytesMin || bytes.length !== bytes.buffer.byteLength) return;
  if (bytes.buffer instanceof ArrayBuffer) bytes.buffer.transfer(0);
}
