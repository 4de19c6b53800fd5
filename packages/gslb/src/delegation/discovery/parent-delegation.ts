import type { Verdict } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { splitFamilies, type FamilyTargets } from "../../names/address-family.ts";
import { canonicalName } from "../../names/dns-name.ts";
import type { ZonePair } from "../../names/zone-names.ts";
import { lookUpAddresses } from "../../references/addresses/address-cache.ts";
import type { AddressLookupOptions } from "../../references/addresses/address-lookup.ts";

export type ParentDelegation =
  | {
      readonly state: "known";
      /** Canonical and sorted; empty if the zone is not delegated. */
      readonly nameServers: readonly string[];
      readonly ttlSeconds: number;
      /** The glue records in the response, by name. */
      readonly glue: ReadonlyMap<string, FamilyTargets>;
      /** The parent zone's server that responded. */
      readonly server: Endpoint;
      /** False if it answered the query itself, as a server that also has the load-balanced zone does. */
      readonly isReferral: boolean;
    }
  | { readonly state: "failed"; readonly verdict: string };

export interface DelegationLookup extends Omit<AddressLookupOptions, "servers"> {
  readonly edgeServers: readonly Endpoint[];
}

/** Limit on the parent's name servers that are resolved. One response can name thousands, and any of them will do. */
const resolvedServersMax = 16;

type Answer = Extract<Verdict, { state: "answered" }>;

/**
 * Queries the parent zone's servers for the delegation of a load-balanced zone. The edge servers supply the parent's NS
 * set. An edge server that is itself authoritative is tried first, then the glue addresses, or resolved addresses if
 * there is no glue. NS records are accepted in both the authority and the answer section.
 */
export async function lookUpDelegation(zone: ZonePair, lookup: DelegationLookup): Promise<ParentDelegation> {
  const { dnsClient, deadlineMs, signal } = lookup;
  const servers = await parentServers(zone.parentZone, lookup);
  if (typeof servers === "string") return { state: "failed", verdict: servers };
  const name = canonicalName(zone.loadBalancedZone);
  const verdict = await dnsClient.query({ name, type: "NS", servers, deadlineMs, signal });
  if (verdict.state !== "answered") return { state: "failed", verdict: failureText(verdict) };
  const records = [...verdict.authority, ...verdict.records].filter(
    (record) => record.type === "NS" && canonicalName(record.name) === name,
  );
  if (records.length === 0 && verdict.outcome === "referral")
    return { state: "failed", verdict: `got a referral for a zone other than ${name}` };
  return {
    state: "known",
    nameServers: [...new Set(records.map(({ data }) => canonicalName(data)))].sort(),
    ttlSeconds: Math.max(0, ...records.map(({ ttl }) => ttl)),
    glue: addressesIn(verdict),
    server: verdict.server,
    isReferral: verdict.outcome === "referral",
  };
}

async function parentServers(
  parentZone: string,
  lookup: DelegationLookup,
): Promise<readonly Endpoint[] | string> {
  const { dnsClient, edgeServers, deadlineMs, signal } = lookup;
  if (edgeServers.length === 0) return "no edge DNS server is configured; set EDGE_DNS_SERVERS";
  const verdict = await dnsClient.query({
    name: parentZone,
    type: "NS",
    servers: edgeServers,
    deadlineMs,
    signal,
    recursionDesired: true,
  });
  if (verdict.state !== "answered") return failureText(verdict);
  const names = [...verdict.records, ...verdict.authority]
    .filter(({ type, name }) => type === "NS" && canonicalName(name) === canonicalName(parentZone))
    .map(({ data }) => canonicalName(data));
  if (names.length === 0) return `the edge DNS servers returned no NS records for parent zone ${parentZone}`;
  const glue = addressesIn(verdict);
  const known = names.flatMap((name) => listed(glue.get(name)));
  const addresses = known.length > 0 ? known : await lookUpAll(names, lookup);
  const servers = [...new Set(addresses)].map((address) => ({ address, port: verdict.server.port }));
  if (verdict.authoritative) return [verdict.server, ...servers];
  return servers.length > 0 ? servers : `no address found for any name server of ${parentZone}`;
}

async function lookUpAll(names: readonly string[], lookup: DelegationLookup): Promise<readonly string[]> {
  const found = await Promise.all(
    names
      .slice(0, resolvedServersMax)
      .map((name) => lookUpAddresses(name, { ...lookup, servers: lookup.edgeServers })),
  );
  return found.flatMap((each) => (each.state === "known" ? listed(each.targets) : []));
}

function addressesIn({ additional, records }: Answer): ReadonlyMap<string, FamilyTargets> {
  const byName = new Map<string, string[]>();
  for (const { name, type, data } of [...additional, ...records]) {
    if (type !== "A" && type !== "AAAA") continue;
    const key = canonicalName(name);
    byName.set(key, [...(byName.get(key) ?? []), data]);
  }
  return new Map([...byName].map(([name, addresses]) => [name, splitFamilies(addresses).targets]));
}

function listed(targets: FamilyTargets | undefined): readonly string[] {
  return targets === undefined ? [] : [...targets.A, ...targets.AAAA];
}

function failureText(verdict: Exclude<Verdict, Answer>): string {
  return verdict.state === "refused" ? verdict.rcode : verdict.reason;
}
