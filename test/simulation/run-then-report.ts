import { test } from "node:test";

export interface SimulationTest {
  readonly name: string;
  readonly run: () => Promise<void>;
}

/**
 * Runs the tests in order, and only then registers their outcomes with node:test. The first call of `test` installs async
 * hooks that track every promise, which costs the simulator about a third more CPU time. Call it once per process.
 */
export async function runThenReport(tests: readonly SimulationTest[]): Promise<void> {
  const settled: { readonly name: string; readonly outcome: Promise<void> }[] = [];
  for (const { name, run } of tests) {
    const outcome = run();
    await Promise.allSettled([outcome]);
    settled.push({ name, outcome });
  }
  for (const { name, outcome } of settled) test(name, () => outcome);
}
