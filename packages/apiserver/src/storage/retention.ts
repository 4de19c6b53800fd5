import type { History } from "./history.ts";
import type { Revision } from "./storage.ts";

/** Controls automatic compaction of the history. API requests for a compacted revision fail with 410. */
export interface RetentionPolicy {
  /**
   * The number of revisions to keep regardless of age, so that watches on an idle store can resume without relisting.
   */
  readonly revisionsMin: number;
  /** The maximum number of revisions to keep. */
  readonly revisionsMax: number;
  /** The maximum size of superseded values to keep. Takes precedence over `revisionsMin`. */
  readonly bytesMax: number;
  /** The maximum age of revisions beyond `revisionsMin`. Watch bookmarks keep clients well within it. */
  readonly ageMs: number;
}

export const defaultRetention: RetentionPolicy = {
  revisionsMin: 1_000,
  revisionsMax: 100_000,
  bytesMax: 256 * 1_024 * 1_024,
  ageMs: 10 * 60_000,
};

/** The maximum number of revisions per compaction, so that one compaction does not stall writes. */
const stepRevisionsMax = 4_096;

/**
 * Returns the revision to compact to, or `undefined` if no compaction is due. Pure.
 *
 * When a hard limit is exceeded, this compacts to 7/8 of it. A compaction is itself a write, so it should cover many
 * revisions.
 */
export function chooseCompaction(
  history: History,
  policy: RetentionPolicy,
  nowMs: number,
): Revision | undefined {
  const { length, sizeBytes } = history;
  let count = Math.min(history.countBefore(nowMs - policy.ageMs), length - policy.revisionsMin);

  if (length > policy.revisionsMax) count = Math.max(count, length - withHeadroom(policy.revisionsMax));

  if (sizeBytes > policy.bytesMax) {
    const share = withHeadroom(policy.bytesMax) / sizeBytes;
    count = Math.max(count, length - Math.floor(length * share));
  }

  return count > 0 ? history.at(Math.min(count, stepRevisionsMax) - 1).revision : undefined;
}

function withHeadroom(limit: number): number {
  return limit - Math.floor(limit / 8);
}
