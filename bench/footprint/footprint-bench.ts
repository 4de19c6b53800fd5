import { output } from "../../test/support/command.ts";
import { startRealControlPlane } from "../../test/support/real-control-plane.ts";
import type { BenchRunOptions } from "../report/bench-run-options.ts";
import type { SingleSection } from "../report/single-section.ts";
import { FootprintFleet } from "./footprint-fleet.ts";
import { casesBySize, runImageBench, type SizeRun } from "./image-bench.ts";
import { measureBareNode, measureStart, startFigures as figures } from "./measure-start.ts";

export interface FootprintSettings {
  /** Numbers of Gslbs. */
  readonly sizes: readonly number[];
  readonly rounds: number;
  readonly memoryLimitMiB: number;
  readonly settleMs: number;
  readonly idleMs: number;
}

const results: SingleSection = {
  name: "footprint",
  anchor: "operator-footprint",
  frame: {
    title: "Operator footprint benchmark",
    reading: [
      "- Times count from the start of the container's process. An answer is correct if it has the address of the peer, which",
      "  is the failover primary.",
      "- Cells show the median (min–max) of the rounds, or a single run. `/n` is the ratio to a bare Node process in the same image.",
      "- Idle CPU is measured over 30 s, with one metrics scrape.",
    ],
  },
  table: {
    title: "Start, memory and idle CPU",
    subject: "run",
    figures,
    references: [{ server: "bare Node", sign: "/n" }],
  },
};

/** Measures the operator's start, memory and idle CPU in its image. Returns what failed, an OOM kill included. */
export function runFootprintBench(options: BenchRunOptions<FootprintSettings>): Promise<readonly string[]> {
  const { settings } = options;
  return runImageBench(options, {
    results,
    limits: `memory limit ${settings.memoryLimitMiB} MiB`,
    cases: casesBySize(settings.sizes, (run) => measureSize(run, settings)),
  });
}

async function measureSize(
  { image, gslbs, record }: SizeRun,
  { rounds, memoryLimitMiB, settleMs, idleMs }: FootprintSettings,
): Promise<void> {
  await using plane = await startRealControlPlane();
  await using fleet = new FootprintFleet(plane, gslbs);
  const container = { ...(await fleet.prepare()), memoryLimitBytes: memoryLimitMiB * 2 ** 20 };
  const plan = { image, container, settleMs };
  const restarts = async (name: string): Promise<void> => {
    for (let round = 1; round <= rounds; round++) {
      record(name, await measureStart(fleet, round === rounds ? { ...plan, idleMs } : plan));
      record("bare Node", await measureBareNode(fleet, image));
    }
  };
  record("first start, no peer key", await measureStart(fleet, plan));
  await restarts("restart, no peer key");
  await fleet.shareKey();
  await restarts("restart");
  record(
    "restart, CPU limit 500m",
    await measureStart(fleet, { ...plan, container: { ...container, cpuLimit: 0.5 } }),
  );
  // Once evicted from the page cache, Node's executable counts against the container's limit.
  await output("dd", [`if=${image.rootfs}/bin/node`, "iflag=nocache", "count=0"]);
  record("restart, cold page cache", await measureStart(fleet, plan));
}
