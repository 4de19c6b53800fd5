/* While its reference cannot be read, a Gslb serves the hosts in its status. These functions correct that status. */

import { canonicalName } from "../names/dns-name.ts";
import type { ResolvedReference } from "../references/resolve-reference.ts";
import type { Gslb, GslbStatus } from "../resources/gslb.ts";
import { isLegacy, isMigrated, isMigrationRequested } from "../resources/legacy-gslb.ts";
import { hasIncompleteStatus } from "../text/stored-messages.ts";

/**
 * Gives a Gslb that a migration has just created the status of its predecessor.
 *
 * @param readLegacy reads the legacy Gslb of the same name
 */
export function withInheritedStatus(gslb: Gslb, readLegacy: () => Gslb | undefined): Gslb {
  const legacy = gslb.status === undefined && !isLegacy(gslb) ? readLegacy() : undefined;
  if (legacy?.status === undefined || !isMigrationRequested(legacy) || isMigrated(legacy)) return gslb;
  const { conditions: _conditions, ...status } = legacy.status;
  return { ...gslb, status };
}

/** Prefers this replica's last planned status if the stored one may omit hosts because of its size. */
export function withCompleteStatus(gslb: Gslb, planned: GslbStatus | undefined): Gslb {
  if (planned === undefined || !hasIncompleteStatus(gslb)) return gslb;
  return { ...gslb, status: { ...planned, conditions: gslb.status?.conditions ?? [] } };
}

/** Drops the hosts that were removed from `spec.ingress` while the generated Ingress is not cached. */
export function withoutRemovedHosts(gslb: Gslb, { outcome, target }: ResolvedReference): Gslb {
  const isIgnored =
    target.by === "embedded" && outcome.kind === "failed" && outcome.reason === "KindUnreadable";
  if (!isIgnored || gslb.status?.servers === undefined) return gslb;
  const listed = new Set(gslb.spec?.ingress?.rules?.map(({ host = "" }) => canonicalName(host)));
  listed.delete("");
  const servers = gslb.status.servers.filter(({ host = "" }) => listed.has(canonicalName(host)));
  // A new host may be a typo that the API server rejects, and a withdrawn host would not return after the correction.
  return servers.length < listed.size ? gslb : { ...gslb, status: { ...gslb.status, servers } };
}
