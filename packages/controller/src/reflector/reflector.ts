import {
  formatFieldSelector,
  parseObjectKey,
  StatusError,
  tooLargeResourceVersion,
  type KubeObject,
} from "@meridian/kube";
import { messageOf, type Clock, type Logger, type Random } from "@meridian/runtime";
import type { ObjectReading } from "../client/object-reading.ts";
import type { SelectionOptions } from "../client/requests.ts";
import { describeTarget } from "../client/resource-path.ts";
import { idleTimeout, type IdleTimeout } from "../client/idle-timeout.ts";
import type { RawWatch } from "../client/watch-stream.ts";
import { ControllerError } from "../controller-error.ts";
import { deadlineSignal } from "../deadline-signal.ts";
import { BacklogMonitor } from "./backlog-monitor.ts";
import { backoffMs } from "./backoff.ts";
import { compareVersions } from "./compare-versions.ts";
import { failureOf } from "./failure.ts";
import type {
  FailureNotice,
  FailureVerdict,
  LastFailure,
  ReflectorCounts,
  ReflectorOptions,
} from "./reflector-options.ts";
import { initialReflectorState, isPaged, reflectorStep } from "./reflector-state.ts";
import type { ReflectorEffect, ReflectorInput, ReflectorPlace, ReflectorState } from "./reflector-state.ts";

/** Idle timeout for a streaming list. */
const streamIdleTimeoutMs = 10_000;
/** Overall timeout for a streaming list. A server that ignores `sendInitialEvents` never marks its end. */
const streamTimeoutMs = 60_000;
/** Watch events wait while a page is processed, so the pages of `listBesideWatch` are small. */
const pageSizeBesideWatch = 100;

/**
 * Lists and watches one collection, reconnecting or relisting as needed, like client-go's `Reflector`. `reflectorStep`
 * makes the decisions and this class does the I/O. Failures are retried unless `onFailure` returns `stop`.
 */
