import type { LabLogEntry } from "../../lab-state.ts";

/**
 * The versions whose events were silently dropped from a copy's stream, and have not been recovered since by a relist
 * or by a watch from an earlier version.
 */
export function takenOutVersions(copy: string, log: readonly LabLogEntry[]): ReadonlySet<number> {
  const versions = new Set<number>();
  for (const { event } of log) {
    if (!("copy" in event) || event.copy !== copy) continue;
    if (event.code === "everythingRead") versions.clear();
    if (event.code === "eventLostSilently") versions.add(event.version);
    if (event.code !== "caughtUp") continue;
    for (const version of versions) if (version > event.fromVersion) versions.delete(version);
  }
  return versions;
}
