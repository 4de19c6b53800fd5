import { spawn } from "node:child_process";
import { appendFile, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { withSourceLocations } from "./source-locations.ts";
import {
  compiledPath,
  findTestFiles,
  groupTests,
  scheduleGroups,
  suiteNames,
  suiteOf,
  type TestGroup,
} from "./test-suites.ts";

const usage = `Usage: test.js ${suiteNames.join("|")} [FILTER...] [options]

Runs the test files of a suite whose source path contains any FILTER, or all of them.

  --exclude TEXT       Leave out files whose path contains TEXT
  --jobs N             Processes to run in parallel (default 2)
  --timeout MINUTES    Kill a test process after this long (default 20)
  --seed N             Repeat with fuzz seeds N, N+1, ... until a test fails
  --totals FILE        Append "PASSED FAILED" to FILE, and the start of each failure to FILE.failures`;

const root = fileURLToPath(new URL("../..", import.meta.url));
const reporter = new URL("./reporter.js", import.meta.url).href;

interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    exclude: { type: "string", multiple: true, default: [] },
    jobs: { type: "string", default: "2" },
    timeout: { type: "string", default: "20" },
    seed: { type: "string" },
    totals: { type: "string" },
  },
});
const [suite = "quick", ...filters] = positionals;
// A larger young generation saves simulated fleets a tenth of their CPU time. The servers of e2e tests would inherit it.
const heapFlags = suite === "e2e" ? [] : ["--max-semi-space-size=64"];

process.exitCode = await main();

async function main(): Promise<number> {
  const numbersValid = Number(options.jobs) >= 1 && Number(options.timeout) > 0;
  if (!numbersValid || !suiteNames.some((name) => name === suite)) {
    console.error(usage);
    return 2;
  }
  const matching = findTestFiles(root)
    .filter((file) => filters.length === 0 || filters.some((text) => file.includes(text)))
    .filter((file) => !options.exclude.some((text) => file.includes(text)));
  const groups = groupTests(matching.filter((file) => suiteOf(file) === suite));
  if (groups.length === 0) {
    const others = [...new Set(matching.map(suiteOf))].join(", ");
    console.error(`No file of the ${suite} suite matches. Suites with a match: ${others || "none"}.`);
    return 2;
  }
  if (options.seed === undefined) return (await runSuite(groups)) ? 0 : 1;
  for (let seed = Number(options.seed); ; seed++) {
    console.log(`seed ${seed}`);
    process.env["MERIDIAN_FUZZ_SEED"] = String(seed);
    if (!(await runSuite(groups))) return 1;
  }
}

/** Returns whether the suite passed. */
async function runSuite(groups: readonly TestGroup[]): Promise<boolean> {
  const total = { passed: 0, failed: 0, skipped: 0 };
  await scheduleGroups(groups, Number(options.jobs), async (group) => {
    const counts = await runGroup(group);
    total.passed += counts.passed;
    total.failed += counts.failed;
    total.skipped += counts.skipped;
  });
  // CI installs every test dependency, so a skip there means lost coverage.
  if (process.env["CI"] === "true") total.failed += total.skipped;
  if (options.totals !== undefined) await appendFile(options.totals, `${total.passed} ${total.failed}\n`);
  console.log(`\n${suite}: ${summary(total)}`);
  return total.failed === 0 && total.passed > 0;
}

async function runGroup(group: TestGroup): Promise<Counts> {
  const folder = await mkdtemp(path.join(tmpdir(), "meridian-test-"));
  const countsFile = path.join(folder, "counts.json");
  const startedMs = performance.now();
  const { code, output } = await runProcess(group.name, await entryPoint(group, folder), countsFile);
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
  const reported = await readFile(countsFile, "utf8").then(
    (text) => JSON.parse(text) as Counts,
    () => ({ passed: 0, failed: 0, skipped: 0 }),
  );
  await rm(folder, { recursive: true, force: true });

  const crashedOrEmpty = code !== 0 || reported.passed + reported.skipped === 0;
  const counts = { ...reported, failed: Math.max(reported.failed, crashedOrEmpty ? 1 : 0) };
  console.log(`${counts.failed > 0 ? "FAILED" : "ok"}  ${group.name}: ${summary(counts)} (${seconds} s)`);
  if (counts.failed > 0 || counts.skipped > 0 || process.env["TEST_VERBOSE"] !== undefined)
    console.log(withSourceLocations(output.trimEnd()));
  else for (const line of output.match(/^.*MEASURED.*$/gm) ?? []) console.log(line);
  if (counts.failed > 0 && options.totals !== undefined)
    await appendFile(`${options.totals}.failures`, failureSummary(group.name, output));
  return counts;
}

/** Each failed test with the first lines of its error, without stack frames. */
function failureSummary(name: string, output: string): string {
  const text = output.replaceAll(/^ +at .*\n|^\n/gm, "");
  const failures = text.match(/^FAILED .*\n(?:(?!FAILED ).*\n){0,6}/gm);
  return withSourceLocations(failures?.join("") ?? `FAILED  ${name}\n`);
}

/** The group's only file, or a module written into `folder` that imports all of its files. */
async function entryPoint(group: TestGroup, folder: string): Promise<string> {
  const files = group.files.map((file) => path.join(root, compiledPath(file)));
  if (files.length === 1) return files[0]!;
  const entry = path.join(folder, "entry.mjs");
  await writeFile(entry, files.map((file) => `import ${JSON.stringify(pathToFileURL(file))};\n`).join(""));
  return entry;
}

async function runProcess(
  name: string,
  entry: string,
  countsFile: string,
): Promise<{ readonly code: number | null; readonly output: string }> {
  const child = spawn(
    process.execPath,
    [...heapFlags, `--test-reporter=${reporter}`, "--test-reporter-destination=stdout", entry],
    { cwd: root, env: { ...process.env, TEST_COUNTS_FILE: countsFile }, stdio: ["ignore", "pipe", "pipe"] },
  );
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    output += text;
    // Report failures immediately: a failed test may leak a handle that keeps its process alive.
    for (const line of text.match(/^FAILED .*$/gm) ?? [])
      console.log(`${name}: ${withSourceLocations(line)}`);
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => (output += text));
  const timeout = setTimeout(
    () => {
      output += `\n${name}: killed after ${options.timeout} minutes: a test hangs or leaked a handle\n`;
      child.kill("SIGKILL");
      // A surviving grandchild would hold the pipes open, and "close" would never fire.
      child.stdout.destroy();
      child.stderr.destroy();
    },
    Number(options.timeout) * 60_000,
  );
  const code = await new Promise<number | null>((resolve) => child.on("close", resolve));
  clearTimeout(timeout);
  return { code, output };
}

function summary({ passed, failed, skipped }: Counts): string {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ""}`;
}
