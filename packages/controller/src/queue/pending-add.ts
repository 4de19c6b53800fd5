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
export interface PendingAdd {
  /** Higher values go first. */
  readonly priority: number;
  /** The earliest time to process the key, in monotonic milliseconds. */
  readonly readyAtMs: number;
}

/** Merges two adds of one key, keeping the higher priority and the earlier time. */
export function mergeAdds(before: PendingAdd | undefined, pending: PendingAdd): PendingAdd {
  if (before === undefined) return pending;
  const priority = Math.max(before.priority, pending.priority);
  const readyAtMs = Math.min(before.readyAtMs, pending.readyAtMs);
  return priority === before.priority && readyAtMs === before.readyAtMs ? before : { priority, readyAtMs };
}
