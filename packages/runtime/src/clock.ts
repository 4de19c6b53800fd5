/** Wall-clock time, monotonic time and timers. Only `runtime/node` reads the system clock. */
export interface Clock {
  /** Wall time in milliseconds since the Unix epoch. It may jump in both directions. */
  now(): number;
  /** Monotonic time in milliseconds since an arbitrary origin. Use it for durations and deadlines. */
  monotonicMs(): number;
  /**
   * Resolves after `ms`, never earlier by `monotonicMs`; rejects with `signal.reason` as soon as the signal aborts. A loop
   * that awaits `sleep(0)` lets I/O run between its iterations.
   */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
  /**
   * Calls `callback` once after `ms`, never earlier by `monotonicMs`. Returns a function that cancels the timer and is
   * safe to call at any time.
   */
  after(ms: number, callback: () => void): () => void;
  /** Like `sleep(0)`, but resumes before most other work that has yielded. */
  yieldWithPriority?(): Promise<void>;
  /**
   * During a major garbage collection, returns a promise that resolves at its end or after a short timeout. Work that can
   * wait should do so: it would prolong the collection, and run several times slower meanwhile.
   */
  garbageCollection?(): Promise<void> | undefined;
}
