import { output } from "../../test/support/command.ts";
import { buildImage, imageAbsence, type Image } from "../../test/support/image.ts";
import { realControlPlaneAbsence } from "../../test/support/real-control-plane.ts";
import type { BenchRunOptions } from "../report/bench-run-options.ts";
import { SampleJournal } from "../report/sample-journal.ts";
import { writeSingleSection, type SingleSection } from "../report/single-section.ts";

/** The measurements with one number of Gslbs. */
export interface SizeRun {
  readonly image: Image;
  readonly gslbs: number;
  readonly record: (run: string, values: Record<string, number>) => void;
}

export interface ImageBench {
  readonly results: SingleSection;
  /** Describes the container's limits in the results. */
  readonly limits: string;
  readonly measureSize: (run: SizeRun) => Promise<void>;
}

/** Measures the operator's image with each number of Gslbs. Returns what failed, an OOM kill included. */
export async function runImageBench(
  options: BenchRunOptions<{ readonly sizes: readonly number[] }>,
  { results, limits, measureSize }: ImageBench,
): Promise<readonly string[]> {
  const skipReason = (await imageAbsence()) ?? (await realControlPlaneAbsence());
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
  for (const gslbs of settings.sizes) {
    const name = `${gslbs.toLocaleString("en-US")} Gslbs`;
    if (journal.samples.some((sample) => sample.case === name)) continue;
    const runs: Parameters<SizeRun["record"]>[] = [];
    const record: SizeRun["record"] = (run, values) => {
      console.error(`${name}, ${run}: ${JSON.stringify(values)}`);
      runs.push([run, values]);
    };
    try {
      // Cached pages are charged to the cgroup that reads them first. Read them here, as the container runtime does in
      // an image pull.
      await output("dd", [`if=${image.rootfs}/bin/node`, "of=/dev/null", "bs=1M"]);
      await measureSize({ image, gslbs, record });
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
