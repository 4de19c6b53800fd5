import type { ReservedNames } from "@meridian/dns";
import {
  canonicalName,
  hostNameProblem,
  isInZone,
  labelLengthMax,
  nameLengthMax,
} from "../names/dns-name.ts";
import { localTargetsLabel, localTargetsPrefix as prefix, localTargetsZone } from "../names/zone-names.ts";
import { isPublishable, publishedName } from "./published-host.ts";

/** `localtargets-<zone>` is outside the zone, so the apex needs another name. No host starts with a hyphen. */
const apexPrefix = `${prefix}-apex.`;

/**
 * For the zones that the operator serves. These names report a cluster's own addresses, so a wildcard must not supply
 * them, and they must expire if the operator hangs. k8gb treats a truncated answer for them as complete.
 */
export const reservedNames: ReservedNames = { prefix, label: localTargetsLabel };

/**
 * The name under which a cluster publishes its local targets for a host. A wildcard is taken literally: `*.x` gives
 * `localtargets-*.x`, which is not a wildcard name.
 *
 * @param zone the host's zone, needed if the host can be its apex
 */
export function localTargetsName(host: string, zone?: string): string {
  const isApex = zone !== undefined && canonicalName(host) === canonicalName(zone);
  return `${isApex ? apexPrefix : prefix}${host}`;
}

/** The inverse of `localTargetsName`. */
export function hostOfLocalTargetsName(name: string): string {
  return name.slice((name.startsWith(apexPrefix) ? apexPrefix : prefix).length);
}

/** Whether a name starts with `localtargets-`, ignoring case. */
export function isLocalTargetsName(name: string): boolean {
  // Avoids allocating a string for most names.
  return (
    name[prefix.length - 1] === "-" &&
    (name.startsWith(prefix) || name.slice(0, prefix.length).toLowerCase() === prefix)
  );
}

/**
 * Returns why a host cannot be balanced, or `undefined` if it can: it is invalid or reserved, or a name derived from it
 * for the peer protocol would exceed a DNS length limit. Checks that need the zone are skipped without one.
 */
export function balancedHostProblem(host: string, zone?: string): string | undefined {
  const problem = hostNameProblem(host);
  if (problem !== undefined) return problem;
  if (isLocalTargetsName(host)) return `names that start with ${prefix} are reserved for the peer protocol`;
  if (zone !== undefined && isInZone(host, localTargetsZone(zone)))
    return `names in ${localTargetsZone(zone)} are reserved for the peer protocol`;
  const name = localTargetsName(host.endsWith(".") ? host.slice(0, -1) : host, zone);
  if (name.length > nameLengthMax)
    return `the derived name ${name} has ${name.length} characters (the limit is ${nameLengthMax}); shorten the host to ${nameLengthMax - (name.length - canonicalName(host).length)} characters`;
  if (zone !== undefined && !isPublishable(host, zone))
    return `the derived name ${publishedName(host, zone)} is longer than ${nameLengthMax} characters; use a shorter zone name`;
  const first = name.split(".")[0]!;
  if (first.length > labelLengthMax)
    return `the derived label ${first} has ${first.length} characters (the limit is ${labelLengthMax}); shorten the host's first label to ${labelLengthMax - prefix.length} characters`;
  return undefined;
}
