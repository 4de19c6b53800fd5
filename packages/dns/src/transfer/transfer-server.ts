import type { Clock } from "@meridian/runtime";
import { finish, type Steps } from "@meridian/runtime/internal";
import { rcode } from "../message/header.ts";
import type { RequestHandler, VerifiedRequest } from "../server/dns-request.ts";
import { congestedMs } from "../server/tcp-sessions.ts";
import { isNewerSerial } from "../zone/serial.ts";
import type { WireRecord, ZoneDelta, ZoneSnapshot } from "../zone/wire-record.ts";
import { WorkSlices } from "../zone/work-slices.ts";
import type { ZoneSoa } from "../zone/zone-apex.ts";
import { soaToRecord } from "./soa-record.ts";
import type { TransferPolicy } from "./transfer-policy.ts";
import {
  composeRefusal,
  plainOpt,
  readTransferRequest,
  type TransferRequest,
  type TransferRefusal,
} from "./transfer-request.ts";
import { TransferSlots } from "./transfer-slots.ts";
import { TransferWriter, type TransferHead } from "./transfer-writer.ts";
import { condenseDeltas, ZoneJournal, type JournaledZone } from "./zone-journal.ts";

/** The parts of a zone that {@link TransferServer} uses. */
export interface TransferableZone extends JournaledZone {
  readonly origin: string;
  readonly serial: number;
  readonly soa: ZoneSoa;
  readonly ready: boolean;
  readonly nameCount: number;
  snapshot(): ZoneSnapshot;
}

/** The zones, access policy and limits of a {@link TransferServer}. */
export interface TransferServerOptions {
  readonly clock: Clock;
  /** Looks up a zone by its exact origin (lower case, no trailing dot). `Authority` implements this. */
  readonly zones: { zone(origin: string): TransferableZone | undefined };
  readonly policy: Pick<TransferPolicy, "allows">;
  /** Size limit of each zone's IXFR journal in bytes. With 0, every IXFR gets the full zone. Default 1 MiB. */
  readonly journalOctetsMax?: number;
  /** Maximum number of concurrent transfers. Further requests are queued. Default 10. */
  readonly transfersMax?: number;
  /** Aborts a transfer if the client reads no message for this long. Default 10,000, like the TCP write timeout. */
  readonly idleMs?: number;
  /** Maximum duration of a transfer. Default one hour. */
  readonly totalMs?: number;
}

/** Cumulative counters of outgoing transfers. */
export interface TransferCounters {
  /** Full transfers. `incremental` counts IXFR deltas, and `current` counts responses with only the SOA record. */
  whole: number;
  incremental: number;
  current: number;
  refused: number;
  /** Transfers aborted because the client disconnected or was too slow, or because a record was too large. */
  broken: number;
  octets: number;
}

const prohibited = 18;
const notReady = 14;
const waitingMax = 1_000;
/** How long to build messages before yielding to the event loop. */
const sliceMs = 4;
/** Condensing an IXFR gets longer slices after this time, because the client waits for its first message. */
const condensingDueMs = 250;

/**
 * Serves AXFR (RFC 5936) and IXFR (RFC 1995), one transfer per zone and client at a time. A client that reads nothing
 * for 10 s is disconnected.
 *
 * A transfer is a consistent snapshot of every record, regardless of answer policies. Names without records (`data:
 * []`) are omitted. The IXFR history starts with a zone's first transfer, and its deltas are condensed to their net
 * effect. A client with an older serial gets the full zone. A client that is up to date, or whose response does not fit
 * UDP, gets a single SOA.
 */
export class TransferServer {
  readonly counters: TransferCounters = {
    whole: 0,
    incremental: 0,
    current: 0,
    refused: 0,
    broken: 0,
    octets: 0,
  };
  /** Handles an AXFR or IXFR request. Throws if a transfer fails midway; the caller must then close the connection. */
  readonly answer: RequestHandler = (request) => this.#answer(request);
  readonly #clock: Clock;
  readonly #zones: TransferServerOptions["zones"];
  readonly #journalOctetsMax: number;
  readonly #idleMs: number;
  readonly #totalMs: number;
  readonly #slots: TransferSlots;
  readonly #journals = new WeakMap<TransferableZone, ZoneJournal>();
  #policy: Pick<TransferPolicy, "allows">;

