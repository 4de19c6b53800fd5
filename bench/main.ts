import { cpus, release } from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { runApiserverBench } from "./apiserver/apiserver-bench.ts";
import { benchUsage, parseBenchOptions } from "./bench-options.ts";
import { BenchUsageError } from "./bench-usage-error.ts";
import { runControllerBench } from "./controller/controller-bench.ts";
import { runDnsBench } from "./dns/dns-bench.ts";
import { runFailoverBench } from "./failover/failover-bench.ts";
import { runFairnessBench } from "./fairness/fairness-bench.ts";
import { runFootprintBench } from "./footprint/footprint-bench.ts";
import { runScaleBench } from "./footprint/scale-bench.ts";
import { runGslbBench } from "./gslb/gslb-bench.ts";

const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../..");
const machine = {
  cpu: cpus()[0]?.model ?? "unknown",
  cores: cpus().length,
  kernel: release(),
  node: process.version,
};

// Servers that the benchmarks start are stopped by "exit" handlers, which a signal alone would not run.
for (const [name, code] of [
  ["SIGINT", 130],
  ["SIGTERM", 143],
] as const)
  process.on(name, () => process.exit(code));

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof BenchUsageError)) throw error;
  console.error(`${error.message}\n\n${benchUsage}`);
  process.exitCode = 2;
}

async function main(args: readonly string[]): Promise<number> {
  const options = parseBenchOptions(args);
  if (options === "help") {
    console.log(benchUsage);
    return 0;
  }
  // A smoke run only checks that the benchmarks work, so its figures stay out of bench/results.
  const resultFolder = path.join(root, options.smoke ? ".cache/bench-smoke" : "bench/results");
  const shared = {
    smoke: options.smoke,
    resume: options.resume,
    machine: `${machine.cores} cores of ${machine.cpu}, Linux ${machine.kernel}, Node ${machine.node}`,
    command: `npm run bench -- ${args.filter((arg) => arg !== "--resume").join(" ")}`.trim(),
    resultFolder,
  };
  const journalFile = (name: string): string =>
    path.join(root, `.cache/${options.smoke ? "bench-smoke" : "bench"}/${name}.jsonl`);
  const failures: string[] = [];
  const gslb = async (): Promise<void> => {
    if (options.gslbSettings === undefined) return;
    const found = await runGslbBench({
      ...shared,
      settings: options.gslbSettings,
      journalFile: journalFile("gslb"),
    });
    failures.push(...found);
    console.error(`results: ${path.join(resultFolder, "gslb.md")}`);
  };
  const failover = async (): Promise<void> => {
    if (options.failoverSettings === undefined) return;
    await runFailoverBench({
      ...shared,
      settings: options.failoverSettings,
      journalFile: journalFile("failover"),
    });
    console.error(`results: ${path.join(resultFolder, "failover.md")}`);
  };
  // The fleets of a smoke run are small and mostly wait.
  if (options.smoke) await Promise.all([gslb(), failover()]);
  else for (const run of [gslb, failover]) await run();
  if (options.footprintSettings !== undefined) {
    const found = await runFootprintBench({
      ...shared,
      settings: options.footprintSettings,
      journalFile: journalFile("footprint"),
    });
    failures.push(...found);
    console.error(`results: ${path.join(resultFolder, "footprint.md")}`);
  }
  if (options.scaleSettings !== undefined) {
    const settings = options.scaleSettings;
    failures.push(...(await runScaleBench({ ...shared, settings, journalFile: journalFile("scale") })));
    console.error(`results: ${path.join(resultFolder, "scale.md")}`);
  }
  if (options.fairnessSettings !== undefined) {
    const settings = options.fairnessSettings;
    failures.push(...(await runFairnessBench({ ...shared, settings, journalFile: journalFile("fairness") })));
    console.error(`results: ${path.join(resultFolder, "fairness.md")}`);
  }
  if (options.dnsSections.length > 0) {
    const found = await runDnsBench({
      ...shared,
      sections: options.dnsSections,
      settings: options.dnsSettings,
      servers: options.dnsServers,
      journalFile: journalFile("dns"),
    });
    failures.push(...found);
    console.error(`results: ${path.join(resultFolder, "dns.md")}`);
  }
  if (options.controllerSections.length > 0) {
    const found = await runControllerBench({
      ...shared,
      sections: options.controllerSections,
      settings: options.controllerSettings,
      clients: options.controllerClients,
      journalFile: journalFile("controller"),
    });
    failures.push(...found);
    console.error(`results: ${path.join(resultFolder, "controller.md")}`);
  }
  if (options.apiserverSettings !== undefined) {
    const found = await runApiserverBench({
      ...shared,
      settings: options.apiserverSettings,
      journalFile: journalFile("apiserver"),
    });
    failures.push(...found);
    console.error(`results: ${path.join(resultFolder, "apiserver.md")}`);
  }
  for (const failure of failures) console.error(`FAILED: ${failure}`);
  return failures.length === 0 ? 0 : 1;
}
