import { createECDH, createHash } from "node:crypto";
import { DnsError } from "../dns-error.ts";
import { rdataToText } from "../message/rdata.ts";
import { typeDs } from "../message/type-numbers.ts";
import { foldName, nameFromText, type Name } from "../name/name.ts";

/** ECDSA P-256 with SHA-256 (RFC 6605), the only supported signing algorithm. */
export const algorithmEcdsaP256 = 13;
/** The Zone Key and Secure Entry Point (SEP) flags of a DNSKEY record (RFC 4034 §2.1.1). */
export const dnskeyFlags = { zone: 0x0100, secureEntryPoint: 0x0001 } as const;
const digestSha256 = 2;
const publicOctets = 64;
const privateOctets = 32;

/** A key's timing metadata in seconds since the epoch, in ascending order. An absent time is not scheduled yet. */
export interface KeyTimes {
  /** When the key enters the DNSKEY RRset and, if it has the SEP flag, the CDS RRset. */
  readonly publish: number;
  /** When the key starts signing. Absent while it propagates to peers, the parent zone and resolver caches. */
  readonly activate?: number;
  /** When the key stops signing zone data and leaves the CDS RRset. It stays published for cached signatures. */
  readonly retire?: number;
  /** When the key leaves the DNSKEY RRset. */
  readonly remove?: number;
}

/**
 * A local DNSSEC key pair. It is plain data that can be sent to worker threads. It contains the private key, so never
 * log it.
 *
 * A key with the SEP flag signs the key RRsets (KSK), and a key without it signs zone data (ZSK). If a zone has no ZSK,
 * its SEP keys sign everything (CSK).
 */
export interface SigningKey {
  readonly secureEntryPoint: boolean;
  /** The x and y coordinates of the public point, 64 bytes (RFC 6605 §4). */
  readonly publicKey: Uint8Array;
  /** The private scalar, 32 bytes. */
  readonly privateKey: Uint8Array;
  readonly times: KeyTimes;
}

/** The public key of another cluster that serves the zone (RFC 8901 model 2). It is published but does not sign. */
export interface ForeignKey {
  /** The RDATA of its DNSKEY record. */
  readonly dnskey: Uint8Array;
  /** Whether its cluster currently requests a DS record for it. */
  readonly wantsDs: boolean;
}

/** A zone's local key pairs and its peers' public keys. Structured-cloneable. */
export interface SigningKeys {
  readonly own: readonly SigningKey[];
  readonly foreign: readonly ForeignKey[];
}

/** A stage in a key's life cycle. See {@link KeyTimes}. */
export type KeyState = "hidden" | "published" | "active" | "retired" | "removed";

/** Returns the state of a key at time `now`, in seconds since the epoch. */
export function keyState({ times }: SigningKey, now: number): KeyState {
  if (times.remove !== undefined && now >= times.remove) return "removed";
  if (times.retire !== undefined && now >= times.retire) return "retired";
  if (times.activate !== undefined && now >= times.activate) return "active";
  return now >= times.publish ? "published" : "hidden";
}

export function isPublished(key: SigningKey, now: number): boolean {
  const state = keyState(key, now);
  return state === "published" || state === "active" || state === "retired";
}

/** Returns the DNSKEY RDATA of a key (RFC 4034 §2.1, RFC 6605 §4). */
export function dnskeyOf({ secureEntryPoint, publicKey }: SigningKey): Uint8Array {
  const flags = dnskeyFlags.zone | (secureEntryPoint ? dnskeyFlags.secureEntryPoint : 0);
  return Uint8Array.of(flags >>> 8, flags & 0xff, 3, algorithmEcdsaP256, ...publicKey);
}

/** Computes the key tag of DNSKEY RDATA (RFC 4034 Appendix B). */
export function keyTagOf(dnskey: Uint8Array): number {
  let sum = 0;
  for (let index = 0; index < dnskey.length; index++)
    sum += (index & 1) === 0 ? dnskey[index]! << 8 : dnskey[index]!;
  return (sum + ((sum >>> 16) & 0xffff)) & 0xffff;
}

/** Returns a key's DS RDATA in presentation format, for a parent zone that does not poll CDS records. */
export function dsToText(zone: string, key: SigningKey): string {
  return rdataToText(typeDs, dsOf(nameFromText(zone), dnskeyOf(key)));
}

/** Returns the DS RDATA for a key, with a SHA-256 digest (RFC 4034 §5.1.4, RFC 4509). */
export function dsOf(zone: Name, dnskey: Uint8Array): Uint8Array {
  const tag = keyTagOf(dnskey);
  const digest = createHash("sha256").update(foldName(zone)).update(dnskey).digest();
  return Uint8Array.of(tag >>> 8, tag & 0xff, dnskey[3]!, digestSha256, ...digest);
}

/**
 * Derives a key pair from its private scalar.
 *
 * @throws DnsError `BadKey` if the scalar or the times are invalid
 */
export function keyFromScalar(
  privateKey: Uint8Array,
  { secureEntryPoint, times }: Pick<SigningKey, "secureEntryPoint" | "times">,
): SigningKey {
  if (privateKey.length !== privateOctets)
    throw new DnsError(
      "BadKey",
      `a P-256 private key must be ${privateOctets} bytes, got ${privateKey.length}`,
    );
  checkTimes(times);
  const exchange = createECDH("prime256v1");
  try {
    exchange.setPrivateKey(privateKey);
  } catch (cause) {
    throw new DnsError("BadKey", "the private key is not a valid P-256 scalar; generate another key", {
      cause,
    });
  }
  const point = exchange.getPublicKey();
  return {
    secureEntryPoint,
    publicKey: Uint8Array.from(point.subarray(1, 1 + publicOctets)),
    privateKey: Uint8Array.from(privateKey),
    times,
  };
}

function checkTimes({ publish, activate, retire, remove }: KeyTimes): void {
  const given = [publish, activate, retire, remove].filter((time) => time !== undefined);
  if (!given.every((time, index) => Number.isFinite(time) && (index === 0 || time >= given[index - 1]!)))
    throw new DnsError(
      "BadKey",
      "key times must be in this order: publish, activate, retire (Inactive), remove (Delete)",
    );
  if ((remove !== undefined || retire !== undefined) && activate === undefined)
    throw new DnsError(
      "BadKey",
      "a key with a retire (Inactive) or remove (Delete) time must also have an activate time",
    );
}
