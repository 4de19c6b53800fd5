import {
  isNewerSerial,
  type Answered,
  type DnsClient,
  type DnsQueryOptions,
  type TsigKey,
  type Verdict,
} from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { canonicalName, isInZone } from "../../names/dns-name.ts";
import { localTargetsLabel, localTargetsPrefix } from "../../names/zone-names.ts";
import { serialIn } from "../soa-response.ts";
import { renamed, soaData } from "./relay-protocol.ts";

/** A relay that forwards queries to a peer whose zone cannot be transferred through it. */
export interface Forwarder {
  /** The relay's geo tag. */
  readonly geoTag: string;
  readonly server: Endpoint;
  /** See `relayOrigin`. */
  readonly origin: string;
  /** The key that the relay has authenticated with. */
  readonly key: TsigKey;
  /** The peer's newest serial that a relay has reported. `undefined` while the peer has not stored one. */
  readonly serial: number | undefined;
  /** Without a serial: when the peer last notified the relay of a change, in monotonic milliseconds. */
  readonly notifiedAtMs: number;
  /** Until when the relay counts as reaching the peer, in monotonic milliseconds. A restarting peer is not reached. */
  readonly reachesUntilMs: number;
}

/** A host's own labels can look the same. They come before the relay's label in a TXT query, and after it otherwise. */
const relayLabels = /(?<=^|\.)_via-[\da-f]{8}/g;

/**
 * The name to query a relay for. The first label of the relayed zone replaces `_localtargets`, or the prefix `localtargets-`.
 * All three have 13 characters, so every name fits.
 */
export function forwardedName(name: string, origin: string): string {
  const label = origin.slice(0, origin.indexOf("."));
  const isInView = isInZone(name, `${localTargetsLabel}${origin.slice(label.length)}`);
  return isInView ? renamed(name, origin) : `${label}${canonicalName(name).slice(label.length)}`;
}

/**
 * The inverse of `forwardedName`.
 *
 * @returns the name to query the peer for, and the possible origins of the relayed zone, longest first
 */
export function parseForwardedName(
  forwarded: string,
  type: string,
): { readonly name: string; readonly origins: readonly string[] } | undefined {
  const match = [...forwarded.matchAll(relayLabels)].at(type === "TXT" ? -1 : 0);
  if (match === undefined) return undefined;
  const [label] = match;
  const rest = forwarded.slice(match.index + label.length);
  if (type === "TXT")
    return { name: `${forwarded.slice(0, match.index)}${localTargetsLabel}${rest}`, origins: [label + rest] };
  if (match.index > 0 || (type !== "A" && type !== "AAAA")) return undefined;
  const labels = rest.split(".").slice(1);
  const origins = labels.map((_, index) => [label, ...labels.slice(index)].join("."));
  return { name: `${localTargetsPrefix}${rest}`, origins };
}

/**
 * Sends a query for the peer through a relay. The relay answers the SOA query itself, with its report.
 *
 * @returns the verdict as if the peer had given it, or `declined` if the relay has not forwarded the query
 */
export async function queryThrough(
  { geoTag, server, origin, key, serial }: Forwarder,
  question: DnsQueryOptions,
  dnsClient: Pick<DnsClient, "query">,
): Promise<Verdict | "declined"> {
  const name = forwardedName(question.name, origin);
  const verdict = await dnsClient.query({ ...question, name, servers: [server], key });
  if (verdict.state === "refused" && verdict.rcode === "REFUSED") return "declined";
  if (verdict.state !== "answered")
    return { state: "unreachable", reason: `the query through ${geoTag} failed` };
  // A replica of the relay that runs 0.1.0 has looked the name up in its own zone.
  if (verdict.authoritative) return "declined";
  const records = question.type === "SOA" ? soaRecords(verdict, serial) : verdict.records;
  // With the relay's address, the session would transfer the relay's own zone as the peer's.
  return { ...verdict, records, server: question.servers[0]! };
}

/** A lagging replica of the relay can report the serial of the transferred view, which must not come back into use. */
function soaRecords(verdict: Answered, serial: number | undefined): Answered["records"] {
  if (serial === undefined) return [];
  const isLagging = isNewerSerial(serial, serialIn(verdict) ?? serial);
  return isLagging ? verdict.records.map((soa) => ({ ...soa, data: soaData(serial) })) : verdict.records;
}
