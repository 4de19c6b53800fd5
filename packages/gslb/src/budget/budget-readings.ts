import type { BudgetReading, SubLimit } from "../resources/budget-reading.ts";

interface Budget {
  readonly reading: BudgetReading;
  subLimits?(): readonly SubLimit[];
}

/** The parts of the operator that have a memory budget. They have none if memory is not limited. */
export interface Budgets {
  readonly budget?: Budget | undefined;
  readonly cache?: { readonly budget: Budget | undefined };
  readonly zoneBudget?: Budget | undefined;
  readonly networkBudgets?: Readonly<Record<string, Budget>> | undefined;
}

/** The state of every budget, by its name in metrics. */
export function budgetReadings({
  budget,
  cache,
  zoneBudget,
  networkBudgets,
}: Budgets): ReadonlyMap<string, BudgetReading> {
  const all = Object.entries({ records: budget, cache: cache?.budget, zones: zoneBudget, ...networkBudgets });
  return new Map(all.flatMap(([name, each]) => (each === undefined ? [] : [[name, each.reading]])));
}

/** Only for metrics, because it takes time in proportion to all objects. */
export function subLimits({ budget, networkBudgets = {} }: Budgets): readonly SubLimit[] {
  return [budget, ...Object.values(networkBudgets)].flatMap((each) => each?.subLimits?.() ?? []);
}
