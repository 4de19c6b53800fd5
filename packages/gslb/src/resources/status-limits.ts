import type { GslbStatus } from "./gslb.ts";

// Tenants may be able to write a Gslb's status, so the limits of a reference also apply to what is read from it.

/** A host is planned in one step, which reads all its Services. */
export const hostServicesMax = 1_000;
/** More than fit in a record set. Each reconcile handles all of them in one step. */
export const addressesMax = 5_000;
/** Without it, `status.proxies` would have an entry for each combination of Gateway and Service. */
export const proxiesMax = 256;
/** The entries in `status.gateways`, and the addresses in all of them. */
export const gatewaysMax = 64;
export const gatewayAddressesMax = 128;

/** The addresses of both families in a status. */
export function lastAddresses(status: GslbStatus | undefined): readonly string[] {
  return status?.loadBalancer?.exposedIps?.slice(0, 2 * addressesMax) ?? [];
}
