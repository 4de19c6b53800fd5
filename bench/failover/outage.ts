import type { BenchFleet } from "../gslb/bench-fleet.ts";
import { machineMs } from "../gslb/cluster-protocol.ts";

export type OutageKind = "killed" | "halted";

/** Hosts to probe in each cluster, spread from the first to the last. */
const probedHosts = 20;
const probing = { intervalMs: 25, timeoutMs: 300_000 };

/** Takes a cluster down, and brings it back as soon as the others have removed it from their answers. */
export async function measureOutage(
  fleet: BenchFleet,
  tag: string,
  kind: OutageKind,
): Promise<{ readonly outMs: number; readonly backMs: number }> {
  const everywhere = async (isReady: boolean): Promise<number> => {
    const wanted = fleet.spreadIndexes(probedHosts).flatMap((index) => fleet.wanted(index, isReady, tag));
    return Math.max(...(await fleet.probe.until(wanted, probing)));
  };
  const lostMs = machineMs();
  await fleet.lose(tag, kind);
  const outMs = (await everywhere(false)) - lostMs;
  await fleet.recover(tag, kind);
  const recoveredMs = machineMs();
  const backMs = (await everywhere(true)) - recoveredMs;
  await fleet.settled();
  return { outMs, backMs };
}
