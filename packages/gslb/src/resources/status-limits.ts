import type { GslbStatus } from "./gslb.ts";

// Tenants may be able to write a Gslb's status, so the limits of a reference also apply to what is read from it.

/** A host is planned in one step, which reads all its Services. */
export const hostServicesMax = 1_000;
/** More than fit in a record set. Each reconcile handles all of them in one step. */
export const addressesMax = 5_000;
/** Without it, `status.proxies` would have an entry for each combination of Gateway and Service. */
export const proxiesMax = 256;
/** The entries in `status.gateways`. */
export const gatewaysMax = 64;
/** The characters of all their addresses. Every Gslb behind a shared Gateway repeats them, and the cache budget gives no credit for that. */
export const gatewayAddressCharsMax = 1_024;

/** The addresses of both families in a status. */
export function lastAddresses(status: GslbStatus | undefined): readonly string[] {
  return status?.loadBalancer?.exposedIps?.slice(0, 2 * addressesMax) ?? [];
}
