import type { ConfigMap } from "@meridian/kube";
import * as v from "valibot";
import { parseJson } from "../resources/stored-json.ts";

/**
 * By namespace, the memory of the static records that have been served. A DNSEndpoint has no status that could record this,
 * so the leader stores it in the ConfigMap `meridian-fleet-state`.
 */
export type ServedStatic = ReadonlyMap<string, number>;

export const servedStaticKey = "servedStaticBytes.json";
/** Takes at most about 80 kB of the ConfigMap. */
const namespacesMax = 1_000;
const schema = v.array(v.tuple([v.string(), v.pipe(v.number(), v.minValue(0))]));

/** The ConfigMap data for the namespaces that have most. */
export function servedStaticData(served: ServedStatic): Readonly<Record<string, string>> {
  const largest = [...served]
    .filter(([, bytes]) => bytes > 0)
    .sort(([a, aBytes], [b, bBytes]) => bBytes - aBytes || (a < b ? -1 : 1));
  return { [servedStaticKey]: JSON.stringify(largest.slice(0, namespacesMax)) };
}

/** `undefined` if the ConfigMap has no valid value, as after an older version has written it. */
export function parseServedStatic({ data }: Pick<ConfigMap, "data">): ServedStatic | undefined {
  const entries = parseJson(data?.[servedStaticKey] ?? "", schema);
  return entries && new Map(entries);
}
