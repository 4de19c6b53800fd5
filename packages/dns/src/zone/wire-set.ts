import { DnsError } from "../dns-error.ts";
import { typeFromText, typeToText } from "../message/codes.ts";
import { equalOctets, octetsKey } from "../message/octets.ts";
import { rdataFromText, rdataNames, rdataToText } from "../message/rdata.ts";
import { typeRrsig } from "../message/type-numbers.ts";
import { foldName, nameToText, type Name } from "../name/name.ts";
import type { AnswerPolicy, RecordSet } from "./record-set.ts";
import type { WireRecord } from "./wire-record.ts";

/** An RRset with uncompressed wire-format RDATA. Content blocks are built from these and decoded into them. */
export interface WireSet {
  readonly type: number;
  readonly ttl: number;
  /** Has no duplicates (RFC 2181 §5). An empty list makes the name exist without data. */
  readonly rdatas: readonly Uint8Array[];
  readonly policy: AnswerPolicy;
}

const ttlMax = 0x7fff_ffff;

export const fixedPolicy: AnswerPolicy = { kind: "fixed" };
export const rotatePolicy: AnswerPolicy = { kind: "rotate" };

/** @throws DnsError `BadRecord` or `BadName` */
export function wireSetFromText(set: RecordSet): WireSet {
  const type = typeFromText(set.type);
  checkTtl(set.ttl);
  return { type, ttl: set.ttl, rdatas: rdatasFromText(type, set.data), policy: set.policy ?? fixedPolicy };
}

export function wireSetToText(owner: Name, { type, ttl, rdatas, policy }: WireSet): RecordSet {
  const data = rdatas.map((rdata) => rdataToText(type, rdata));
  const set = { name: nameToText(owner), type: typeToText(type), ttl, data };
  return policy.kind === "fixed" ? set : { ...set, policy };
}

export function wireRecordsOf(owner: Name, { type, ttl, rdatas }: WireSet): WireRecord[] {
  return rdatas.map((rdata) => ({ owner, type, ttl: recordTtl({ type, ttl }, rdata), rdata }));
}

/** Returns the RRset's TTL, or for an RRSIG its Original TTL field, which is the covered RRset's (RFC 4034 §3). */
export function recordTtl({ type, ttl }: Pick<WireSet, "type" | "ttl">, rdata: Uint8Array): number {
  if (type !== typeRrsig || rdata.length < 8) return ttl;
  return (rdata[4]! & 0x7f) * 0x100_0000 + ((rdata[5]! << 16) | (rdata[6]! << 8) | rdata[7]!);
}

/** Whether a set has records for any client. */
export function hasData({ rdatas, policy }: WireSet): boolean {
  return rdatas.length > 0 || (policy.kind === "split" && policy.internal.data.length > 0);
}

/** Merges two RRsets of one type, dropping duplicates and using the lower TTL (RFC 2181 §5.2). */
export function joinSets(left: WireSet, right: WireSet): WireSet {
  return {
    type: left.type,
    ttl: Math.min(left.ttl, right.ttl),
    rdatas: uniqueRdatas([...left.rdatas, ...right.rdatas]),
    policy: left.policy,
  };
}

/** Parses RDATA and drops duplicates. @throws DnsError `BadRecord` or `BadName` */
export function rdatasFromText(type: number, data: readonly string[]): Uint8Array[] {
  return uniqueRdatas(data.map((text) => rdataFromText(type, text)));
}

/** Drops duplicates, keeping the first occurrence. */
export function uniqueRdatas(rdatas: Uint8Array[]): Uint8Array[] {
  if (rdatas.length < 2) return rdatas;
  if (rdatas.length === 2) return equalOctets(rdatas[0]!, rdatas[1]!) ? [rdatas[0]!] : rdatas;
  const unique = new Map<string, Uint8Array>();
  for (const rdata of rdatas) {
    const key = octetsKey(rdata);
    if (!unique.has(key)) unique.set(key, rdata);
  }
  return unique.size === rdatas.length ? rdatas : [...unique.values()];
}

/** A key for comparing records, in which names in RDATA are case-insensitive (RFC 2136 §1.1.1, RFC 4034 §6.2). */
export function rdataKey(type: number, rdata: Uint8Array): string {
  const folded = rdata.slice();
  for (const { at, name } of rdataNames(type, rdata)) folded.set(foldName(name), at);
  return octetsKey(folded);
}

function checkTtl(ttl: number): void {
  if (!Number.isInteger(ttl) || ttl < 0 || ttl > ttlMax) {
    throw new DnsError("BadRecord", `TTL ${ttl} is not an integer from 0 to ${ttlMax}`);
  }
}
