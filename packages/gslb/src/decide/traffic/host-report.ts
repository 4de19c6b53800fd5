import { createHash } from "node:crypto";
import { isUnconnectable, splitFamilies } from "../address-family.ts";
import { canonicalName } from "../dns-name.ts";
import { isGeoTag } from "../geo-tag.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { stringsOf } from "../published-host.ts";
import { phases, type HostReport } from "./standing.ts";

const labelPrefix = "host-";

/** Whether clusters publish a `HostReport` for a host with this policy. */
export function hasHostReport(policy: PublishedPolicy | undefined): boolean {
  if (policy === undefined) return false;
  const { failbackDelaySeconds, splitBrainThresholdSeconds } = policy;
  return failbackDelaySeconds !== undefined || splitBrainThresholdSeconds > 0 || needsAddresses(policy);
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
    served !== undefined && `served=${served}`,
    isHealthy === true && "healthy",
    report.isDeleted === true && "deleted",
    lacksBackend === true && "backend=missing",
    ...[...(addresses?.A ?? []), ...(addresses?.AAAA ?? [])].map((address) => `address=${address}`),
    ...dropped.map((geoTag) => `dropped=${geoTag}`),
    ...Object.entries(waits).map(([geoTag, start]) => `waits=${geoTag}:${seconds(start)}`),
  ];
  return parts.flatMap((part) => (typeof part === "string" ? [`"${part}"`] : [])).join(" ");
}

/** The host that a report is about. */
export function reportedHost(text: string): string | undefined {
  return /^"host=([^"\\]+)"/.exec(text)?.[1];
}

/** The inverse of `hostReportText`. Unknown keys and malformed values are ignored. */
export function parseHostReport(text: string): HostReport {
  const parts = stringsOf(text);
  const values = (key: string): readonly string[] =>
    parts.flatMap((part) => (part.startsWith(`${key}=`) ? [part.slice(key.length + 1)] : []));
  const since = wholeNumber(values("since")[0]);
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
    addresses: splitFamilies(values("address").filter((address) => !isUnconnectable(address))).targets,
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
