import type { AddressFamily } from "../names/address-family.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";

/**
 * The state of a peer's targets for one host and address family.
 *
 * - `unknown`: the peer has not been queried since startup.
 * - `fresh`: it answered with targets.
 * - `empty`: it answered that it has none, which takes effect immediately.
 * - `unreachable`: the query timed out or was refused. The last targets are used until the split-brain threshold.
 * - `expired`: the peer has been unreachable for at least the threshold.
 */
export type PeerState = "unknown" | "fresh" | "empty" | "unreachable" | "expired";

/**
 * What this cluster knows about a peer's targets for one host and family. Times are wall-clock milliseconds, and are
 * absent if the event has not happened.
 */
export interface PeerView {
  readonly geoTag: string;
  readonly family: AddressFamily;
  readonly state: PeerState;
  /** The targets of the last answer, sorted. They may be used only through `usableTargets`. */
  readonly targets: readonly string[];
  /** The number of targets in that answer, if only some of them fit the memory budget. */
  readonly truncatedFrom?: number;
  /** When the peer last answered. */
  readonly asOf?: number;
  /** When the first query failed since the last answer. Survives a restart. */
  readonly unreachableSince?: number;
  /** Whether the peer has a Gslb for the host. Absent if the peer does not report this, like k8gb. */
  readonly hasGslb?: boolean;
  /** @deprecated Use `hasGslb`. Returned views have both, and this one takes precedence. */
  readonly carried?: boolean;
  /** The policy that the peer publishes for the host, as TXT data. Absent if it publishes none. */
  readonly policyText?: string;
  /** The TTL of that policy, in seconds. */
  readonly policyTtl?: number;
  /** The `HostReport` that the peer publishes for the host, as TXT data. */
  readonly reportText?: string;
  /** The length of that report as it was received, if it was shortened to fit the memory budget. */
  readonly reportTruncatedFrom?: number;
  /** Set once the report's sealed part has been opened. See `withPrivateTargets`. */
  readonly isSealed?: boolean;
  /** The last result in human-readable form, such as `NXDOMAIN` or `SERVFAIL from 192.0.2.1:53`. */
  readonly verdict: string;
}

/** Reads `hasGslb` under either of its names. */
export function peerHasGslb(view: Pick<PeerView, "hasGslb" | "carried">): boolean | undefined {
  return view.carried ?? view.hasGslb;
}

/** The result of one query to a peer. */
export type PeerAnswer =
  | {
      readonly kind: "answered";
      readonly targets: readonly string[];
      readonly verdict: string;
      readonly hasGslb?: boolean;
      /** @deprecated Use `hasGslb`. */
      readonly carried?: boolean;
      readonly policyText?: string | undefined;
      readonly policyTtl?: number | undefined;
      /** `null` if the query for it failed, in which case the last one is kept. */
      readonly reportText?: string | null | undefined;
    }
  | { readonly kind: "failed"; readonly verdict: string };

/** The part of a peer view that is persisted across restarts. See `rememberedView`. */
export interface PersistedPeerView {
  readonly targets: readonly string[];
  readonly unreachableSince?: number;
  /** Only if it has a sealed part, which holds the private targets. */
  readonly reportText?: string;
}

/** The view of a peer that has not been queried yet. */
export function unknownView(geoTag: string, family: AddressFamily): PeerView {
  return { geoTag, family, state: "unknown", targets: [], verdict: "not queried yet" };
}

/** The view after a restart: still `unknown`, but with the persisted targets and failure time. */
export function rememberedView(unknown: PeerView, memory: PersistedPeerView): PeerView {
  return {
    ...unknown,
    targets: memory.targets,
    ...omitUndefined({ unreachableSince: memory.unreachableSince, reportText: memory.reportText }),
  };
}

/** Updates a view with a query result. Repeated failures keep the time of the first one. */
export function afterAnswer(view: PeerView, answer: PeerAnswer, now: number): PeerView {
  const { geoTag, family } = view;
  if (answer.kind === "answered") {
    const targets = [...new Set(answer.targets)].sort();
    const state = targets.length > 0 ? "fresh" : "empty";
    const { verdict, policyText, policyTtl } = answer;
    const hasGslb = peerHasGslb(answer);
    const reportText = answer.reportText === null ? view.reportText : answer.reportText;
    const reportTruncatedFrom = answer.reportText === null ? view.reportTruncatedFrom : undefined;
    const declared = omitUndefined({
      hasGslb,
      carried: hasGslb,
      policyText,
      policyTtl,
      reportText,
      reportTruncatedFrom,
    });
    return { geoTag, family, state, targets, asOf: now, verdict, ...declared };
  }
  return {
    ...view,
    state: "unreachable",
    unreachableSince: view.unreachableSince ?? now,
    verdict: answer.verdict,
  };
}

/**
 * Applies a Gslb's split-brain threshold to a view. An unreachable peer expires after the threshold, or immediately if
 * the threshold is 0.
 */
export function viewAt(view: PeerView, thresholdSeconds: number, now: number): PeerView {
  if (view.state !== "unreachable") return view;
  const since = view.unreachableSince ?? now;
  return now - since >= thresholdSeconds * 1000 ? { ...view, state: "expired" } : view;
}

/** The targets that may appear in answers. The view must come from `viewAt`. */
export function usableTargets(view: PeerView): readonly string[] {
  switch (view.state) {
    case "fresh":
    case "unreachable":
      return view.targets;
    case "unknown":
    case "empty":
    case "expired":
      return [];
  }
}

/** When an unreachable peer's targets expire, in wall-clock milliseconds. `undefined` if none will. */
export function expiresAt(view: PeerView, thresholdSeconds: number): number | undefined {
  if (view.state !== "unreachable" || view.targets.length === 0) return undefined;
  return (view.unreachableSince ?? 0) + thresholdSeconds * 1000;
}

/**
 * How long a peer must be unreachable before it is reported. Otherwise a restart or a brief overload of one peer would
 * cost writes and Events for every Gslb in the fleet.
 */
const outageGraceMs = 10_000;

/** When a peer's outage is reported, in wall-clock milliseconds. `undefined` if there is none. */
export function outageReportAt({ state, unreachableSince = 0 }: PeerView): number | undefined {
  return state === "unreachable" || state === "expired" ? unreachableSince + outageGraceMs : undefined;
}

/** When the next of these outages is reported, or `undefined` if all have been. */
export function nextOutageReportAt(views: readonly PeerView[], now: number): number | undefined {
  const upcoming = views.flatMap((view) => outageReportAt(view) ?? []).filter((at) => at > now);
  return upcoming.length === 0 ? undefined : Math.min(...upcoming);
}

/** Formats a count, for example `1 A record` or `2 AAAA records`. */
export function recordCountText(count: number, family: AddressFamily): string {
  return `${count} ${family} ${count === 1 ? "record" : "records"}`;
}

/** Whether two views of the same peer, host and family are equivalent. Ignores `asOf` and `verdict`. */
export function sameView(a: PeerView, b: PeerView): boolean {
  return (
    a.state === b.state &&
    a.unreachableSince === b.unreachableSince &&
    peerHasGslb(a) === peerHasGslb(b) &&
    a.policyText === b.policyText &&
    a.policyTtl === b.policyTtl &&
    a.reportText === b.reportText &&
    a.reportTruncatedFrom === b.reportTruncatedFrom &&
    a.truncatedFrom === b.truncatedFrom &&
    a.targets.length === b.targets.length &&
    a.targets.every((target, index) => target === b.targets[index])
  );
}
