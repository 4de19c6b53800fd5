import { chmod, mkdtemp, rm } from "node:fs/promises";
import { output } from "../../test/support/command.ts";
import type { ContainerOptions } from "../../test/support/container.ts";
import { buildImage, imageAbsence, type Image } from "../../test/support/image.ts";
import { realControlPlaneAbsence } from "../../test/support/real-control-plane.ts";
import type { BenchRunOptions } from "../report/bench-run-options.ts";
import { SampleJournal } from "../report/sample-journal.ts";
import { writeSingleSection, type SingleSection } from "../report/single-section.ts";

export interface CaseRun {
  readonly image: Image;
  readonly record: (run: string, values: Record<string, number>) => void;
}

/** The measurements with one number of Gslbs. */
export interface SizeRun extends CaseRun {
  readonly gslbs: number;
}

export interface ImageCase {
  readonly name: string;
  readonly measure: (run: CaseRun) => Promise<void>;
}

export interface ImageBench {
  readonly results: SingleSection;
  /** Describes the container's limits in the results. */
  readonly limits: string;
  readonly cases: readonly ImageCase[];
  /** Whether the cases start etcd and kube-apiserver. Default: true. */
  readonly needsRealControlPlane?: boolean;
}

/** One case for each number of Gslbs. */
export function casesBySize(sizes: readonly number[], measure: (run: SizeRun) => Promise<void>): ImageCase[] {
  return sizes.map((gslbs) => ({
    name: `${gslbs.toLocaleString("en-US")} Gslbs`,
    measure: (run) => measure({ ...run, gslbs }),
  }));
}

/** Like the chart's `emptyDir`, it is in memory, and so counts against the limit of the container that writes to it. */
export async function memoryVolume(): Promise<AsyncDisposable & { readonly folder: string }> {
  const folder = await mkdtemp("/dev/shm/meridian-snapshot-");
  await chmod(folder, 0o777);
  return { folder, [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }) };
}

/** Adds a memory limit, and a snapshot in the volume's folder. */
export function withLimitAndSnapshot(
  options: ContainerOptions,
  limitMiB: number,
  folder: string,
): ContainerOptions {
  return {
    ...options,
    memoryLimitBytes: limitMiB * 2 ** 20,
    env: { ...options.env, MERIDIAN_SNAPSHOT_FILE: "/run/meridian/snapshot" },
    mounts: [...(options.mounts ?? []), { source: folder, destination: "/run/meridian", isWritable: true }],
  };
}

/** Measures the operator's image in each case. Returns what failed, an OOM kill included. */
export async function runImageBench(
  options: BenchRunOptions<object>,
  { results, limits, cases, needsRealControlPlane = true }: ImageBench,
): Promise<readonly string[]> {
  const skipReason =
    (await imageAbsence()) ?? (needsRealControlPlane ? await realControlPlaneAbsence() : undefined);
  if (skipReason !== undefined) {
    console.error(`${results.name} is skipped: ${skipReason}`);
    return process.env["CI"] === "true" ? [skipReason] : [];
  }
  const { settings, resume } = options;
  const image = await buildImage();
  const journal = await SampleJournal.open(options.journalFile, {
    settings: JSON.stringify(settings),
    resume,
  });
  const failures: string[] = [];
  for (const { name, measure } of cases) {
    if (journal.samples.some((sample) => sample.case === name)) continue;
    const runs: Parameters<CaseRun["record"]>[] = [];
    const record: CaseRun["record"] = (run, values) => {
      console.error(`${name}, ${run}: ${JSON.stringify(values)}`);
      runs.push([run, values]);
    };
    try {
      // Cached pages are charged to the cgroup that reads them first. Read them here, as the container runtime does in
      // an image pull.
      await output("dd", [`if=${image.rootfs}/bin/node`, "of=/dev/null", "bs=1M"]);
      await measure({ image, record });
      for (const [server, values] of runs)
        await journal.add({ section: results.name, case: name, server, round: 0, values });
    } catch (error) {
      failures.push(`${name}: ${String(error)}`);
    }
  }
  const node = (await output(`${image.rootfs}/bin/node`, ["--version"])).trim();
  await writeSingleSection(options, results, {
    conditions: `Node ${node} in the image, ${limits}`,
    versions: { node },
    remarks: failures,
    samples: journal.samples,
  });
  return failures;
}
