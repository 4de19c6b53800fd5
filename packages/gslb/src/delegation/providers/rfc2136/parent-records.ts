import type { ResourceRecord, TsigKey } from "@meridian/dns";
import { splitFamilies } from "../../../names/address-family.ts";
import { canonicalName, isInZone } from "../../../names/dns-name.ts";
import type { ZonePair } from "../../../names/zone-names.ts";
import type { AddressLookupOptions } from "../../../references/addresses/address-lookup.ts";
import type { ParentRecords, ParentSet } from "./parent-update.ts";

/** `servers` are the parent zone's. */
export interface ParentQuery extends AddressLookupOptions {
  /** Signs the queries. With a key, only signed responses are accepted. */
  readonly key: TsigKey | undefined;
}

/**
 * Reads a zone's delegation and this cluster's glue from the parent. Record sets that the server refuses to return are
 * omitted. Rejects if the server is unreachable or not authoritative for the parent, instead of returning partial data.
 */
export async function parentRecords(
  zone: ZonePair & { readonly ownNameServer: string },
  query: ParentQuery,
): Promise<ParentRecords> {
  const [NS, A, AAAA] = await Promise.all([
    delegationSet(zone, query),
    ...(["A", "AAAA"] as const).map((type) =>
      querySet({ parent: zone.parentZone, name: zone.ownNameServer, type }, query),
    ),
  ]);
  return { NS, A, AAAA };
}

/** Reads the NS set of a delegation, or returns `undefined` if the parent's server does not reveal it. */
export function delegationSet(zone: ZonePair, query: ParentQuery): Promise<ParentSet | undefined> {
  return querySet({ parent: zone.parentZone, name: zone.loadBalancedZone, type: "NS" }, query);
}

interface SetName {
  readonly parent: string;
  readonly name: string;
  readonly type: "NS" | "A" | "AAAA";
}

async function querySet(request: SetName, query: ParentQuery): Promise<ParentSet | undefined> {
  const { dnsClient, servers, key, deadlineMs, signal } = query;
  const { parent, type } = request;
  const name = canonicalName(request.name);
  const verdict = await dnsClient.query({ name, type, servers, deadlineMs, signal, key });
  const what = `failed to query ${name} ${type} in parent zone ${parent}`;
  if (verdict.state === "unreachable") throw new Error(`${what}: ${verdict.reason}`);
  const at = `${verdict.server.address}:${verdict.server.port}`;
  if (verdict.state === "refused") {
    // A client that may not query may still be allowed to update.
    if (verdict.rcode === "REFUSED" || verdict.rcode === "NOTIMP") return undefined;
    throw new Error(`${what}: ${at} returned ${verdict.rcode}`);
  }
  const { outcome, authoritative, records, authority } = verdict;
  if (outcome === "referral" || (outcome === "data" && type === "NS")) {
    // A server for both zones answers with the child's NS set, which may differ from the parent's (RFC 2181 §6.1).
    if (outcome === "data" && authoritative) return undefined;
    const set = setOf(request, outcome === "data" ? records : authority);
    if (type === "NS" && set.data.length > 0) return set;
    if (type === "NS" && authority.some((record) => isCutBetween(record, { parent, name }))) return undefined;
    throw new Error(`${what}: ${at} returned a referral; the server must be authoritative for ${parent}`);
  }
  if (!authoritative)
    throw new Error(
      `${what}: ${at} returned a non-authoritative answer; the server must be authoritative for ${parent}`,
    );
  return setOf(request, records);
}

/**
 * Whether the record is a zone cut between the parent and the name. The parent's server then returns only a referral
 * for names below the cut, but still accepts updates there, in particular of glue.
 */
function isCutBetween(
  { type, name: cut }: ResourceRecord,
  { parent, name }: { readonly parent: string; readonly name: string },
): boolean {
  const isBelow = canonicalName(cut) !== canonicalName(parent) && isInZone(cut, parent);
  return type === "NS" && isBelow && isInZone(name, cut);
}

function setOf({ name, type }: SetName, records: readonly ResourceRecord[]): ParentSet {
  const found = records.filter(
    (record) => record.type === type && canonicalName(record.name) === canonicalName(name),
  );
  const data = found.map((record) => record.data);
  return {
    data: type === "NS" ? data.map(canonicalName) : splitFamilies(data).targets[type],
    ttl: found[0]?.ttl ?? 0,
  };
}
