import { createHash } from "node:crypto";
import { canonicalName, hostNameProblem, isInZone, nameLengthMax } from "./dns-name.ts";

/** A load-balanced zone and the zone that delegates it. */
export interface ZonePair {
  readonly loadBalancedZone: string;
  readonly parentZone: string;
}

/**
 * The name of a cluster's DNS server for a zone: `gslb-ns-eu-cloud.example.com` for prefix `gslb-ns-`, tag `eu` and
 * zone `cloud.example.com` under `example.com`. The name is in the parent zone, which holds its address records.
 */
export function nameServerName(zone: ZonePair, geoTag: string, prefix: string): string {
  return `${prefix}${geoTag}-${zonePart(zone)}.${canonicalName(zone.parentZone)}`;
}

/** Extracts the canonical geo tags from clusters' name server names. Names of other servers are skipped. */
export function geoTagsOfNameServers(
  zone: ZonePair,
  names: Iterable<string>,
  prefix: string,
): readonly string[] {
  const tags = new Set<string>();
  for (const name of names) {
    const tag = geoTagOfNameServer(zone, name, prefix);
    const isOurs = canonicalName(nameServerName(zone, tag, prefix)) === canonicalName(name);
    if (isOurs && /^[\p{L}\p{N}-]+$/u.test(tag)) tags.add(tag);
  }
  return [...tags].sort();
}

/** The inverse of `nameServerName`. Works for any geo tag, including one with dashes. */
export function geoTagOfNameServer(zone: ZonePair, name: string, prefix: string): string {
  let rest = canonicalName(name);
  if (rest.startsWith(prefix.toLowerCase())) rest = rest.slice(prefix.length);
  if (prefix !== defaultNameServerPrefix && rest.startsWith(defaultNameServerPrefix))
    rest = rest.slice(defaultNameServerPrefix.length);
  return rest.replaceAll(`-${zonePart(zone)}.${canonicalName(zone.parentZone)}`, "");
}

/** The default of `GLUEA_PREFIX`, the prefix of name server names. */
export const defaultNameServerPrefix = "gslb-ns-";

/** Returns why a cluster's name server name for a zone is invalid, or `undefined` if it is valid. */
export function nameServerProblem(zone: ZonePair, geoTag: string, prefix: string): string | undefined {
  const name = nameServerName(zone, geoTag, prefix);
  const problem = hostNameProblem(name);
  return problem === undefined ? undefined : `the generated name server name ${name} is invalid: ${problem}`;
}

/**
 * Returns why a zone cannot be served, or `undefined` if it can.
 *
 * @param of the geo tags of all clusters and the name server prefix, used to check the length of name server names
 */
export function zonePairProblem(
  { loadBalancedZone, parentZone }: ZonePair,
  of: { readonly geoTags: readonly string[]; readonly prefix: string },
): string | undefined {
  for (const [field, name] of Object.entries({ loadBalancedZone, parentZone })) {
    const problem = hostNameProblem(name);
    if (problem !== undefined) return `${field} ${name} is not a valid zone name: ${problem}`;
  }
  if (
    canonicalName(loadBalancedZone) === canonicalName(parentZone) ||
    !isInZone(loadBalancedZone, parentZone)
  )
    return `loadBalancedZone ${loadBalancedZone} must be below parentZone ${parentZone}`;
  if (isReservedZone(loadBalancedZone))
    return `loadBalancedZone ${loadBalancedZone} is reserved for the peer protocol; use another name`;
  for (const geoTag of of.geoTags) {
    const problem = nameServerProblem({ loadBalancedZone, parentZone }, geoTag, of.prefix);
    if (problem !== undefined) return problem;
  }
  if (localTargetsZone(loadBalancedZone).length > nameLengthMax)
    return `loadBalancedZone ${loadBalancedZone} is too long for the peer protocol; shorten it to ${nameLengthMax - localTargetsZone("").length} characters`;
  return undefined;
}

/** The Kubernetes object name for a zone: its name with dots replaced by dashes. Two zones can map to the same name. */
export function zoneObjectName(zone: string): string {
  return canonicalName(zone).replaceAll(".", "-");
}

export const localTargetsLabel = "_localtargets";
/** Starts the name under which a cluster publishes its targets for a host. */
export const localTargetsPrefix = "localtargets-";

/** The zone in which a cluster publishes its local targets. NOTIFY messages between clusters refer to this zone. */
export function localTargetsZone(zone: string): string {
  return `${localTargetsLabel}.${canonicalName(zone)}`;
}

/** The inverse of `localTargetsZone`, or `undefined` for any other name. */
export function zoneOfLocalTargetsZone(name: string): string | undefined {
  const canonical = canonicalName(name);
  return canonical.startsWith(`${localTargetsLabel}.`)
    ? canonical.slice(localTargetsLabel.length + 1)
    : undefined;
}

/** Whether a zone's names would collide with the names that the peer protocol uses. */
function isReservedZone(zone: string): boolean {
  const labels = canonicalName(zone).split(".");
  return labels.includes(localTargetsLabel) || labels[0]!.startsWith(localTargetsPrefix);
}

function zonePart(zone: ZonePair): string {
  const child = canonicalName(zone.loadBalancedZone);
  const parent = canonicalName(zone.parentZone);
  const part = child.endsWith(`.${parent}`) ? child.slice(0, -(parent.length + 1)) : child;
  return part.replaceAll(".", "-");
}

/**
 * An object name with a hash suffix, for a zone whose `zoneObjectName` collides with another's, as those of
 * `a.b.example.com` and `a-b.example.com` do.
 */
export function hashedZoneObjectName(zone: string): string {
  const digest = createHash("sha256").update(canonicalName(zone)).digest("hex");
  return `${zoneObjectName(zone)}-${digest.slice(0, 8)}`;
}
