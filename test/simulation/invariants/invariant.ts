/** Checks one invariant of ARCHITECTURE.md. `check` runs after each step that changed something, and periodically. */
export interface Invariant {
  readonly number: number;
  /** The number of checks made so far. A checker that always skips its checks proves nothing. */
  readonly checkCount: number;
  /** Whether `check` also runs after each write to a store. */
  readonly followsWrites?: boolean;
  check(): void;
  /** Runs once at the end, after the fleet has had time to recover. */
  finish?(): void;
}

/** Reports a violation. The message is one sentence with the names, values and limits involved. */
export type Report = (message: string) => void;
