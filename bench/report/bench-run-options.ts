/** Options shared by all benchmarks. */
export interface BenchRunOptions<Settings> {
  readonly settings: Settings;
  /** A short run that only checks that the benchmark works. Its figures are meaningless. */
  readonly smoke: boolean;
  readonly resume: boolean;
  readonly machine: string;
  /** The command that reproduces the run. */
  readonly command: string;
  /** The folder of the JSON and Markdown results. Sections that are not measured in this run are preserved. */
  readonly resultFolder: string;
  /** The file that stores samples until the next run. */
  readonly journalFile: string;
}
