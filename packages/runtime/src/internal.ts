// For Meridian's other packages. These exports can change in any release.

export { backgroundClock } from "./background-clock.ts";
export { collectBody } from "./collect-body.ts";
export { freeBytes } from "./free-bytes.ts";
export { hasHostBits, ipFromText, ipToText, sharesPrefix, unmapIpv4 } from "./ip-address.ts";
export { partitionPoint } from "./partition-point.ts";
export { printable } from "./printable.ts";
export { finish, type Steps } from "./steps.ts";
export { tryParseJson } from "./try-parse-json.ts";
export { unsliced } from "./unsliced.ts";
