import { canonicalName } from "../names/dns-name.ts";
import { isGeoTag } from "../names/geo-tag.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { balancedHostProblem } from "./local-targets-name.ts";
import { stringsOf, txtData, valuesOf } from "./txt-data.ts";

/** The label of the metadata record that holds a cluster's report. See `metadataName`. */
export const reportLabel = "cluster";

/** What a cluster publishes about the clusters of a zone. Times are wall-clock milliseconds, sent as whole seconds. */
export interface ClusterReport {
  readonly drains: readonly ReportedDrain[];
  /** Only for peers that run 0.2.0. */
  readonly legacyOutages: readonly LegacyOutage[];
  /** Absent for 0.2.0. */
  readonly standing?: ReportedStanding | undefined;
}

/** What a cluster says about its own standing, and the evidence that it has for its peers to judge theirs. */
export interface ReportedStanding {
  readonly outages: readonly ReportedOutage[];
  /** For each peer, the last of its reports on this cluster that the standing reflects. */
  readonly acknowledgements: readonly { readonly geoTag: string; readonly id: number }[];
  readonly requests: readonly FailbackRequest[];
  /** Set while the cluster is flapping. That ends when the field goes, which is expected at this time. */
  readonly flappingUntil?: number | undefined;
}

/** A request as clusters exchange it. Each cluster ends its running delays once, when it first sees the `id`. */
export interface FailbackRequest {
  /** 16 hex digits. It changes with the ConfigMap's UID and hosts. */
  readonly id: string;
  /** Default: all hosts. */
  readonly hosts?: readonly string[] | undefined;
  /** Set after 10 minutes. Only a cluster that has been cut off since may still apply it. */
  readonly isOld?: boolean | undefined;
}

/** An outage of a peer, as the reporting cluster saw it. */
export interface ReportedOutage {
  readonly geoTag: string;
  readonly id: number;
  readonly isOngoing: boolean;
  /** Whether it has lasted for 30 s. */
  readonly isLong: boolean;
  /** Its length, or a lower limit while it lasts. */
  readonly seconds: number;
  /** Set if a majority lost the peer. `long` if that lasted for 30 s. */
  readonly isolation?: "short" | "long" | undefined;
  /** Whether the parent zone's servers kept responding during a long outage. */
  readonly parent?: "reached" | "lost" | undefined;
}

/** A drain as peers see it. */
export interface ReportedDrain {
  readonly geoTag: string;
  readonly hosts?: readonly string[] | undefined;
  readonly until?: number | undefined;
  /** The current step of a gradual move, as in `Drain`. Only the cluster that stores the drain changes it. */
  readonly share?: number | undefined;
  readonly isRising?: boolean | undefined;
  readonly nameServer?: boolean | undefined;
  /** The cluster that stores the drain. Absent if that is the reporting cluster. */
  readonly from?: string | undefined;
}

/** An outage of a peer, in the form that 0.2.0 reads and writes. */
export interface LegacyOutage {
  readonly geoTag: string;
  /** Absent while the outage lasts. */
  readonly end?: number | undefined;
}

/** Limits the drains that a cluster stores, and separately those that it repeats, so that a report fits one DNS message. */
export const drainBytesMax = 24_000;
/** Further room for drains of all hosts, so that lists of hosts cannot block one. */
const reservedBytes = 2_000;
/** The failback requests' share of a report. */
export const requestBytesMax = 8_000;
/** A record's compressed owner name, type, class, TTL and length. */
const recordOverheadBytes = 12;
const version = "v=1";
const standingVersion = "standing=1";

/** Encodes a report as sorted TXT data: one record for the version, and one for each item. */
export function reportRecords({ drains, legacyOutages, standing }: ClusterReport): readonly string[] {
  const legacyRecords = legacyOutages.map(({ geoTag, end }) =>
    txtData([`outage=${geoTag}`, ...timePart("end", end)]),
  );
  const others = [
    ...drains.map(drainRecord),
    ...legacyRecords,
    ...(standing ? standingRecords(standing) : []),
  ];
  return [...new Set([txtData([version]), ...others])].sort();
}

