import type { Figure } from "../report/sample.ts";
import type { BenchFleet } from "./bench-fleet.ts";
import { machineMs } from "./cluster-protocol.ts";

export const lossFigures: readonly Figure[] = [
  {
    key: "noticedMs",
    title: "first host fails over (at the next poll), ms",
    digits: 0,
    compared: false,
  },
  { key: "restMs", title: "first to last host, ms", digits: 0, compared: false },
];

/** Hosts to probe, spread from the first to the last. Equal to the number of queries per poll. */
const probedHosts = 40;

/** Kills the primary of every host, so that it cannot send NOTIFY, and watches the answers of the next cluster. */
export async function measureLoss(fleet: BenchFleet): Promise<Record<string, number>> {
  await fleet.lose(fleet.tags[0]!, "killed");
  const lostMs = machineMs();
  const wanted = fleet.spreadIndexes(probedHosts).map((index) => fleet.wanted(index, false)[0]!);
  const seen = await fleet.probe.until(wanted, { intervalMs: 50, timeoutMs: 300_000 });
  return { noticedMs: Math.min(...seen) - lostMs, restMs: Math.max(...seen) - Math.min(...seen) };
}
