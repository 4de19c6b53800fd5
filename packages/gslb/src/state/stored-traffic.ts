import type { ConfigMap } from "@meridian/kube";
import * as v from "valibot";
import { finite, objectOf, parseDocument, recordOf, time } from "../resources/stored-json.ts";

/** The name of the ConfigMap in which the replicas record what they have answered. */
export const trafficName = "meridian-traffic";
const dataKey = "traffic.json";

export const sampleMs = 60_000;

/** One replica's A and AAAA queries from clients in one minute. A minute without any has no sample. */
export interface StoredSample {
  /** The start of the minute, in wall-clock milliseconds. */
  readonly at: number;
  /** Tells the replicas apart. */
  readonly by: string;
  readonly queries: number;
  /** The number of responses that led to each cluster. */
  readonly answers: Readonly<Record<string, number>>;
}

const document = {
  format: 1,
  bytesMax: 96 * 1024,
  schema: v.object({
    samples: v.array(
      objectOf<StoredSample>({ at: time, by: v.string(), queries: finite, answers: recordOf(finite) }),
    ),
  }),
};
const keptMs = 6 * 3_600_000;

/** Oldest first. Empty if the ConfigMap is missing or unreadable. */
export function parseTraffic(object: Pick<ConfigMap, "data"> | undefined): readonly StoredSample[] {
  const parsed = parseDocument(object?.data?.[dataKey], document);
  return typeof parsed === "string" ? [] : parsed.samples;
}

/** Keeps the newest samples that fit. A later one replaces an earlier one of the same replica and minute. */
export function trafficData(all: readonly StoredSample[], now: number): Readonly<Record<string, string>> {
  const distinct = new Map(all.map((sample) => [`${sample.at} ${sample.by}`, sample]));
  let room = document.bytesMax - 100;
  const samples = [...distinct.values()]
    .sort((a, b) => b.at - a.at || (a.by < b.by ? -1 : 1))
    .filter((sample) => sample.at > now - keptMs && (room -= JSON.stringify(sample).length + 1) > 0)
    .reverse();
  return { [dataKey]: JSON.stringify({ format: document.format, samples }) };
}
