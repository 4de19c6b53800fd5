import type { KubeClient } from "@meridian/controller";
import { isAlreadyExists } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import type { ConfiguredZone } from "../config/dns-zones.ts";
import { ttlSecondsMax } from "../decide/gslb-policy.ts";
import { canonicalName } from "../names/dns-name.ts";
import { hashedZoneObjectName, zoneObjectName } from "../names/zone-names.ts";
import { zoneDelegationType } from "../resources/resource-types.ts";
import type { ZoneDelegation, ZoneDelegationSpec } from "../resources/zone-delegation.ts";
import { isStaleWrite } from "../status/api-errors.ts";

/**
 * The annotation that records the `DNS_ZONES` entry last applied to a ZoneDelegation. It allows a three-way merge:
 * later changes of the setting are applied, and manual edits of other fields are kept.
 */
export const configuredZoneAnnotation = "meridian/configured-zone";

export interface ConfiguredZonesOptions {
  readonly client: Pick<KubeClient, "create" | "update">;
  readonly zones: readonly ConfiguredZone[];
  readonly present: () => readonly ZoneDelegation[];
  readonly log: Logger;
  readonly signal: AbortSignal;
}

/**
 * Creates a ZoneDelegation for each configured zone that lacks one, and updates those whose setting changed. An object
 * created by someone else overrides the setting, and is adopted once the two match.
 */
export async function applyConfiguredZones(options: ConfiguredZonesOptions): Promise<void> {
  for (const zone of options.zones) {
    const present = options.present().find((object) => isDelegationOf(object, zone));
    try {
      if (present === undefined) await create(zone, options);
      else await update(present, zone, options);
    } catch (error) {
      // Another writer was faster. The next call sees its result. A create that is not found lacks its CRD, and is retried.
      if (!(present === undefined ? isAlreadyExists(error) : isStaleWrite(error))) throw error;
    }
  }
}

/** A warning about a ZoneDelegation that works but is probably misconfigured, or `undefined`. */
export function zoneWarning(zone: ZoneDelegation, zones: readonly ConfiguredZone[]): string | undefined {
  const ttl = zone.spec?.dnsZoneNegTTL ?? 0;
  const isInRange = ttl >= 0 && ttl <= ttlSecondsMax;
  const warnings = [
    isInRange
      ? undefined
      : `spec.dnsZoneNegTTL is ${ttl}; it must be from 0 to ${ttlSecondsMax}, so the nearest valid value is used`,
    configurationDifference(zone, zones),
  ].filter((warning) => warning !== undefined);
  return warnings.length === 0 ? undefined : warnings.join("; ");
}

/** Describes how a ZoneDelegation differs from its `DNS_ZONES` entry; `undefined` if it matches or has no entry. */
export function configurationDifference(
  object: ZoneDelegation,
  zones: readonly ConfiguredZone[],
): string | undefined {
  const { spec } = object;
  const zone = zones.find((each) => isDelegationOf(object, each));
  if (zone === undefined || spec === undefined) return undefined;
  const wanted = entryOf(specOf(zone));
  return sameEntry(spec, specOf(zone))
    ? undefined
    : `this ZoneDelegation (${entryOf(spec)}) overrides a different entry in DNS_ZONES (${wanted}); change one to match the other`;
}

async function create(
  zone: ConfiguredZone,
  { client, present, log, signal }: ConfiguredZonesOptions,
): Promise<void> {
  const plain = zoneObjectName(zone.loadBalancedZone);
  const isTaken = present().some(({ metadata }) => metadata.name === plain);
  const spec = specOf(zone);
  const object: ZoneDelegation = {
    apiVersion: `${zoneDelegationType.group}/${zoneDelegationType.version}`,
    kind: zoneDelegationType.kind,
    metadata: {
      name: isTaken ? hashedZoneObjectName(zone.loadBalancedZone) : plain,
      annotations: { [configuredZoneAnnotation]: entryOf(spec) },
    },
    spec: { ...spec, doFinalize: false },
  };
  await client.create<ZoneDelegation>(zoneDelegationType, object, { signal });
  log.info("ZoneDelegation saved", { zone: zone.loadBalancedZone });
}

async function update(
  present: ZoneDelegation,
  zone: ConfiguredZone,
  { client, log, signal }: ConfiguredZonesOptions,
): Promise<void> {
  const { spec, metadata } = present;
  if (spec === undefined || metadata.deletionTimestamp !== undefined) return;
  const wanted = specOf(zone);
  const last = metadata.annotations?.[configuredZoneAnnotation];
  const isSame = sameEntry(spec, wanted);
  if (last === entryOf(wanted) || (last === undefined && !isSame)) return;
  const [lastParent, , lastTtl] = (last ?? "").split(":");
  const next: ZoneDelegationSpec = {
    ...spec,
    ...(lastParent === wanted.parentZone ? {} : { parentZone: wanted.parentZone }),
    ...(lastTtl === String(wanted.dnsZoneNegTTL) ? {} : { dnsZoneNegTTL: wanted.dnsZoneNegTTL }),
  };
  const annotations = { ...metadata.annotations, [configuredZoneAnnotation]: entryOf(wanted) };
  const object: ZoneDelegation = { ...present, metadata: { ...metadata, annotations }, spec: next };
  await client.update<ZoneDelegation>(zoneDelegationType, object, { signal });
  log.info("ZoneDelegation saved", { zone: zone.loadBalancedZone });
}

/** Whether a ZoneDelegation is the one for a configured zone. */
export function isDelegationOf({ spec }: ZoneDelegation, zone: ConfiguredZone): boolean {
  return canonicalName(spec?.loadBalancedZone ?? "") === canonicalName(zone.loadBalancedZone);
}

function specOf(zone: ConfiguredZone): ZoneDelegationSpec {
  const { loadBalancedZone, parentZone, negativeTtlSeconds: dnsZoneNegTTL } = zone;
  return { loadBalancedZone, parentZone, dnsZoneNegTTL };
}

function sameEntry(a: ZoneDelegationSpec, b: ZoneDelegationSpec): boolean {
  return (
    canonicalName(a.parentZone) === canonicalName(b.parentZone) &&
    canonicalName(a.loadBalancedZone) === canonicalName(b.loadBalancedZone) &&
    a.dnsZoneNegTTL === b.dnsZoneNegTTL
  );
}

function entryOf({ parentZone, loadBalancedZone, dnsZoneNegTTL }: ZoneDelegationSpec): string {
  return `${parentZone}:${loadBalancedZone}:${dnsZoneNegTTL}`;
}
