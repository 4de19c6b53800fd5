import { formatEndpoint, messageOf, type Clock, type Endpoint, type Runtime } from "@meridian/runtime";
import { connectStream, type DnsTlsOptions } from "../client/stream-exchanges.ts";
import { DnsError, dnsErrorText } from "../dns-error.ts";
import { rcodeToText } from "../message/codes.ts";
import { FrameReader, toFrame } from "../message/frame-reader.ts";
import { composeMessage } from "../message/message.ts";
import { nameFromText } from "../name/name.ts";
import { SignedRequest } from "../tsig/signed-request.ts";
import type { TsigKey } from "../tsig/tsig-key.ts";
import { wallSeconds } from "../wall-seconds.ts";
import type { WireRecord } from "../zone/wire-record.ts";
import { WorkSlices } from "../zone/work-slices.ts";
import { BytePool } from "./byte-pool.ts";
import { TransferConnection, type IdleConnections, type TransferKeepAlive } from "./idle-connections.ts";
import { readTransferMessage } from "./record-reader.ts";
import {
  TransferReader,
  type TakeRecord,
  type TransferContent,
  type TransferLimits,
} from "./transfer-reader.ts";

/** A server from which a zone can be transferred. */
export interface Primary extends Endpoint {
  /** TSIG key that signs requests. If set, only signed responses are accepted. */
  readonly key?: TsigKey | undefined;
  /** If set, queries and transfers use TLS (RFC 9103), and the server is authenticated with these options. */
  readonly tls?: DnsTlsOptions | undefined;
}

/**
 * Called for each attempt of a transfer. The function that it returns is called with the records of each message, and
 * ends the transfer by throwing a `DnsError` with the code `TooLarge`.
 */
export type StartMeter = () => (records: readonly WireRecord[]) => void;

export interface TransferOptions {
  readonly zone: string;
  readonly primary: Primary;
  /** The local serial for IXFR, or `undefined` for AXFR. */
  readonly haveSerial: number | undefined;
  readonly from: string | undefined;
  readonly limits: TransferLimits & {
    readonly idleMs: number;
    readonly totalMs: number;
  };
  readonly signal: AbortSignal | undefined;
  /**
   * Returns a callback that receives the records of a full transfer as they arrive. Called again for each attempt. If
   * absent, the records are returned in the outcome.
   */
  readonly startWhole?: (() => TakeRecord) | undefined;
  readonly startMeter?: StartMeter | undefined;
  readonly onStart?: (() => void) | undefined;
  readonly keepAlive?: TransferKeepAlive | undefined;
  readonly idleConnections: IdleConnections;
}

/** The result of a transfer from one primary. */
export type TransferOutcome =
  | (TransferContent & { readonly foreignRecords: number })
  /** The primary returned an error. */
  | { readonly kind: "refused"; readonly rcode: string }
  /** The connection failed or timed out. */
  | { readonly kind: "unreachable"; readonly reason: string }
  /**
   * The transfer was incomplete, invalid or failed TSIG verification. Discard any records received. `isTooLarge`: the
   * whole zone exceeds a limit, so another attempt would fail too.
   */
  | { readonly kind: "broken"; readonly reason: string; readonly isTooLarge?: true };

/**
 * Transfers a zone from one primary. Network failures are returned as outcomes. Rejects
 * with `signal.reason` when aborted.
 *
 * @throws DnsError `BadName` if the zone name is invalid
 */
export async function exchangeTransfer(
  runtime: Runtime,
  transfer: TransferOptions,
): Promise<TransferOutcome> {
  const first = await exchangeOnce(runtime, transfer, 0);
  if (first.kind !== "badTime") return first;
  // The primary sent a signed BADTIME error. Retry once with its clock offset (RFC 8945 §5.2.3).
  const offsetSeconds = first.serverSeconds - wallSeconds(runtime.clock);
  const second = await exchangeOnce(runtime, transfer, offsetSeconds);
  return second.kind === "badTime"
    ? { kind: "broken", reason: "clock skew between this host and the primary (TSIG BADTIME)" }
    : second;
}

