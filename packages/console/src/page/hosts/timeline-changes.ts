import type { TimelineEntry } from "@meridian/gslb/diagnosis";

/** Clusters that report the same thing within this time are taken to report one change. */
const windowMs = 5_000;

/** Groups the Events, newest first, in which different clusters report the same change. */
export function changesOf(entries: readonly TimelineEntry[]): readonly (readonly TimelineEntry[])[] {
  const changes: TimelineEntry[][] = [];
  for (const entry of entries.toReversed().sort(causesFirst)) {
    const isSame = (other: TimelineEntry): boolean =>
      other.reason === entry.reason &&
      Date.parse(entry.at) - Date.parse(other.at) <= windowMs &&
      (other.change?.what ?? other.message) === (entry.change?.what ?? entry.message);
    // Joining an older change would move the report behind one that it supersedes.
    const previous = changes.findLastIndex((each) =>
      each.some(({ cluster, reason }) => cluster === entry.cluster && reason === entry.reason),
    );
    const index = changes.findIndex((each, at) => at > previous && each.every(isSame));
    if (index < 0) {
      changes.push([entry]);
      continue;
    }
    changes[index]!.unshift(entry);
    // A peer can report a move before the failing cluster has recorded the cause.
    const later = changes.slice(index + 1).flat();
    const hasLaterCause = later.some(({ cluster }) => cluster === entry.cluster);
    if (hasLaterCause && later.every(({ reason }) => reason !== entry.reason))
      changes.push(...changes.splice(index, 1));
  }
  return changes.toReversed();
}

/** Oldest first. One reconcile can record a cause and the move that follows from it in the same millisecond. */
function causesFirst(a: TimelineEntry, b: TimelineEntry): number {
  const rank = ({ reason }: TimelineEntry): number => (reason === "ClustersChanged" ? 1 : 0);
  return Date.parse(a.at) - Date.parse(b.at) || rank(a) - rank(b);
}
