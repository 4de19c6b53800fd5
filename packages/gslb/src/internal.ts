// For Meridian's other packages, including the console's page. These exports can change in any release.

export { ownField } from "@meridian/kube";
export { printable } from "@meridian/runtime/internal";
export { fallbackClause } from "./decide/strategy.ts";
export { delayEnd, durationText } from "./text/phrases.ts";
export { describeSettings, policyAnnotations } from "./policy/policy-table.ts";
export { strategyKind } from "./policy/strategy-table.ts";
export { addressLines } from "./decide/health/check-text.ts";
