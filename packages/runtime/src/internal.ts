// For Meridian's other packages. These exports can change in any release.

export { hasHostBits, ipFromText, ipToText, sharesPrefix, unmapIpv4 } from "./ip-address.ts";
export { printable } from "./printable.ts";
