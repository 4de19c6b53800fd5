/** The Lease that a running operator renews, in its own namespace. It has no holder after a clean shutdown. */
export const operatorLeaseName = "meridian-operator";

/** The name under which an operator that publishes its state takes part in the leader election. */
export function leaseCandidate(geoTag: string, hostname?: string): string {
  return hostname === undefined ? `${geoTag}-operator` : `${geoTag}-operator_${hostname}`;
}

/** Whether the Lease's holder is a version that publishes no state. Its candidate name is the bare geo tag. */
export function isOlderOperator(holderIdentity: string, geoTag: string): boolean {
  return holderIdentity.startsWith(`${geoTag}_`);
}