type Attempt = TransferOutcome | { readonly kind: "badTime"; readonly serverSeconds: number };

async function exchangeOnce(
  runtime: Runtime,
  transfer: TransferOptions,
  offsetSeconds: number,
): Promise<Attempt> {
  const { primary, from, limits, signal, idleConnections } = transfer;
  // An idle connection may have been authenticated with other TLS options.
  const keepAlive = primary.tls === undefined ? transfer.keepAlive : undefined;
  signal?.throwIfAborted();
  const message = composeRequest(transfer, runtime.random.uint32() & 0xffff);
  const signed =
    primary.key === undefined
      ? undefined
      : new SignedRequest(message, { key: primary.key, clock: runtime.clock, offsetSeconds });
  const watchdog = new Watchdog(runtime.clock, limits);
  const abort = (): void => watchdog.stop(signal?.reason);
  signal?.addEventListener("abort", abort, { once: true });
  try {
    const idleKey = `${transfer.zone} ${formatEndpoint(primary)}`;
    const reused = keepAlive && idleConnections.take(idleKey);
    const connection =
      reused ??
      new TransferConnection(
        await connectStream(runtime, primary, { from, tls: primary.tls, signal: watchdog.signal }),
      );
    const onStop = (): void => connection.tcp.destroy();
    watchdog.signal.addEventListener("abort", onStop, { once: true });
    let attempt: Attempt | undefined;
    try {
      watchdog.signal.throwIfAborted();
      await connection.tcp.write(toFrame(signed?.message ?? message));
      attempt = await receive(connection, { clock: runtime.clock, transfer, message, signed, watchdog });
      // The server may have closed the connection just then, which is no reason to fall back to AXFR.
      if (reused !== undefined && attempt.kind === "broken" && !watchdog.hasSeenActivity)
        return { kind: "unreachable", reason: attempt.reason };
      return attempt;
    } finally {
      watchdog.signal.removeEventListener("abort", onStop);
      const hasRecords = attempt?.kind === "whole" || attempt?.kind === "deltas";
      const isKept = hasRecords || (attempt?.kind === "current" && keepAlive?.isKeptIfCurrent === true);
      if (keepAlive !== undefined && isKept) idleConnections.put(idleKey, connection, keepAlive);
      else await connection.tcp[Symbol.asyncDispose]();
    }
  } catch (error) {
    const reason = watchdog.signal.aborted ? watchdog.signal.reason : error;
    return { kind: "unreachable", reason: messageOf(reason) };
  } finally {
    watchdog.end();
    signal?.removeEventListener("abort", abort);
    signal?.throwIfAborted();
  }
}

