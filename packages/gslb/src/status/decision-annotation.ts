import { deepEqual, utf8Length } from "@meridian/kube";
import * as v from "valibot";
import type { DecisionRecord } from "../decide/decision-record.ts";
import { outageReportAt } from "../decide/peer-view.ts";
import { decisionsAnnotation, type DnsEndpoint, type DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { finite, parseDocument, strings, time, type Unreadable } from "../resources/stored-json.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import { textHash } from "../text/text-hash.ts";
import { decisionSchema, restoredDecision, storedDecision, type StoredDecision } from "./stored-decision.ts";

const entrySchema = v.object({ hosts: strings, decision: decisionSchema });
type Entry = v.InferInput<typeof entrySchema>;

const document = {
  format: 1,
  /** Half of what Kubernetes allows for all annotations of an object. */
  bytesMax: 128 * 1024,
  schema: v.object({
    geoTag: v.string(),
    at: time,
    /** The hash of the records. An older operator changes them and keeps the annotation. */
    digest: finite,
    /** Hosts with equal decisions share an entry. */
    entries: v.array(entrySchema),
  }),
};
type StoredDecisions = v.InferInput<typeof document.schema>;

/** Upper bounds on the JSON around all entries, and around one. */
const overheadBytes = { document: 512, entry: 32 };

/**
 * Reads the decisions behind a DNSEndpoint's records. Hosts beyond the size limit have none. Never throws.
 *
 * @returns `outdated` if the records have changed since the annotation was written
 */
export function parseDecisions(endpoint: DnsEndpoint): readonly DecisionRecord[] | Unreadable | "outdated" {
  const stored = storedDecisions(endpoint);
  if (typeof stored === "string") return stored;
  const { geoTag, at, entries } = stored;
  return entries.flatMap(({ hosts, decision }) => {
    const restored = restoredDecision(decision, { geoTag, at });
    return hosts.map((host) => ({ host, ...restored }));
  });
}

/** Annotates a DNSEndpoint with the decisions behind its records. Returns the same object if it is up to date. */
export function withDecisions(endpoint: DnsEndpoint, records: Iterable<DecisionRecord>): DnsEndpoint {
  return finish(decisionAnnotator(records))(endpoint);
}

/** @param digest the result of `digestOf`, if the caller has it */
export type Annotator = (endpoint: DnsEndpoint, digest?: number) => DnsEndpoint;

/** `withDecisions` for several versions of one DNSEndpoint. Takes a step per host. */
export function* decisionAnnotator(all: Iterable<DecisionRecord>): Steps<Annotator> {
  const { entries, records } = yield* entriesOf(all);
  const geoTag = records[0]?.geoTag;
  if (geoTag === undefined) return withoutDecisions;
  return (endpoint, digest = digestOf(endpoint)) => {
    const { metadata } = endpoint;
    const textAt = (at: number): string =>
      JSON.stringify({ format: document.format, geoTag, at, digest, entries });
    // A restart checks every DNSEndpoint. Most annotations differ only in `at`, which needs no parsing to see.
    const storedText = metadata.annotations?.[decisionsAnnotation] ?? "";
    const storedAt = Number(/"at":(\d{1,15}),/.exec(storedText)?.[1] ?? 0);
    if (storedText === textAt(storedAt)) return endpoint;
    const stored = storedDecisions(endpoint, digest);
    if (typeof stored !== "string" && isEquivalent(stored, entries, records)) return endpoint;
    const text = textAt(records.reduce((latest, { at }) => Math.max(latest, at), 0));
    const annotations = { ...metadata.annotations, [decisionsAnnotation]: text };
    return { ...endpoint, metadata: { ...metadata, annotations } };
  };
}

export function withoutDecisions(endpoint: DnsEndpoint): DnsEndpoint {
  const { [decisionsAnnotation]: text, ...annotations } = endpoint.metadata.annotations ?? {};
  return text === undefined ? endpoint : { ...endpoint, metadata: { ...endpoint.metadata, annotations } };
}

function storedDecisions(endpoint: DnsEndpoint, digest?: number): StoredDecisions | Unreadable | "outdated" {
  const stored = parseDocument(endpoint.metadata.annotations?.[decisionsAnnotation], document);
  return typeof stored === "string" || stored.digest === (digest ?? digestOf(endpoint)) ? stored : "outdated";
}

/** Groups the hosts by decision, and stops at the size limit. @returns the entries, and the records that were read */
function* entriesOf(
  all: Iterable<DecisionRecord>,
): Steps<{ readonly entries: readonly Entry[]; readonly records: readonly DecisionRecord[] }> {
  const records: DecisionRecord[] = [];
  const entries = new Map<string, { hosts: string[]; decision: StoredDecision }>();
  let bytes = overheadBytes.document;
  for (const record of all) {
    records.push(record);
    const decision = storedDecision(record);
    const text = JSON.stringify(decision);
    const entry = entries.get(text);
    bytes += utf8Length(`${JSON.stringify(record.host)},`);
    if (entry === undefined) bytes += utf8Length(text) + overheadBytes.entry;
    if (bytes > document.bytesMax) break;
    if (entry === undefined) entries.set(text, { hosts: [record.host], decision });
    else entry.hosts.push(record.host);
    yield;
  }
  return { entries: [...entries.values()], records };
}

/** Whether the stored decisions can stay, given equal DNS records. Only their `settledPart` is compared. */
function isEquivalent(
  stored: StoredDecisions,
  entries: readonly Entry[],
  records: readonly DecisionRecord[],
): boolean {
  const [before, after] = [byHost(stored.entries), byHost(entries)];
  if (before.size !== after.size || stored.geoTag !== records[0]?.geoTag) return false;
  let last: readonly unknown[] = [];
  // `entries` has only the records within the size limit.
  return records.slice(0, after.size).every((record) => {
    const [a, b, unsettled] = [before.get(record.host), after.get(record.host)!, unsettledPeersOf(record)];
    // Most hosts need the same comparison as the one before.
    if (last[0] === a && last[1] === b && deepEqual(last[2], unsettled)) return true;
    last = [a, b, unsettled];
    return a && deepEqual(settledPart(a, record), settledPart(b, record));
  });
}

function unsettledPeersOf({ views, at }: DecisionRecord): readonly string[] {
  return views
    .filter((view) => view.state === "unknown" || (outageReportAt(view) ?? 0) > at)
    .map(({ geoTag }) => geoTag);
}

function byHost(entries: readonly Entry[]): ReadonlyMap<string, StoredDecision> {
  return new Map(entries.flatMap(({ hosts, decision }) => hosts.map((host) => [host, decision] as const)));
}

/**
 * The part of a decision whose change causes a write. It omits error messages, the peers and health checks that `current`
 * has no result for, and outages within their grace period. Otherwise each restart of this operator or of a peer would
 * rewrite every DNSEndpoint.
 */
function settledPart(
  { peers, local, held, fallback, ...rest }: StoredDecision,
  current: DecisionRecord,
): object {
  const unsettledPeers = unsettledPeersOf(current);
  const unchecked = new Set(
    (current.local?.check?.addresses ?? [])
      .filter(({ state }) => state === "unknown")
      .map(({ address }) => address),
  );
  const addresses = local?.check?.addresses.map((each) =>
    unchecked.has(each.address) ? each.address : each,
  );
  return {
    ...rest,
    ...(unsettledPeers.length === 0 && { held, fallback }),
    local: { ...local, check: { ...local?.check, addresses } },
    peers: peers
      .filter(({ geoTag }) => !unsettledPeers.includes(geoTag))
      .map(({ A, AAAA, ...peer }) => ({
        ...peer,
        A: { ...A, error: undefined },
        AAAA: { ...AAAA, error: undefined },
      })),
  };
}

/** Covers only fields that no CRD prunes or defaults. A CRD without a schema lets any value in. */
export function digestOf({ spec }: DnsEndpoint): number {
  const records: readonly (DnsEndpointRecord | null)[] = Array.isArray(spec?.endpoints) ? spec.endpoints : [];
  const fields = records.map((record) => [record?.dnsName, record?.recordType, record?.targets ?? []]);
  return textHash(JSON.stringify(fields));
}
