import { findCondition } from "@meridian/kube";
import { cacheOmissionText, mapTruncationText } from "../resources/budget-reading.ts";
import { minReadyAnnotation } from "../resources/gslb-annotations.ts";
import type { Gslb } from "../resources/gslb.ts";

// The only decoders of Meridian's own English. Events, conditions and the published state hold these facts only as text,
// and released versions write and read that text, so its wording must not change.

/** Parts of messages that select a remedy. Their writers and readers share them. */
export const fixedLimitText = "fixed limit";
export const stalledTransferText = "transfers do not return serial";
export const fewerAddressesText = "expose fewer addresses";

/** Parts of a Gslb's `Programmed` message that other replicas and the commands act on. */
export const outdatedEndpointText = "the DNSEndpoint is out of date";
export const incompleteStatusText = "the status is incomplete";

/** Whether a Gslb's status reports that its DNSEndpoint could not be written. */
export function hasOutdatedEndpoint({ status }: Gslb): boolean {
  const { reason, message = "" } = findCondition(status?.conditions, "Programmed") ?? {};
  return reason === "WriteRefused" || message.includes(outdatedEndpointText);
}

/** Whether a Gslb's status omits hosts or addresses because of its size. */
export function hasIncompleteStatus({ status }: Gslb): boolean {
  const { message = "" } = findCondition(status?.conditions, "Programmed") ?? {};
  return message.includes(incompleteStatusText);
}

/** The permissions that a `MissingPermissions` Event lists. */
export function permissionsIn(message: string | undefined): readonly string[] {
  return message?.replace(/^[^:]*: /, "").split(", ") ?? [];
}

/** The parts of a `ClustersChanged` Event, which has the form `HOST is ...: why`. */
export function clusterChangeIn(message: string): {
  readonly host: string;
  readonly what: string;
  readonly why: string;
} {
  const [what = "", ...why] = message.split(": ");
  return { host: what.split(" ")[0]!.toLowerCase(), what, why: why.join(": ") };
}

/** The hosts that an `AnswersAgree` message names, or all if it names none or only some. */
export function hostsIn(message: string, hosts: readonly string[]): readonly string[] {
  const words = new Set(message.toLowerCase().split(/[\s,;:]+/));
  const named = hosts.filter((host) => words.has(host));
  return named.length === 0 || words.has("more") ? hosts : named;
}

const hostRejection = /(?:^|; )host (\S+) is (?:invalid|not in a delegated zone|already used|skipped)/g;

/** The hosts that an `Accepted` message names as rejected. None if it starts with a problem of the whole Gslb. */
export function rejectedHostsIn(message: string): readonly string[] {
  if (!message.startsWith("host ")) return [];
  return hostRejectionsIn(message).map(({ host }) => host);
}

/** The part of an `Accepted` message about each rejected host. The last one may be truncated. */
export function hostRejectionsIn(
  message: string,
): readonly { readonly host: string; readonly text: string }[] {
  return [...message.matchAll(hostRejection)].map(({ 1: host = "", index }, at, all) => ({
    host,
    text: message.slice(index, all[at + 1]?.index).replace(/^; /, ""),
  }));
}

/** Whether an `Accepted` message rejects hosts, and had no room to name them all. */
export function rejectsFurtherHosts(message: string): boolean {
  return message.endsWith("...") && hostRejectionsIn(message).length > 0;
}

/** The first difference in an `AnswersAgree` message, and its remedy as a sentence. */
export function differenceIn(message: string): { readonly text: string; readonly remedy?: string } {
  const [text = "", advice] = message.split("; ");
  return advice ? { text, remedy: `${advice[0]!.toUpperCase()}${advice.slice(1)}.` } : { text };
}

/** Whether a `PoliciesAgree` message reports a peer's policy. */
export function reportsPolicyOf(message: string, geoTag: string): boolean {
  return message.includes(`peer ${geoTag} has`);
}

/** Whether the `cause` in a decision record is `meridian/min-ready`. */
export function isMinReadyCause(cause: string | undefined): boolean {
  return cause?.includes(minReadyAnnotation) === true;
}

/** Whether the `reason` of a peer link is a timeout. */
export function isNoResponse(reason: string | undefined): reason is string {
  return /^(no response|query timed out|the last query failed)/.test(reason ?? "");
}

/** Whether a message is, or quotes, the API server's or etcd's rejection of a request that is too large. */
export function isTooLarge(message = ""): boolean {
  return /request (entity|is) too large|(message|body is) larger than/i.test(message);
}

/** Whether a message includes a result of `truncationOf`. */
export function isMapTruncation(message: string): boolean {
  return message.includes(mapTruncationText);
}

/** Whether a message is about an object that exists, but does not fit the informer caches. */
export function isCacheOmission(message: string): boolean {
  return message.includes(cacheOmissionText);
}

/** Who rejected a write, given the error's message. */
export function rejectedBy(message: string): string {
  return isMapTruncation(message) ? "the operator" : "the API server";
}

/** In the reason for failing transfers, if the peer is queried through a relay. */
export const noRelayedTransferText = "the link is down, and no relay can transfer the zone";