async function receive(
  connection: TransferConnection,
  context: {
    readonly clock: Clock;
    readonly transfer: TransferOptions;
    readonly message: Uint8Array;
    readonly signed: SignedRequest | undefined;
    readonly watchdog: Watchdog;
  },
): Promise<Attempt> {
  const { clock, transfer, message, signed, watchdog } = context;
  const frames = new FrameReader();
  const pool = new BytePool();
  // The due time gives these slices priority. Otherwise even a small IXFR would wait for all other sliced work.
  const slices = new WorkSlices(clock, transfer.limits.totalMs);
  const reader = new TransferReader({
    origin: nameFromText(transfer.zone),
    haveSerial: transfer.haveSerial,
    limits: transfer.limits,
    startWhole: transfer.startWhole,
  });
  const meter = transfer.startMeter?.();
  let { onStart } = transfer;
  try {
    for await (const chunk of connection) {
      watchdog.recordActivity();
      for (const frame of frames.read(chunk)) {
        if (typeof frame === "string") return broken("a message has an invalid length");
        if (frame[0] !== message[0] || frame[1] !== message[1] || (frame[2]! & 0xf8) !== 0x80)
          return broken("a response does not match the request");
        const verdict = signed?.verifyNext(frame) ?? { kind: "verified" as const, message: frame };
        if (verdict.kind === "badTime") return verdict;
        if (verdict.kind === "unverified")
          return broken(
            verdict.error === undefined ? verdict.reason : `${verdict.reason} (${verdict.error})`,
          );
        const { rcode, truncated, records } = readTransferMessage(verdict.message, pool);
        if (rcode !== 0) return { kind: "refused", rcode: rcodeToText(rcode) };
        if (truncated) return broken("a message is truncated");
        onStart?.();
        onStart = undefined;
        const content = reader.read(records, frame.length);
        meter?.(records);
        const pause = slices.pause();
        if (pause !== undefined) await pause;
        if (content === undefined) continue;
        if (signed?.complete === false) return broken("the last message is not signed");
        return { ...content, foreignRecords: reader.foreignRecords };
      }
    }
  } catch (error) {
    if (watchdog.signal.aborted) throw error;
    const isTooLarge = reader.isOverLimit || (error instanceof DnsError && error.code === "TooLarge");
    // If only an IXFR is too large, the zone itself may fit. The reader cannot tell if the first message is over a limit.
    const isWhole = reader.isWhole || transfer.haveSerial === undefined;
    if (isTooLarge && isWhole) return { kind: "broken", reason: dnsErrorText(error), isTooLarge };
    return broken(
      error instanceof Error && error.name === "NetworkError" ? error.message : dnsErrorText(error),
    );
  }
  return broken("the connection closed before the transfer was complete");
}

function broken(reason: string): TransferOutcome {
  return { kind: "broken", reason };
}

function composeRequest({ zone, haveSerial }: TransferOptions, id: number): Uint8Array {
  const isIncremental = haveSerial !== undefined;
  // Only the serial of this SOA record matters (RFC 1995 §3).
  const soa = { name: zone, type: "SOA", class: 1, ttl: 0, data: `. . ${haveSerial ?? 0} 0 0 0 0` };
  return composeMessage({
    id,
    questions: [{ name: zone, type: isIncremental ? "IXFR" : "AXFR", class: 1 }],
    authority: isIncremental ? [soa] : [],
  });
}

/** A timer that is this late means that this process was stalled, and may have data to read. It then waits once more. */
const stallMs = 100;

class Watchdog {
  hasSeenActivity = false;
  readonly #clock: Clock;
  readonly #stop = new AbortController();
  readonly #idleMs: number;
  #lastActivityMs: number;
  #cancelIdle: () => void;
  readonly #cancelTotal: () => void;

  constructor(clock: Clock, { idleMs, totalMs }: { readonly idleMs: number; readonly totalMs: number }) {
    this.#clock = clock;
    this.#idleMs = idleMs;
    this.#lastActivityMs = clock.monotonicMs();
    this.#cancelIdle = clock.after(idleMs, () => this.#checkIdle());
    this.#cancelTotal = clock.after(totalMs, () =>
      this.stop(new Error("the transfer exceeded its time limit")),
    );
  }

  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  recordActivity(): void {
    this.hasSeenActivity = true;
    this.#lastActivityMs = this.#clock.monotonicMs();
  }

  stop(reason: unknown): void {
    this.#stop.abort(reason);
  }

  end(): void {
    this.#cancelIdle();
    this.#cancelTotal();
  }

  #checkIdle({ hasStalled = false } = {}): void {
    const leftMs = this.#lastActivityMs + this.#idleMs - this.#clock.monotonicMs();
    if (leftMs > 0) this.#cancelIdle = this.#clock.after(leftMs, () => this.#checkIdle());
    else if (leftMs < -stallMs && !hasStalled)
      this.#cancelIdle = this.#clock.after(this.#idleMs, () => this.#checkIdle({ hasStalled: true }));
    else this.stop(new Error("timed out waiting for data from the primary"));
  }
}
