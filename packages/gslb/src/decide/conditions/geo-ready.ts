import type { Steps } from "../../tasks/steps.ts";
import { truncatedList } from "../../text/phrases.ts";
import type { ParsedPolicy } from "../gslb-policy.ts";
import type { GslbSnapshot } from "../gslb-snapshot.ts";
import type { HostPlan } from "../host-plan.ts";
import { outcome, satisfied, type ConditionOutcome } from "./condition-types.ts";

const listedTargetsMax = 20;

/** The `GeoReady` condition, for the strategy `geoip`. */
export function* geoReady(
  { policy }: ParsedPolicy,
  hosts: readonly HostPlan[],
  { geo }: GslbSnapshot,
): Steps<ConditionOutcome | undefined> {
  if (geo === undefined || policy?.strategy.type !== "geoip") return undefined;
  if (geo.problem !== undefined) return outcome("GeoReady", "False", geo.problem);
  if (geo.isEmpty)
    return outcome("GeoReady", "False", {
      reason: "NoGeoData",
      message:
        "no GeoIP database or geo map is loaded, so answers contain all targets; " +
        "set MERIDIAN_GEOIP_DATABASE, or add geo.yaml to the ConfigMap named by MERIDIAN_GEOIP_CONFIG_MAP",
    });
  const unlocated = yield* unlocatedTargets(hosts, geo);
  if (unlocated.length > 0)
    return outcome("GeoReady", "False", {
      reason: "TargetsNotLocated",
      message: `no location is known for ${truncatedList(unlocated, listedTargetsMax)}, so no client is matched to these targets; add the clusters' networks to the geo map, or set MERIDIAN_GEOIP_FIELDS to fields that the database has`,
    });
  return satisfied("GeoReady", "answers depend on the client's location");
}

function* unlocatedTargets(
  hosts: readonly HostPlan[],
  geo: NonNullable<GslbSnapshot["geo"]>,
): Steps<readonly string[]> {
  const seen = new Set<string>();
  const unlocated: string[] = [];
  for (const { exposed, views } of hosts) {
    for (const addresses of [exposed.A, exposed.AAAA, ...views.map(({ targets }) => targets)])
      for (const address of addresses) {
        if (!seen.has(address) && geo.isLocated?.(address) === false) unlocated.push(address);
        seen.add(address);
      }
    yield;
  }
  return unlocated.sort();
}
