import { controllerOf, findCondition, objectKey } from "@meridian/kube";
import { canonicalName } from "../names/dns-name.ts";
import { isLocalTargetsName } from "../protocol/local-targets-name.ts";
import {
  decisionsAnnotation,
  hasStrategyLabel,
  type DnsEndpoint,
  type DnsEndpointRecord,
} from "../resources/dns-endpoint.ts";
import type { Gslb } from "../resources/gslb.ts";
import { shortenMiddle } from "../text/short-text.ts";

/** The record types that a Gslb writes for its hosts. */
const answerTypes: ReadonlySet<string> = new Set(["A", "AAAA", "CNAME"]);
/** The reasons of `Programmed` that are stored only after the Gslb has written its DNSEndpoint. */
const writtenReasons: ReadonlySet<string> = new Set([
  "Programmed",
  "RecordRefused",
  "TooManyPeerAddresses",
  "StatusTooLarge",
]);

/**
 * The records that a user has written in the DNSEndpoint that a Gslb would adopt. Generated records, as in a restored backup,
 * are the `localtargets-` names, and the answers with a `strategy` label if the object has such names or decisions.
 *
 * @param storedGslb reads the Gslb with its stored status, because a planned one does not show that anything was written
 */
export function staticRecordsIn(
  endpoint: DnsEndpoint | undefined,
  storedGslb: () => Gslb | undefined,
): readonly DnsEndpointRecord[] {
  if (endpoint === undefined || controllerOf(endpoint) !== undefined) return [];
  // Replacing the DNSEndpoint of a served Gslb must not remove its answers.
  const programmed = findCondition(storedGslb()?.status?.conditions, "Programmed");
  if (programmed !== undefined && writtenReasons.has(programmed.reason)) return [];
  const records = (endpoint.spec?.endpoints ?? []).filter(({ dnsName }) => dnsName);
  const answers = records.filter(({ dnsName = "" }) => !isLocalTargetsName(canonicalName(dnsName)));
  const wasGenerated =
    answers.length < records.length || endpoint.metadata.annotations?.[decisionsAnnotation] !== undefined;
  return wasGenerated ? answers.filter((record) => !hasStrategyLabel(record)) : answers;
}

/** Returns a message if writing a Gslb's records would delete a static record. Its own hosts' addresses may be replaced. */
export function overwriteProblem(
  gslb: Gslb,
  staticRecords: readonly DnsEndpointRecord[],
  planned: readonly DnsEndpointRecord[],
): string | undefined {
  if (staticRecords.length === 0) return undefined;
  const hosts = new Set(planned.map(({ dnsName = "" }) => canonicalName(dnsName)));
  const lost = staticRecords.find(
    ({ dnsName = "", recordType = "A" }) =>
      !hosts.has(canonicalName(dnsName)) || !answerTypes.has(recordType.toUpperCase()),
  );
  if (lost === undefined) return undefined;
  const record = shortenMiddle(`${lost.dnsName} ${lost.recordType ?? "A"}`);
  return `DNSEndpoint ${objectKey(gslb.metadata)} has the static record ${record}, which this Gslb would overwrite; move that record to a DNSEndpoint with another name, or rename the Gslb`;
}
