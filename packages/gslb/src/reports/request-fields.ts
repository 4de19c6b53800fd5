import type { ConfigMap } from "@meridian/kube";
import { decodeText, parseBoolean } from "@meridian/runtime";
import { identity } from "../cache/cache-transforms.ts";
import { canonicalName } from "../names/dns-name.ts";
import { drainBytesMax, requestBytesMax } from "../protocol/cluster-report.ts";
import { balancedHostProblem } from "../protocol/local-targets-name.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { groupBy } from "../text/group-by.ts";
import { shortText } from "../text/short-text.ts";

/** The kinds of ConfigMap with which people steer traffic, and how messages name one and its effect on all hosts. */
const wording = {
  drain: { noun: "drain", all: "drain all hosts" },
  failback: { noun: "request", all: "fail back all hosts" },
};

export type RequestData = Pick<ConfigMap, "data" | "binaryData">;

/** The fields of a drain. A failback request has only `hosts` and `reason`. */
export const drainFields: readonly string[] = ["cluster", "until", "hosts", "reason"];

const hostsMax = 100;
const shownLengthMax = 80;
/** More than any request has fields, so one with too many keys stays invalid. */
const cachedKeysMax = 10;
/** More than a valid host or geo tag, and than the part of a reason that is shown. */
const cachedLengthMax = 300;

/** Whether a ConfigMap has the label with any value but `false`, and is not being deleted. */
export function hasRequestLabel({ metadata }: ConfigMap, label: string): boolean {
  const value = metadata.labels?.[label];
  return value !== undefined && parseBoolean(value) !== false && metadata.deletionTimestamp === undefined;
}

/**
 * The entries of `data`, and of `binaryData`, where `kubectl create configmap --from-file` puts a file that is not UTF-8.
 * As in released versions, a binary entry is ignored, unless its key contains a field's name, as `my-hosts.txt` does.
 */
function entriesOf({ data = {}, binaryData = {} }: RequestData): readonly (readonly [string, string])[] {
  const decoded = Object.entries(binaryData)
    .filter(([key]) => drainFields.some((field) => key.toLowerCase().includes(field)))
    .map(([key, base64]) => [key, decodeText(Buffer.from(base64, "base64"), { lossy: true })] as const);
  return [...Object.entries(data), ...decoded];
}

/** Reads the fields by lower-case key. An unknown field is an error, because a misspelled one would widen the request. */
export function readFields(
  object: RequestData,
  fields: readonly string[],
): { readonly values: ReadonlyMap<string, string>; readonly problems: readonly string[] } {
  const values = new Map<string, string>();
  const problems: string[] = [];
  for (const [key, value] of entriesOf(object)) {
    const field = key.toLowerCase();
    if (!fields.includes(field)) problems.push(`data.${key} is unknown; use only ${fields.join(", ")}`);
    else if (values.has(field)) problems.push(`data.${field} is set twice; remove data.${key}`);
    else values.set(field, value.trim());
  }
  return { values, problems };
}

/** Reads `data.hosts`. Accepts commas, whitespace, and a YAML or JSON list written as text. */
export function readHosts(
  text: string | undefined,
  kind: keyof typeof wording,
): { readonly hosts?: readonly string[]; readonly problem?: string } {
  if (text === undefined) return {};
  const { noun, all } = wording[kind];
  const bytesMax = kind === "drain" ? drainBytesMax : requestBytesMax;
  const hosts = distinctHosts(listItems(text));
  if (hosts.length === 0)
    return { problem: `data.hosts is empty; list at least one host, or remove the field to ${all}` };
  if (hosts.length > hostsMax)
    return {
      problem: `data.hosts lists more than ${hostsMax} hosts; remove the field to ${all}, or split the ${noun} if the parts fit the total limit of ${bytesMax} bytes (about ${bytesMax / 40} hosts)`,
    };
  const invalid = hosts.find((host) => balancedHostProblem(host) !== undefined);
  if (invalid === undefined) return { hosts };
  return {
    problem: `data.hosts contains ${shown(invalid)}; list host names of at most 240 characters without a scheme, port or path, separated by commas`,
  };
}

function listItems(text: string): readonly string[] {
  return text.split(/[\s,[\]"']+/).filter((item) => item !== "" && item !== "-");
}

/** Keeps only what the operator reads. The result is accepted or refused as the whole object is. Never write it back. */
export function trimRequest(object: ConfigMap, label: string, annotationNames: readonly string[]): ConfigMap {
  const { apiVersion, kind, metadata } = object;
  const { labels = {}, annotations = {}, deletionTimestamp } = metadata;
  const fields = entriesOf(object).slice(0, cachedKeysMax);
  return {
    apiVersion,
    kind,
    metadata: {
      ...identity(metadata),
      ...omitUndefined({ deletionTimestamp }),
      labels: Object.fromEntries(Object.entries(labels).filter(([key]) => key === label)),
      annotations: Object.fromEntries(
        Object.entries(annotations)
          .filter(([key]) => annotationNames.includes(key))
          .map(([key, text]) => [key, trimText(text)]),
      ),
    },
    data: Object.fromEntries(fields.map(([key, text]) => [key, trimField(key.toLowerCase(), text)])),
  };
}

function trimField(field: string, text: string): string {
  // A valid time can have any number of spaces and decimal places. Those that `shown` quotes are kept.
  if (field === "until") return trimText(text.replace(/(\s{80})\s+|([.,]\d{80})\d+/g, "$1$2"));
  if (field !== "hosts") return trimText(text);
  const spellings = groupBy(listItems(text), canonicalName).slice(0, hostsMax + 1);
  return spellings.map(([host]) => shortText(host, cachedLengthMax)).join();
}

function trimText(text: string): string {
  return shortText(text.trim(), cachedLengthMax);
}

export function distinctHosts(hosts: readonly string[]): readonly string[] {
  return [...new Set(hosts.map(canonicalName))].sort();
}

/** Quotes a field's value for a message. */
export function shown(text: string): string {
  return JSON.stringify(text.length > shownLengthMax ? `${text.slice(0, shownLengthMax)}...` : text);
}

/** Sorts by creation time, which has whole seconds, and then by name. An object that is not yet stored is the newest. */
export function oldestFirst(objects: readonly ConfigMap[]): readonly ConfigMap[] {
  return objects
    .map((object) => ({
      object,
      age: `${object.metadata.creationTimestamp ?? "new"} ${object.metadata.name}`,
    }))
    .sort((a, b) => (a.age < b.age ? -1 : 1))
    .map(({ object }) => object);
}