  constructor(options: TransferServerOptions) {
    this.#clock = options.clock;
    this.#zones = options.zones;
    this.#policy = options.policy;
    this.#journalOctetsMax = options.journalOctetsMax ?? 1024 * 1024;
    this.#idleMs = options.idleMs ?? congestedMs;
    this.#totalMs = options.totalMs ?? 3_600_000;
    this.#slots = new TransferSlots({ max: options.transfersMax ?? 10, waitingMax });
  }

  /** Replaces the access policy. Transfers in progress are not affected. */
  setPolicy(policy: Pick<TransferPolicy, "allows">): void {
    this.#policy = policy;
  }

  async *#answer(request: VerifiedRequest): AsyncGenerator<Uint8Array, void, undefined> {
    const { message, client, key } = request;
    const overUdp = client.transport === "udp";
    const query = readTransferRequest(message);
    if (typeof query === "number") return yield this.#refuse(message, { rcode: query });
    if (overUdp && query.haveSerial === undefined)
      return yield this.#refuse(message, { rcode: rcode.notImp });
    const by = { key, address: client.address };
    if (!this.#policy.allows(query.zone, by)) {
      request.onRefused?.("no transfer rule allows this client or key");
      return yield this.#refuse(message, { rcode: rcode.refused, extendedError: prohibited });
    }
    const zone = this.#zones.zone(query.origin);
    if (zone === undefined) {
      request.onRefused?.("not authoritative for the zone");
      return yield this.#refuse(message, { rcode: rcode.notAuth });
    }
    if (!zone.ready) return yield this.#refuse(message, { rcode: rcode.servFail, extendedError: notReady });
    if (overUdp) return yield this.#answerDatagram(zone, query, request);
    const release = await this.#slots.acquire(
      `${query.origin} ${client.address} ${key ?? ""}`,
      request.signal,
    );
    if (release === undefined) return yield this.#refuse(message, { rcode: rcode.servFail });
    yield* this.#stream(zone, query, { request, release });
  }

  /** Returns the IXFR if it fits in a datagram, or else the SOA, so that the client uses TCP (RFC 1995 §2). */
  #answerDatagram(zone: TransferableZone, query: TransferRequest, request: VerifiedRequest): Uint8Array {
    const octetsMax = Math.min(query.payloadSize, request.octetsMax);
    const ixfrRecords = finish(this.#ixfrRecords(zone, query));
    const whole = ixfrRecords === undefined ? undefined : packOne(head(query, octetsMax), ixfrRecords);
    if (whole !== undefined)
      return this.#count(whole.records === 1 ? "current" : "incremental", whole.message);
    const soaOnly = packOne(head(query, octetsMax), [soaToRecord(zone.origin, zone.soa)]);
    if (soaOnly === undefined) return this.#refuse(request.message, { rcode: rcode.servFail });
    return this.#count("current", soaOnly.message);
  }

  /** Yields the messages of a transfer over TCP. Each is built only after the previous one has been consumed. */
  async *#stream(
    zone: TransferableZone,
    query: TransferRequest,
    { request, release }: { readonly request: VerifiedRequest; readonly release: () => void },
  ): AsyncGenerator<Uint8Array, void, undefined> {
    const clock = this.#clock;
    const ixfrRecords = await new WorkSlices(clock, condensingDueMs).finish(this.#ixfrRecords(zone, query));
    const snapshot = ixfrRecords === undefined ? zone.snapshot() : undefined;
    const deadline = clock.monotonicMs() + this.#totalMs;
    let open = true;
    const close = (): void => {
      if (!open) return;
      open = false;
      snapshot?.[Symbol.dispose]();
      release();
    };
    // A stalled client may never resume this generator, so a timer releases the snapshot and the slot.
    let stopWaiting: (() => void) | undefined;
    const wait = (): void => void (stopWaiting = clock.after(this.#idleMs, close));
    const resume = (): void => {
      stopWaiting?.();
      request.signal.throwIfAborted();
      if (!open || clock.monotonicMs() > deadline)
        throw new Error("transfer timed out: the client reads too slowly");
    };
    let done = false;
    let records = 0;
    let sliceEnd = clock.monotonicMs() + sliceMs;
    try {
      const writer = new TransferWriter(head(query, request.octetsMax));
      for (const record of ixfrRecords ?? wholeZone(snapshot!)) {
        const message = writer.add(record);
        records++;
        if (message === undefined) continue;
        this.counters.octets += message.length;
        wait();
        yield message;
        resume();
        if (clock.monotonicMs() < sliceEnd) continue;
        await (clock.yieldWithPriority?.() ?? clock.sleep(0, request.signal));
        sliceEnd = clock.monotonicMs() + sliceMs;
      }
      done = true;
      const kind = ixfrRecords === undefined ? "whole" : records === 1 ? "current" : "incremental";
      const last = this.#count(kind, writer.finish());
      close();
      yield last;
    } finally {
      stopWaiting?.();
      close();
      if (!done) this.counters.broken++;
    }
  }

  /** Returns the records of an IXFR response, or `undefined` if the full zone must be sent. */
  *#ixfrRecords(
    zone: TransferableZone,
    { haveSerial }: TransferRequest,
  ): Steps<Iterable<WireRecord> | undefined> {
    const journal = this.#journal(zone);
    if (haveSerial === undefined) return undefined;
    const soa = soaToRecord(zone.origin, zone.soa);
    // RFC 1995 §2: a client with the same or a newer serial is up to date.
    if (haveSerial === zone.serial || isNewerSerial(haveSerial, zone.serial)) return [soa];
    const deltas = yield* journal.since(haveSerial);
    if (deltas === undefined) return undefined;
    const delta = yield* condenseDeltas(deltas);
    return (yield* isLargerThanZone(delta, zone)) ? undefined : incremental(soa, delta);
  }

  #journal(zone: TransferableZone): ZoneJournal {
    let journal = this.#journals.get(zone);
    if (journal === undefined) {
      journal = new ZoneJournal(zone, { octetsMax: this.#journalOctetsMax });
      this.#journals.set(zone, journal);
    }
    return journal;
  }

  #count(kind: "whole" | "incremental" | "current", message: Uint8Array): Uint8Array {
    this.counters[kind]++;
    this.counters.octets += message.length;
    return message;
  }

  #refuse(message: Uint8Array, refusal: TransferRefusal): Uint8Array {
    this.counters.refused++;
    return composeRefusal(message, refusal);
  }
}

