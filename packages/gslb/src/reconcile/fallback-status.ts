import { canonicalName } from "../names/dns-name.ts";
import type { Gslb, GslbStatus } from "../resources/gslb.ts";
import { isLegacy, isMigrated, isMigrationRequested } from "../resources/legacy-gslb.ts";
import type { ResolvedGslb } from "./snapshot-builder.ts";

/**
 * While its reference cannot be read, a Gslb serves the hosts in its status. This corrects that status for a Gslb that a
 * migration has just created, and for hosts that were removed from `spec.ingress`.
 *
 * @param legacy reads the legacy Gslb of the same name
 */
export function withFallbackStatus({ gslb, resolved }: ResolvedGslb, legacy: () => Gslb | undefined): Gslb {
  const { outcome, target } = resolved;
  if (outcome.kind !== "failed" || outcome.gone) return gslb;
  if (gslb.status === undefined) {
    const status = isLegacy(gslb) ? undefined : inheritedStatus(legacy());
    return status === undefined ? gslb : { ...gslb, status };
  }
  if (target.by !== "embedded" || outcome.reason !== "KindUnreadable") return gslb;
  const listed = new Set(gslb.spec?.ingress?.rules?.map(({ host = "" }) => canonicalName(host)));
  const servers = gslb.status.servers?.filter(({ host = "" }) => listed.has(canonicalName(host))) ?? [];
  return { ...gslb, status: { ...gslb.status, servers } };
}

function inheritedStatus(legacy: Gslb | undefined): GslbStatus | undefined {
  if (legacy?.status === undefined || !isMigrationRequested(legacy) || isMigrated(legacy)) return undefined;
  const { conditions: _conditions, ...status } = legacy.status;
  return status;
}
