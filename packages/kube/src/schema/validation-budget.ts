import { invalidValue, omitted } from "../field-error.ts";
import type { StatusCause } from "../status.ts";

/** The limits for untrusted input. */
const limits = {
  /** Enough for several checks of each of the 1.5 million values that fit in a request. */
  steps: 5_000_000,
  /** A response lists only the first hundred. */
  causes: 1_000,
};
const charactersPerStep = 16;
const stepsPerCause = 8;

class ValidationBudgetError extends Error {
  override readonly name = "ValidationBudgetError";
}

/**
 * Limits the work of validating one value. That work is the product of the value's size and the schema's, for example
 * of a list's items and the branches that each must match.
 */
export class ValidationBudget {
  /** A list or map is not read further once it has this many errors. */
  readonly causesMax: number;
  #stepsLeft: number;

  private constructor(isLimited: boolean) {
    this.causesMax = isLimited ? limits.causes : Infinity;
    this.#stepsLeft = isLimited ? limits.steps : Infinity;
  }

  /** Runs a validation. If it uses up its steps, that is the only error of the value at `path`. */
  static run(
    { path, isLimited }: { readonly path: string; readonly isLimited: boolean },
    validate: (budget: ValidationBudget) => StatusCause[],
  ): StatusCause[] {
    try {
      return validate(new ValidationBudget(isLimited));
    } catch (error) {
      if (!(error instanceof ValidationBudgetError)) throw error;
      return [{ ...invalidValue(path, omitted, error.message), reason: "FieldValueTooMany" }];
    }
  }

  spend(steps: number, characters: number = 0): void {
    this.#stepsLeft -= steps + characters / charactersPerStep;
    if (this.#stepsLeft < 0)
      throw new ValidationBudgetError(
        `validation takes over ${limits.steps} steps; split the object, or simplify its schema`,
      );
  }

  /** Counts errors, which take time even if a junctor then discards them. */
  spendOn(causes: StatusCause[]): StatusCause[] {
    for (const { message = "" } of causes) this.spend(stepsPerCause, message.length);
    return causes;
  }
}
