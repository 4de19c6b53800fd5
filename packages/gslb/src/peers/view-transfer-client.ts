import {
  isNewerSerial,
  WorkSlices,
  type DnsClient,
  type DnsQueryOptions,
  type TransferKeepAlive,
  type TsigKey,
  type Verdict,
  type ZoneTransfer,
  type ZoneTransferClient,
  type ZoneTransferRequest,
} from "@meridian/dns";
import { formatEndpoint, type Clock, type Endpoint } from "@meridian/runtime";
import type { PeerTimeouts } from "../config/peer-timeouts.ts";
import { localTargetsZone } from "../names/zone-names.ts";
import type { PeerAuthentication } from "../state/cluster-state.ts";
import { ChildAbort } from "../tasks/child-abort.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { hedgedTransfer, maxAttempts, type TransferAttempt } from "./hedged-transfer.ts";
import type { Reception, ViewMemory } from "./peer-memory.ts";
import { withOrigin } from "./relay/relay-protocol.ts";
import { serialIn } from "./soa-response.ts";
import { TransferredView, type ViewChange } from "./transferred-view.ts";

export interface ViewTransferOptions extends PeerTimeouts {
  readonly zone: string;
  readonly dnsClient: Pick<DnsClient, "query">;
  /** Without it, only the serial is checked. */
  readonly transfers?: Pick<ZoneTransferClient, "fetchZone"> | undefined;
  readonly clock: Clock;
  /** Opens the view's account with a `PeerMemory`. Without it, the view may have any size. */
  readonly openMemory?: ((view: () => TransferredView) => ViewMemory) | undefined;
  /** Owns the transfers that are retried in the background. */
  readonly tasks: Pick<TaskScope, "start">;
  /** Called with the reason when transfers start to fail, and with `undefined` when they work again. */
  readonly onFailureChange: (failure: string | undefined) => void;
}

export type ViewCheck =
  /** The peer authenticated with TSIG and the transferred view is usable. */
  | {
      readonly kind: "transferred";
      readonly change: ViewChange | undefined;
      readonly verdict: string;
      readonly server: Endpoint;
      /** The transfer reached a replica that does not have the reported serial yet. */
      readonly isBehind: boolean;
    }
  /** The peer responded, but must be polled per host. */
  | {
      readonly kind: "not transferable";
      /** The serial of the peer's view, if it reported one. Trustworthy only if `isAuthenticated`. */
      readonly serial: number | undefined;
      /** The peer authenticated with TSIG, so per-host queries can be signed. */
      readonly isAuthenticated: boolean;
      readonly server: Endpoint | undefined;
    }
  | { readonly kind: "unreachable"; readonly verdict: string };

/** The servers to send the SOA query to, in order of preference. */
export interface SerialQuery {
  readonly servers: readonly Endpoint[];
  readonly signal: AbortSignal;
}

/**
 * A peer that reports only serials older than the transferred one for this many checks, spanning as many polls, has
 * reset its serial. Before that, the older serial is attributed to a lagging replica.
 */
const maxOlderSerialChecks = 3;
/** The time that a server gets to start a transfer, besides the round trips. */
const transferStartMs = 100;
/** A transfer that has arrived gets longer slices after this time. After 6 s, a relayed view would count as outdated. */
const applyingDueMs = 3_000;
/**
 * During a burst of changes, each replica of a peer publishes its own serials, and another replica would answer the next IXFR with
 * the whole zone. The connection is therefore kept for this long, which includes applying the last transfer.
 */
const keepAliveMs = applyingDueMs + 1_000;
/** How long to wait for the connected replica to publish a newer serial: about as long as a full transfer would take. */
const catchUp = { msPerHost: 0.2, msMax: 500, retryMs: 25 };
/** Backoff for a view that was too large. Each attempt downloads as much as fits. */
const oversizedRetryMs = 5_000;
const oversizedRetryMaxMs = 300_000;
/** With the same serial, the view can only fit if other views have shrunk. */
const unchangedRetryMs = 600_000;

/** The last attempt to transfer a view that is too large. */
interface Oversized {
  readonly serial: number;
  readonly atMs: number;
  readonly attempts: number;
}

