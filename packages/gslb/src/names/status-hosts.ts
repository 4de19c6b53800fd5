import { canonicalName } from "./dns-name.ts";
import type { GslbStatus } from "../resources/gslb.ts";

/** The hosts that a status lists as served, in canonical form. */
export function statusHosts(status: GslbStatus | undefined): ReadonlySet<string> {
  return new Set(status?.servers?.map(({ host = "" }) => canonicalName(host)));
}
