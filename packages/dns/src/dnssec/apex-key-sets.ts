import { rdataToText } from "../message/rdata.ts";
import { typeCds, typeDnskey } from "../message/type-numbers.ts";
import { nameToText, type Name } from "../name/name.ts";
import type { RecordSet } from "../zone/record-set.ts";
import { chooseDataKeys, chooseSetKeys } from "./record-signer.ts";
import { dnskeyOf, dsOf, isPublished, keyState, type SigningKeys } from "./signing-key.ts";

/** The usual EDNS buffer size of resolvers. A larger DNSKEY response needs TCP. */
const answerOctetsMax = 1232;
const recordHeadOctets = 12;
const signatureOctets = 18 + 64;
/** Size of the header, QTYPE and QCLASS, and an OPT record with a cookie. */
const otherOctets = 12 + 4 + 11 + 28;

export interface KeySetOptions {
  readonly origin: Name;
  readonly keys: SigningKeys;
  /** TTL of the key RRsets in seconds. */
  readonly ttl: number;
}

/**
 * Builds the DNSKEY, CDS and CDNSKEY RRsets of a zone at time `now`. DNSKEY holds this cluster's published keys and all
 * peer keys (RFC 8901 model 2). CDS and CDNSKEY hold the keys that any cluster wants a DS record for (RFC 7344), and
 * are omitted if there are none. The delete signal (RFC 8078 §4) is never published.
 */
export function apexKeySets({ origin, keys, ttl }: KeySetOptions, now: number): RecordSet[] {
  const published = new Set([
    ...keys.own.filter((key) => isPublished(key, now)),
    ...chooseDataKeys(keys.own, now),
  ]);
  const dnskeys = distinct([...[...published].map(dnskeyOf), ...keys.foreign.map(({ dnskey }) => dnskey)]);
  const wanted = distinct(wantedKeys(keys, now));
  const name = nameToText(origin);
  const texts = (type: number, rdatas: readonly Uint8Array[]): string[] =>
    rdatas.map((rdata) => rdataToText(type, rdata));
  const sets: RecordSet[] = [{ name, type: "DNSKEY", ttl, data: texts(typeDnskey, dnskeys) }];
  if (wanted.length === 0) return sets;
  const digests = wanted.map((dnskey) => dsOf(origin, dnskey));
  return [
    ...sets,
    { name, type: "CDS", ttl, data: texts(typeCds, digests) },
    { name, type: "CDNSKEY", ttl, data: texts(typeDnskey, wanted) },
  ];
}

/** Builds DNSKEY and CDNSKEY RRsets with only this cluster's keys, for peers to fetch. */
export function ownKeySets(
  { keys, name, ...options }: KeySetOptions & { readonly name: string },
  now: number,
): RecordSet[] {
  const sets = apexKeySets({ ...options, keys: { own: keys.own, foreign: [] } }, now);
  return sets.filter(({ type }) => type !== "CDS").map((set) => ({ ...set, name }));
}

export function keySetProblem({ origin, keys, ttl }: KeySetOptions, now: number): string | undefined {
  const count = apexKeySets({ origin, keys, ttl }, now)[0]!.data.length;
  const signatures = chooseSetKeys(keys.own, now).length;
  const octets =
    otherOctets +
    origin.length +
    count * (recordHeadOctets + 68) +
    signatures * (recordHeadOctets + signatureOctets + origin.length);
  if (octets <= answerOctetsMax) return undefined;
  return `the DNSKEY response for ${nameToText(origin)} is ${octets} bytes with ${count} keys, more than ${answerOctetsMax}; remove unused keys`;
}

function wantedKeys({ own, foreign }: SigningKeys, now: number): Uint8Array[] {
  const ours = own.filter((key) => {
    const state = keyState(key, now);
    return key.secureEntryPoint && (state === "published" || state === "active");
  });
  return [...ours.map(dnskeyOf), ...foreign.filter(({ wantsDs }) => wantsDs).map(({ dnskey }) => dnskey)];
}

function distinct(rdatas: readonly Uint8Array[]): Uint8Array[] {
  return [...new Map(rdatas.map((rdata) => [rdata.join(), rdata])).values()].sort((left, right) =>
    Buffer.compare(left, right),
  );
}
