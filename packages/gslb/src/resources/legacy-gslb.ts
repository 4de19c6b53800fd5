import type { Gslb } from "./gslb.ts";
import { kindOf, type ObjectKind } from "./object-kind.ts";
import { gslbType, legacyGslbType } from "./resource-types.ts";
import type { ResourceType } from "@meridian/kube";

/** Gslbs of the legacy API group. Their CRD is optional. */
export const legacyGslbs: ObjectKind<Gslb> = kindOf<Gslb>(legacyGslbType);

/** Set to `true` on a legacy Gslb to request its migration to the current API group. */
export const migrationRequestedLabel = "k8gb.io/migration-requested";
/** Set to `true` on a legacy Gslb once it has been migrated. */
export const migratedLabel = "k8gb.io/migrated-to-k8gb-io";
/** Blocks deletion of a legacy Gslb until garbage collection would not remove anything that its successor needs. */
export const migrationFinalizer = "k8gb.io/legacy-migration-protection";

export function isLegacy(gslb: Pick<Gslb, "apiVersion">): boolean {
  return gslb.apiVersion?.startsWith(`${legacyGslbType.group}/`) ?? false;
}

/** The resource type for writing a Gslb, according to its API group. */
export function typeOfGslb(gslb: Gslb): ResourceType {
  return isLegacy(gslb) ? legacyGslbType : gslbType;
}

export function isMigrationRequested(legacy: Gslb): boolean {
  return legacy.metadata.labels?.[migrationRequestedLabel] === "true";
}

export function isMigrated(legacy: Gslb): boolean {
  return legacy.metadata.labels?.[migratedLabel] === "true";
}

/** Whether a Gslb is being deleted or migrated, in which case no more objects are created for it. */
export function isDeletingOrMigrating(gslb: Gslb): boolean {
  return gslb.metadata.deletionTimestamp !== undefined || (isLegacy(gslb) && isMigrationRequested(gslb));
}
