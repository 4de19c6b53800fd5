import type { Figure } from "../report/sample.ts";
import type { BenchFleet } from "./bench-fleet.ts";

export const applyFigures: readonly Figure[] = [
  { key: "appliedMs", title: "last write accepted, ms", digits: 0, compared: false },
  { key: "everywhereMs", title: "answered by all clusters, ms", digits: 0, compared: false },
  { key: "writtenMs", title: "all DNSEndpoints and statuses written, ms", digits: 0, compared: false },
  { key: "cpuSeconds", title: "CPU s per cluster", digits: 2, compared: false },
  { key: "apiWrites", title: "API writes/Gslb", digits: 2, compared: false },
];

/**
 * Creates `more` Gslbs, starting at index `first`, in all clusters at once. Times are measured from the first request.
 */
export async function measureApply(
  fleet: BenchFleet,
  first: number,
  more: number,
): Promise<Record<string, number>> {
  const before = await fleet.counts();
  const applied = Promise.all(fleet.live.map((cluster) => cluster.call("apply", first, first + more)));
  const indexes = Array.from({ length: more }, (_, at) => first + at);
  const seen = fleet.probe.until(
    indexes.flatMap((index) => fleet.wanted(index, true)),
    { intervalMs: 50, timeoutMs: 120_000 },
  );
  const times = await applied;
  const startedMs = Math.min(...times.map((each) => each.startedMs));
  const endedMs = Math.max(...times.map((each) => each.endedMs));
  const seenMs = Math.max(...(await seen));
  const writtenMs = (await fleet.settled()) - startedMs;
  const after = await fleet.counts();
  const sum = (key: "cpuMs" | "apiWrites"): number =>
    after.reduce((total, counts, at) => total + counts[key] - before[at]![key], 0) / after.length;
  return {
    appliedMs: endedMs - startedMs,
    everywhereMs: seenMs - startedMs,
    writtenMs,
    cpuSeconds: sum("cpuMs") / 1000,
    apiWrites: sum("apiWrites") / more,
  };
}
