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

/** Hosts that are looked at, from the first to the last: as many as are asked at a time. */
const lookedAt = 40;

/** Kills the primary of every host, so that it can tell nobody, and watches the answers of the next cluster. */
export async function measureLoss(fleet: BenchFleet): Promise<Record<string, number>> {
  await fleet.lose(fleet.tags[0]!, "dead");
  const lostMs = machineMs();
  const wanted = fleet.spreadIndexes(lookedAt).map((index) => fleet.wanted(index, false)[0]!);
  const seen = await fleet.probe.until(wanted, { everyMs: 50, withinMs: 300_000 });
  return { noticedMs: Math.min(...seen) - lostMs, restMs: Math.max(...seen) - Math.min(...seen) };
}