/**
 * Keeps a peer's view of a zone up to date with a signed SOA query, followed by a zone transfer if the serial is newer.
 *
 * Until the peer has authenticated, an unsigned SOA query is sent as well. A peer that has no view (such as k8gb) or
 * lacks the key answers that one at once, whereas the signed query would time out. An authenticated peer gets only
 * signed queries, until one of them gets no signed response.
 */
export class ViewTransfer {
  /** Empty and without a serial while the peer's declared hosts are unknown. */
  view: TransferredView;
  readonly #options: ViewTransferOptions;
  readonly #name: string;
  #key: TsigKey | undefined;
  #isAuthenticated = false;
  #authentication: PeerAuthentication | undefined;
  #olderSerial: { readonly sinceMs: number; checks: number } | undefined;
  #failure: string | undefined;
  readonly #memory: ViewMemory | undefined;
  #oversized: Oversized | undefined;
  /** Only delays relayed transfers. */
  #relayedOversized: Oversized | undefined;
  #isRetrying = false;
  #notifiedSerial: number | undefined;
  /** Transfers are not repeated until then, because the last repeats all reached an outdated replica. */
  #backoffUntilMs = -Infinity;
  #lastQueryMs = Infinity;
  /** When the last direct transfer changed the view, in monotonic milliseconds. */
  #changedAtMs = -Infinity;

  constructor(options: ViewTransferOptions) {
    this.#options = options;
    this.#name = localTargetsZone(options.zone);
    this.view = new TransferredView(options.zone);
    this.#memory = options.openMemory?.(() => this.view);
  }

  close(): void {
    this.#memory?.[Symbol.dispose]();
  }

  /** The TSIG key for queries and transfers. Without it, nothing is transferred. */
  get key(): TsigKey | undefined {
    return this.#key;
  }

