import { createHash } from "node:crypto";
import {
  addressesOf,
  isUnconnectable,
  noTargets,
  splitFamilies,
  type FamilyTargets,
} from "../names/address-family.ts";
import { canonicalName } from "../names/dns-name.ts";
import { isGeoTag } from "../names/geo-tag.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { stringsOf, txtData, valuesOf } from "./txt-data.ts";

export const phases = ["steady", "failed", "waiting"] as const;

/** The part of a `Standing` that peers read. */
export interface PublishedStanding {
  /** Only for a host with a failback delay or a slow start. */
  readonly phase?: (typeof phases)[number] | undefined;
  /** When the wait began, in wall-clock milliseconds. */
  readonly since?: number | undefined;
  /** During its slow start: the percentage of its usual traffic that the cluster gets. */
  readonly share?: number | undefined;
  /** Only for `last-healthy`. A logical clock: the cluster that served last has the highest value. See `nextServed`. */
  readonly served?: number | undefined;
  /** For `last-healthy` and `all`: the cluster's addresses, healthy or not. */
  readonly addresses?: FamilyTargets | undefined;
  /** The host's backends do not exist in the cluster, so it is the least likely to serve. */
  readonly lacksBackend?: boolean | undefined;
}

/** What a cluster publishes about a host, besides its targets and policy. */
export interface HostReport extends PublishedStanding {
  /** Only for `last-healthy`: it counts itself as healthy, so its `served` may still rise. */
  readonly isHealthy?: boolean | undefined;
  /** Its Gslb was deleted while it was steady, and it has not been healthy since. */
  readonly isDeleted?: boolean | undefined;
  /** The peers that it has lost and retains no targets of, although the host has a split-brain threshold. */
  readonly dropped?: readonly string[] | undefined;
  /** The peers that it holds back because they cannot say so themselves, each with the start of its wait, or 0 if failed. */
  readonly waits?: Readonly<Record<string, number>> | undefined;
  /** Only in the sealed part: its healthy addresses, including the private ones. */
  readonly targets?: FamilyTargets | undefined;
}

const labelPrefix = "host-";
const hostPattern = /^"host=([^"\\]+)"/;

/** Whether clusters publish a `HostReport` for a host with this policy. */
export function hasHostReport(policy: PublishedPolicy | undefined): boolean {
  if (policy === undefined) return false;
  const { failbackDelaySeconds, slowStartSeconds, splitBrainThresholdSeconds, strategy } = policy;
  const hasPhases = (failbackDelaySeconds ?? slowStartSeconds) !== undefined;
  return (
    hasPhases ||
    splitBrainThresholdSeconds > 0 ||
    needsAddresses(policy) ||
    strategy.hasInternalAnswers === true
  );
}

/** Whether the all-down policy answers with the addresses of unhealthy clusters. */
export function needsAddresses({ whenAllDown }: PublishedPolicy): boolean {
  return whenAllDown !== undefined && whenAllDown.mode !== "fallback";
}

/** The label of a host's report, for `metadataName` and `liveName`. */
export function hostReportLabel(host: string): string {
  return `${labelPrefix}${createHash("sha256").update(canonicalName(host)).digest("hex").slice(0, 32)}`;
}

export function isHostReportLabel(label: string): boolean {
  return label.startsWith(labelPrefix);
}

/** Encodes a report as TXT data: `"host=app.example.com" "phase=waiting" "since=1767225600"`. */
export function hostReportText(host: string, report: HostReport): string {
  const { phase, since, served, isHealthy, addresses, lacksBackend, dropped = [], waits = {} } = report;
  const parts = [
    `host=${canonicalName(host)}`,
    phase && `phase=${phase}`,
    since !== undefined && `since=${seconds(since)}`,
    report.share !== undefined && `share=${report.share}`,
    served !== undefined && `served=${served}`,
    isHealthy === true && "healthy",
    report.isDeleted === true && "deleted",
    lacksBackend === true && "backend=missing",
    ...addressesOf(addresses ?? noTargets).map((address) => `address=${address}`),
    ...addressesOf(report.targets ?? noTargets).map((address) => `target=${address}`),
    ...dropped.map((geoTag) => `dropped=${geoTag}`),
    ...Object.entries(waits).map(([geoTag, start]) => `waits=${geoTag}:${seconds(start)}`),
  ];
  return txtData(parts.filter((part) => typeof part === "string"));
}

/** The host that a report is about. */
export function reportedHost(text: string): string | undefined {
  return hostPattern.exec(text)?.[1];
}

/** A report without its `host=` string. The rest is usually the same for all hosts of a Gslb. */
export function withoutReportedHost(text: string): string {
  return text.replace(hostPattern, "");
}

/** The inverse of `hostReportText`. Unknown keys and malformed values are ignored. */
export function parseHostReport(text: string): HostReport {
  const parts = stringsOf(text);
  const values = (key: string): readonly string[] => valuesOf(parts, key);
  const addresses = (key: string): FamilyTargets =>
    splitFamilies(values(key).filter((address) => !isUnconnectable(address))).targets;
  const since = wholeNumber(values("since")[0]);
  const share = wholeNumber(values("share")[0]) ?? 0;
  const waits = values("waits").flatMap((value): [string, number][] => {
    const [geoTag = "", startText] = value.split(":");
    const start = wholeNumber(startText);
    return isGeoTag(geoTag) && start !== undefined ? [[geoTag, start * 1000]] : [];
  });
  return {
    phase: phases.find((phase) => phase === values("phase")[0]),
    since: since === undefined ? undefined : since * 1000,
    served: wholeNumber(values("served")[0]),
    isHealthy: parts.includes("healthy") || undefined,
    ...(parts.includes("deleted") && { isDeleted: true }),
    ...(share > 0 && share < 100 && { share }),
    addresses: addresses("address"),
    ...(values("target").length > 0 && { targets: addresses("target") }),
    lacksBackend: values("backend").includes("missing") || undefined,
    dropped: values("dropped"),
    waits: Object.fromEntries(waits),
  };
}

function seconds(ms: number): number {
  return Math.ceil(ms / 1000);
}

function wholeNumber(text = ""): number | undefined {
  return /^\d{1,11}$/.test(text) ? Number(text) : undefined;
}
