import type { Endpoint, Runtime } from "@meridian/runtime";
import { finish } from "@meridian/runtime/internal";
import { dnsErrorText } from "../dns-error.ts";
import type { RecordSet } from "../zone/record-set.ts";
import type { WorkSlices } from "../zone/work-slices.ts";
import type { ZoneSoa } from "../zone/zone-apex.ts";
import { IdleConnections, type TransferKeepAlive } from "./idle-connections.ts";
import { soaFromRecord } from "./soa-record.ts";
import {
  exchangeTransfer,
  type Primary,
  type StartMeter,
  type TransferOptions,
  type TransferOutcome,
} from "./transfer-exchange.ts";
import type { TakeRecord } from "./transfer-reader.ts";
import { toRecordSets } from "./transferred-sets.ts";
import { condenseDeltas } from "./zone-journal.ts";

/** The source address and limits of a {@link ZoneTransferClient}. */
export interface ZoneTransferClientOptions {
  /** Source address of requests. Default: chosen by the operating system. */
  readonly from?: string | undefined;
  /** Maximum number of records in one transfer. Default 10,000,000. */
  readonly recordsMax?: number;
  /** Maximum size of one transfer in bytes. Default 1 GiB. */
  readonly octetsMax?: number;
  /** The configuration section that has `recordsMax` and `octetsMax`. If set, errors name the setting to raise. */
  readonly settingsPath?: string;
  /** Timeout without any data from the primary. Default 30,000. */
  readonly idleMs?: number;
  /** Timeout for a whole transfer. Default one hour. */
  readonly totalMs?: number;
}

/** The zone to transfer and its primaries. */
export interface ZoneTransferRequest {
  readonly zone: string;
  /** Tried in this order until one transfers the zone or reports that it is up to date. */
  readonly primaries: readonly Primary[];
  /** The local serial. If set, the client requests an IXFR. */
  readonly haveSerial?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /**
   * If the transfer returns records, its connection is kept for the zone's next request with this option. Behind a load balancer,
   * that request then reaches a server whose journal has the transferred serial. It is `unreachable` if the server closes
   * the connection at that moment, and should then be repeated. Ignored with TLS.
   */
  readonly keepAlive?: TransferKeepAlive | undefined;
  /** Called when the first valid message of a transfer has arrived. */
  readonly onStart?: (() => void) | undefined;
  /** Limits the transfer while it arrives. Without it, only `recordsMax` and `octetsMax` limit the buffered records. */
  readonly startMeter?: StartMeter | undefined;
  /**
   * Awaited when the transfer has arrived, and before its records are converted to record sets, which take several times their
   * memory. It returns the slices in which to convert them. `signal` does not interrupt it.
   */
  readonly onReceived?: (() => Promise<WorkSlices>) | undefined;
}

/** The result of a zone transfer, as record sets without the SOA. */
export type ZoneTransfer =
  /** `haveSerial` is up to date. */
  | { readonly kind: "current"; readonly soa: ZoneSoa; readonly server: Endpoint }
  | {
      readonly kind: "whole";
      readonly soa: ZoneSoa;
      readonly sets: readonly RecordSet[];
      readonly server: Endpoint;
    }
  /** The records removed and added between `haveSerial` and the serial of `soa`. */
  | {
      readonly kind: "changes";
      readonly soa: ZoneSoa;
      readonly removed: readonly RecordSet[];
      readonly added: readonly RecordSet[];
      readonly server: Endpoint;
    }
  /** No primary transferred the zone, and the last one returned this response code. */
  | { readonly kind: "refused"; readonly rcode: string }
  /** No primary delivered a complete, valid transfer. Do not treat this as an empty zone. `isTooLarge`: it exceeds a limit. */
  | { readonly kind: "unreachable"; readonly reason: string; readonly isTooLarge?: true };

/** Cumulative counters of incoming transfers. */
export interface ZoneTransferCounters {
  /** Full transfers. `incremental` counts IXFR deltas, and `current` counts up-to-date responses. */
  whole: number;
  incremental: number;
  current: number;
  /** Transfers that were refused, timed out or were invalid. */
  failed: number;
}

/**
 * Fetches zones from their primaries, with TSIG if a key is given. With `haveSerial`, `fetchZone` can return the
 * removed and added record sets, or report that the zone is current. A failure is never reported as an empty zone.
 */
export class ZoneTransferClient {
  readonly counters: ZoneTransferCounters = { whole: 0, incremental: 0, current: 0, failed: 0 };
  readonly #runtime: Runtime;
  readonly #from: string | undefined;
  readonly #limits: TransferOptions["limits"];
  readonly #idleConnections: IdleConnections;

