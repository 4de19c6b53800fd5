/** The seed of all randomness in a run: `npm run fuzz -- --seed N`. */
export const fuzzSeed: number = Number(process.env["MERIDIAN_FUZZ_SEED"] ?? 1);
/** A multiplier for the number of iterations. CI uses 1. */
export const fuzzRuns: number = Number(process.env["MERIDIAN_FUZZ_RUNS"] ?? 1);

/** Returns a uniform integer in [0, limit). */
export type Integers = (limit: number) => number;

/** Creates a deterministic generator: mulberry32, seeded with a hash of the purpose and the seed. */
export function seededIntegers(purpose: string, seed: number = fuzzSeed): Integers {
  let state = seed | 0;
  for (const character of purpose) state = Math.imul(state ^ (character.codePointAt(0) ?? 0), 0x01000193);
  return (limit) => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 0x1_0000_0000) * limit);
  };
}

export function pick<T>(from: readonly T[], integer: Integers): T {
  return from[integer(from.length)] as T;
}
