import { spawnSync } from "node:child_process";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { reportText } from "./report-text.ts";
import type { ReportFrame, ReportedSection } from "./report-text.ts";
import type { SectionReport } from "./section-report.ts";

/** The location and layout of one benchmark's result files. */
export interface ResultFiles<Section extends string> {
  readonly resultFolder: string;
  /** The base name of `NAME.json` and `NAME.md`. */
  readonly name: string;
  readonly machine: string;
  readonly frame: ReportFrame;
  /** All sections, in report order. */
  readonly order: readonly Section[];
  readonly sectionOf: (name: Section) => Omit<ReportedSection, "report">;
}

interface ResultFile<Section extends string> {
  readonly machine: string;
  readonly sections: Partial<Record<Section, SectionReport>>;
}

/** Read at startup, because the checkout may change during a run. */
const commit = checkedOutCommit();

function checkedOutCommit(): string {
  const git = (...args: string[]) => spawnSync("git", args, { cwd: import.meta.dirname, encoding: "utf8" });
  const head = git("rev-parse", "--short=8", "HEAD");
  if (head.status !== 0) return "unknown";
  const isModified = git("diff", "--quiet", "HEAD", "--", ":/", ":/!bench/results").status !== 0;
  return head.stdout.trim() + (isModified ? " with local changes" : "");
}

/** Writes one section's report to the result files, and keeps the other sections. */
export async function writeSection<Section extends string>(
  { resultFolder, name, machine, frame, order, sectionOf }: ResultFiles<Section>,
  section: Section,
  report: SectionReport,
): Promise<void> {
  await mkdir(resultFolder, { recursive: true });
  const file = path.join(resultFolder, `${name}.json`);
  const text = await readFile(file, "utf8").catch(() => undefined);
  const before = text === undefined ? {} : (JSON.parse(text) as ResultFile<Section>).sections;
  const result: ResultFile<Section> = { machine, sections: { ...before, [section]: { ...report, commit } } };
  await writeFile(file, `${JSON.stringify(result, null, 2)}\n`);
  const reported = order.flatMap((each) => {
    const found = result.sections[each];
    return found === undefined ? [] : [{ ...sectionOf(each), report: found }];
  });
  await writeFile(path.join(resultFolder, `${name}.md`), reportText(frame, reported));
}
