import type { ZoneFileProblem } from "./zone-text.ts";

const errorsMax = 100;
/** Per kind, so that a frequent warning does not hide the others. */
const warningsMax = 10;
/** Each included file gets a range of line numbers of its own, so that one number locates a record. */
const linesPerFile = 2 ** 32;

export type WarningKind =
  "out-of-zone" | "ttl" | "name-server" | "glue" | "missing-dot" | "non-ascii" | "escape";

export class ZoneFileReport {
  /** Whether reading should stop, because further errors would be consequences of the last one or too many. */
  isAborted = false;
  readonly #errors = new Map<number, ZoneFileProblem>();
  readonly #warnings = new Map<WarningKind, Map<number, ZoneFileProblem>>();
  readonly #includedFiles: string[] = [];

  /** Keeps the first error of each line. */
  error(problem: ZoneFileProblem): void {
    if (this.isAborted || this.#errors.has(problem.line)) return;
    this.#errors.set(problem.line, problem);
    this.isAborted = this.#errors.size === errorsMax;
  }

  abort(problem: ZoneFileProblem): void {
    this.error(problem);
    this.isAborted = true;
  }

  warn(kind: WarningKind, problem: ZoneFileProblem): void {
    const byLine = this.#warnings.get(kind) ?? new Map<number, ZoneFileProblem>();
    this.#warnings.set(kind, byLine);
    if (byLine.size < warningsMax && !byLine.has(problem.line)) byLine.set(problem.line, problem);
  }

  /** Registers an included file and returns the number of its first line. */
  addFile(path: string): number {
    return this.#includedFiles.push(path) * linesPerFile + 1;
  }

  /** Errors of the whole file, such as a missing SOA, are left out while a faulty line may be their cause. */
  errors(): ZoneFileProblem[] {
    const errors = [...this.#errors.values()];
    return this.#locate(errors.length > 1 ? errors.filter(({ line }) => line !== 0) : errors);
  }

  warnings(): ZoneFileProblem[] {
    return this.#locate([...this.#warnings.values()].flatMap((byLine) => [...byLine.values()]));
  }

  #locate(problems: ZoneFileProblem[]): ZoneFileProblem[] {
    return problems
      .sort((left, right) => left.line - right.line)
      .map(({ line, message }) => {
        const file = this.#includedFiles[Math.floor(line / linesPerFile) - 1];
        return file === undefined ? { line, message } : { file, line: line % linesPerFile, message };
      });
  }
}
