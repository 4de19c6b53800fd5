import { DnsError } from "../dns-error.ts";
import { dnskeyOf, keyState, keyTagOf, type SigningKey, type SigningKeys } from "./signing-key.ts";

/** The TTLs and delays that determine the timing of a key rollover, in seconds. */
export interface RolloverDelays {
  /** TTL of the DNSKEY RRset. */
  readonly dnskeyTtl: number;
  /** The largest TTL in the zone, which is how long resolvers may cache a signature. */
  readonly recordTtlMax: number;
  /** TTL of the DS RRset in the parent zone. */
  readonly dsTtl: number;
  /** How long a change takes to reach all of the zone's authoritative servers. */
  readonly propagation: number;
}

/** When a new key was observed on other servers, in seconds since the epoch. */
export interface KeySightings {
  /** When the key was first observed in the DNSKEY RRset of every cluster that serves the zone. */
  readonly publishedEverywhereAt: number;
  /** When the key's DS record was first observed in the parent zone. Required only for SEP keys. */
  readonly dsAt?: number | undefined;
}

/**
 * Starts a rollover by publishing a new key without activating it. A SEP key is also added to the CDS RRset. This is
 * the Pre-Publication method for a ZSK and the Double-DS method for a KSK or CSK (RFC 7583 §3.2.1, §3.3.2).
 *
 * @throws DnsError `BadKey` if a key with the same tag exists, because validators would have to try both
 */
export function introduceKey(keys: SigningKeys, key: SigningKey, now: number): SigningKeys {
  const tag = keyTagOf(dnskeyOf(key));
  const taken = [...keys.own.map(dnskeyOf), ...keys.foreign.map(({ dnskey }) => dnskey)].map(keyTagOf);
  if (taken.includes(tag))
    throw new DnsError("BadKey", `a key with tag ${tag} already exists; generate another key`);
  return { ...keys, own: [...keys.own, { ...key, times: { publish: now } }] };
}

/** Returns the earliest safe activation time: when all cached DNSKEY and DS RRsets include the key. */
function earliestActivation(
  { secureEntryPoint }: Pick<SigningKey, "secureEntryPoint">,
  { publishedEverywhereAt, dsAt }: KeySightings,
  { dnskeyTtl, dsTtl, propagation }: RolloverDelays,
): number | undefined {
  const known = publishedEverywhereAt + dnskeyTtl + propagation;
  if (!secureEntryPoint) return known;
  return dsAt === undefined ? undefined : Math.max(known, dsAt + dsTtl + propagation);
}

/**
 * Schedules the rest of a rollover: when the published key becomes active, and when the keys with the same role retire
 * and are removed. Returns the keys unchanged while the parent has no DS record for a SEP key.
 *
 * @throws DnsError `BadKey` if no key with this tag is waiting for activation
 */
export function scheduleTakeover(
  keys: SigningKeys,
  tag: number,
  {
    now,
    sightings,
    delays,
  }: { readonly now: number; readonly sightings: KeySightings; readonly delays: RolloverDelays },
): SigningKeys {
  const successor = keys.own.find((key) => keyTagOf(dnskeyOf(key)) === tag);
  if (successor === undefined || keyState(successor, now) !== "published")
    throw new DnsError(
      "BadKey",
      `no key with tag ${tag} is published and waiting for activation; call introduceKey first`,
    );
  const earliest = earliestActivation(successor, sightings, delays);
  if (earliest === undefined) return keys;
  const at = Math.max(now, earliest);
  const gone = at + Math.max(delays.recordTtlMax, delays.dnskeyTtl) + delays.propagation;
  const own = keys.own.map((key): SigningKey => {
    const { times } = key;
    if (key === successor) return { ...key, times: { ...times, activate: at } };
    if (key.secureEntryPoint !== successor.secureEntryPoint || times.activate === undefined) return key;
    if (times.retire !== undefined && times.retire <= at) return key;
    return { ...key, times: { ...times, retire: at, remove: gone } };
  });
  return { ...keys, own };
}

export function nextKeyChange({ own }: SigningKeys, now: number): number | undefined {
  const later = own
    .flatMap(({ times }) => [times.publish, times.activate, times.retire, times.remove])
    .filter((time): time is number => time !== undefined && time > now);
  return later.length === 0 ? undefined : Math.min(...later);
}
