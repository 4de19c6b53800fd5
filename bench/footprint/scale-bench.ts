import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { startContainer, type Container } from "../../test/support/container.ts";
import { eventually } from "../../test/support/eventually.ts";
import { startRealControlPlane } from "../../test/support/real-control-plane.ts";
import { machineMs } from "../gslb/cluster-protocol.ts";
import type { BenchRunOptions } from "../report/bench-run-options.ts";
import type { SingleSection } from "../report/single-section.ts";
import { FootprintFleet } from "./footprint-fleet.ts";
import {
  casesBySize,
  memoryVolume,
  runImageBench,
  withLimitAndSnapshot,
  type SizeRun,
} from "./image-bench.ts";
import { ownTag, peerTag } from "./image-cluster.ts";
import {
  containerFailure,
  firstAnswer,
  memoryFigures,
  millicoresDuring,
  untilAnswered,
} from "./measure-start.ts";

export interface ScaleSettings {
  /** Numbers of Gslbs. */
  readonly sizes: readonly number[];
  readonly rounds: number;
  /** Default: 128, or 512 above 1,000 Gslbs. */
  readonly memoryLimitMiB: number | undefined;
  readonly idleMs: number;
}

type Values = Record<string, number>;

const results: SingleSection = {
  name: "scale",
  anchor: "operator-footprint",
  frame: {
    title: "Scale benchmark",
    reading: [
      "- The operator has the peer key and a snapshot. Its one peer is the failover primary of every host, and is frozen (SIGSTOP) for an outage.",
      "- `first answer` counts from the start of the container's process. `out` and `back` are the times of the last of 200 hosts, spread over all.",
      "- After a `restart`, the peer resumes once it is out of every answer. In the `long outage`, the operator first writes every status.",
      "- For `restart from the snapshot`, kube-apiserver is stopped.",
      "- Idle CPU is measured over 30 s, after a pause as long, and without a metrics scrape, whose cost is shown separately.",
      "- Cells show the median (min–max) of the rounds, or a single run.",
    ],
  },
  table: {
    title: "Restart, failover, memory and idle CPU",
    subject: "run",
    figures: [
      { key: "answerMs", title: "first answer, ms", digits: 0, compared: false },
      { key: "startCpuSeconds", title: "CPU s until then", digits: 2, compared: false },
      { key: "outMs", title: "out, ms", digits: 0, compared: false },
      { key: "backMs", title: "back, ms", digits: 0, compared: false },
      { key: "peakMiB", title: "cgroup peak, MiB", digits: 0, compared: false },
      { key: "idleMillicores", title: "idle CPU, millicores", digits: 0, compared: false },
      { key: "scrapeCpuMs", title: "CPU ms per scrape", digits: 0, compared: false },
    ],
    references: [],
  },
};

const probedHosts = 200;
/** Below this, the operator has finished its reconciles and writes. */
const busyMillicores = 50;
/** Longer than the pauses in its work: the trickle of writes and a round of comparing answers. */
const quietSeconds = 3;
/** On two slow cores, kube-apiserver takes over 5 minutes to store 10,000 statuses and DNSEndpoints. */
const timeoutMs = 900_000;

/** Measures a restart, a failover, memory and idle CPU in the operator's image. Returns what failed. */
export function runScaleBench(options: BenchRunOptions<ScaleSettings>): Promise<readonly string[]> {
  const { settings } = options;
  return runImageBench(options, {
    results,
    limits: `memory limits ${settings.sizes.map((gslbs) => limitMiB(gslbs, settings)).join(", ")} MiB`,
    cases: casesBySize(settings.sizes, (run) => measureSize(run, settings)),
  });
}

function limitMiB(gslbs: number, { memoryLimitMiB }: ScaleSettings): number {
  return memoryLimitMiB ?? (gslbs > 1_000 ? 512 : 128);
}

async function measureSize({ image, gslbs, record }: SizeRun, settings: ScaleSettings): Promise<void> {
  await using plane = await startRealControlPlane();
  await using fleet = new FootprintFleet(plane, gslbs);
  await using volume = await memoryVolume();
  const prepared = await fleet.prepare();
  await fleet.shareKey();
  const options = withLimitAndSnapshot(prepared, limitMiB(gslbs, settings), volume.folder);
  // The container is killed at the end, as in a crash.
  const run = async (name: string, measure?: (container: Container) => Promise<Values>): Promise<void> => {
    await using container = await startContainer(image, options);
    try {
      const start = await firstAnswer(fleet, container);
      await untilAnswered(fleet, [...Array(gslbs).keys()]);
      record(name, { ...start, ...(await measure?.(container)), ...(await memoryFigures(container)) });
    } catch (error) {
      throw await containerFailure(container, error);
    }
  };

  await run("first start", async (container) => {
    const deadlineMs = machineMs() + timeoutMs;
    // The operator is also quiet while the API server stalls.
    do {
      if (!container.running || machineMs() > deadlineMs) throw new Error("some Gslbs got no status");
      await untilQuiet(container);
    } while (!(await fleet.hasAllStatuses()));
    await eventually("the snapshot is written", () => existsSync(`${volume.folder}/snapshot`));
    return {};
  });
  for (let round = 1; round <= settings.rounds; round++)
    await run("restart", (container) => measureOutage(fleet, container, { isLong: false }));
  await run("long outage", async (container) => ({
    ...(await measureIdle(fleet, container, settings.idleMs)),
    ...(await measureOutage(fleet, container, { isLong: true })),
  }));
  await plane.stop("killed");
  for (let round = 1; round <= settings.rounds; round++) await run("restart from the snapshot");
}

async function measureOutage(
  fleet: FootprintFleet,
  container: Container,
  { isLong }: { readonly isLong: boolean },
): Promise<Values> {
  const step = Math.ceil(fleet.gslbs / probedHosts);
  const hosts = [...Array(fleet.gslbs).keys()].filter((index) => (fleet.gslbs - 1 - index) % step === 0);
  const untilServedBy = async (tag: string): Promise<number> => {
    const startMs = machineMs();
    return Math.max(...(await untilAnswered(fleet, hosts, tag))) - startMs;
  };
  await untilQuiet(container);
  // Outages must not always begin at the same point of the heartbeat interval.
  await sleep(Math.random() * 1_000);
  fleet.peer.halt();
  const outMs = await untilServedBy(ownTag);
  if (isLong) {
    await fleet.scrape();
    await untilQuiet(container);
  }
  fleet.peer.resume();
  const backMs = await untilServedBy(peerTag);
  await untilQuiet(container);
  return { outMs, backMs };
}

async function measureIdle(fleet: FootprintFleet, container: Container, idleMs: number): Promise<Values> {
  await untilQuiet(container);
  // Short bursts of work can follow a large start for about 15 s after it looks quiet, and do not recur.
  await sleep(idleMs);
  const idleMillicores = await millicoresDuring(container, () => sleep(idleMs));
  const startMs = machineMs();
  const scrapeMillicores = await millicoresDuring(container, () => fleet.scrape());
  return { idleMillicores, scrapeCpuMs: (scrapeMillicores * (machineMs() - startMs)) / 1000 };
}

/** Watches the CPU time, because listing the objects to look for writes would load the machine. */
async function untilQuiet(container: Container): Promise<void> {
  const deadlineMs = machineMs() + timeoutMs;
  for (let seconds = 0; seconds < quietSeconds;) {
    if (machineMs() > deadlineMs) throw new Error("the operator stays busy");
    seconds = (await millicoresDuring(container, () => sleep(1_000))) < busyMillicores ? seconds + 1 : 0;
  }
}
