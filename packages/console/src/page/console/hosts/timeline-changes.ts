import type { TimelineEntry } from "@meridian/gslb/diagnosis";

/** Clusters that report the same thing within this time are taken to report one change. */
const windowMs = 5_000;

/** Only `ClustersChanged` has the form `what happened: why`, where each cluster words the cause differently. */
export function splitMessage({ message, reason }: TimelineEntry): {
  readonly what: string;
  readonly why?: string;
} {
  const colon = reason === "ClustersChanged" ? message.indexOf(": ") : -1;
  return colon < 0 ? { what: message } : { what: message.slice(0, colon), why: message.slice(colon + 2) };
}

/** Groups the Events, newest first, in which different clusters report the same change. */
export function changesOf(entries: readonly TimelineEntry[]): readonly (readonly TimelineEntry[])[] {
  const changes: TimelineEntry[][] = [];
  for (const entry of entries) {
    const isSame = (other: TimelineEntry): boolean =>
      other.cluster !== entry.cluster &&
      other.reason === entry.reason &&
      Date.parse(other.at) - Date.parse(entry.at) <= windowMs &&
      splitMessage(other).what === splitMessage(entry).what;
    const change = changes.findLast((each) => each.every(isSame));
    if (change === undefined) changes.push([entry]);
    else change.push(entry);
  }
  // A change is shown with the time of its first report, and must sort after its cause.
  return changes.toSorted((a, b) => Date.parse(b.at(-1)!.at) - Date.parse(a.at(-1)!.at));
}
