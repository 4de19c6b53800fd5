import assert from "node:assert/strict";
import { plantedFaults } from "./planted-faults.ts";
import { runSeed } from "./run-seed.ts";
import { runThenReport } from "./run-then-report.ts";

const seedsMax = 100;

const allSeeds = Array.from({ length: seedsMax }, (_, index) => index + 1);

await runThenReport(
  plantedFaults.map(({ name, invariant, plant, family, settings, seed: known }) => ({
    name: `invariant ${invariant} detects the fault: ${name}`,
    async run() {
      const seeds = known === undefined ? allSeeds : [known, ...allSeeds];
      for (const seed of seeds) {
        const { violation } = await runSeed(seed, { plant, family, only: invariant, settings });
        if (violation === undefined) continue;
        assert.equal(violation.invariant, invariant);
        console.log(`MEASURED found by seed ${seed}: ${violation.message}`);
        return;
      }
      assert.fail(`the checker of invariant ${invariant} missed the fault in seeds 1 to ${seedsMax}`);
    },
  })),
);
