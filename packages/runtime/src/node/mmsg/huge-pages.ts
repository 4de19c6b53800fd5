import { loadLibc } from "./libc.ts";

/**
 * The size on x64, and on arm64 with 4 KiB pages. With larger pages the kernel has nothing to collapse and reports
 * that.
 */
const hugePageBytes = 2 ** 21;
/** Advice values of madvise(2). */
const adviseHuge = 14;
const collapse = 25;

/**
 * Backs randomly accessed shared memory with huge pages. With 2 MiB pages address translation is nearly free, while
 * with 4 KiB pages a TLB miss costs up to four memory reads. Only memory that is already in use is collapsed, so memory
 * usage does not grow.
 *
 * Linux only. Any thread may create an instance, and several may cover the same memory. All calls are advisory, and
 * none is retried after the kernel rejects one.
 */
export class HugePages {
  /** Keeps the memory alive, so that its address is not reused. */
  readonly #memory: SharedArrayBuffer;
  readonly #address: number;
  /** The address of the next huge page to collapse. */
  #at: number;

  /** Requests huge pages for the memory, up to its maximum size. */
  constructor(memory: SharedArrayBuffer) {
    const libc = loadLibc();
    this.#memory = memory;
    this.#address = libc.addressOf(new Uint8Array(memory));
    this.#at = Math.ceil(this.#address / hugePageBytes) * hugePageBytes;
    const { maxByteLength } = memory as SharedArrayBuffer & { readonly maxByteLength: number };
    if (libc.madvise(this.#address, maxByteLength, adviseHuge) !== 0) this.#at = Infinity;
  }

  /** Whether nothing is left to collapse. The kernel backs later growth with huge pages by itself. */
  get areGathered(): boolean {
    return this.#at + hugePageBytes > this.#address + this.#memory.byteLength;
  }

  /** Collapses the next 2 MiB of small pages into a huge page. Blocks readers of that range for about a millisecond. */
  gather(): void {
    // This fails before Linux 6.1 or when memory is short. The kernel then collapses the pages itself, after a minute
    // or more.
    if (loadLibc().madvise(this.#at, hugePageBytes, collapse) === 0) this.#at += hugePageBytes;
    else this.#at = Infinity;
  }
}
