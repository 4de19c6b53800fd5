import { deepEqual, formatMicroTime, leaseType, type Lease } from "@meridian/kube";

export type LeaseRecord = NonNullable<Lease["spec"]>;

/** A candidate's observed state of the Lease. */
export interface LeaseView {
  /** The Lease as last read or written, or `undefined` if none is known to exist. */
  readonly lease: Lease | undefined;
  /** The last observed spec. It is kept if the Lease is deleted, because its holder may still be leading. */
  readonly record: LeaseRecord | undefined;
  /** When the spec was last seen to change, in this candidate's monotonic milliseconds. */
  readonly unchangedSinceMs: number;
}

export interface Candidate {
  readonly namespace: string;
  readonly name: string;
  /** Unique to this candidate, even across restarts. */
  readonly identity: string;
  readonly leaseDurationMs: number;
}

/** Monotonic and wall-clock time, read together. */
export interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

export type LeaseStep =
  /** An update carries the observed resource version, so it conflicts if the Lease has changed. */
  | { readonly do: "create" | "update"; readonly lease: Lease }
  /** Another candidate is the leader, or may still believe that it is. */
  | { readonly do: "wait"; readonly holder: string };

export const emptyLeaseView: LeaseView = { lease: undefined, record: undefined, unchangedSinceMs: 0 };

/** Updates the view from a read or write whose response arrived at monotonic time `nowMs`. */
export function viewAfter(view: LeaseView, lease: Lease | undefined, nowMs: number): LeaseView {
  if (lease === undefined) return { ...view, lease };
  const record = lease.spec ?? {};
  // The spec's timestamps come from another machine's clock, so only whether it changed matters.
  const unchanged = view.record !== undefined && deepEqual(record, view.record);
  return { lease, record, unchangedSinceMs: unchanged ? view.unchangedSinceMs : nowMs };
}

/**
 * Decides the next action: renew the candidate's own Lease, or acquire one that is unheld or has not been renewed
 * within its `leaseDurationSeconds`.
 */
export function nextStep(view: LeaseView, candidate: Candidate, now: Moment): LeaseStep {
  const { lease, record } = view;
  const holder = record?.holderIdentity ?? "";
  const own = holder === candidate.identity;
  if (!own && holder !== "" && !hasExpired(view, candidate, now)) return { do: "wait", holder };

  const renewTime = differentMicroTime(now.wallMs, record?.renewTime);
  const transitions = transitionsOf(record);
  const next: LeaseRecord = {
    ...lease?.spec,
    holderIdentity: candidate.identity,
    leaseDurationSeconds: candidate.leaseDurationMs / 1000,
    acquireTime: own ? (record?.acquireTime ?? renewTime) : renewTime,
    renewTime,
    leaseTransitions: own || record === undefined ? transitions : (transitions + 1) % transitionsEnd,
  };
  if (lease !== undefined) return { do: "update", lease: { ...lease, spec: next } };
  const { namespace, name } = candidate;
  const { group, version, kind } = leaseType;
  return {
    do: "create",
    lease: { apiVersion: `${group}/${version}`, kind, metadata: { namespace, name }, spec: next },
  };
}

/** Returns the Lease with its holder cleared, or `undefined` if the candidate does not hold it. */
export function released(view: LeaseView, candidate: Candidate, now: Moment): Lease | undefined {
  const { lease, record } = view;
  if (lease === undefined || record?.holderIdentity !== candidate.identity) return undefined;
  const renewTime = differentMicroTime(now.wallMs, record.renewTime);
  // Use the minimum duration for older candidates, which wait for expiry even if the holder is empty.
  const spec: LeaseRecord = {
    ...record,
    holderIdentity: "",
    leaseDurationSeconds: 1,
    acquireTime: renewTime,
    renewTime,
  };
  return { ...lease, spec };
}

/** Sets annotations on a Lease, and removes those whose value is `undefined`. */
export function annotated(lease: Lease, changes: Readonly<Record<string, string | undefined>>): Lease {
  const { annotations, ...metadata } = lease.metadata;
  const entries = Object.entries({ ...annotations, ...changes }).filter(
    (entry): entry is [string, string] => entry[1] !== undefined,
  );
  return {
    ...lease,
    metadata: entries.length === 0 ? metadata : { ...metadata, annotations: Object.fromEntries(entries) },
  };
}

/** `leaseTransitions` is an int32. */
const transitionsEnd = 2 ** 31;

/** Resets an invalid count, which would make the server reject every update and so block all candidates. */
function transitionsOf(record: LeaseRecord | undefined): number {
  const count: unknown = record?.leaseTransitions;
  return Number.isInteger(count) && (count as number) >= 0 && (count as number) < transitionsEnd
    ? (count as number)
    : 0;
}

function hasExpired({ record, unchangedSinceMs }: LeaseView, candidate: Candidate, now: Moment): boolean {
  const promisedMs = (record?.leaseDurationSeconds ?? 0) * 1000;
  const durationMs = promisedMs > 0 ? promisedMs : candidate.leaseDurationMs;
  return now.monotonicMs - unchangedSinceMs >= durationMs;
}

/** Ensures that `renewTime` changes even if the clock was set back. Otherwise others could not observe the renewal. */
function differentMicroTime(wallMs: number, last: string | undefined): string {
  const text = formatMicroTime(wallMs);
  return text === last ? formatMicroTime(wallMs + 0.0015) : text;
}
