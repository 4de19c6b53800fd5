import { FleetReader, type Diagnosis } from "@meridian/gslb";
import { untilAborted, type Runtime } from "@meridian/runtime";
import type { Terminal } from "../cli/terminal.ts";
import { clusterSources } from "../clusters/cluster-sources.ts";
import type { OpenedClusters } from "../clusters/open-clusters.ts";

export interface FleetWatch {
  readonly terminal: Pick<Terminal, "stopping" | "closed">;
  /** How long changes are collected before the next call. */
  readonly batchMs: number;
  /** Called once the clusters have been read, and then after changes. */
  readonly onChange: (view: Diagnosis) => void;
}

/** Follows a fleet until the command is stopped, or its output is closed. */
export async function watchFleet(
  runtime: Runtime,
  opened: OpenedClusters,
  { terminal, batchMs, onChange }: FleetWatch,
): Promise<void> {
  const signal = AbortSignal.any([terminal.stopping, ...(terminal.closed ? [terminal.closed] : [])]);
  const reader = new FleetReader(runtime, clusterSources(opened));
  const running = reader.run(signal);
  await Promise.race([reader.settled, running]);
  if (signal.aborted) return running;
  onChange(reader);
  let cancel: (() => void) | undefined;
  reader.subscribe(() => {
    cancel ??= runtime.clock.after(batchMs, () => {
      cancel = undefined;
      onChange(reader);
    });
  });
  await untilAborted(signal);
  cancel?.();
  await running;
}
