import { output } from "../../test/support/command.ts";
import { buildImage, imageAbsence, type Image } from "../../test/support/image.ts";
import { realControlPlaneAbsence, startRealControlPlane } from "../../test/support/real-control-plane.ts";
import type { BenchRunOptions } from "../report/bench-run-options.ts";
import { SampleJournal } from "../report/sample-journal.ts";
import { writeSingleSection, type SingleSection } from "../report/single-section.ts";
import { FootprintFleet } from "./footprint-fleet.ts";
import { measureBareNode, measureStart, startFigures as figures } from "./measure-start.ts";

export interface FootprintSettings {
  /** Numbers of Gslbs. */
  readonly sizes: readonly number[];
  readonly rounds: number;
  readonly memoryLimitMiB: number;
  readonly settleMs: number;
  readonly idleMs: number;
}

const section = "footprint";
const results: SingleSection = {
  name: section,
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
export async function runFootprintBench(
  options: BenchRunOptions<FootprintSettings>,
): Promise<readonly string[]> {
  const skipReason = (await imageAbsence()) ?? (await realControlPlaneAbsence());
  if (skipReason !== undefined) {
    console.error(`footprint is skipped: ${skipReason}`);
    return process.env["CI"] === "true" ? [skipReason] : [];
  }
  const { settings, resume } = options;
  const image = await buildImage();
  const journal = await SampleJournal.open(options.journalFile, {
    settings: JSON.stringify(settings),
    resume,
  });
  const failures: string[] = [];
  for (const gslbs of settings.sizes) {
    const name = `${gslbs.toLocaleString("en-US")} Gslbs`;
    if (journal.samples.some((sample) => sample.case === name)) continue;
    try {
      for (const [server, values] of await measureSize(image, gslbs, settings))
        await journal.add({ section, case: name, server, round: 0, values });
    } catch (error) {
      failures.push(`${name}: ${String(error)}`);
    }
  }
  const node = (await output(`${image.rootfs}/bin/node`, ["--version"])).trim();
  await writeSingleSection(options, results, {
    conditions: `Node ${node} in the image, memory limit ${settings.memoryLimitMiB} MiB`,
    versions: { node },
    remarks: failures,
    samples: journal.samples,
  });
  return failures;
}

type Run = readonly [name: string, values: Record<string, number>];

async function measureSize(
  image: Image,
  gslbs: number,
  { rounds, memoryLimitMiB, settleMs, idleMs }: FootprintSettings,
): Promise<Run[]> {
  await using plane = await startRealControlPlane();
  await using fleet = new FootprintFleet(plane, gslbs);
  const container = { ...(await fleet.prepare()), memoryLimitBytes: memoryLimitMiB * 2 ** 20 };
  const plan = { image, container, settleMs };
  const runs: Run[] = [];
  const record = (...run: Run): void => {
    console.error(`${gslbs} Gslbs, ${run[0]}: ${JSON.stringify(run[1])}`);
    runs.push(run);
  };
  const restarts = async (name: string): Promise<void> => {
    for (let round = 1; round <= rounds; round++) {
      record(name, await measureStart(fleet, round === rounds ? { ...plan, idleMs } : plan));
      record("bare Node", await measureBareNode(fleet, image));
    }
  };
  const node = `if=${image.rootfs}/bin/node`;
  // Cached pages are charged to the cgroup that reads them first. Read them here, as the container runtime does in an
  // image pull.
  await output("dd", [node, "of=/dev/null", "bs=1M"]);
  record("first start, no peer key", await measureStart(fleet, plan));
  await restarts("restart, no peer key");
  await fleet.shareKey();
  await restarts("restart");
  record(
    "restart, CPU limit 500m",
    await measureStart(fleet, { ...plan, container: { ...container, cpuLimit: 0.5 } }),
  );
  // Once evicted from the page cache, Node's executable counts against the container's limit.
  await output("dd", [node, "iflag=nocache", "count=0"]);
  record("restart, cold page cache", await measureStart(fleet, plan));
  return runs;
}
