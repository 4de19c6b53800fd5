import type { RunResult } from "./run-seed.ts";

/** Describes a seed's violation and how to replay it. Returns an empty string if the seed passed. */
export function violationText({ seed, violation }: RunResult, family?: string): string {
  if (violation === undefined) return "";
  const { invariant, message, atMs } = violation;
  return [
    `seed ${seed} violates invariant ${invariant} at ${atMs.toFixed(0)} ms of virtual time:`,
    `  ${message}`,
    `  to replay: npm run sim -- ${family === undefined ? "" : `--family ${family} `}--seed ${seed} --verbose`,
  ].join("\n");
}
