/**
 * A pending request to process a key. A key has at most one, even while a worker is processing it:
 *
 * ```text
 * absent --add--> waiting --take--> running --done--> absent
 * running --add--> running and waiting --done--> waiting
 * ```
 *
 * So a key is never queued twice or processed concurrently, and adds during processing cause one more run.
 */
export interface Wish {
  /** Higher values go first. */
  readonly priority: number;
  /** The earliest time to process the key, in monotonic milliseconds. */
  readonly readyAtMs: number;
}

/** Merges two adds of one key, keeping the higher priority and the earlier time. */
export function mergeWishes(before: Wish | undefined, wish: Wish): Wish {
  if (before === undefined) return wish;
  const priority = Math.max(before.priority, wish.priority);
  const readyAtMs = Math.min(before.readyAtMs, wish.readyAtMs);
  return priority === before.priority && readyAtMs === before.readyAtMs ? before : { priority, readyAtMs };
}
