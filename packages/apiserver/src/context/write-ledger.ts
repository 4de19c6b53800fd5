import type { Revision } from "../storage/storage.ts";

export interface Writer {
  readonly user: string;
  readonly manager: string;
}

const entriesMax = 1_000;

/**
 * Records who wrote the most recent revisions, for the history endpoint. Storage does not record users, so this is held
 * in memory and lost on restart.
 */
export class WriteLedger {
  readonly #writers = new Map<Revision, Writer>();

  record(revision: Revision, writer: Writer): void {
    this.#writers.set(revision, writer);
    if (this.#writers.size <= entriesMax) return;
    for (const oldest of this.#writers.keys()) {
      this.#writers.delete(oldest);
      return;
    }
  }

  /** Returns `undefined` for writes by the server itself and for evicted entries. */
  writerOf(revision: Revision): Writer | undefined {
    return this.#writers.get(revision);
  }
}
