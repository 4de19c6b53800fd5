import { runThenReport } from "./run-then-report.ts";
import { seedTests } from "./seed-blocks.ts";

await runThenReport(seedTests(176, 25));
