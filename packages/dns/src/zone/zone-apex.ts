import { rdataFromText } from "../message/rdata.ts";
import { typeNs, typeSoa } from "../message/type-numbers.ts";
import { nameFromText, nameToAbsoluteText } from "../name/name.ts";
import type { ContentBuilder } from "./content-builder.ts";
import { fixedPolicy, rdatasFromText, type WireSet } from "./wire-set.ts";

/** The fields of a zone's SOA record. Names are absolute, and times are in seconds. */
export interface ZoneSoa {
  readonly mname: string;
  readonly rname: string;
  readonly serial: number;
  readonly refresh: number;
  readonly retry: number;
  readonly expire: number;
  /** The negative caching TTL (RFC 2308 §4). The SOA in a negative response has the lower of `ttl` and `minimum`. */
  readonly minimum: number;
  readonly ttl: number;
}

export interface ZoneApex {
  readonly soa: ZoneSoa;
  /** At least one. */
  readonly nameServers: readonly string[];
  readonly nameServerTtl: number;
  /** RRsets added for DNSSEC by `setApexExtra`. They shadow `given` RRsets of the same type. */
  readonly extra: readonly WireSet[];
  /** RRsets that ordinary changes, such as `replace`, put at the apex. */
  readonly given: readonly WireSet[];
}

export interface ApexChange {
  readonly soa?: Partial<Omit<ZoneSoa, "serial">>;
  /** Replaces the whole apex NS RRset. */
  readonly nameServers?: readonly string[];
  readonly nameServerTtl?: number;
}

/**
 * Returns the apex with a change applied.
 *
 * @param whole the new apex RRsets other than SOA and NS, or `undefined` to keep the current ones
 */
export function apexAfter(
  present: ZoneApex,
  { soa, nameServers, nameServerTtl }: ApexChange,
  whole: readonly WireSet[] | undefined,
): ZoneApex {
  if (soa === undefined && nameServers === undefined && nameServerTtl === undefined && whole === undefined)
    return present;
  // A change may pass back all apex RRsets, including the `extra` ones. Keep the RRsets that those shadow.
  const isExtra = ({ type }: WireSet): boolean => present.extra.some((extra) => extra.type === type);
  const given = whole && [
    ...whole.filter((set) => !isExtra(set)),
    ...present.given.filter((set) => isExtra(set)),
  ];
  return {
    soa: { ...present.soa, ...soa },
    nameServers: nameServers ?? present.nameServers,
    nameServerTtl: nameServerTtl ?? present.nameServerTtl,
    extra: present.extra,
    given: given ?? present.given,
  };
}

/** Builds the content block of the apex. @throws DnsError `BadName` or `BadRecord` */
export function buildApex(builder: ContentBuilder, apex: ZoneApex): Int32Array {
  const given = apex.given.filter(({ type }) => apex.extra.every((extra) => extra.type !== type));
  return build(builder, [soaSet(apex.soa), nameServerSet(apex), ...apex.extra, ...given]);
}

/** Builds a content block with the SOA for negative responses (RFC 2308 §3). */
export function buildNegativeSoa(builder: ContentBuilder, soa: ZoneSoa): Int32Array {
  return build(builder, [{ ...soaSet(soa), ttl: Math.min(soa.ttl, soa.minimum) }]);
}

/** @throws DnsError `BadName` or `BadRecord` */
export function soaSet(soa: ZoneSoa): WireSet {
  const { mname, rname, serial, refresh, retry, expire, minimum, ttl } = soa;
  const data = `${absolute(mname)} ${absolute(rname)} ${serial} ${refresh} ${retry} ${expire} ${minimum}`;
  return { type: typeSoa, ttl, rdatas: [rdataFromText(typeSoa, data)], policy: fixedPolicy };
}

function nameServerSet({ nameServers, nameServerTtl }: ZoneApex): WireSet {
  const rdatas = rdatasFromText(typeNs, nameServers.map(absolute));
  return { type: typeNs, ttl: nameServerTtl, rdatas, policy: fixedPolicy };
}

function build(builder: ContentBuilder, sets: readonly WireSet[]): Int32Array {
  builder.begin();
  for (const set of sets) builder.add(set);
  builder.end();
  return builder.take();
}

function absolute(name: string): string {
  return nameToAbsoluteText(nameFromText(name));
}