/** Whether the delta has more records than the zone. It stops counting at the delta's size. */
function* isLargerThanZone({ removed, added }: ZoneDelta, zone: TransferableZone): Steps<boolean> {
  // Two SOA records and one replaced record are always sent as a delta.
  let excess = removed.length + added.length - 4;
  if (excess <= zone.nameCount) return false;
  using snapshot = zone.snapshot();
  for (const _record of snapshot.records()) {
    if (--excess === 0) return false;
    yield;
  }
  return true;
}

/** Yields the records of a full transfer, with the SOA only first and last (RFC 5936 §2.2). */
export function* wholeZone(snapshot: ZoneSnapshot): IterableIterator<WireRecord> {
  let soa: WireRecord | undefined;
  for (const record of snapshot.records()) {
    soa ??= record;
    yield record;
  }
  yield soa!;
}

function* incremental(soa: WireRecord, { removed, added }: ZoneDelta): IterableIterator<WireRecord> {
  yield soa;
  yield* removed;
  yield* added;
  yield soa;
}

function head({ id, question, hasEdns }: TransferRequest, octetsMax: number): TransferHead {
  return { id, question, octetsMax, opt: hasEdns ? plainOpt : undefined };
}

/** Packs all records into one message. Returns `undefined` if they do not fit. */
function packOne(
  messageHead: TransferHead,
  list: Iterable<WireRecord>,
): { readonly message: Uint8Array; readonly records: number } | undefined {
  const writer = new TransferWriter(messageHead);
  let records = 0;
  try {
    for (const record of list) {
      if (writer.add(record) !== undefined) return undefined;
      records++;
    }
  } catch {
    // A single record is too large.
    return undefined;
  }
  return { message: writer.finish(), records };
}
