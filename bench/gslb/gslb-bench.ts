import type { BenchRunOptions } from "../report/bench-run-options.ts";
import type { ReportFrame } from "../report/report-text.ts";
import { writeSection, type ResultFiles } from "../report/result-files.ts";
import { SampleJournal } from "../report/sample-journal.ts";
import type { Figure } from "../report/sample.ts";
import { reportedCases } from "../report/section-report.ts";
import { applyFigures } from "./apply-section.ts";
import { changeFigures } from "./change-section.ts";
import { gslbSectionNames, type GslbSectionName } from "./section-names.ts";
import { measureFleet, type FleetCase, type GslbSettings } from "./measure-fleet.ts";
import { idleFigures } from "./idle-section.ts";

export type GslbBenchOptions = BenchRunOptions<GslbSettings>;

const startFigures: readonly Figure[] = [
  { key: "firstMs", title: "first start of all clusters, ms", digits: 0, compared: false },
  { key: "firstCpuSeconds", title: "CPU s per cluster", digits: 2, compared: false },
  { key: "againMs", title: "restart of one cluster, ms", digits: 0, compared: false },
  { key: "againWrites", title: "API writes in the restart", digits: 0, compared: false },
];

const sections: Readonly<
  Record<GslbSectionName, { readonly title: string; readonly figures: readonly Figure[] }>
> = {
  "gslb-change": {
    title: "Time from an EndpointSlice write to the new answer, and cost per change and cluster",
    figures: changeFigures,
  },
  "gslb-quiet": { title: "Idle cost per cluster", figures: idleFigures },
  "gslb-apply": { title: "Creating Gslbs in all clusters at once", figures: applyFigures },
  "gslb-start": {
    title: "Time from operator start to the first answer",
    figures: startFigures,
  },
};

const references = [{ server: "polling as k8gb", sign: "/k" }];

/**
 * Measures Meridian fleets and a model that polls like k8gb, and writes the results after each fleet.
 *
 * @returns the failures
 */
export async function runGslbBench(options: GslbBenchOptions): Promise<readonly string[]> {
  const { settings, smoke, resume } = options;
  const journal = await SampleJournal.open(options.journalFile, {
    settings: JSON.stringify({ ...settings, smoke }),
    resume,
  });
  const failures: string[] = [];
  const save = async (complete: boolean): Promise<void> => {
    for (const name of gslbSectionNames)
      await writeSection(resultFiles(options), name, {
        command: options.command,
        measured: new Date().toISOString(),
        complete,
        conditions: `period ${settings.periodSeconds} s, one failover host per Gslb; ${settings.changes} changes`,
        versions: {},
        remarks: failures,
        cases: reportedCases(journal.samples, { section: name, figures: sections[name].figures, references }),
      });
  };
  for (const fleet of settings.fleets) {
    const server = fleet.program === "polling-cluster" ? "polling as k8gb" : "Meridian";
    if (
      journal.samples.some(
        (sample) => sample.server === server && sample.case.startsWith(`${nameOf(fleet)},`),
      )
    )
      continue;
    console.error(`${server}: ${nameOf(fleet)}`);
    try {
      await measureFleet(fleet, settings, async ({ section, about, values }) => {
        console.error(`  ${section} ${about}: ${JSON.stringify(values)}`);
        await journal.add({ section, case: `${nameOf(fleet)}, ${about}`, server, round: 0, values });
      });
    } catch (error) {
      const text = `${server}, ${nameOf(fleet)}: ${error instanceof Error ? error.message : String(error)}`;
      console.error(`! ${text}`);
      failures.push(text);
    }
    await save(false);
  }
  await save(true);
  return failures;
}

const nameOf = ({ gslbs, clusters, standIns }: FleetCase): string =>
  `${gslbs.toLocaleString("en-US")} Gslbs, ${clusters} clusters${standIns === 0 ? "" : ` (${standIns} stubs)`}`;

const resultFiles = ({ resultFolder, machine }: GslbBenchOptions): ResultFiles<GslbSectionName> => ({
  resultFolder,
  machine,
  name: "gslb",
  frame: frame(machine),
  order: gslbSectionNames,
  sectionOf: (name) => ({ ...sections[name], subject: "fleet", references }),
});

const frame = (machine: string): ReportFrame => ({
  title: "Balancer benchmark",
  reading: [
    `Machine: ${machine}. For a summary, see [Performance](../../docs/performance.md#balancer).`,
    "",
    "- Each cluster is one process with an in-memory API server, the operator and the DNS server. CPU and RSS cover all three.",
    "- Clusters share the peer key and use the default settings of the named commit. Each figure is from one run.",
    "- `polling as k8gb` is not k8gb. It is the simulator's model of k8gb on real sockets: it queries each host once per",
    "  period and has no API server. `/k` is the ratio to it.",
    "- With over 10 clusters or 10,000 Gslbs in all, only two clusters are complete. The others are stubs: DNS servers that serve a",
    "  `_localtargets` zone and transfer the primary's. Stubs do not poll, so idle query counts are too low in those fleets.",
    "",
    "## Real k8gb",
    "",
    "This benchmark does not produce these figures. They are from a separate run of k8gb v0.21.0-rc4 with CoreDNS,",
    "kube-apiserver 1.36 and etcd: two clusters with round-robin Gslbs, on a two-core machine that also had other load.",
    "The period is 30 s unless stated. Compare only orders of magnitude.",
    "",
    "| Measurement | Result |",
    "| --- | --- |",
    "| A change reaches the other cluster | p50 17.4 s, max 27.6 s |",
    "| The same with a period of 1 s | p50 0.56 s, max 1.05 s |",
    "| A change reaches the local DNS server | p50 17 ms |",
    "| The same with an unresponsive peer, 25 Gslbs and a period of 5 s | 8–55 s |",
    "| Idle, 10 Gslbs, per cluster and period | 15 queries, 40 API writes |",
    "| Idle, 1,000 Gslbs, per cluster and period | 990 queries, 2,960 API writes, 990 reconciles |",
    "| Idle CPU, 1,000 Gslbs, per cluster | 41 s/min, of which the operator uses 7.6 |",
    "| Idle RSS, 1,000 Gslbs | operator 90 MiB, CoreDNS 69 MiB |",
    "| Creating 1,000 Gslbs with kubectl | applied after 20 s, answered locally after 41 s and everywhere after 60 s |",
  ],
});