/** An upper bound on the size of a drain in a report. */
function drainBytes(drain: ReportedDrain): number {
  return drainRecord(drain).length + recordOverheadBytes;
}

/**
 * Returns a function that admits drains to a report in turn. A cluster's first drain of all hosts always fits. The reserve
 * is used last, so every drain that released versions admit is still admitted.
 */
export function drainAdmission(): (drain: ReportedDrain) => boolean {
  let [bytes, reserved] = [0, 0];
  const drained = new Set<string>();
  return (drain) => {
    const size = drainBytes(drain);
    const isWhole = drain.hosts === undefined;
    if (bytes + size <= drainBytesMax) bytes += size;
    else if (isWhole && (reserved + size <= reservedBytes || !drained.has(drain.geoTag))) reserved += size;
    else return false;
    if (isWhole) drained.add(drain.geoTag);
    return true;
  };
}

/** Why `drainAdmission` has refused a drain. */
export function drainLimitProblem({ geoTag, hosts }: ReportedDrain): string {
  const fix =
    hosts === undefined
      ? `remove some of the other drains of all hosts of ${geoTag}`
      : "remove some, or drain the whole cluster instead of listing hosts";
  return `the active drains would exceed ${drainBytesMax} bytes; ${fix}`;
}

/** About the size of a failback request in a report. */
export function requestBytes({ hosts = [] }: Pick<FailbackRequest, "hosts">): number {
  return hosts.reduce((sum, host) => sum + host.length + 8, 40);
}

/** The inverse of `reportRecords`. Skips unknown and malformed records. `undefined` if the version is missing. */
export function parseReport(records: readonly string[]): ClusterReport | undefined {
  const all = records.toSorted().map(stringsOf);
  if (!all.some((parts) => parts.includes(version))) return undefined;
  const standing = omitUndefined({ standing: parseStanding(all) });
  return {
    drains: all.flatMap(parseDrainRecord),
    legacyOutages: all.flatMap(parseLegacyOutageRecord),
    ...standing,
  };
}

function standingRecords({
  outages,
  acknowledgements,
  requests,
  flappingUntil,
}: ReportedStanding): readonly string[] {
  return [
    txtData([standingVersion, ...timePart("flapping", flappingUntil)]),
    ...outages.map(outageRecord),
    ...acknowledgements.map(({ geoTag, id }) => txtData([`ack=${geoTag}`, `id=${id}`])),
    ...requests.map(({ id, hosts = [], isOld }) =>
      txtData([`failback=${id}`, ...(isOld === true ? ["old"] : []), ...hosts.map((host) => `host=${host}`)]),
    ),
  ];
}

function parseStanding(all: readonly (readonly string[])[]): ReportedStanding | undefined {
  const head = all.find((parts) => parts.includes(standingVersion));
  if (head === undefined) return undefined;
  const acknowledgements = all.flatMap((parts) => {
    const [geoTag = ""] = valuesOf(parts, "ack");
    const id = numberOf(parts, "id");
    return isGeoTag(geoTag) && id !== undefined ? [{ geoTag, id }] : [];
  });
  const listed = all.flatMap((parts) => {
    const [id = ""] = valuesOf(parts, "failback");
    const hosts = valuesOf(parts, "host").map(canonicalName);
    return /^[0-9a-f]{16}$/.test(id)
      ? [{ id, ...(hosts.length > 0 && { hosts }), ...(parts.includes("old") && { isOld: true }) }]
      : [];
  });
  let bytes = 0;
  const requests = listed.filter((request) => (bytes += requestBytes(request)) <= requestBytesMax);
  const flapping = omitUndefined({ flappingUntil: timeOf(head, "flapping") || undefined });
  return { outages: all.flatMap(parseOutageRecord), acknowledgements, requests, ...flapping };
}