  constructor(runtime: Runtime, options: ZoneTransferClientOptions = {}) {
    this.#runtime = runtime;
    this.#from = options.from;
    this.#idleConnections = new IdleConnections(runtime.clock);
    this.#limits = {
      recordsMax: options.recordsMax ?? 10_000_000,
      octetsMax: options.octetsMax ?? 2 ** 30,
      settingsPath: options.settingsPath,
      idleMs: options.idleMs ?? 30_000,
      totalMs: options.totalMs ?? 3_600_000,
    };
  }

  /**
   * Fetches a zone, or its changes since `haveSerial`, as record sets.
   *
   * Transfer failures are returned as results. Rejects with `signal.reason` when aborted.
   *
   * @throws DnsError `BadName` if the zone name is invalid
   */
  async fetchZone(question: ZoneTransferRequest): Promise<ZoneTransfer> {
    const { zone, primaries, haveSerial, signal, onStart, startMeter, onReceived, keepAlive } = question;
    let failure: ZoneTransfer = { kind: "unreachable", reason: "no primaries configured" };
    for (const primary of primaries) {
      const server = { address: primary.address, port: primary.port };
      const outcome = await this.fetchRecords({
        zone,
        primary,
        haveSerial,
        signal,
        onStart,
        startMeter,
        keepAlive,
      });
      const slices = outcome.kind === "whole" || outcome.kind === "deltas" ? await onReceived?.() : undefined;
      signal?.throwIfAborted();
      try {
        switch (outcome.kind) {
          case "current":
            return { kind: "current", soa: soaFromRecord(outcome.soa), server };
          case "whole":
            return {
              kind: "whole",
              soa: soaFromRecord(outcome.soa),
              sets: await toRecordSets(outcome.records, slices),
              server,
            };
          case "deltas": {
            const steps = condenseDeltas(outcome.deltas);
            const { removed, added } = await (slices?.finish(steps) ?? finish(steps));
            const soa = soaFromRecord(outcome.soa);
            return {
              kind: "changes",
              soa,
              removed: await toRecordSets(removed, slices),
              added: await toRecordSets(added, slices),
              server,
            };
          }
          case "refused":
            failure = { kind: "refused", rcode: outcome.rcode };
            break;
          case "unreachable":
          case "broken":
            failure = { ...outcome, kind: "unreachable" };
            break;
        }
      } catch (error) {
        failure = { kind: "unreachable", reason: dnsErrorText(error) };
      }
    }
    return failure;
  }

  /**
   * Fetches a zone from one primary as wire-format records. Falls back to AXFR if the IXFR is unsupported or invalid
   * (RFC 1995 §4). To stream a full transfer instead of buffering it, pass `startWhole`, which returns the callback for
   * the records. If it is called again, discard the records received so far.
   */
  async fetchRecords(options: {
    readonly zone: string;
    readonly primary: Primary;
    readonly haveSerial: number | undefined;
    readonly signal: AbortSignal | undefined;
    readonly startWhole?: (() => TakeRecord) | undefined;
    readonly startMeter?: StartMeter | undefined;
    readonly onStart?: (() => void) | undefined;
    readonly keepAlive?: TransferKeepAlive | undefined;
  }): Promise<TransferOutcome> {
    const transfer = {
      ...options,
      from: this.#from,
      limits: this.#limits,
      idleConnections: this.#idleConnections,
    };
    const outcome = await this.#exchange(transfer);
    if (options.haveSerial === undefined || !shouldFallBackToAxfr(outcome)) return outcome;
    return this.#exchange({ ...transfer, haveSerial: undefined });
  }

  async #exchange(transfer: TransferOptions): Promise<TransferOutcome> {
    const outcome = await exchangeTransfer(this.#runtime, transfer);
    this.counters[counterOf(outcome)]++;
    return outcome;
  }
}

/** Whether an IXFR failed in a way that an AXFR from the same server may not. */
function shouldFallBackToAxfr(outcome: TransferOutcome): boolean {
  if (outcome.kind === "refused") return outcome.rcode !== "REFUSED" && outcome.rcode !== "NOTAUTH";
  return outcome.kind === "broken" && outcome.isTooLarge !== true;
}

function counterOf(outcome: TransferOutcome): keyof ZoneTransferCounters {
  switch (outcome.kind) {
    case "whole":
    case "current":
      return outcome.kind;
    case "deltas":
      return "incremental";
    case "refused":
    case "unreachable":
    case "broken":
      return "failed";
  }
}
