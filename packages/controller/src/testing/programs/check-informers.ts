import type { KubeObject } from "@meridian/kube";
import { Simulation } from "@meridian/runtime/sim";
import { runProgram, type ModelOptions } from "./run-program.ts";
import { randomProgram, type Act, type Program } from "./program.ts";

/** Options for `checkInformers`. */
export interface CheckOptions<T extends KubeObject = KubeObject> extends ModelOptions<T> {
  /** The number of programs to run. Default 50. */
  readonly runs?: number;
  /** The same seed generates the same programs. Default 1. */
  readonly seed?: number;
  /** The maximum number of steps per program. Default 60. */
  readonly length?: number;
}

/** Limit on attempts to shrink a failing program. */
const shrinksMax = 400;

/**
 * Property test for informer handlers. Runs random programs of writes, disconnects, compactions and error responses.
 * Checks that every cache converges to the API server's state, and that each handler sees a valid sequence: no update
 * before the add, nothing after the delete, and the final state last.
 *
 * @throws Error containing a shrunk failing program, which `runProgram` can replay
 *
 * ```ts
 * test("the addresses follow the services, whatever happens", () =>
 *   checkInformers({
 *     type: services,
 *     object: ({ name, namespace, labels, value }) => service(name, namespace, labels, `10.0.0.${value % 250}`),
 *     subject: () => {
 *       const index = new AddressIndex();
 *       return { handler: index.handler, check: (objects) => assert.deepEqual(index.addresses(), addressesOf(objects)) };
 *     },
 *   }));
 * ```
 */
export async function checkInformers<T extends KubeObject = KubeObject>(
  options: CheckOptions<T> = {},
): Promise<void> {
  const { runs = 50, seed = 1, length = 60 } = options;
  const random = new Simulation({ seed }).random("programs");
  for (let run = 1; run <= runs; run++) {
    const program = randomProgram(random, length);
    const failure = await failureOf(program, options);
    if (failure === undefined) continue;
    const short = await shrunk(program, options);
    const error = (await failureOf(short, options)) ?? failure;
    throw new Error(
      `program ${run} with seed ${seed} failed: ${error.message}\nrunProgram(${JSON.stringify(short)})`,
      { cause: error },
    );
  }
}

async function failureOf<T extends KubeObject>(
  program: Program,
  options: ModelOptions<T>,
): Promise<Error | undefined> {
  try {
    await runProgram(program, options);
    return undefined;
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

/** Removes steps, in ever smaller groups, for as long as the program still fails. */
async function shrunk<T extends KubeObject>(program: Program, options: ModelOptions<T>): Promise<Program> {
  let acts: readonly Act[] = program.acts;
  let attempts = 0;
  for (let size = Math.ceil(acts.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let at = 0; at < acts.length && attempts < shrinksMax;) {
      attempts++;
      const fewer = [...acts.slice(0, at), ...acts.slice(at + size)];
      if ((await failureOf({ ...program, acts: fewer }, options)) === undefined) at += size;
      else acts = fewer;
    }
  }
  return { ...program, acts };
}
