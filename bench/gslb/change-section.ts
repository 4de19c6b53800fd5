import { summary } from "../summary.ts";
import type { Figure } from "../report/sample.ts";
import type { BenchFleet } from "./bench-fleet.ts";
import { machineMs, type ClusterCounts } from "./cluster-protocol.ts";

export const changeFigures: readonly Figure[] = [
  { key: "p50", title: "all clusters, p50 ms", digits: 1, compared: true },
  { key: "p99", title: "all clusters, p99 ms", digits: 1, compared: true },
  { key: "ownP50", title: "local cluster, p50 ms", digits: 1, compared: false },
  { key: "cpuMs", title: "CPU ms", digits: 1, compared: false },
  { key: "apiWrites", title: "API writes", digits: 2, compared: false },
  { key: "reconciles", title: "reconciles", digits: 2, compared: false },
];

export interface ChangeOptions {
  readonly changes: number;
  readonly gapMs: number;
  /** Starts the next change without waiting for the previous one to propagate. */
  readonly overlapping: boolean;
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

/**
 * Marks the primary's endpoints unready for one host after another, then ready again in a second round.
 *
 * @returns the figures. CPU covers the whole period, so it includes answering the probes.
 */
export async function measureChanges(
  fleet: BenchFleet,
  options: ChangeOptions,
): Promise<Record<string, number>> {
  const { changes, gapMs, overlapping, intervalMs, timeoutMs } = options;
  const { gslbs } = fleet.plan;
  const primary = fleet.cluster(fleet.tags[0]!);
  const before = await fleet.counts();
  const half = Math.min(gslbs, Math.ceil(changes / 2));
  const all: number[] = [];
  const own: number[] = [];
  const change = async (at: number): Promise<void> => {
    const index = Math.floor(((at % half) * gslbs) / half);
    const isReady = Math.floor(at / half) % 2 === 1;
    const wanted = fleet.wanted(index, isReady);
    const seen = fleet.probe.until(wanted, { intervalMs, timeoutMs });
    seen.catch(() => {}); // awaited below
    const acceptedMs = await primary.call("setReady", index, isReady);
    const times = (await seen).map((seenMs) => Math.max(0, seenMs - acceptedMs));
    own.push(times[0]!);
    all.push(Math.max(...times));
  };
  const open: Promise<void>[] = [];
  for (let at = 0; at < changes; at++) {
    const startedMs = machineMs();
    // Restore a host only after its failover has been observed.
    const done = (open[at - half] ?? Promise.resolve()).then(() => change(at));
    open.push(done);
    if (!overlapping) await done;
    else done.catch(() => {});
    await new Promise((resolve) => setTimeout(resolve, Math.max(0, gapMs - (machineMs() - startedMs))));
  }
  await Promise.all(open);
  const after = await fleet.counts();
  // API writes lag behind the answers, so wait for them, but do not count the CPU used while waiting.
  await fleet.settled();
  const written = await fleet.counts();
  const each = (key: keyof ClusterCounts, then = after): number =>
    then.reduce((sum, counts, at) => sum + counts[key] - before[at]![key], 0) / changes / then.length;
  const { p50, p99 } = summary(all);
  return {
    p50,
    p99,
    ownP50: summary(own).p50,
    cpuMs: each("cpuMs"),
    apiWrites: each("apiWrites", written),
    reconciles: each("reconciles"),
  };
}
