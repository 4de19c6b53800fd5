import assert from "node:assert/strict";
import { addCounts, countsText, type Feature } from "./observation/feature-counts.ts";
import { runSeed } from "./run-seed.ts";
import { runThenReport, type SimulationTest } from "./run-then-report.ts";
import { examples, restartExamples } from "./scenario/examples.ts";
import { agreementFamily, type Family } from "./scenario/families.ts";
import { violationText } from "./violation-text.ts";

const seeds = Array.from({ length: 12 }, (_, index) => index + 1);
const featureCounts = new Map<Feature, number>();
const exercised: readonly Feature[] = [
  "one answer",
  "failback delay",
  "required wait",
  "flap damping",
  "required damping",
  "drain",
  "all clusters",
  "last healthy targets",
];

function passes(name: string, family: Family, seed: number): SimulationTest {
  return {
    name: `the fleet agrees on the right answer in the scenario ${name}, seed ${seed}`,
    async run() {
      const result = await runSeed(seed, { family });
      assert.equal(violationText(result, name), "");
      addCounts(featureCounts, result.featureCounts);
    },
  };
}

await runThenReport([
  ...Object.entries({ ...examples, ...restartExamples }).map(([name, family]) => passes(name, family, 1)),
  // Which peer a cluster loses first depends on the seed.
  ...[3, 6].map((seed) => passes("isolations-in-turn", examples["isolations-in-turn"], seed)),
  ...seeds.map((seed) => passes("agreement", agreementFamily, seed)),
  {
    name: "these scenarios exercise each rule that steers traffic",
    async run() {
      console.log(`MEASURED checks per feature: ${countsText(featureCounts)}`);
      assert.deepEqual(
        exercised.filter((feature) => featureCounts.get(feature) === 0),
        [],
      );
    },
  },
]);
