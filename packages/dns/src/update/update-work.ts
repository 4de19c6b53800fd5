import type { TransferMemory } from "../transfer/transfer-memory.ts";

export interface WorkLimits {
  readonly memory?: TransferMemory | undefined;
  readonly checkMemory?: ((nextBytes: number) => void) | undefined;
}

/** Memory is checked each time this much has been allocated, so ordinary updates are never checked. */
const stepBytes = 4 * 2 ** 20;
/** What the server has for an update besides the zones' limit, so that a full zone can still be changed. */
const ordinaryBytes = 16 * 2 ** 20;

/** The temporary memory of one update. It follows the size of the names that it touches, not of the message. */
export class UpdateWork implements Disposable {
  bytes = 0;
  readonly #limits: WorkLimits;
  #uncheckedBytes = 0;

  constructor(limits: WorkLimits) {
    this.#limits = limits;
  }

  /**
   * Call this before allocating `peakBytes`, of which `bytes` stay in use.
   *
   * @throws DnsError `TooLarge`
   */
  add(bytes: number, peakBytes: number = bytes): void {
    this.bytes += bytes;
    this.#uncheckedBytes += peakBytes;
    if (this.#uncheckedBytes < stepBytes) return;
    this.#uncheckedBytes = 0;
    const { memory, checkMemory } = this.#limits;
    if (checkMemory === undefined) memory?.checkRoom(this.bytes - bytes + peakBytes - ordinaryBytes);
    else checkMemory(peakBytes + stepBytes);
  }

  /** Reports the memory as released, so that it is collected. */
  [Symbol.dispose](): void {
    if (this.bytes >= stepBytes) this.#limits.memory?.open(() => this.bytes)[Symbol.dispose]();
  }
}
