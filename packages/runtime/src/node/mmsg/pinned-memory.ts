import type { Libc } from "./libc.ts";

/**
 * Keeps buffers alive while native code may use them. V8 cannot see pointers in C structures, so it could otherwise
 * collect a buffer in the middle of a call.
 */
const pinned = new Set<ArrayBuffer>();

/** Memory with a fixed native address, valid until it is disposed. Untouched pages use no physical memory. */
export class PinnedMemory implements Disposable {
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
  readonly address: number;
  readonly #buffer: ArrayBuffer;

  constructor(libc: Libc, sizeBytes: number) {
    this.#buffer = new ArrayBuffer(sizeBytes);
    pinned.add(this.#buffer);
    this.bytes = new Uint8Array(this.#buffer);
    this.words = new Int32Array(this.#buffer);
    this.address = libc.addressOf(this.#buffer);
  }

  /** Writes at offset `at` a C pointer to offset `target` of this memory. */
  setPointer(at: number, target: number): void {
    this.setLong(at, this.address + target);
  }

  setLong(at: number, value: number): void {
    this.words[at >>> 2] = (value % 0x1_0000_0000) | 0;
    this.words[(at >>> 2) + 1] = Math.floor(value / 0x1_0000_0000);
  }

  [Symbol.dispose](): void {
    pinned.delete(this.#buffer);
  }
}
