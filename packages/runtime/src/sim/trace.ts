import { crc32 } from "node:zlib";

/**
 * A running hash of all events in a simulation. Two runs with the same seed and scenario have the same hash, unless
 * some code bypasses the runtime, for example by using the real clock or real random numbers.
 */
export class Trace {
  #high = 0x811c9dc5;
  #low = 0xcbf29ce4;
  #events = 0;
  readonly #onLine: ((line: string) => void) | undefined;

  constructor(onLine?: (line: string) => void) {
    this.#onLine = onLine;
  }

  /** Records an event and its payload, if any. */
  add(nowMs: number, event: string, bytes?: Uint8Array): void {
    this.#events++;
    this.#mix(Math.round(nowMs * 1000));
    this.#mix(crc32(event));
    if (bytes !== undefined) this.#mix(crc32(bytes));
    this.#onLine?.(`${nowMs.toFixed(3)} ${event}`);
  }

  get events(): number {
    return this.#events;
  }

  /** 16 hexadecimal digits. */
  get hash(): string {
    return [this.#high, this.#low].map((word) => (word >>> 0).toString(16).padStart(8, "0")).join("");
  }

  #mix(value: number): void {
    this.#high = Math.imul(this.#high ^ value, 0x01000193);
    this.#low = Math.imul((this.#low << 5) ^ (this.#low >>> 27) ^ value, 0x9e3779b1);
  }
}
