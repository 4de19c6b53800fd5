import type { BenchRunOptions } from "./bench-run-options.ts";
import type { ReportFrame, ReportedSection } from "./report-text.ts";
import { writeSection } from "./result-files.ts";
import type { Sample } from "./sample.ts";
import { reportedCases, type SectionReport } from "./section-report.ts";

/** The result files of a benchmark that has one section, named like the files. */
export interface SingleSection {
  readonly name: string;
  /** The text above the table, to which a line about the machine is prepended. */
  readonly frame: ReportFrame;
  /** The heading in docs/performance.md that summarizes the results. */
  readonly anchor: string;
  readonly table: Omit<ReportedSection, "report">;
}

/** Writes the results of a completed run. */
export function writeSingleSection(
  { resultFolder, machine, command }: BenchRunOptions<unknown>,
  { name, frame, anchor, table }: SingleSection,
  {
    samples,
    ...report
  }: Pick<SectionReport, "conditions" | "versions" | "remarks"> & { readonly samples: readonly Sample[] },
): Promise<void> {
  const intro = `Machine: ${machine}. For the set-up and a summary, see [Performance](../../docs/performance.md#${anchor}).`;
  const files = {
    resultFolder,
    machine,
    name,
    frame: { ...frame, reading: [intro, "", ...frame.reading] },
    order: [name],
    sectionOf: () => table,
  };
  return writeSection(files, name, {
    command,
    measured: new Date().toISOString(),
    complete: true,
    ...report,
    cases: reportedCases(samples, { section: name, figures: table.figures, references: table.references }),
  });
}
