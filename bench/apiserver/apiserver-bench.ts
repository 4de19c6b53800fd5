import { ClosingStack } from "@meridian/runtime";
import { realControlPlaneAbsence } from "../../test/support/real-control-plane.ts";
import type { BenchRunOptions } from "../report/bench-run-options.ts";
import { SampleJournal } from "../report/sample-journal.ts";
import { writeSingleSection, type SingleSection } from "../report/single-section.ts";
import { type Load, measureServer, serverFigures as figures } from "./measure-server.ts";
import { referenceServer, servers } from "./servers.ts";
import { workloads } from "./workloads.ts";

export interface ApiserverSettings extends Load {
  readonly rounds: number;
  /** Names of the servers to measure. Default: all. */
  readonly servers: readonly string[] | undefined;
}

const section = "apiserver";
const results: SingleSection = {
  name: section,
  anchor: "api-server",
  frame: {
    title: "API server benchmark",
    reading: [`Cells show the median (min–max) of the rounds. \`/k\` is the ratio to ${referenceServer}.`],
  },
  table: {
    title: "Start, throughput and memory",
    subject: "server",
    figures,
    references: [{ server: referenceServer, sign: "/k" }],
  },
};

/** Measures Meridian's API server beside kube-apiserver. Returns what failed. */
export async function runApiserverBench(
  options: BenchRunOptions<ApiserverSettings>,
): Promise<readonly string[]> {
  const skipReason = await realControlPlaneAbsence();
  if (skipReason !== undefined) {
    console.error(`apiserver is skipped: ${skipReason}`);
    return [];
  }
  const { settings, resume, smoke } = options;
  const journal = await SampleJournal.open(options.journalFile, {
    settings: JSON.stringify(settings),
    resume,
  });
  const failures: string[] = [];
  // The servers take turns within a round, so that a drift in the machine's speed affects them all.
  for (let round = 0; round < settings.rounds; round++) {
    for (const [server, start] of Object.entries(servers)) {
      if (settings.servers?.includes(server) === false) continue;
      for (const workload of smoke ? workloads.slice(-1) : workloads) {
        const sample = { section, case: workload.name, server, round };
        if (journal.has(sample)) continue;
        try {
          await using closing = new ClosingStack();
          const values = await measureServer(await start(closing), workload, settings);
          const shown = figures.map(({ key, digits }) => `${key} ${values[key]?.toFixed(digits)}`);
          console.error(`${workload.name}, ${server}: ${shown.join(", ")}`);
          await journal.add({ ...sample, values });
        } catch (error) {
          failures.push(`${workload.name}, ${server}: ${String(error)}`);
        }
      }
    }
  }
  await writeSingleSection(options, results, {
    conditions: `${settings.objects} objects, ${settings.watchers} watchers`,
    versions: { node: process.version },
    remarks: failures,
    samples: journal.samples,
  });
  return failures;
}
