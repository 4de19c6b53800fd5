import type { ResourceRules } from "../../definition.ts";
import { checkLabelSelector } from "../checks.ts";
import { validator } from "../field.ts";
import { checkCountOrPercent, checkNonNegative } from "./workload-checks.ts";

export const disruptionBudgetRules: Partial<ResourceRules> = {
  validate: validator((budget) => {
    const spec = budget.at("spec");
    if (spec.at("minAvailable").isSet && spec.at("maxUnavailable").isSet) {
      spec.invalid("minAvailable and maxUnavailable cannot be both set");
    }
    checkCountOrPercent(spec.at("minAvailable"));
    checkCountOrPercent(spec.at("maxUnavailable"));
    checkLabelSelector(spec.at("selector"));
    spec.at("unhealthyPodEvictionPolicy").oneOf(["AlwaysAllow", "IfHealthyBudget"]);
    checkNonNegative(budget.at("status"), budget.at("status").keys);
  }),
};
