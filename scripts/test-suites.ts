import { readdirSync } from "node:fs";
import path from "node:path";

export const suiteNames = ["quick", "integration", "e2e", "simulation", "fuzz"] as const;
export type SuiteName = (typeof suiteNames)[number];

/** Test files that share one Node process. */
export interface TestGroup {
  readonly name: string;
  /** Source paths, relative to the repository root. */
  readonly files: readonly string[];
  /** Starts whole clusters, which would starve the other groups of CPU. */
  readonly runsLast: boolean;
}

const integrationSuffix = /\.(?:process|slow)\.test\.ts$/;

/** The longest groups of each suite. Starting them first keeps a core from idling at the end of the run. */
export const startFirst: readonly string[] = [
  "test/conformance",
  "packages/gslb",
  "packages/meridian",
  "packages/dns",
  "test/conformance/controller/our-server.process.test.ts",
  "packages/meridian/src/playground/commands/up.process.test.ts",
  "test/conformance/presigned-zones.process.test.ts",
  "e2e/controller-conformance-configurations.test.ts",
  "e2e/controller-conformance.test.ts",
  "e2e/package.test.ts",
  "e2e/limits/operator-shapes.test.ts",
  "e2e/manual.test.ts",
  "e2e/agreement.test.ts",
  "e2e/zone-delegations.test.ts",
  "e2e/copy-soak.test.ts",
];

/** The suite of a test file. The last rule matches everything, so no file can be left out. */
export function suiteOf(file: string): SuiteName {
  if (file.startsWith("e2e/")) return "e2e";
  if (file.startsWith("test/simulation/")) return "simulation";
  if (file.startsWith("test/fuzz/")) return "fuzz";
  return integrationSuffix.test(file) ? "integration" : "quick";
}

/** Lists sources rather than build output, so that a deleted test stops running and an uncompiled one fails. */
export function findTestFiles(root: string, folder = ""): string[] {
  return readdirSync(path.join(root, folder), { withFileTypes: true })
    .flatMap((entry) => {
      const file = path.posix.join(folder, entry.name);
      if (!entry.isDirectory()) return /\.test\.tsx?$/.test(file) ? [file] : [];
      return /^(?:\.|node_modules$|dist$)/.test(entry.name) ? [] : findTestFiles(root, file);
    })
    .toSorted();
}

/** Where `tsc -b` writes a source file. */
export function compiledPath(file: string): string {
  // `gslb` has two source folders, so its `dist` keeps their names.
  const output = file.startsWith("packages/")
    ? file.replace(/^packages\/gslb\//, "$&dist/").replace(/(?<!\/dist)\/src\//, "/dist/")
    : `dist/${file}`;
  return output.replace(/\.tsx?$/, ".js");
}

/**
 * Assigns files to processes, in starting order. The plain tests of a package or folder share a process, because loading
 * the modules costs more than most of the tests do.
 */
export function groupTests(files: readonly string[]): TestGroup[] {
  const members = new Map<string, string[]>();
  for (const file of files) {
    const name = groupNameOf(file);
    members.set(name, [...(members.get(name) ?? []), file]);
  }
  const rank = (name: string): number =>
    startFirst.includes(name) ? startFirst.indexOf(name) : startFirst.length;
  return [...members]
    .map(([name, grouped]) => ({ name, files: grouped, runsLast: name.startsWith("e2e/install/") }))
    .toSorted((one, other) => rank(one.name) - rank(other.name));
}

function groupNameOf(file: string): string {
  if (suiteOf(file) === "e2e" || integrationSuffix.test(file)) return file;
  return /^packages\/[^/]+/.exec(file)?.[0] ?? path.posix.dirname(file);
}

/** Runs up to `jobs` groups at a time, and starts those that run last only when all others have ended. */
export async function scheduleGroups(
  groups: readonly TestGroup[],
  jobs: number,
  run: (group: TestGroup) => Promise<void>,
): Promise<void> {
  for (const isLast of [false, true]) {
    const queue = groups.filter(({ runsLast }) => runsLast === isLast).values();
    const work = async (): Promise<void> => {
      for (const group of queue) await run(group);
    };
    await Promise.all(Array.from({ length: jobs }, work));
  }
}
