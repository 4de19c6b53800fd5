import assert from "node:assert/strict";
import { runSeed } from "./run-seed.ts";
import { runThenReport } from "./run-then-report.ts";
import { replicaFamily } from "./scenario/families.ts";
import { violationText } from "./violation-text.ts";

/** Seed 3 has no peer key. In seeds 25 and 38, a peer queries the replica that has just lost the API server. */
const seeds = [3, 5, 7, 8, 17, 23, 25, 38, 44, 46];

await runThenReport(
  seeds.map((seed) => ({
    name: `a cluster hides the faults of its replicas, seed ${seed}`,
    async run() {
      const result = await runSeed(seed, { family: replicaFamily });
      assert.equal(violationText(result, "replicas"), "");
      assert.notEqual(result.featureCounts.get("replicas"), 0);
    },
  })),
);
