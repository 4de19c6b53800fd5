// For Meridian's other packages, including the console's page. These exports can change in any release.

export { printable } from "@meridian/runtime/internal";
export { fallbackNames } from "./decide/strategy.ts";
export { delayEnd, durationText } from "./text/phrases.ts";
export { describeSettings, policyAnnotations } from "./decide/policy/policy-table.ts";
export { strategyKind } from "./decide/policy/strategy-table.ts";
