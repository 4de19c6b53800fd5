/**
 * Ends open watch streams when the server closes. There can be thousands, so they are kept in a set rather than as
 * listeners on the abort signal.
 */
export class OpenStreams {
  readonly #ends = new Set<() => void>();

  constructor(closing: AbortSignal) {
    closing.addEventListener("abort", () => this.#endAll(), { once: true });
  }

  /** Calls `end` when the server closes. The returned function unregisters it. */
  onClose(end: () => void): () => void {
    this.#ends.add(end);
    return () => this.#ends.delete(end);
  }

  #endAll(): void {
    const ends = [...this.#ends];
    this.#ends.clear();
    for (const end of ends) end();
  }
}
