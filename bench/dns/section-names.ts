/** In execution order. */
export const sectionNames = [
  "dns-udp",
  "dns-cookies",
  "dns-tcp",
  "dns-two-workers",
  "dns-latency",
  "dns-memory",
  "dns-update",
  "dns-policies",
] as const;

export type SectionName = (typeof sectionNames)[number];
