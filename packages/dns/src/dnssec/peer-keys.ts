import { typeFromText } from "../message/codes.ts";
import { rdataFromText } from "../message/rdata.ts";
import { nameFromText } from "../name/name.ts";
import type { DnsClient } from "../client/dns-client.ts";
import type { DnsQueryOptions } from "../client/query.ts";
import {
  algorithmEcdsaP256,
  dnskeyFlags,
  dnskeyOf,
  dsOf,
  type ForeignKey,
  type SigningKey,
} from "./signing-key.ts";

/** Options for a key query. The function that receives them sets the name and type. */
export type KeyQueryOptions = Omit<DnsQueryOptions, "name" | "type">;

/** The keys of one peer. `unknown` does not mean that it has none: keep publishing its last known keys. */
export type PeerKeys =
  | { readonly state: "known"; readonly keys: readonly ForeignKey[] }
  | { readonly state: "unknown"; readonly reason: string };

/** Larger key sets are rejected. Simultaneous KSK and ZSK rollovers need fewer keys than this. */
const peerKeysMax = 6;

/**
 * Fetches a peer's keys for a shared zone, and which of them need a DS record (RFC 8901 model 2). `ZoneKeys` publishes
 * them at `ownKeysLabel` below the apex.
 *
 * An attacker who can forge the response can forge the zone. Use a TSIG `key`, `tls` or a trusted network.
 */
export async function fetchPeerKeys(
  client: Pick<DnsClient, "query">,
  { zone, ownKeysLabel }: { readonly zone: string; readonly ownKeysLabel: string },
  question: KeyQueryOptions,
): Promise<PeerKeys> {
  const name = `${ownKeysLabel}.${zone}`;
  const dnskeys = await fetchRdatas(client, { ...question, name, type: "DNSKEY" });
  if (typeof dnskeys === "string") return { state: "unknown", reason: dnskeys };
  if (dnskeys.length === 0)
    return { state: "unknown", reason: `${name} has no DNSKEY records; the peer does not sign the zone` };
  const problem =
    dnskeys.length > peerKeysMax
      ? `has more than ${peerKeysMax} keys`
      : dnskeys.map(problemOf).find((text) => text !== undefined);
  if (problem !== undefined) return { state: "unknown", reason: `${name} ${problem}` };
  const wanted = await fetchRdatas(client, { ...question, name, type: "CDNSKEY" });
  if (typeof wanted === "string") return { state: "unknown", reason: wanted };
  const keys = dnskeys.map((dnskey) => ({ dnskey, wantsDs: includes(wanted, dnskey) }));
  return { state: "known", keys };
}

/**
 * Whether a server's DNSKEY RRset contains a local key. Every cluster must publish a key for one DNSKEY TTL before it
 * signs. Returns `undefined` if the query fails.
 */
export async function isKeyPublished(
  client: Pick<DnsClient, "query">,
  { zone, key }: { readonly zone: string; readonly key: SigningKey },
  question: KeyQueryOptions,
): Promise<boolean | undefined> {
  const found = await fetchRdatas(client, { ...question, name: zone, type: "DNSKEY" });
  return typeof found === "string" ? undefined : includes(found, dnskeyOf(key));
}

/** Whether the parent zone has a DS record for a local key. Returns `undefined` if the query fails. */
export async function hasDs(
  client: Pick<DnsClient, "query">,
  { zone, key }: { readonly zone: string; readonly key: SigningKey },
  question: KeyQueryOptions,
): Promise<boolean | undefined> {
  const found = await fetchRdatas(client, { ...question, name: zone, type: "DS" });
  return typeof found === "string" ? undefined : includes(found, dsOf(nameFromText(zone), dnskeyOf(key)));
}

/** Returns the RDATA of an RRset (empty if it does not exist), or an error message if the query fails. */
async function fetchRdatas(
  client: Pick<DnsClient, "query">,
  question: DnsQueryOptions,
): Promise<readonly Uint8Array[] | string> {
  const verdict = await client.query(question);
  const query = `${question.name} ${question.type}`;
  if (verdict.state === "unreachable") return `${query}: ${verdict.reason}`;
  if (verdict.state === "refused") return `${query}: ${verdict.rcode}`;
  if (verdict.outcome === "referral") return `${query}: the server returned a referral`;
  const type = typeFromText(question.type);
  return verdict.records
    .filter((record) => record.type === question.type)
    .map(({ data }) => rdataFromText(type, data));
}

function problemOf(dnskey: Uint8Array): string | undefined {
  const flags = (dnskey[0]! << 8) | dnskey[1]!;
  const isZoneKey = (flags & ~dnskeyFlags.secureEntryPoint) === dnskeyFlags.zone && dnskey[2] === 3;
  if (!isZoneKey) return `has a key with flags ${flags}; only zone keys are published`;
  // RFC 8901 §6: all signers of a zone must use the same algorithms, or validators would miss signatures.
  if (dnskey[3] !== algorithmEcdsaP256)
    return `has a key with algorithm ${dnskey[3]}; all clusters must use algorithm 13`;
  return dnskey.length === 68 ? undefined : "has a key of invalid length";
}

function includes(rdatas: readonly Uint8Array[], wanted: Uint8Array): boolean {
  return rdatas.some((rdata) => Buffer.compare(rdata, wanted) === 0);
}