  setKey(key: TsigKey | undefined): void {
    if (key === undefined || this.#key === undefined || !isSameKey(key, this.#key))
      this.#isAuthenticated = false;
    // Without a key, the view could not be kept up to date.
    if (key === undefined) this.view = new TransferredView(this.#options.zone);
    this.#key = key;
  }

  /** Whether the peer signs its responses with the key. If so, unsigned responses are ignored. */
  get isAuthenticated(): boolean {
    return this.#isAuthenticated;
  }

  /** The last conclusive result of a signed query. A timeout clears only a rejected key. */
  get authentication(): PeerAuthentication | undefined {
    return this.#authentication;
  }

  /** The key, if the peer has authenticated with it. */
  get sharedKey(): TsigKey | undefined {
    return this.#isAuthenticated ? this.#key : undefined;
  }

  /** Why the view of an authenticated peer cannot be transferred; `undefined` unless the last transfer failed. */
  get failure(): string | undefined {
    return this.#isAuthenticated ? this.#failure : undefined;
  }

  /** Whether `failure` is that the view exceeds the memory limit. */
  get isOversized(): boolean {
    return this.failure !== undefined && this.#oversized !== undefined;
  }

  /** Takes the serial of a signed NOTIFY. The next check fetches it, even if its SOA query reaches an outdated replica. */
  expectSerial(serial: number): void {
    if (!isNewerSerial(this.#notifiedSerial ?? serial, serial)) this.#notifiedSerial = serial;
  }

  /** Queries the serial and transfers the view if it is newer. Rejects only with the signal's reason. */
  async check(query: SerialQuery): Promise<ViewCheck> {
    const key = this.#key;
    if (key === undefined || this.#options.transfers === undefined) return this.checkUnsigned(query);
    const sentAtMs = this.#options.clock.monotonicMs();
    const verdict = this.#isAuthenticated
      ? await this.#querySerial(query, key)
      : await this.#queryBothWays(query, key);
    // A response to a key that was removed or replaced meanwhile authenticates nothing.
    if (this.#key === undefined || !isSameKey(key, this.#key)) return this.check(query);
    this.#authentication = authenticationIn(verdict) ?? this.#authentication;
    const serial = serialIn(verdict.signed);
    if (serial !== undefined && verdict.signed?.state === "answered") {
      this.#isAuthenticated = true;
      const hedgeMs = this.#hedgeDelayMs(this.#options.clock.monotonicMs() - sentAtMs);
      return this.#syncTo(serial, { server: verdict.signed.server, hedgeMs }, query);
    }
    // Any signed response authenticates the peer, whatever its rcode. After a timeout it must authenticate again.
    this.#isAuthenticated = isSigned(verdict);
    const check = classifyResponses(verdict);
    // A peer that is being uninstalled loses its key before it stops, which says nothing about its next start.
    if (check.kind === "unreachable" && this.#authentication === "BADKEY") this.#authentication = undefined;
    // The server no longer authenticates, so its declared hosts are unknown.
    if (check.kind === "not transferable" && !check.isAuthenticated && this.view.serial !== undefined)
      this.view = new TransferredView(this.#options.zone);
    return check;
  }

  /** Queries the serial without TSIG. That is enough for a peer whose per-host answers are unauthenticated too. */
  async checkUnsigned(query: SerialQuery): Promise<ViewCheck> {
    return classifyResponses(await this.#querySerial(query, undefined));
  }

  /** The query for the SOA of the peer's view. */
  soaQuestion({ servers, signal }: SerialQuery, key: TsigKey | undefined): DnsQueryOptions {
    return { name: this.#name, type: "SOA", servers, deadlineMs: this.#options.deadlineMs, signal, key };
  }

  async #querySerial(query: SerialQuery, key: TsigKey | undefined): Promise<SerialResponses> {
    const verdict = await this.#options.dnsClient.query({
      ...this.soaQuestion(query, key),
      recursionDesired: true,
    });
    return key === undefined ? { unsigned: verdict } : { signed: verdict };
  }

  /** Sends a signed and an unsigned query in parallel, and returns early if the first response is conclusive. */
  async #queryBothWays({ servers, signal }: SerialQuery, key: TsigKey): Promise<SerialResponses> {
    using abort = new ChildAbort(signal);
    const both = { servers, signal: abort.signal };
    const orNothing = (responses: Promise<SerialResponses>): Promise<SerialResponses> =>
      responses.catch(() => {
        signal.throwIfAborted();
        return {};
      });
    const signed = orNothing(this.#querySerial(both, key));
    const unsigned = orNothing(this.#querySerial(both, undefined));
    const first = await Promise.race([signed, unsigned]);
    if (serialIn(first.signed) !== undefined || isWithoutView(first.unsigned)) return first;
    return { ...(await signed), ...(await unsigned) };
  }

  /**
   * Updates the view from another cluster's copy, which has the peer's own serials. It does not affect `failure` or
   * `isAuthenticated`, which describe the direct path.
   */
  async syncRelayed({ serial, ...source }: RelayedSource, signal: AbortSignal): Promise<TransferResult> {
    const request = this.#requestFor(serial);
    if (request === undefined) return { change: undefined, isBehind: false };
    if (!this.#isDue(this.#relayedOversized, serial)) return { failure: undefined };
    const result = await this.#transferFrom({ ...source, ...request }, signal);
    this.#relayedOversized =
      "isTooLarge" in result ? this.#attempted(this.#relayedOversized, serial) : undefined;
    return result;
  }

  /**
   * A transfer needs two round trips. The thread that serves it also answers the signed query, so a busy peer gets more time.
   * The faster of two queries counts, because one may have been retransmitted.
   */
  #hedgeDelayMs(queryMs: number): number {
    const roundTripMs = Math.min(queryMs, this.#lastQueryMs);
    this.#lastQueryMs = queryMs;
    return transferStartMs + 2 * roundTripMs;
  }

  async #syncTo(
    reported: number,
    { server, hedgeMs }: Pick<TransferSource, "server" | "hedgeMs">,
    { signal }: SerialQuery,
  ): Promise<ViewCheck> {
    if (this.#failure !== undefined) this.#retryInBackground(server, reported);
    const notified = this.#notifiedSerial ?? reported;
    this.#notifiedSerial = undefined;
    const serial = isNewerSerial(notified, reported) ? notified : reported;
    const transferred = {
      kind: "transferred",
      verdict: `serial ${serial} from ${formatEndpoint(server)}`,
      server,
    } as const;
    const request = this.#requestFor(serial);
    if (request === undefined) return { ...transferred, change: undefined, isBehind: false };
    if (this.#failure === undefined) {
      const source = { origin: this.#name, server, hedgeMs, ...request };
      const result =
        (await this.#transferFromSameReplica(source, signal)) ?? (await this.#transferNewer(source, signal));
      if (!("failure" in result)) {
        if (result.change !== undefined) this.#changedAtMs = this.#options.clock.monotonicMs();
        const isPartial = result.change !== undefined && isNewerSerial(serial, this.view.serial ?? serial);
        if (isPartial) this.expectSerial(serial);
        return { ...transferred, ...result, isBehind: result.isBehind || isPartial };
      }
      if (result.isTooLarge === true) this.#oversized = this.#attempted(undefined, serial);
      if (result.failure !== undefined) this.#setFailure(result.failure);
    }
    return { kind: "not transferable", serial, isAuthenticated: true, server };
  }

  /** Repeats a transfer over the last one's connection. @returns `undefined` if it has found no change in time */
  async #transferFromSameReplica(
    source: TransferSource,
    signal: AbortSignal,
  ): Promise<TransferResult | undefined> {
    const { clock } = this.#options;
    const { serial, records } = this.view;
    const startMs = clock.monotonicMs();
    if (startMs >= this.#changedAtMs + keepAliveMs) return undefined;
    const waitMs = Math.min(catchUp.msMax, catchUp.msPerHost * records.size);
    const hedgeMs = Math.max(source.hedgeMs ?? 0, waitMs);
    while (clock.monotonicMs() + catchUp.retryMs <= startMs + waitMs) {
      const result = await this.#transferFrom({ ...source, hedgeMs, isKeptIfCurrent: true }, signal);
      if ("failure" in result || this.view.serial !== serial) return result;
      await clock.sleep(catchUp.retryMs, signal);
      // A relayed transfer or the removal of the key has made `source` outdated.
      if (this.view.serial !== serial) return result;
    }
    return undefined;
  }

  /** Repeats a transfer that finds no change, because the load balancer may send the next one to a current replica. */
  async #transferNewer(source: TransferSource, signal: AbortSignal): Promise<TransferResult> {
    const { clock, periodMs } = this.#options;
    const { serial } = this.view;
    for (let attempts = 1; ; attempts++) {
      const result = await this.#transferFrom(source, signal);
      if ("failure" in result || this.view.serial !== serial) return result;
      // Each connection takes a NAT port, and some load balancers always choose the same replica.
      if (attempts === maxAttempts) this.#backoffUntilMs = clock.monotonicMs() + periodMs;
      if (this.#isBackingOff) return result;
    }
  }

  get #isBackingOff(): boolean {
    return this.#options.clock.monotonicMs() < this.#backoffUntilMs;
  }

  /** The transfer that a reported serial calls for, or `undefined` if the view stays as it is. */
  #requestFor(serial: number): Pick<TransferSource, "fromSerial"> | undefined {
    const fromSerial = this.view.serial;
    if (fromSerial !== undefined && isNewerSerial(fromSerial, serial))
      return this.#isSerialReset() ? { fromSerial: undefined } : undefined;
    this.#olderSerial = undefined;
    return fromSerial === serial ? undefined : { fromSerial };
  }

  /** Counts a check that returned an older serial. @returns whether the peer's serial must have been reset */
  #isSerialReset(): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    this.#olderSerial ??= { sinceMs: nowMs, checks: 0 };
    this.#olderSerial.checks += 1;
    return (
      this.#olderSerial.checks >= maxOlderSerialChecks &&
      nowMs - this.#olderSerial.sinceMs >= (maxOlderSerialChecks - 1) * this.#options.periodMs
    );
  }

  async #transferFrom(
    { origin, server, fromSerial, hedgeMs, isKeptIfCurrent }: TransferSource,
    signal: AbortSignal,
  ): Promise<TransferResult> {
    const primaries = [{ ...server, key: this.#key }];
    // Without hedging, a connection to a replica that has frozen would cost a timeout.
    const keepAlive = hedgeMs === undefined ? undefined : { idleMs: keepAliveMs, isKeptIfCurrent, signal };
    for (const haveSerial of fromSerial === undefined ? [undefined] : [fromSerial, undefined]) {
      const { view } = this;
      const { serial } = view;
      using received = this.#memory?.receive();
      const request = { zone: origin, primaries, signal, haveSerial, keepAlive };
      const { transfer, slices } = await this.#fetchWithTimeout(request, { received, hedgeMs });
      if (transfer.kind === "unreachable" && transfer.isTooLarge === true)
        return { failure: transfer.reason, isTooLarge: true };
      if (transfer.kind === "refused" || transfer.kind === "unreachable") {
        const reason = transfer.kind === "refused" ? transfer.rcode : transfer.reason;
        return { failure: `TCP ${formatEndpoint(server)}: ${reason}` };
      }
      // The key was removed meanwhile.
      if (this.view !== view) break;
      if (transfer.kind === "current") return { change: undefined, isBehind: true };
      const content = origin === this.#name ? transfer : withOrigin(transfer, this.#name);
      const prepared = await slices.finish(view.prepare(content));
      signal.throwIfAborted();
      if (this.view !== view) break;
      // A direct and a relayed transfer can overlap. The slower one must not undo the faster.
      if (view.serial !== serial) return { change: undefined, isBehind: true };
      const problem = prepared && this.#memory?.problemWith(prepared.size);
      if (problem !== undefined && transfer.kind === "whole") return { failure: problem, isTooLarge: true };
      // The IXFR does not apply to this view, or may be too large, so retry with AXFR.
      if (prepared === undefined || problem !== undefined) continue;
      this.#olderSerial = undefined;
      return { change: prepared.commit(), isBehind: false };
    }
    return { failure: undefined };
  }

  #attempted(before: Oversized | undefined, serial: number): Oversized {
    return { serial, atMs: this.#options.clock.monotonicMs(), attempts: (before?.attempts ?? 0) + 1 };
  }

  /** Whether a view that was too large may be transferred again. */
  #isDue(last: Oversized | undefined, serial: number): boolean {
    if (last === undefined) return true;
    const backoffMs = Math.min(oversizedRetryMaxMs, oversizedRetryMs * 2 ** (last.attempts - 1));
    const delayMs = serial === last.serial ? unchangedRetryMs : backoffMs;
    return this.#options.clock.monotonicMs() >= last.atMs + delayMs;
  }

  /**
   * Tests whether transfers work again while the caller falls back to per-host queries. Where TCP is blocked, waiting for
   * the transfer would delay every change by its timeout. The result is discarded: only `check` updates the view.
   */
  #retryInBackground(server: Endpoint, serial: number): void {
    if (this.#isRetrying || !this.#isDue(this.#oversized, serial)) return;
    this.#isRetrying = true;
    this.#options.tasks.start("peer transfer retry", async (signal) => {
      try {
        const primaries = [{ ...server, key: this.#key }];
        // An AXFR of a large view may never finish while the per-host queries keep both sides busy.
        const haveSerial = this.#oversized === undefined ? this.view.serial : undefined;
        using received = this.#memory?.receive();
        const { transfer, slices } = await this.#fetchWithTimeout(
          { zone: this.#name, primaries, signal, haveSerial },
          { received },
        );
        const problem = await this.#sizeProblem(transfer, slices);
        signal.throwIfAborted();
        const before = this.#oversized;
        if (problem !== undefined) {
          this.#oversized = this.#attempted(before, serial);
          if (before === undefined) this.#setFailure(problem);
        } else if (transfer.kind !== "refused" && transfer.kind !== "unreachable") {
          this.#oversized = undefined;
          this.#setFailure(undefined);
        }
      } finally {
        this.#isRetrying = false;
      }
    });
  }

  /** Why a full transfer is too large, if it is. The view is unchanged. */
  async #sizeProblem(transfer: ZoneTransfer, slices: WorkSlices): Promise<string | undefined> {
    if (transfer.kind === "unreachable") return transfer.isTooLarge === true ? transfer.reason : undefined;
    if (transfer.kind !== "whole" || this.#memory === undefined) return undefined;
    const prepared = await slices.finish(new TransferredView(this.#options.zone).prepare(transfer));
    return prepared && this.#memory.problemWith(prepared.size);
  }

  #setFailure(failure: string | undefined): void {
    this.#failure = failure;
    this.#options.onFailureChange(failure);
  }

  /**
   * Limits the download to one polling interval. Otherwise a slow one would keep the old view in use indefinitely.
   *
   * @returns also the slices for the remaining work on the transfer
   */
  async #fetchWithTimeout(
    request: ZoneTransferRequest & { readonly signal: AbortSignal },
    {
      received,
      hedgeMs,
    }: { readonly received: Reception | undefined; readonly hedgeMs?: number | undefined },
  ): Promise<{ readonly transfer: ZoneTransfer; readonly slices: WorkSlices }> {
    const { clock, periodMs, transfers } = this.#options;
    using abort = new ChildAbort(request.signal);
    const cancel = clock.after(periodMs, () => abort.end());
    let slices = new WorkSlices(clock, applyingDueMs);
    const onReceived = async (): Promise<WorkSlices> => {
      cancel();
      slices = new WorkSlices(clock, applyingDueMs);
      await received?.waitToConvert();
      return slices;
    };
    const attempt: TransferAttempt = (hooks) =>
      transfers!.fetchZone({ ...request, ...hooks, startMeter: received?.startMeter, onReceived });
    try {
      const transfer = await (hedgeMs === undefined
        ? attempt({ signal: abort.signal })
        : hedgedTransfer(attempt, { clock, delayMs: hedgeMs, signal: abort.signal }));
      return { transfer, slices };
    } catch (error) {
      request.signal.throwIfAborted();
      if (!abort.signal.aborted) throw error;
      return {
        transfer: { kind: "unreachable", reason: `the transfer timed out after ${periodMs / 1000} s` },
        slices,
      };
    } finally {
      cancel();
    }
  }
}

interface TransferSource extends Pick<TransferKeepAlive, "isKeptIfCurrent"> {
  /** The zone to transfer: the peer's `_localtargets` zone, or a relay's copy of it. */
  readonly origin: string;
  readonly server: Endpoint;
  /** The serial to request an IXFR from, or `undefined` for an AXFR. */
  readonly fromSerial: number | undefined;
  /** The delay for `hedgedTransfer`. Without it, one connection is used. */
  readonly hedgeMs?: number | undefined;
}

/** Where a relay serves its copy of the view, and the serial that it reported. */
export interface RelayedSource extends Pick<TransferSource, "origin" | "server"> {
  readonly serial: number;
}

export type TransferResult =
  | { readonly change: ViewChange | undefined; readonly isBehind: boolean }
  /** `undefined` if the transfer arrived but could not be applied. */
  | { readonly failure: string | undefined; readonly isTooLarge?: true };

/** The outcomes of the signed and the unsigned SOA query, whichever were sent. */
interface SerialResponses {
  readonly signed?: Verdict;
  readonly unsigned?: Verdict;
}

/** Classifies responses that contain no authenticated serial. */
function classifyResponses(responses: SerialResponses): ViewCheck {
  const { signed, unsigned } = responses;
  const hasUnsignedResponse = unsigned?.state === "answered" || unsigned?.state === "refused";
  const isAuthenticated = isSigned(responses);
  const hasUnverifiedResponse = signed?.state === "unreachable" && signed.unverified === true;
  if (hasUnsignedResponse || isAuthenticated || hasUnverifiedResponse) {
    const server = unsigned?.state === "answered" ? unsigned.server : undefined;
    return { kind: "not transferable", serial: serialIn(unsigned), isAuthenticated, server };
  }
  const failed = signed ?? unsigned;
  return {
    kind: "unreachable",
    verdict: failed?.state === "unreachable" ? failed.reason : "query timed out",
  };
}

function authenticationIn(responses: SerialResponses): PeerAuthentication | undefined {
  const { signed, unsigned } = responses;
  if (isSigned(responses)) return "authenticated";
  if (signed?.state !== "unreachable") return unsigned?.state === "answered" ? "unsigned" : undefined;
  const error = (["BADKEY", "BADSIG", "BADTIME"] as const).find((code) => code === signed.tsigError);
  return error ?? (signed.unverified === true ? "unsigned" : undefined);
}

function isSigned({ signed }: SerialResponses): boolean {
  return signed?.state === "answered" || signed?.state === "refused";
}

function isWithoutView(unsigned: Verdict | undefined): boolean {
  if (unsigned?.state === "answered") return serialIn(unsigned) === undefined;
  return unsigned?.state === "refused";
}

function isSameKey(a: TsigKey, b: TsigKey): boolean {
  return a.algorithm === b.algorithm && Buffer.from(a.secret).equals(Buffer.from(b.secret));
}
