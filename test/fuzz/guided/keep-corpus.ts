import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { writeCorpus, readCorpus } from "./corpus.ts";
import { fuzzerCommand, fuzzTargets, root, runFuzzer } from "./fuzzer.ts";

// Merges the inputs in `.cache/corpus` into the committed corpus, keeping the shortest inputs that preserve the
// combined coverage. Usage: `node dist/test/fuzz/guided/keep-corpus.js [TARGET...]`

/** The limit per target, because CI runs every input. */
const inputsMax = 300;
const command = fuzzerCommand();
if (command === undefined) throw new Error("the fuzzer does not load; .ci/run has the C library for it");
const asked = process.argv.slice(2);
for (const target of asked.length > 0 ? asked : Object.keys(fuzzTargets)) {
  const found = path.join(root, ".cache/corpus", target);
  await mkdir(found, { recursive: true });
  const names = await readdir(found);
  const inputs = await Promise.all(names.map((name) => readFile(path.join(found, name))));
  inputs.push(...(await readCorpus(target).catch(() => [])).map((input) => Buffer.from(input)));
  const chosen = await chooseInputs(
    target,
    inputs.toSorted((a, b) => a.length - b.length),
  );
  await writeCorpus(target, chosen);
  console.log(`${target}: ${chosen.length} of ${inputs.length} inputs`);
}

/** Returns the inputs that add coverage over the preceding ones. */
async function chooseInputs(target: string, inputs: readonly Buffer[]): Promise<readonly Buffer[]> {
  const folder = await mkdtemp(path.join(tmpdir(), `meridian-corpus-${target}-`));
  const files = inputs.map((_, index) => path.join(folder, String(index)));
  for (const [index, file] of files.entries()) await writeFile(file, inputs[index]!);
  // The fuzzer's merge mode re-executes itself, which does not work inside Node. Run its inner step directly.
  const control = path.join(folder, "control");
  await writeFile(control, [inputs.length, 0, ...files, ""].join("\n"));
  const options = ["-merge_inner=1", `-merge_control_file=${control}`];
  const { output } = await runFuzzer(command!, target, { folders: [], options });
  const report = await readFile(control, "utf8");
  await rm(folder, { recursive: true });
  if (!report.includes(`STARTED ${inputs.length - 1} `))
    throw new Error(`not all inputs ran:\n${output.slice(-4_000)}`);
  // Each input has a line with `FT`, its index, and the features that it is the first to reach.
  const useful = [...report.matchAll(/^FT (\d+) \d/gm)].map(([, index]) => inputs[Number(index)]!);
  return useful.slice(0, inputsMax);
}
