import { createHash } from "node:crypto";
import { formatTime, parseTime, type ConfigMap } from "@meridian/kube";
import { isGeoTag } from "../names/geo-tag.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import {
  distinctHosts,
  drainFields,
  hasRequestLabel,
  readFields,
  readHosts,
  shown,
  type RequestData,
} from "./request-fields.ts";

/** The label of a ConfigMap in the operator's namespace that drains a cluster. */
export const drainLabel = "meridian/drain";

/** Annotations, because released versions ignore a drain that has an unknown field. */
export const authorAnnotations = { by: "meridian/drained-by", since: "meridian/drained-at" };
export const nameServerAnnotation = "meridian/drain-name-server";
const authorLengthMax = 100;

/** The content of a drain's ConfigMap. */
export interface DrainSpec {
  /** The geo tag of the drained cluster. Case does not matter. */
  readonly cluster: string;
  /** When the drain expires, in wall-clock milliseconds. Default: never. */
  readonly until?: number | undefined;
  /** Default: all hosts. */
  readonly hosts?: readonly string[] | undefined;
  /** Free text for people. It is never sent to peers. */
  readonly reason?: string | undefined;
}

/** A valid drain, or one message per invalid field. */
export type ParsedDrain =
  | { readonly spec: DrainSpec; readonly problems?: undefined }
  | { readonly spec?: undefined; readonly problems: readonly string[] };

/** Builds a drain's ConfigMap. Its name depends only on the cluster and the hosts, so draining again replaces it. */
export function drainConfigMap({ cluster, until, hosts, reason }: DrainSpec, namespace: string): ConfigMap {
  const list = hosts && distinctHosts(hosts).join(",");
  const scope = list === undefined ? "" : `.${createHash("sha256").update(list).digest("hex").slice(0, 10)}`;
  // A geo tag may end with a hyphen, but an object name may not.
  const name = `meridian-drain-${cluster.toLowerCase().replace(/-$/, "-0")}${scope}`;
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace, name, labels: { [drainLabel]: "true" } },
    data: omitUndefined({
      cluster,
      until: until === undefined ? undefined : formatTime(until),
      hosts: list,
      reason,
    }),
  };
}

/** Records who makes a drain, and when in wall-clock milliseconds. */
export function withDrainAuthor(
  object: ConfigMap,
  { by, since }: { readonly by: string; readonly since: number },
): ConfigMap {
  const annotations = {
    ...object.metadata.annotations,
    [authorAnnotations.by]: by,
    [authorAnnotations.since]: formatTime(since),
  };
  return { ...object, metadata: { ...object.metadata, annotations } };
}

/** Who made a drain and when. A ConfigMap that was written by other means has only its creation time. */
export function drainAuthor({ metadata }: ConfigMap): { readonly by?: string; readonly since?: number } {
  const { annotations = {}, creationTimestamp = "" } = metadata;
  return omitUndefined({
    by: annotations[authorAnnotations.by]?.trim().slice(0, authorLengthMax) || undefined,
    since: parseTime(annotations[authorAnnotations.since]?.trim() ?? "") ?? parseTime(creationTimestamp),
  });
}

/** Sets or removes the request to drain the cluster's name server too. */
export function withNameServerDrain(object: ConfigMap, isRequested: boolean): ConfigMap {
  const value = isRequested ? "true" : undefined;
  const annotations = omitUndefined({ ...object.metadata.annotations, [nameServerAnnotation]: value });
  return { ...object, metadata: { ...object.metadata, annotations } };
}

/** Whether a drain includes the name server. An invalid request leaves the rest in force, as in released versions. */
export function parseNameServerDrain(object: ConfigMap): {
  readonly isRequested: boolean;
  readonly problem?: string;
} {
  const text = object.metadata.annotations?.[nameServerAnnotation]?.trim() ?? "";
  const invalid = (fix: string) => ({
    isRequested: false,
    problem: `the annotation ${nameServerAnnotation} ${fix}`,
  });
  if (/^(false)?$/i.test(text)) return { isRequested: false };
  if (!/^true$/i.test(text)) return invalid(`is ${shown(text)}; set it to "true" or "false"`);
  if (parseDrain(object).spec?.hosts === undefined) return { isRequested: true };
  return invalid("concerns whole zones, but data.hosts is set; remove one of the two");
}

/** Whether a ConfigMap has the label with any value but `false`, and is not being deleted. */
export function isDrainConfigMap(object: ConfigMap): boolean {
  return hasRequestLabel(object, drainLabel);
}

/** Reads a drain's ConfigMap. An unknown field is an error, because a misspelled `hosts` or `until` would widen the drain. */
export function parseDrain(object: RequestData): ParsedDrain {
  const { values, problems: unknown } = readFields(object, drainFields);
  const problems = [...unknown];

  const cluster = values.get("cluster") ?? "";
  if (!isGeoTag(cluster))
    problems.push(`data.cluster is ${shown(cluster)}; set it to the geo tag of one cluster, for example eu`);

  const untilText = values.get("until") ?? "";
  const until = parseUntil(untilText);
  if (untilText !== "" && until === undefined)
    problems.push(
      `data.until is ${shown(untilText)}; set it to a time with a time zone, for example 2030-01-31T18:00:00Z, or remove it`,
    );

  const { hosts, problem } = readHosts(values.get("hosts"), "drain");
  if (problem !== undefined) problems.push(problem);

  if (problems.length > 0) return { problems };
  return { spec: { cluster, ...omitUndefined({ until, hosts, reason: values.get("reason") || undefined }) } };
}

/** Accepts RFC 3339, and what `date` and people write instead: a space for the T, no seconds, `UTC` or `+0200`. */
function parseUntil(text: string): number | undefined {
  const parts = /^(\S{10})[T\s]\s*(\d\d:\d\d)(:\d\d)?(?:[.,]\d+)?\s*(?:Z|UTC|GMT|([+-]\d\d):?(\d\d)?)$/i.exec(
    text,
  );
  if (parts === null) return undefined;
  const [, date, time, seconds = ":00", offsetHours = "+00", offsetMinutes = "00"] = parts;
  return parseTime(`${date}T${time}${seconds}${offsetHours}:${offsetMinutes}`);
}
