import { deflateSync, inflateSync } from "node:zlib";
import type { RecordSet } from "@meridian/dns";
import * as v from "valibot";
import { healthCheckSchema, type HealthCheck } from "../decide/health/health-check-settings.ts";
import { checkFailures, type Observation } from "../decide/health/health-check-state.ts";
import { canonicalName } from "../names/dns-name.ts";
import { stringsOf } from "../protocol/txt-data.ts";
import { objectOf, parseJson, strings, unchecked, type Schema } from "../resources/stored-json.ts";
import type { Steps } from "../tasks/steps.ts";

/** What one replica or witness reports about one zone, to those that have the peer key. */
export interface ObserverReport {
  /** Tells the replicas of a cluster apart. */
  readonly process: string;
  /** Lowercase. Absent for a witness. */
  readonly geoTag?: string;
  /** Only for a witness: the lowercase geo tags of the clusters that it reaches. */
  readonly reaches?: readonly string[];
  /** The addresses that the others should probe. */
  readonly candidates: readonly Candidate[];
  /** One entry for each cluster whose candidates it currently reads. */
  readonly observed: readonly ObservedCluster[];
}

/** One host's addresses in the reporting cluster, published or not. */
export interface Candidate {
  readonly host: string;
  /** Probes are shared fairly between namespaces. */
  readonly namespace: string;
  readonly check: HealthCheck;
  readonly addresses: readonly string[];
  /** The addresses that a majority of the observers report as failing. */
  readonly failing: readonly string[];
}

export interface ObservedCluster {
  /** Lowercase. */
  readonly geoTag: string;
  readonly addresses: readonly ObservedAddress[];
}

export interface ObservedAddress extends Omit<Observation, "observer"> {
  readonly host: string;
  readonly address: string;
}

/** The most addresses that one cluster has probed in a zone, counted once per host. */
export const candidateAddressesMax = 2_000;
export const reportBytesMax: number = 8 * 2 ** 20;
export const reportLabel = "_observations";
const recordLength = 4_000;

/** The zone that holds a report. It exists only for requests that are signed with the peer key. */
export function reportOrigin(zone: string): string {
  return `${reportLabel}.${canonicalName(zone)}`;
}

const name = v.pipe(v.string(), v.regex(/^[\x21-\x7e]{1,253}$/));

export const candidateSchema: Schema<Candidate> = objectOf<Candidate>({
  host: name,
  namespace: name,
  check: healthCheckSchema,
  addresses: v.pipe(
    strings,
    v.check((addresses) => addresses.length > 0),
  ),
  failing: strings,
});

const observedSchema = objectOf<ObservedAddress>({
  host: name,
  address: v.string(),
  state: v.picklist(["unknown", "passing", "failing", "notAllowed"]),
  cause: v.optional(v.picklist(checkFailures)),
});

/** The items of the long lists are validated separately, in steps. */
const outlineSchema = objectOf<ObserverReport>({
  process: name,
  geoTag: v.optional(name),
  reaches: v.optional(v.array(name)),
  candidates: v.array(unchecked<Candidate>()),
  observed: v.array(
    objectOf<ObservedCluster>({ geoTag: name, addresses: v.array(unchecked<ObservedAddress>()) }),
  ),
});

/** Encodes a report as compressed JSON in base 64, in the TXT records `0.<origin>`, `1.<origin>` and so on. */
export function reportRecords(report: ObserverReport, origin: string): readonly RecordSet[] {
  const text = deflateSync(JSON.stringify(report)).toString("base64");
  return chunksOf(text, recordLength).map((chunk, index) => ({
    name: `${index}.${origin}`,
    type: "TXT",
    ttl: 0,
    data: [
      chunksOf(chunk, 255)
        .map((part) => `"${part}"`)
        .join(" "),
    ],
  }));
}

/** The inverse of `reportRecords`. `undefined` if the report is invalid or too large. */
export function* parseReportRecords(sets: readonly RecordSet[]): Steps<ObserverReport | undefined> {
  const report = parseOutline(sets);
  if (report === undefined || !(yield* areValid(report.candidates, candidateSchema))) return undefined;
  for (const { addresses } of report.observed)
    if (!(yield* areValid(addresses, observedSchema))) return undefined;
  const addressCount = report.candidates.reduce((sum, { addresses }) => sum + addresses.length, 0);
  return addressCount <= candidateAddressesMax ? report : undefined;
}

function* areValid<T>(items: readonly T[], schema: Schema<T>): Steps<boolean> {
  for (const item of items) {
    if (!v.is(schema, item)) return false;
    yield;
  }
  return true;
}

function parseOutline(sets: readonly RecordSet[]): ObserverReport | undefined {
  const text = sets
    .filter(({ type }) => type === "TXT")
    .toSorted((a, b) => Number.parseInt(a.name) - Number.parseInt(b.name))
    .flatMap(({ data }) => data.flatMap(stringsOf))
    .join("");
  try {
    const json = inflateSync(Buffer.from(text, "base64"), { maxOutputLength: reportBytesMax });
    return parseJson(json.toString(), outlineSchema);
  } catch {
    return undefined;
  }
}

function chunksOf(text: string, length: number): readonly string[] {
  return Array.from({ length: Math.ceil(text.length / length) }, (_, index) =>
    text.slice(index * length, (index + 1) * length),
  );
}
