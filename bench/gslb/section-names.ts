/** In report order. */
export const gslbSectionNames = [
  "gslb-change",
  "gslb-quiet",
  "gslb-apply",
  "gslb-start",
  "gslb-loss",
] as const;

export type GslbSectionName = (typeof gslbSectionNames)[number];
