import type { EventNote } from "@meridian/controller";

export interface MigrationFacts {
  /** `namespace/name` */
  readonly key: string;
  readonly isDeleting: boolean;
  /** Whether the `migration-requested` and `migrated-to-k8gb-io` labels are set. */
  readonly isRequested: boolean;
  readonly isMigrated: boolean;
  /** The `k8gb.io` Gslb of the same name, if it exists, with the fields in which it differs from the converted spec. */
  readonly successor?: { readonly differences: readonly string[] } | undefined;
}

export interface MigrationStep {
  readonly finalizer: "keep" | "drop";
  /** Create the successor. The remaining steps run once it is in the cache. */
  readonly creates: boolean;
  /** Release the objects that the successor needs, so that they are not garbage collected with the legacy Gslb. */
  readonly handsOver: boolean;
  readonly marksMigrated: boolean;
  /** An event that tells the user which Gslb to edit. It is not repeated while `once` stays the same. */
  readonly event?: { readonly once: "deprecated" | "replaced" | "orphaned"; readonly note: EventNote };
}

/**
 * Decides the next migration step for a legacy Gslb. Migration is one-way, and an existing successor is never modified.
 * A legacy Gslb that is deleted before it has a successor takes its DNSEndpoint and Ingress with it, like any Gslb.
 */
export function decideMigration(facts: MigrationFacts): MigrationStep {
  const { key, isDeleting, isRequested, isMigrated, successor } = facts;
  const hasSuccessor = successor !== undefined;
  const nothing = { creates: false, handsOver: false, marksMigrated: false } as const;
  if (isDeleting) return { ...nothing, finalizer: "drop", handsOver: hasSuccessor || isMigrated };
  if (isMigrated && !hasSuccessor)
    return { ...nothing, finalizer: "keep", handsOver: true, event: orphaned(key) };
  if (hasSuccessor)
    return {
      finalizer: isRequested || isMigrated ? "keep" : "drop",
      creates: false,
      handsOver: true,
      marksMigrated: isRequested && !isMigrated,
      event: { once: "replaced", note: replacedNote(facts, successor.differences) },
    };
  if (isRequested) return { ...nothing, finalizer: "keep", creates: true };
  return { ...nothing, finalizer: "drop", event: { once: "deprecated", note: deprecatedNote(key) } };
}

function deprecatedNote(key: string): EventNote {
  return {
    type: "Warning",
    reason: "LegacyDeprecated",
    message: `Gslb ${key} uses the deprecated API group k8gb.absa.oss; to migrate it to k8gb.io, label it k8gb.io/migration-requested=true`,
  };
}

function orphaned(key: string): NonNullable<MigrationStep["event"]> {
  const message = `Gslb ${key} is ignored because it was migrated, but k8gb.io Gslb ${key} no longer exists, so its hosts are not load balanced; recreate the k8gb.io Gslb, or remove the label k8gb.io/migrated-to-k8gb-io from this one`;
  return { once: "orphaned", note: { type: "Warning", reason: "LegacyIgnored", message } };
}

function replacedNote(
  { key, isRequested, isMigrated }: MigrationFacts,
  differences: readonly string[],
): EventNote {
  if (isRequested && !isMigrated && differences.length === 0)
    return {
      type: "Normal",
      reason: "LegacyMigrated",
      message: `migrated to k8gb.io Gslb ${key}; edit that Gslb from now on; deleting this one keeps the DNSEndpoint and Ingress`,
    };
  const differing = differences.length === 0 ? "" : ` and differs in ${differences.join(", ")}`;
  const message = isMigrated
    ? `ignored because it was migrated; edit k8gb.io Gslb ${key} instead`
    : `ignored because k8gb.io Gslb ${key} already exists${differing}; edit that Gslb instead`;
  return { type: "Warning", reason: "LegacyIgnored", message };
}