export class Reflector {
  readonly #clock: Pick<Clock, "monotonicMs" | "after" | "sleep" | "garbageCollection">;
  readonly #random: Pick<Random, "float">;
  readonly #log: Logger;
  readonly #options: ReflectorOptions;
  readonly #selection: SelectionOptions;
  #state: ReflectorState;
  #backlog: BacklogMonitor | undefined;
  #connected = false;
  #lastFailure: LastFailure | undefined;
  #version = "";
  /** Why the cache must be listed again, until that is counted as a failure. */
  #relistCause: Error | undefined;
  /** Whether a watch has ended or failed since the last list. The server can then have been restored, even if no request failed. */
  #isResuming = false;
  #abortWatch: ((reason: unknown) => void) | undefined;
  #endPause: (() => void) | undefined;
  #lastActivityMs = Number.NEGATIVE_INFINITY;
  #counts = {
    replaces: 0,
    fetches: 0,
    watches: 0,
    expired: 0,
    events: 0,
    bookmarks: 0,
    skipped: 0,
    lateChecks: 0,
    failures: 0,
  };

  constructor(
    runtime: {
      readonly clock: Pick<Clock, "monotonicMs" | "after" | "sleep" | "garbageCollection">;
      readonly random: Pick<Random, "float">;
      readonly log: Logger;
    },
    options: ReflectorOptions,
  ) {
    const { namespace, labelSelector, fieldSelector } = options;
    this.#clock = runtime.clock;
    this.#random = runtime.random;
    this.#log = runtime.log.child({ reflector: describeTarget(options.type, { namespace }) });
    this.#options = options;
    this.#selection = { namespace, labelSelector, fieldSelector };
    this.#state = initialReflectorState({ streams: options.watchList });
  }

  /** Whether a watch is open. */
  get connected(): boolean {
    return this.#connected;
  }

  /** The resource version that the cache is synced to. Empty before the first sync. */
  get version(): string {
    return this.#version;
  }

  /** The most recent failure. It is not cleared on recovery. */
  get lastFailure(): LastFailure | undefined {
    return this.#lastFailure;
  }

  get counts(): ReflectorCounts {
    return this.#counts;
  }

  /** Milliseconds since the last response, event or bookmark. */
  silentMs(): number {
    return this.#clock.monotonicMs() - this.#lastActivityMs;
  }

  /** Fails the current or next watch with `cause`, so that a relist follows after the backoff. */
  relist(cause: Error): void {
    this.#relistCause ??= cause;
    this.#abortWatch?.(cause);
  }

  /** Ends the current backoff, if there is one. */
  retryNow(): void {
    this.#endPause?.();
  }

  /**
   * Lists the collection without affecting the watch or the target. A reading is valid only during the call.
   *
   * @param keys restricts it to these objects, with one request for each
   */
  async listBesideWatch(
    onItem: (reading: ObjectReading) => void,
    { signal, keys }: { readonly signal: AbortSignal; readonly keys?: readonly string[] | undefined },
  ): Promise<void> {
    if (keys === undefined) {
      await this.#listPages(this.#selection, onItem, signal);
      this.#counts.fetches++;
      return;
    }
    for (const key of keys) {
      const selection = narrowedTo(key, this.#selection);
      if (selection !== undefined) await this.#listPages(selection, onItem, signal);
    }
  }

  async #listPages(
    selection: SelectionOptions,
    onItem: (reading: ObjectReading) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const { client, type, pageSize, wireFormat, compressed, mapLimit } = this.#options;
    const limit = Math.min(pageSize || Infinity, pageSizeBesideWatch);
    let continueToken: string | undefined;
    do {
      await this.#clock.garbageCollection?.();
      const query = { ...selection, signal, wireFormat, compressed, mapLimit, limit, continueToken };
      continueToken = (await client.listRaw(type, query, onItem)).continue;
    } while (continueToken !== undefined && continueToken !== "");
  }

  /** Runs until the signal aborts. @throws the error for which `onFailure` returned `stop` */
  async run(signal: AbortSignal): Promise<void> {
    if (this.#options.logsBacklog === true)
      this.#backlog = new BacklogMonitor(this.#clock, () => this.#latestVersion(signal));
    try {
      while (!signal.aborted) {
        if (this.#state.pause !== undefined) await this.#pause(this.#state.pause, signal);
        else if (this.#state.place.at === "empty" || this.#state.place.at === "listing") {
          await this.#list(this.#state.place, signal);
        } else if (this.#relistCause !== undefined && this.#state.place.at === "watching") {
          this.#failToRelist(this.#relistCause);
        } else {
          await this.#watch(this.#state.place, signal);
          this.#isResuming = true;
        }
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      this.#connected = false;
    }
  }

  async #latestVersion(signal: AbortSignal): Promise<string | undefined> {
    const { client, type, namespace } = this.#options;
    // Without the selectors, the server reads only one object.
    return (await client.listRaw(type, { namespace, limit: 1, signal }, () => {})).resourceVersion;
  }

  /**
   * A server whose storage was restored from a backup accepts a watch from a version that it has not reached, and sends
   * nothing until it has. So this compares the versions while the resumed watch runs.
   */
  async #relistIfRestored(version: string, signal: AbortSignal): Promise<void> {
    const { client, type, mapLimit } = this.#options;
    const { watches } = this.#counts;
    // RBAC may allow the list only with the selectors.
    const query = { ...this.#selection, limit: 1, mapLimit, signal };
    for (let failures = 1; this.#connected && this.#counts.watches === watches; failures++) {
      try {
        const { resourceVersion: latest = "" } = await client.listRaw(type, query, () => {});
        if ((compareVersions(latest, version) ?? 0) >= 0) return;
        this.#log.warn("the API server's resource version went back, as after a restore", {
          version,
          latest,
        });
        return this.relist(tooLargeResourceVersion(version, latest));
      } catch {
        if (signal.aborted) return;
        await this.#clock.sleep(backoffMs(failures, this.#random.float()), signal).catch(() => {});
      }
    }
  }

  async #pause(
    pause: { readonly failures: number; readonly atLeastMs: number },
    signal: AbortSignal,
  ): Promise<void> {
    const waitMs = Math.max(backoffMs(pause.failures, this.#random.float()), pause.atLeastMs);
    using deadline = deadlineSignal(this.#clock, { signal });
    // A Retry-After is the server's own request, so it still applies.
    this.#endPause = pause.atLeastMs > 0 ? undefined : () => deadline.abort(undefined);
    await this.#clock.sleep(waitMs, deadline.signal).catch(() => signal.throwIfAborted());
    this.#step({ seen: "pause over" });
  }

  async #list(
    place: Extract<ReflectorPlace, { readonly at: "empty" | "listing" }>,
    signal: AbortSignal,
  ): Promise<void> {
    const { client, type, pageSize, target, wireFormat, compressed, mapLimit } = this.#options;
    if (place.at === "empty") {
      target.discard();
      this.#relistCause = undefined;
    }
    const query = {
      ...this.#selection,
      signal,
      wireFormat,
      compressed,
      mapLimit,
      limit: isPaged(place) ? pageSize : undefined,
      // A continue token already encodes the version, and the server rejects a request with both.
      continueToken: place.at === "listing" ? place.continueToken : undefined,
      resourceVersion: place.at === "listing" || place.version === "" ? undefined : place.version,
    };
    try {
      const page = await client.listRaw(type, query, (item) => target.collect(item));
      const { resourceVersion: version = "", continue: continueToken = "" } = page;
      this.#touch();
      this.#step({ seen: "page", version, continueToken, atMs: this.#clock.monotonicMs() });
    } catch (error) {
      if (signal.aborted) throw error;
      this.#requestFailed("list failed", error);
    }
  }

  async #watch(
    place: Extract<ReflectorPlace, { readonly at: "streaming" | "watching" }>,
    signal: AbortSignal,
  ): Promise<void> {
    const { client, type, target, wireFormat, secondConnection, decodeAhead, mapLimit } = this.#options;
    target.discard();
    using deadline = deadlineSignal(this.#clock, { signal });
    let stream: RawWatch;
    try {
      stream = await client.watchRaw(type, {
        ...this.#selection,
        signal: deadline.signal,
        wireFormat,
        secondConnection,
        decodeAhead,
        mapLimit,
        timeoutSeconds: 300 + Math.floor(this.#random.float() * 301),
        resourceVersion: place.version === "" ? undefined : place.version,
        ...(place.at === "streaming"
          ? { sendInitialEvents: true, resourceVersionMatch: "NotOlderThan" as const }
          : {}),
      });
    } catch (error) {
      if (signal.aborted) throw error;
      return this.#requestFailed("watch failed", error);
    }

    const openedAtMs = this.#touch();
    this.#counts.watches++;
    this.#connected = true;
    if (this.#options.detectsRestores === true && this.#isResuming && place.at === "watching")
      void this.#relistIfRestored(place.version, signal);
    const eventsBefore = this.#counts.events + this.#counts.bookmarks;
    let ending: unknown;
    try {
      if (place.at === "watching" && this.#relistCause !== undefined) return;
      this.#abortWatch = (reason) => {
        if (this.#state.place.at === "watching") deadline.abort(reason);
      };
      if ((await this.#follow(stream, (reason) => deadline.abort(reason))) === "left") return;
    } catch (error) {
      if (signal.aborted) throw error;
      if (this.#relistCause !== undefined && this.#state.place.at === "watching") return;
      ending = error;
    } finally {
      this.#abortWatch = undefined;
      this.#connected = false;
      stream.close();
    }
    const atMs = this.#clock.monotonicMs();
    const events = this.#counts.events + this.#counts.bookmarks - eventsBefore;
    const failure = ending === undefined ? ({ kind: "ended" } as const) : failureOf(ending, { opened: true });
    const input = { seen: "watch end", failure, events, lastedMs: atMs - openedAtMs, atMs } as const;
    if (ending !== undefined) return this.#failed("watch ended with an error", ending, input);
    this.#step(input);
    if (this.#state.pause === undefined) return;
    this.#counts.failures++;
    this.#log.warn("watch closed immediately", { lastedMs: input.lastedMs, events, version: place.version });
  }

  /** Reads events until the watch ends or the state machine leaves it. @throws a stream error or an ERROR event */
  async #follow(stream: RawWatch, abort: (reason: unknown) => void): Promise<"ended" | "left"> {
    // An idle stream is a failure only during a streaming list.
    const giveUp = (why: string): void => {
      if (this.#state.place.at === "streaming") abort(incompleteStream(why));
    };
    using idle =
      this.#state.place.at === "streaming"
        ? idleTimeout(this.#clock, streamIdleTimeoutMs, () =>
            giveUp(`no event for ${streamIdleTimeoutMs} ms`),
          )
        : undefined;
    const cancel =
      idle === undefined
        ? undefined
        : this.#clock.after(streamTimeoutMs, () => giveUp(`timed out after ${streamTimeoutMs} ms`));
    try {
      return await this.#takeEvents(stream, idle);
    } finally {
      cancel?.();
    }
  }

  async #takeEvents(stream: RawWatch, idle: IdleTimeout | undefined): Promise<"ended" | "left"> {
    let refusal: StatusError | undefined;
    let left = false;
    await stream.read(
      (event) => {
        idle?.touch();
        this.#touch();
        if (event.type === "ERROR") {
          refusal = new StatusError(event.object);
          return "stop";
        }
        const effect =
          event.type === "BOOKMARK"
            ? this.#takeBookmark(event.object)
            : this.#take(event.type, event.reading);
        left = effect === "leave";
        this.#options.target.progressed();
        return left ? "stop" : undefined;
      },
      () => this.#skipped(),
    );
    if (refusal !== undefined) throw refusal;
    return left ? "left" : "ended";
  }

  #skipped(): void {
    this.#touch();
    if (this.#counts.skipped++ > 0) return;
    this.#log.warn("skipping watch event with an unexpected object kind or unknown event type", {
      kind: this.#options.type.kind,
    });
  }

  #takeBookmark({ metadata }: KubeObject): ReflectorEffect {
    const effect = this.#step({
      seen: "event",
      type: "BOOKMARK",
      version: metadata.resourceVersion ?? "",
      endsInitial: metadata.annotations?.["k8s.io/initial-events-end"] === "true",
      storedVersion: undefined,
      atMs: this.#lastActivityMs,
    });
    this.#counts.bookmarks++;
    return effect;
  }

  #take(type: "ADDED" | "MODIFIED" | "DELETED", reading: ObjectReading): ReflectorEffect {
    const { target } = this.#options;
    const effect = this.#step({
      seen: "event",
      type,
      version: String(reading.version),
      endsInitial: false,
      storedVersion: target.versionOf(reading.key),
      atMs: this.#lastActivityMs,
    });
    this.#counts.events++;
    if (effect === "apply") target.apply(type, reading);
    else if (effect === "collect" && type === "DELETED") target.uncollect(reading.key);
    else if (effect === "collect") target.collect(reading);
    this.#logIfLate(reading);
    return effect;
  }

  #logIfLate(reading: ObjectReading): void {
    const { place } = this.#state;
    // Initial events have old versions without being late.
    if (place.at !== "watching" || place.initial || this.#backlog?.isLate(reading) !== true) return;
    this.#counts.lateChecks++;
    this.#log.warn("watch is falling behind; change large objects less often, or add CPU", {
      lateObject: reading.key,
    });
  }

  /** Advances the state machine. The cache is replaced here, because both pages and bookmarks can trigger that. */
  #step(input: ReflectorInput): ReflectorEffect {
    const { state, effect } = reflectorStep(this.#state, input);
    this.#state = state;
    if (effect === "replace") {
      this.#counts.replaces++;
      this.#isResuming = false;
      this.#version = state.place.version;
      this.#options.target.replace();
      this.#options.target.progressed();
    } else if (state.place.at === "watching" && !state.place.initial) {
      this.#version = state.place.version;
    }
    return effect;
  }

  #failToRelist(cause: Error): void {
    this.#relistCause = undefined;
    this.#requestFailed("relist requested", cause);
  }

  #requestFailed(message: string, error: unknown): void {
    const atMs = this.#clock.monotonicMs();
    this.#failed(message, error, { seen: "failure", failure: failureOf(error), atMs });
  }

  #failed(
    message: string,
    error: unknown,
    input: Extract<ReflectorInput, { readonly failure: unknown }>,
  ): void {
    this.#counts.failures++;
    if (input.failure.kind === "expired") this.#counts.expired++;
    this.#step(input);
    const { place, pause } = this.#state;
    // A failure that is retried immediately is routine and loses no events.
    const level = pause === undefined ? "debug" : "warn";
    this.#log[level](message, { error, failure: input.failure.kind, next: place.at, version: place.version });
    const notice: FailureNotice = {
      kind: input.failure.kind,
      next: place.at === "watching" ? "watch" : "list",
      failures: pause?.failures ?? 0,
    };
    this.#lastFailure = { message: messageOf(error), atMs: input.atMs };
    if (this.#verdict(error, notice) === "stop") throw error;
  }

  #verdict(error: unknown, notice: FailureNotice): FailureVerdict {
    try {
      return this.#options.onFailure?.(error, notice);
    } catch (cause) {
      this.#log.error("onFailure callback failed", { error: cause });
      return undefined;
    }
  }

  #touch(): number {
    this.#lastActivityMs = this.#clock.monotonicMs();
    return this.#lastActivityMs;
  }
}

const incompleteStream = (why: string): ControllerError =>
  new ControllerError("DeadlineExceeded", `streaming list did not complete: ${why}`);

/**
 * Unlike a GET, a list of one name respects the selectors and needs no other RBAC permission.
 *
 * @returns `undefined` for a key outside the selected namespace
 */
function narrowedTo(key: string, selection: SelectionOptions): SelectionOptions | undefined {
  const { namespace, name } = parseObjectKey(key);
  if (selection.namespace && selection.namespace !== namespace) return undefined;
  const byName = formatFieldSelector({
    requirements: [{ field: "metadata.name", operator: "=", value: name }],
  });
  const { fieldSelector } = selection;
  return { ...selection, namespace, fieldSelector: fieldSelector ? `${fieldSelector},${byName}` : byName };
}
