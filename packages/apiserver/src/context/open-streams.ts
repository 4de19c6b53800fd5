import type { Clock } from "@meridian/runtime";

/** About a millisecond of socket writes. */
const writesPerTurn = 32;

/**
 * Paces the open watch streams, and ends them when the server closes. There can be thousands, so they are kept in a set
 * rather than as listeners on the abort signal.
 */
export class OpenStreams {
  readonly #clock: Clock;
  readonly #ends = new Set<() => void>();
  /** The streams that wait for their next turn, oldest first. */
  readonly #paused: (() => void)[] = [];
  /** The chunks that were encoded in this turn. */
  readonly #shared = new Map<string, readonly Uint8Array[]>();
  #isTurnScheduled = false;

  constructor(clock: Clock, closing: AbortSignal) {
    this.#clock = clock;
    closing.addEventListener("abort", () => this.#endAll(), { once: true });
  }

  /** Calls `end` when the server closes. The returned function unregisters it. */
  onClose(end: () => void): () => void {
    this.#ends.add(end);
    return () => this.#ends.delete(end);
  }

  /**
   * A stream awaits this after each write. If many streams are busy, they continue a few at a time. Requests are served
   * in between, and each stream sends the events that arrived meanwhile in one write, which costs little more than one
   * event.
   */
  nextTurn(): Promise<void> | undefined {
    if (!this.#isPacing) return undefined;
    this.#scheduleTurn();
    return new Promise((resolve) => this.#paused.push(resolve));
  }

  /** Calls `callback` once the streams that are paused now have had their turn. */
  afterPaused(callback: () => void): void {
    if (this.#paused.length === 0) callback();
    else this.#paused.push(() => this.#clock.after(0, callback));
  }

  /** Streams that share a turn usually send the same events. The first one's `chunks` serve all with the same key. */
  share(key: string, chunks: Iterable<Uint8Array>): Iterable<Uint8Array> {
    if (!this.#isPacing) return chunks;
    const shared = this.#shared.get(key) ?? [...chunks];
    this.#shared.set(key, shared);
    // The next turn drops the chunks, even if this stream ends before it asks for one.
    this.#scheduleTurn();
    return shared;
  }

  get #isPacing(): boolean {
    return this.#ends.size > writesPerTurn;
  }

  #scheduleTurn(): void {
    if (this.#isTurnScheduled) return;
    this.#isTurnScheduled = true;
    // The delay lets events accumulate.
    this.#clock.after(1, () => {
      this.#isTurnScheduled = false;
      this.#shared.clear();
      for (const resume of this.#paused.splice(0, writesPerTurn)) resume();
      if (this.#paused.length > 0) this.#scheduleTurn();
    });
  }

  #endAll(): void {
    const ends = [...this.#ends, ...this.#paused.splice(0)];
    this.#ends.clear();
    for (const end of ends) end();
  }
}
