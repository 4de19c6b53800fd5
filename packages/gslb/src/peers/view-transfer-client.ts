import {
  isNewerSerial,
  type DnsClient,
  type DnsQueryOptions,
  type TsigKey,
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
import { noRelayedTransferText, stalledTransferText } from "../text/stored-messages.ts";
import { hedgedTransfer, type TransferAttempt } from "./hedged-transfer.ts";
import type { Reception, ViewMemory } from "./peer-memory.ts";
import { isSameServer } from "./peer-session-state.ts";
import { RecordSlices } from "./record-slices.ts";
import { withOrigin } from "./relay/relay-protocol.ts";
import { serialIn } from "./soa-response.ts";
import { TransferRetries, type ConnectionOptions, type TransferResult } from "./transfer-retries.ts";
import { TransferredView } from "./transferred-view.ts";
import {
  authenticationIn,
  classifyResponses,
  isSigned,
  isWithoutView,
  mayLackSerial,
  type SerialResponses,
  type ViewCheck,
} from "./view-check.ts";

export interface ViewTransferOptions extends PeerTimeouts {
  readonly zone: string;
  readonly dnsClient: Pick<DnsClient, "query">;
  /** Without it, only the serial is checked. */
  readonly transfers?: Pick<ZoneTransferClient, "fetchZone"> | undefined;
  readonly clock: Clock;
  /** Opens the view's account with a `PeerMemory`. Without it, the view may have any size. */
  readonly openMemory?: ((view: () => TransferredView) => ViewMemory) | undefined;
  /** Whether the direct link is down while a relay forwards the SOA queries. A transfer would then only time out. */
  readonly isForwarded?: () => boolean;
  /** Owns the transfers that are retried in the background. */
  readonly tasks: Pick<TaskScope, "start">;
  /** Called with the reason when transfers start to fail, and with `undefined` when they work again. */
  readonly onFailureChange: (failure: string | undefined) => void;
}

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
/** A transfer that has arrived gets longer slices after this time. After 6 s, a relayed view would count as outdated. */
const applyingDueMs = 3_000;
/** For this long after a signed SOA response, a notified serial is transferred from that server without another query. */
const soaReuseMs = 1_000;
/**
 * How long to wait for the signed response of a peer that may only lack a serial, so that it does not lose its declared hosts.
 * One without the key gives no valid response, and must be polled soon.
 */
const signedResponseMs = 500;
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
  readonly memory: ViewMemory | undefined;
  readonly #options: ViewTransferOptions;
  readonly #name: string;
  #key: TsigKey | undefined;
  #isAuthenticated = false;
  #authentication: PeerAuthentication | undefined;
  #olderSerial: { readonly sinceMs: number; checks: number } | undefined;
  /** Since when transfers have left the view at this serial, although the peer reports a newer one. */
  #stuck: { readonly serial: number; readonly sinceMs: number } | undefined;
  #failure: string | undefined;
  #oversized: Oversized | undefined;
  /** The last relayed transfer, if it was too large. */
  #relayedOversized: (Oversized & { readonly result: TransferResult }) | undefined;
  #isRetrying = false;
  #notifiedSerial: number | undefined;
  /** The result of the last SOA query, if it was a signed serial. */
  #lastSoa: { readonly server: Endpoint; readonly atMs: number } | undefined;
  readonly #retries: TransferRetries;

  constructor(options: ViewTransferOptions) {
    this.#options = options;
    this.#name = localTargetsZone(options.zone);
    this.view = new TransferredView(options.zone);
    this.#retries = new TransferRetries(options.clock, options.periodMs, () => this.view);
    this.memory = options.openMemory?.(() => this.view);
  }

  close(): void {
    this.memory?.[Symbol.dispose]();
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
    const notified = this.#notifiedSource(query);
    if (notified === undefined) return this.#queryAndTransfer(query);
    const { serial, ...source } = notified;
    this.#notifiedSerial = undefined;
    const result = await this.#transferTo(serial, source, query.signal);
    if (!("failure" in result)) return transferred(serial, source.server, result);
    // Only an SOA query can tell a failed transfer from an unreachable peer.
    this.expectSerial(serial);
    return this.#queryAndTransfer(query, { server: source.server, result });
  }

  /** Where to transfer a notified serial from without an SOA query, which saves a round trip during a burst of changes. */
  #notifiedSource({
    servers,
  }: SerialQuery): { serial: number; fromSerial: number; server: Endpoint } | undefined {
    const [serial, fromSerial, soa] = [this.#notifiedSerial, this.view.serial, this.#lastSoa];
    if (serial === undefined || fromSerial === undefined || soa === undefined) return undefined;
    const isRecent = this.#options.clock.monotonicMs() - soa.atMs < soaReuseMs;
    const isUsable =
      this.#isAuthenticated && this.#failure === undefined && isSameServer(soa.server, servers[0]);
    return isRecent && isUsable && isNewerSerial(serial, fromSerial)
      ? { serial, fromSerial, server: soa.server }
      : undefined;
  }

  /** @param failed a transfer that has just failed, and is not repeated with the same server */
  async #queryAndTransfer(
    query: SerialQuery,
    failed?: { readonly server: Endpoint; readonly result: TransferResult },
  ): Promise<ViewCheck> {
    this.#lastSoa = undefined;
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
      this.#lastSoa = { server: verdict.signed.server, atMs: this.#options.clock.monotonicMs() };
      this.#retries.recordQuery(this.#options.clock.monotonicMs() - sentAtMs);
      const known = isSameServer(verdict.signed.server, failed?.server) ? failed?.result : undefined;
      return this.#syncTo(serial, verdict.signed.server, { signal: query.signal, known });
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
    if (mayLackSerial(first.unsigned)) {
      const timeout = orNothing(this.#options.clock.sleep(signedResponseMs, abort.signal).then(() => ({})));
      return { ...first, ...(await Promise.race([signed, timeout])) };
    }
    if (serialIn(first.signed) !== undefined || isWithoutView(first.unsigned)) return first;
    return { ...(await signed), ...(await unsigned) };
  }

  /** Updates the view from another cluster's copy, which has the peer's own serials. */
  async syncRelayed(
    { serial, lacksZone, ...source }: RelayedSource,
    signal: AbortSignal,
  ): Promise<TransferResult> {
    const request = this.#requestFor(serial);
    if (request === undefined) return { change: undefined, isBehind: false };
    if (!this.#isDue(this.#relayedOversized ?? this.#oversized, serial)) return { failure: undefined };
    if (lacksZone) return { failure: "the relay has no current copy of the zone" };
    const result = await this.#transferFrom({ ...source, ...request }, signal);
    this.#relayedOversized =
      "isTooLarge" in result ? { ...this.#attempted(this.#relayedOversized, serial), result } : undefined;
    if (!("failure" in result) && result.change !== undefined && this.#failure !== undefined)
      this.#clearFailure();
    return result;
  }

  async #syncTo(
    reported: number,
    server: Endpoint,
    { signal, known }: { readonly signal: AbortSignal; readonly known: TransferResult | undefined },
  ): Promise<ViewCheck> {
    const notified = this.#notifiedSerial ?? reported;
    this.#notifiedSerial = undefined;
    const serial = isNewerSerial(notified, reported) ? notified : reported;
    const request = this.#requestFor(serial);
    if (this.#failure !== undefined)
      this.#retryInBackground({ server, fromSerial: this.view.serial, ...request }, reported);
    if (!this.#lacks(reported)) this.#stuck = undefined;
    if (request === undefined) return transferred(serial, server, { change: undefined, isBehind: false });
    if (this.#failure === undefined) {
      let result = known ?? (await this.#transferTo(serial, { server, ...request }, signal));
      if (!("failure" in result) && this.#isStuck(reported))
        result = { failure: `TCP ${formatEndpoint(server)}: ${stalledTransferText} ${reported}` };
      if (!("failure" in result)) return transferred(serial, server, result);
      if (result.isTooLarge === true) this.#oversized = this.#attempted(undefined, serial);
      if (result.failure !== undefined) this.#setFailure(result.failure);
    }
    return { kind: "not transferable", serial, isAuthenticated: true, server };
  }

  #lacks(serial: number): boolean {
    return isNewerSerial(serial, this.view.serial ?? serial);
  }

  /** Call it after a transfer. @returns whether the view has made no progress for a polling interval */
  #isStuck(reported: number): boolean {
    const [{ serial }, nowMs] = [this.view, this.#options.clock.monotonicMs()];
    if (serial === undefined || !this.#lacks(reported)) return false;
    if (this.#stuck?.serial !== serial) this.#stuck = { serial, sinceMs: nowMs };
    return nowMs - this.#stuck.sinceMs >= this.#options.periodMs;
  }

  /** If a lagging replica sends only a part of the changes, the serial is still expected afterwards. */
  async #transferTo(
    serial: number,
    source: Pick<TransferSource, "server" | "fromSerial">,
    signal: AbortSignal,
  ): Promise<TransferResult> {
    const result = await this.#retries.run(
      (connection) => this.#transferFrom({ origin: this.#name, ...source, ...connection }, signal),
      signal,
    );
    if ("failure" in result || result.change === undefined) return result;
    if (!this.#lacks(serial)) return result;
    this.expectSerial(serial);
    return { ...result, isBehind: true };
  }

  /** The transfer that a reported serial calls for, or `undefined` if the view stays as it is. */
  #requestFor(serial: number): Pick<TransferSource, "fromSerial"> | undefined {
    const fromSerial = this.view.serial;
    if (fromSerial !== undefined && fromSerial !== serial && !this.#lacks(serial))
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
    { origin, server, fromSerial, hedgeMs, keepAlive, isDryRun = false }: TransferSource,
    signal: AbortSignal,
  ): Promise<TransferResult> {
    if (origin === this.#name && this.#options.isForwarded?.() === true)
      return this.#relayedOversized?.result ?? { failure: noRelayedTransferText };
    const primaries = [{ ...server, key: this.#key }];
    for (const haveSerial of fromSerial === undefined ? [undefined] : [fromSerial, undefined]) {
      const { view } = this;
      const { serial } = view;
      using received = this.memory?.receive();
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
      // A lagging replica can also send a whole zone, which must not undo newer changes.
      if (transfer.kind === "current" || (fromSerial !== undefined && !this.#lacks(transfer.soa.serial)))
        return { change: undefined, isBehind: true };
      const content = origin === this.#name ? transfer : withOrigin(transfer, this.#name);
      const prepared = await slices.finish(view.prepare(content));
      signal.throwIfAborted();
      if (this.view !== view) break;
      // A direct and a relayed transfer can overlap. The slower one must not undo the faster.
      if (view.serial !== serial) return { change: undefined, isBehind: true };
      const problem = prepared && this.memory?.problemWith(prepared.size);
      if (problem !== undefined && transfer.kind === "whole") return { failure: problem, isTooLarge: true };
      // The IXFR does not apply to this view, or may be too large, so retry with AXFR.
      if (prepared === undefined || problem !== undefined) continue;
      if (isDryRun) return { change: undefined, isBehind: false };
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
  #retryInBackground(source: Pick<TransferSource, "server" | "fromSerial">, serial: number): void {
    if (this.#isRetrying || !this.#isDue(this.#oversized, serial)) return;
    this.#isRetrying = true;
    this.#options.tasks.start("peer transfer retry", async (signal) => {
      try {
        const before = this.#oversized;
        // An AXFR of a large view may never finish while the per-host queries keep both sides busy.
        const fromSerial = before === undefined ? source.fromSerial : undefined;
        const result = await this.#transferFrom(
          { ...source, origin: this.#name, fromSerial, isDryRun: true },
          signal,
        );
        if ("isTooLarge" in result) {
          this.#oversized = this.#attempted(before, serial);
          if (before === undefined) this.#setFailure(result.failure);
        } else if (!("failure" in result) && !(result.isBehind && this.#lacks(serial))) this.#clearFailure();
      } finally {
        this.#isRetrying = false;
      }
    });
  }

  #clearFailure(): void {
    this.#oversized = undefined;
    this.#setFailure(undefined);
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
  ): Promise<{ readonly transfer: ZoneTransfer; readonly slices: RecordSlices }> {
    const { clock, periodMs, transfers } = this.#options;
    using abort = new ChildAbort(request.signal);
    const cancel = clock.after(periodMs, () => abort.end());
    let slices = new RecordSlices(clock, applyingDueMs);
    const onReceived = async (): Promise<RecordSlices> => {
      cancel();
      slices = new RecordSlices(clock, applyingDueMs);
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

/** Without `ConnectionOptions`, one connection is used once. */
interface TransferSource extends Partial<ConnectionOptions> {
  /** The zone to transfer: the peer's `_localtargets` zone, or a relay's copy of it. */
  readonly origin: string;
  readonly server: Endpoint;
  /** The serial to request an IXFR from, or `undefined` for an AXFR. */
  readonly fromSerial: number | undefined;
  /** Checks the transfer without applying it. */
  readonly isDryRun?: boolean;
}

/** Where a relay serves its copy of the view, and the serial that it reported. */
export interface RelayedSource extends Pick<TransferSource, "origin" | "server"> {
  readonly serial: number;
  /** Whether the relay has reported that it cannot transfer the zone. */
  readonly lacksZone: boolean;
}

function transferred(
  serial: number,
  server: Endpoint,
  result: Extract<TransferResult, { isBehind: boolean }>,
): ViewCheck {
  return {
    kind: "transferred",
    verdict: `serial ${serial} from ${formatEndpoint(server)}`,
    server,
    ...result,
  };
}

function isSameKey(a: TsigKey, b: TsigKey): boolean {
  return a.algorithm === b.algorithm && Buffer.from(a.secret).equals(Buffer.from(b.secret));
}
