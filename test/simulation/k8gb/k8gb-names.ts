import type { BalancedZone } from "../fleet/fleet-map.ts";

const prefix = "gslb-ns-";

/** k8gb's name for a cluster's name server in a zone. Dots in the zone's relative name become dashes. */
export function k8gbNameServer({ name, parent }: BalancedZone, tag: string): string {
  return `${prefix}${tag}-${zonePart(name, parent)}.${parent}`;
}

/** Extracts the geo tag from a name that `k8gbNameServer` returned. */
export function k8gbTagOf({ name, parent }: BalancedZone, nameServer: string): string {
  return nameServer.slice(prefix.length).replaceAll(`-${zonePart(name, parent)}.${parent}`, "");
}

/** The first zone whose name is a substring of the host. k8gb ignores label boundaries. */
export function k8gbZoneOf(host: string, zones: Iterable<BalancedZone>): BalancedZone | undefined {
  for (const zone of zones) if (host.includes(zone.name)) return zone;
  return undefined;
}

function zonePart(name: string, parent: string): string {
  return name.replace(`.${parent}`, "").replaceAll(".", "-");
}
