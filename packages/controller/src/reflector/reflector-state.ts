import { afterFailure, noFailures, type Backoff } from "./backoff.ts";
import { compareVersions } from "./compare-versions.ts";
import type { Failure } from "./failure.ts";

/**
 * The reflector's position in the list and watch cycle.
 *
 *     empty ----first page----> listing --last page--> watching <--end, broken, busy--+
 *       ^  \--------only page---------------------------^  |   \----------------------+
 *       |                                                  | expired, refused, out of order
 *       +--------------------------------------------------+
 *     streaming --marked bookmark--> watching        (streaming list)
 *
 * `version` is the resource version for the next request: `"0"` (any) at first, then the last one seen, or `""` (most
 * recent) if the server could not serve that one.
 */
export type ReflectorPlace =
  /** Nothing has been listed yet. `whole` disables pagination, for example after a continue token expired. */
  | { readonly at: "empty"; readonly version: string; readonly whole: boolean }
  | {
      readonly at: "listing";
      readonly version: string;
      readonly whole: boolean;
      readonly continueToken: string;
      /** The first page's version. After an inconsistent continuation, later pages may be newer. */
      readonly listVersion: string;
    }
  /** The initial state arrives as ADDED events. */
  | { readonly at: "streaming"; readonly version: string }
  /** `initial`: opened without a version, so the watch starts with unordered ADDED events for existing objects. */
  | { readonly at: "watching"; readonly version: string; readonly initial: boolean };

/** The reflector's immutable state. Each step returns a new one. */
export interface ReflectorState {
  readonly place: ReflectorPlace;
  readonly backoff: Backoff;
  /** The backoff to wait out before the next request. */
  readonly pause: { readonly failures: number; readonly atLeastMs: number } | undefined;
  /** Whether to use a streaming list. Permanently false once the server has shown that it does not support one. */
  readonly streams: boolean;
}

/** An input to the state machine. Times are monotonic. */
export type ReflectorInput =
  | { readonly seen: "page"; readonly version: string; readonly continueToken: string; readonly atMs: number }
  | {
      readonly seen: "event";
      readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK";
      readonly version: string;
      /** True for the bookmark that ends a streaming list's initial events. */
      readonly endsInitial: boolean;
      /** The cached version of this object, if any. */
      readonly storedVersion: string | undefined;
      readonly atMs: number;
    }
  | { readonly seen: "failure"; readonly failure: Failure; readonly atMs: number }
  /** An open watch has ended. `failure.kind` is `ended` unless an error gave another reason. */
  | {
      readonly seen: "watch end";
      readonly failure: Failure;
      readonly events: number;
      readonly lastedMs: number;
      readonly atMs: number;
    }
  | { readonly seen: "pause over" };

/**
 * What to do with the input's objects: `collect` them for the list in progress, `replace` the cache with the collected
 * objects, `apply` the event to the cache, `leave` (close) the watch, or nothing.
 */
export type ReflectorEffect = "collect" | "replace" | "apply" | "leave" | "none";

export interface ReflectorStep {
  readonly state: ReflectorState;
  readonly effect: ReflectorEffect;
}

export function initialReflectorState(options: { readonly streams: boolean }): ReflectorState {
  const { streams } = options;
  return { place: emptyPlace("0", streams), backoff: noFailures, pause: undefined, streams };
}

/** The pure transition function: returns the next state and the effect to perform. */
export function reflectorStep(state: ReflectorState, input: ReflectorInput): ReflectorStep {
  switch (input.seen) {
    case "pause over":
      return unchanged({ ...state, pause: undefined });
    case "page":
      return afterPage(state, input);
    case "event":
      return afterEvent(state, input);
    case "failure":
      return unchanged(
        isWatch(state.place) ? afterWatchFailure(state, input) : afterListFailure(state, input),
      );
    case "watch end":
      return unchanged(afterWatchEnd(state, input));
  }
}

/** Paginate only for "any" and "most recent", because `limit` turns "not older than N" into "exactly N". */
export function isPaged(place: { readonly version: string; readonly whole: boolean }): boolean {
  return !place.whole && (place.version === "" || place.version === "0");
}

type Seen<S extends ReflectorInput["seen"]> = Extract<ReflectorInput, { readonly seen: S }>;

function afterPage(state: ReflectorState, page: Seen<"page">): ReflectorStep {
  const { place } = state;
  if (isWatch(place)) return unchanged(state);
  const listVersion = place.at === "listing" ? place.listVersion : page.version;
  if (page.continueToken === "") {
    const initial = listVersion === "" || listVersion === "0";
    return {
      state: { ...state, place: { at: "watching", version: listVersion, initial } },
      effect: "replace",
    };
  }
  if (place.at === "listing" && place.continueToken === page.continueToken) {
    // The server returned the same continue token again, so list without pagination.
    return unchanged(pausing(state, { at: "empty", version: place.version, whole: true }, page));
  }
  const { version, whole } = place;
  const next = { at: "listing", version, whole, continueToken: page.continueToken, listVersion } as const;
  return { state: { ...state, place: next }, effect: "collect" };
}

function afterEvent(state: ReflectorState, event: Seen<"event">): ReflectorStep {
  const { place } = state;
  if (place.at === "streaming") {
    if (event.type !== "BOOKMARK") return { state, effect: "collect" };
    if (!event.endsInitial) return unchanged(state);
    return { state: moved(state, event.version), effect: "replace" };
  }
  if (place.at !== "watching") return unchanged(state);

  const effect = event.type === "BOOKMARK" ? "none" : "apply";
  // Initial events carry each object's own old version. Resuming from one would skip the other objects.
  if (place.initial) return { state: event.type === "ADDED" ? state : moved(state, event.version), effect };
  if (event.version === "") return { state, effect };

  const order = compareVersions(event.version, place.version);
  if (order === undefined || order > 0) return { state: moved(state, event.version), effect };
  if (event.type === "BOOKMARK") return order === 0 ? unchanged(state) : outOfOrder(state, event);
  return isKnown(event) ? unchanged(state) : outOfOrder(state, event);
}