function outageRecord({ geoTag, id, isOngoing, isLong, seconds, isolation, parent }: ReportedOutage): string {
  const fields = omitUndefined({ lost: geoTag, id, seconds, isolation, parent });
  const flags = [...(isOngoing ? ["ongoing"] : []), ...(isLong ? ["long"] : [])];
  return txtData([...Object.entries(fields).map(([key, value]) => `${key}=${value}`), ...flags]);
}

function parseOutageRecord(parts: readonly string[]): readonly ReportedOutage[] {
  const [geoTag = ""] = valuesOf(parts, "lost");
  const [id, seconds] = [numberOf(parts, "id"), numberOf(parts, "seconds")];
  if (!isGeoTag(geoTag) || id === undefined || seconds === undefined) return [];
  const evidence = omitUndefined({
    isolation: (["short", "long"] as const).find((each) => parts.includes(`isolation=${each}`)),
    parent: (["reached", "lost"] as const).find((each) => parts.includes(`parent=${each}`)),
  });
  return [
    {
      geoTag,
      id,
      seconds,
      isOngoing: parts.includes("ongoing"),
      isLong: parts.includes("long"),
      ...evidence,
    },
  ];
}

function numberOf(parts: readonly string[], key: string): number | undefined {
  const [text = ""] = valuesOf(parts, key);
  return /^\d{1,12}$/.test(text) ? Number(text) : undefined;
}

function drainRecord({
  geoTag,
  hosts = [],
  until,
  share,
  isRising,
  nameServer,
  from,
}: ReportedDrain): string {
  return txtData([
    `drain=${geoTag}`,
    ...timePart("until", until),
    ...(share === undefined ? [] : [`share=${share}`, ...(isRising === true ? ["rising"] : [])]),
    ...(nameServer === true ? ["ns"] : []),
    ...(from === undefined ? [] : [`from=${from}`]),
    ...hosts.map((host) => `host=${host}`),
  ]);
}

function parseDrainRecord(parts: readonly string[]): readonly ReportedDrain[] {
  const [geoTag = ""] = valuesOf(parts, "drain");
  const [from] = valuesOf(parts, "from");
  const until = timeOf(parts, "until");
  const hosts = valuesOf(parts, "host").map(canonicalName);
  const isValid =
    isGeoTag(geoTag) &&
    isGeoTag(from ?? geoTag) &&
    !Number.isNaN(until) &&
    hosts.every((host) => balancedHostProblem(host) === undefined);
  // A drain with a malformed share applies in full, as it does in released versions.
  const share = numberOf(parts, "share") ?? 0;
  const step = share >= 1 && share <= 99 && { share, ...(parts.includes("rising") && { isRising: true }) };
  const scope = parts.includes("ns") && { nameServer: true };
  return isValid
    ? [
        {
          geoTag,
          ...omitUndefined({ hosts: hosts.length > 0 ? hosts : undefined, until, from }),
          ...step,
          ...scope,
        },
      ]
    : [];
}

function parseLegacyOutageRecord(parts: readonly string[]): readonly LegacyOutage[] {
  const [geoTag = ""] = valuesOf(parts, "outage");
  const end = timeOf(parts, "end");
  return isGeoTag(geoTag) && !Number.isNaN(end) ? [{ geoTag, ...omitUndefined({ end }) }] : [];
}

function timePart(key: string, ms: number | undefined): readonly string[] {
  return ms === undefined ? [] : [`${key}=${Math.ceil(ms / 1000)}`];
}

/** `NaN` if the value is malformed. */
function timeOf(parts: readonly string[], key: string): number | undefined {
  const [text] = valuesOf(parts, key);
  if (text === undefined) return undefined;
  return /^\d{1,12}$/.test(text) ? Number(text) * 1000 : NaN;
}
