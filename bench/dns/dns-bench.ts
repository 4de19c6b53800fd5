import { rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import type { BenchRunOptions } from "../report/bench-run-options.ts";
import type { ReportFrame } from "../report/report-text.ts";
import { writeSection } from "../report/result-files.ts";
import type { ResultFiles } from "../report/result-files.ts";
import { SampleJournal } from "../report/sample-journal.ts";
import { reportedCases } from "../report/section-report.ts";
import { BenchRun } from "./bench-run.ts";
import type { BenchSettings } from "./bench-run.ts";
import { corePlacement } from "./core-placement.ts";
import { sectionNames } from "./section-names.ts";
import type { SectionName } from "./section-names.ts";
import { sections } from "./sections.ts";
import type { ServerDriver } from "./server-driver.ts";
import { bind } from "./servers/bind.ts";
import { coredns } from "./servers/coredns.ts";
import { gdnsd } from "./servers/gdnsd.ts";
import { knot } from "./servers/knot.ts";
import { meridian } from "./servers/meridian.ts";
import { nsd } from "./servers/nsd.ts";

const allDrivers: readonly ServerDriver[] = [
  meridian("mmsg"),
  meridian("dgram"),
  gdnsd,
  nsd,
  knot,
  bind,
  coredns,
];

const references = [
  { server: "gdnsd", sign: "/g" },
  { server: "BIND", sign: "/B" },
];

/** A smoke run skips CoreDNS, which may have to be built first. */
export interface DnsBenchOptions extends BenchRunOptions<BenchSettings> {
  readonly sections: readonly SectionName[];
  /** Names of the servers to measure. Default: all. */
  readonly servers: readonly string[] | undefined;
}

/**
 * Compares `meridian dns` with other servers, and writes the results after each section.
 *
 * @returns the failures: servers that did not start or gave wrong answers, and with CI=true also missing servers
 */
export async function runDnsBench(options: DnsBenchOptions): Promise<readonly string[]> {
  const folder = await mkdtemp(path.join(tmpdir(), "meridian-bench-"));
  const clean = (): void => rmSync(folder, { recursive: true, force: true });
  process.on("exit", clean); // also when it is interrupted
  try {
    return await runSections(options, folder);
  } finally {
    clean();
    process.off("exit", clean);
  }
}

async function runSections(options: DnsBenchOptions, folder: string): Promise<readonly string[]> {
  const { settings, smoke, resume, servers } = options;
  const placement = await corePlacement();
  const journal = await SampleJournal.open(options.journalFile, {
    settings: JSON.stringify({ ...settings, smoke, servers }),
    resume,
  });
  const { drivers, skipped } = await presentDrivers(options);
  const versions: Record<string, string> = {};
  for (const driver of drivers) versions[driver.name] = await driver.version();

  const done = new Set<SectionName>();
  let remarksBefore = 0;
  const run = new BenchRun({
    settings,
    placement,
    journal,
    folder,
    drivers,
    save: (name) =>
      writeSection(resultFiles(options), name, {
        command: options.command,
        measured: new Date().toISOString(),
        complete: done.has(name),
        conditions: `${settings.rounds} ${settings.rounds === 1 ? "round" : "rounds"} of ${settings.seconds} s; ${placement.note}`,
        versions,
        remarks: [...skipped, ...run.remarks.slice(remarksBefore)],
        cases: reportedCases(journal.samples, { section: name, figures: sections[name].figures, references }),
      }),
  });
  for (const reason of skipped) {
    if (process.env["CI"] === "true") run.fail(reason);
    else run.remark(reason);
  }
  for (const name of sectionNames.filter((section) => options.sections.includes(section))) {
    remarksBefore = run.remarks.length;
    await sections[name].measure(run);
    done.add(name);
    await run.save(name);
  }
  return run.failures;
}

async function presentDrivers({ smoke, servers }: DnsBenchOptions): Promise<{
  readonly drivers: readonly ServerDriver[];
  readonly skipped: readonly string[];
}> {
  const drivers: ServerDriver[] = [];
  const skipped: string[] = [];
  const wanted = allDrivers.filter(
    ({ name }) => servers?.includes(name) ?? (!smoke || name !== coredns.name),
  );
  for (const driver of wanted) {
    const skipReason = await driver.skipReason();
    if (skipReason === undefined) drivers.push(driver);
    else skipped.push(`${driver.name}: skipped, ${skipReason}`);
  }
  return { drivers, skipped };
}

const resultFiles = ({ resultFolder, machine }: DnsBenchOptions): ResultFiles<SectionName> => ({
  resultFolder,
  machine,
  name: "dns",
  frame: frame(machine),
  order: sectionNames,
  sectionOf: (name) => ({ ...sections[name], subject: "server", references }),
});

const frame = (machine: string): ReportFrame => ({
  title: "DNS server benchmark",
  reading: [
    `Machine: ${machine}. For a summary, see [Performance](../../docs/performance.md#dns-server).`,
    "",
    "- Each table is one run, with the servers measured in turn. Cells show the median (min–max) of the rounds.",
    "- `/g` and `/B` are the ratios to gdnsd and BIND in the same run. To compare runs, use these ratios.",
    "- `hit` queries the A records of a random host. `mixed` is 60% hits, 15% NXDOMAIN, 10% NODATA, and 5% each of CNAMEs,",
    "  wildcards and referrals. gdnsd answers a CNAME without its target's records.",
    "- CPU is the user and system time of all of a server's processes and threads. If the client is saturated, queries per",
    "  second (q/s) is a lower bound, and CPU per query is the better comparison.",
  ],
});
