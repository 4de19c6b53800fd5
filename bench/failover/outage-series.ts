import { setTimeout as sleep } from "node:timers/promises";
import { machineMs } from "../gslb/cluster-protocol.ts";
import type { SampleJournal } from "../report/sample-journal.ts";
import type { Sample } from "../report/sample.ts";
import { summary } from "../summary.ts";
import { sizeText, startFleet, type Detection, type FailoverSettings } from "./failover-fleet.ts";
import { measureOutage } from "./outage.ts";

const outageKinds = ["killed", "halted"] as const;
const outageNames = { killed: "killed", halted: "frozen" } as const;
/** An outage takes about a minute with polling alone. */
const maxPollingRounds = 2;
/** Three outages of one cluster then span more than a minute, so that it does not count as flapping. */
const sameClusterIntervalMs = 31_500;
/** With fewer samples, the 99th percentile is the maximum. */
const minSamplesForP99 = 100;

/** Kills and freezes the clusters of one fleet in turn. Every host is round robin, so each outage changes every answer. */
export async function measureOutageSeries(
  { detection, gslbs }: { readonly detection: Detection; readonly gslbs: number },
  settings: FailoverSettings,
  journal: SampleJournal,
): Promise<void> {
  const isPolling = detection === "polling";
  const rounds = isPolling ? Math.min(maxPollingRounds, settings.rounds) : settings.rounds;
  const outages = Array.from({ length: rounds }, (_, round) =>
    outageKinds.map((kind) => ({
      kind,
      sample: { section: "outage", case: caseName(gslbs, outageNames[kind]), server: detection, round },
    })),
  ).flat();
  if (outages.every(({ sample }) => journal.has(sample))) return;

  await using fleet = await startFleet({ detection, gslbs, strategy: "roundRobin" }, settings);
  // Spread the outages evenly, except in a smoke run.
  const staggerMs = rounds > 1 ? sameClusterIntervalMs / fleet.tags.length : 0;
  const earliestMs = new Map(fleet.tags.map((tag, index) => [tag, machineMs() + index * staggerMs]));
  for (const [index, { kind, sample }] of outages.entries()) {
    if (journal.has(sample)) continue;
    const tag = fleet.tags[index % fleet.tags.length]!;
    await sleep(Math.max(0, earliestMs.get(tag)! - machineMs()));
    // Outages must not always begin at the same point of the heartbeat or polling interval.
    await sleep(Math.random() * (isPolling ? settings.periodSeconds * 1000 : 1_000));
    earliestMs.set(tag, machineMs() + sameClusterIntervalMs);
    const values = await measureOutage(fleet, tag, kind);
    const times = `out in ${values.outMs.toFixed(0)} ms, back in ${values.backMs.toFixed(0)} ms`;
    console.error(`${detection}, ${sample.case} (${index + 1} of ${outages.length}): ${times}`);
    await journal.add({ ...sample, values });
  }
}

/** Reduces the outages to one sample of percentiles for each size, kind of outage and detection method. */
export function outagePercentiles(samples: readonly Sample[], sizes: readonly number[]): Sample[] {
  const groups = [["killed", "frozen"], ["killed"], ["frozen"]];
  return sizes.flatMap((gslbs) =>
    groups.flatMap((names) =>
      ["polling", "heartbeats"].map((server) => {
        const cases = names.map((name) => caseName(gslbs, name));
        const own = samples.filter((sample) => sample.server === server && cases.includes(sample.case));
        const values = { outages: own.length, ...percentiles(own, "out"), ...percentiles(own, "back") };
        return { section: "outage", case: caseName(gslbs, names.join(" or ")), server, round: 0, values };
      }),
    ),
  );
}

function percentiles(samples: readonly Sample[], name: "out" | "back"): Record<string, number> {
  const { n, p50, p99, max } = summary(samples.map(({ values }) => values[`${name}Ms`]!));
  return {
    [`${name}MedianMs`]: p50,
    ...(n >= minSamplesForP99 && { [`${name}P99Ms`]: p99 }),
    [`${name}MaxMs`]: max,
  };
}

function caseName(gslbs: number, outage: string): string {
  return `${sizeText(gslbs)}, ${outage}`;
}