/** True for a replayed event that the cache already reflects. */
function isKnown(event: Seen<"event">): boolean {
  if (event.storedVersion === undefined) return event.type === "DELETED";
  const order = compareVersions(event.storedVersion, event.version);
  return order !== undefined && (order > 0 || (order === 0 && event.type !== "DELETED"));
}

/** The watch went back in time, because of a faulty proxy or a restored backup. Relist from the latest version. */
function outOfOrder(state: ReflectorState, at: { readonly atMs: number }): ReflectorStep {
  return { state: soon(state, emptyPlace("", state.streams), at), effect: "leave" };
}

function afterListFailure(state: ReflectorState, { failure, atMs }: Seen<"failure">): ReflectorState {
  const place = state.place as Exclude<ReflectorPlace, WatchPlace>;
  const at = { atMs, retryAfterMs: failure.retryAfterMs };
  switch (failure.kind) {
    case "expired":
      // If the continue token expired, retry without pagination. Otherwise list the latest version.
      if (place.at === "listing" && !place.whole)
        return { ...state, place: { ...listAt(place.version), whole: true } };
      return place.version === "" ? pausing(state, listAt(""), at) : { ...state, place: listAt("") };
    case "too large":
      return place.version === "" ? pausing(state, listAt(""), at) : { ...state, place: listAt("") };
    case "busy":
    case "unreachable":
      return pausing(state, place, at);
    case "refused":
      return pausing(state, listAt(""), at);
    case "ended":
    case "other":
      return pausing(state, { ...listAt(place.version), whole: place.whole }, at);
  }
}

function afterWatchFailure(state: ReflectorState, { failure, atMs }: Seen<"failure">): ReflectorState {
  const { place } = state;
  const { version } = place;
  const at = { atMs, retryAfterMs: failure.retryAfterMs };
  if (failure.kind === "busy" || failure.kind === "unreachable") return pausing(state, place, at);
  if (place.at === "streaming") {
    // Fall back to a regular list, permanently if the server rejected the streaming request itself.
    const streams = failure.kind !== "refused" && state.streams;
    return { ...state, streams, place: listAt(version === "" ? "0" : version) };
  }
  switch (failure.kind) {
    case "expired":
      return soon(state, emptyPlace(version, state.streams), at);
    case "too large":
      return soon(state, emptyPlace("", state.streams), at);
    case "ended":
    case "refused":
    case "other":
      return pausing(state, emptyPlace(version, state.streams), at);
  }
}

/** A watch that ends sooner than this counts as a failure, to avoid reconnecting in a tight loop. */
const shortWatchMs = 1000;
/** A watch that lasts this long resets the backoff. */
const steadyWatchMs = 10_000;

function afterWatchEnd(before: ReflectorState, end: Seen<"watch end">): ReflectorState {
  const state = end.lastedMs < steadyWatchMs ? before : { ...before, backoff: noFailures };
  if (end.failure.kind !== "ended")
    return afterWatchFailure(state, { seen: "failure", failure: end.failure, atMs: end.atMs });
  const { place } = state;
  // The watch ended before the initial-events-end bookmark, so this server may never send one.
  if (place.at === "streaming")
    return { ...state, streams: false, place: listAt(place.version === "" ? "0" : place.version) };
  if (end.lastedMs >= shortWatchMs) return state;
  return end.events === 0
    ? pausing(state, emptyPlace(place.version, state.streams), end)
    : soon(state, place, end);
}

interface FailedAt {
  readonly atMs: number;
  readonly retryAfterMs?: number | undefined;
}

/** Moves to `place` after a backoff. */
function pausing(state: ReflectorState, place: ReflectorPlace, at: FailedAt): ReflectorState {
  const backoff = afterFailure(state.backoff, at.atMs);
  return { ...state, place, backoff, pause: { failures: backoff.failures, atLeastMs: at.retryAfterMs ?? 0 } };
}

/** Like `pausing`, but skips the backoff after a first failure. For errors that do not indicate a server problem. */
function soon(state: ReflectorState, place: ReflectorPlace, at: FailedAt): ReflectorState {
  const next = pausing(state, place, at);
  if (next.backoff.failures > 1 || at.retryAfterMs !== undefined) return next;
  return { ...next, pause: undefined };
}

/** The starting point for a relist, streaming or regular. */
function emptyPlace(version: string, streams: boolean): ReflectorPlace {
  return streams ? { at: "streaming", version: version === "0" ? "" : version } : listAt(version);
}

const listAt = (version: string): Extract<ReflectorPlace, { readonly at: "empty" }> => ({
  at: "empty",
  version,
  whole: false,
});

/** Resumes the watch from `version`. If there is none, as with some aggregated servers, the next watch starts over. */
const moved = (state: ReflectorState, version: string): ReflectorState => ({
  ...state,
  place: { at: "watching", version, initial: version === "" || version === "0" },
});

type WatchPlace = Extract<ReflectorPlace, { readonly at: "streaming" | "watching" }>;
const isWatch = (place: ReflectorPlace): place is WatchPlace =>
  place.at === "streaming" || place.at === "watching";
const unchanged = (state: ReflectorState): ReflectorStep => ({ state, effect: "none" });
