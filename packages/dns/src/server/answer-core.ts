import {
  deferred,
  type AnswerDatagram,
  type Clock,
  type DatagramClient,
  type Random,
} from "@meridian/runtime";
import type { GeoState } from "../geo/geo-state.ts";
import { headerOctets, rcode } from "../message/header.ts";
import { typeA, typeAaaa } from "../message/type-numbers.ts";
import { ReservedNameMatcher } from "../name/reserved-names.ts";
import type { ZoneSigner } from "../zone/zone-signer.ts";
import { ZoneView } from "../zone/zone-view.ts";
import { counter, counterSlot, countTag, typeCounter } from "./answer-counters.ts";
import { AnswerSampler } from "./answer-samples.ts";
import { AnswerSigning } from "./answer-signing.ts";
import { Audience } from "./audience.ts";
import { ChaosZone } from "./chaos-zone.ts";
import { CookieSecrets } from "./cookie-secrets.ts";
import { FastRandom } from "./fast-random.ts";
import { Lookup } from "./lookup.ts";
import { MessageDecision, notHandled, type MainThread } from "./message-decision.ts";
import { extendedError, OptRecord, type OptContext } from "./opt-record.ts";
import { PublicationLease } from "./publication-lease.ts";
import { Query } from "./query.ts";
import { RateLimit, rateVerdict } from "./rate-limit.ts";
import { RecordOrder } from "./record-order.ts";
import { ResponseLimits, isFromZone, udpOctetsMin } from "./response-limits.ts";
import { Response } from "./response.ts";
import { ServerCookie } from "./server-cookie.ts";
import type { SharedAuthority } from "./shared-authority.ts";
import { writeUnknownKey } from "./unsigned-tsig.ts";
import { ZoneIndex } from "./zone-index.ts";

/** The per-thread options of an `AnswerCore`. */
export interface AnswerCoreOptions {
  /** Required if the authority has a rate limit. Without a clock, cookies and the publication lease are disabled. */
  readonly clock?: Clock | undefined;
  /** Seeds the selection of weighted answers. */
  readonly random: Random;
  /** This thread's counter slot: 0 for the main thread, 1 to `counterSlots` - 1 for workers. */
  readonly slot: number;
  /** Set in the main thread, to handle messages other than plain queries. Without it, they are `deferred`. */
  readonly main?: MainThread;
}

const placeholderClient: DatagramClient = {
  address: "",
  port: 0,
  transport: "udp",
  octets: new Uint8Array(16),
  octetCount: 4,
};
/** Each retry means that a change was published during the microsecond of a lookup, so this limit is never reached. */
const triesMax = 1_000;
/** A deferred message is copied and queued, and UDP has no flow control. A larger one must be sent over TCP. */
const deferredDatagramOctetsMax = 4_096;

/**
 * Answers plain queries from shared memory, in any thread. Outside the main thread, it returns `deferred` for NOTIFY,
 * UPDATE, transfers and TSIG-signed messages. Changes to a zone's records are visible in the next response. Call
 * `update` when zones are added or removed, or settings change.
 */
export class AnswerCore {
  /** Answers the message at `offset` of `input` into the start of `output`. Returns the length, or 0 to drop it. */
  readonly answer: AnswerDatagram;
  /** Like `answer`, but never rate limits or defers. Use it for authenticated messages. */
  readonly answerExempt: AnswerDatagram;
  readonly #counters: Float64Array;
  readonly #sampler: AnswerSampler;
  readonly #main: MainThread | undefined;
  readonly #zones: ZoneIndex;
  readonly #query: Query;
  readonly #response: Response;
  readonly #order: RecordOrder;
  readonly #lookup: Lookup;
  readonly #opt: OptRecord;
  readonly #optContext: OptContext;
  readonly #limits: ResponseLimits;
  readonly #signing: AnswerSigning;
  readonly #decision: MessageDecision;
  /** The served generation of each zone, by origin. Buffers lose their identity when they are sent to a thread. */
  readonly #generations = new Map<string, number>();

  constructor(shared: SharedAuthority, options: AnswerCoreOptions) {
    const { seed, settings } = shared;
    const { clock, random } = options;
    const fastRandom = new FastRandom(random);
    this.#main = options.main;
    this.#counters = counterSlot(shared.counters, options.slot);
    this.#sampler = new AnswerSampler(this.#counters);
    this.#zones = new ZoneIndex(seed);
    this.#query = new Query(seed, settings);
    this.#order = new RecordOrder(fastRandom, new Audience(settings.internalClients));
    this.#response = new Response(fastRandom, this.#order);
    const { cookies, lease } = shared;
    this.#lookup = new Lookup({
      zones: this.#zones,
      response: this.#response,
      seed,
      lease: clock === undefined || lease === undefined ? undefined : new PublicationLease(clock, lease),
    });
    const cookie =
      clock === undefined || cookies === undefined
        ? undefined
        : new ServerCookie({ secrets: new CookieSecrets(cookies), clock });
    this.#opt = new OptRecord({
      payloadSize: settings.udpPayloadBytesMax,
      serverId:
        settings.serverId === undefined
          ? undefined
          : new TextEncoder().encode(settings.serverId).slice(0, 128),
      cookie,
    });
    this.#optContext = {
      extendedRcode: 0,
      isBadVersion: false,
      scope: 0,
      zone: undefined,
      overTcp: false,
      client: placeholderClient,
    };
    this.#limits = new ResponseLimits(settings, { cookie, clock });
    const parts = {
      query: this.#query,
      response: this.#response,
      lookup: this.#lookup,
      zones: this.#zones,
      limits: this.#limits,
    };
    this.#signing = new AnswerSigning(parts, seed);
    this.#decision = new MessageDecision({
      ...parts,
      order: this.#order,
      opt: this.#opt,
      chaos: new ChaosZone(settings),
      signing: this.#signing,
      counters: this.#counters,
      main: options.main,
    });
    this.update(shared);
    const muted = new Uint8Array(shared.muted ?? new SharedArrayBuffer(1));
    // oxlint-disable-next-line max-params -- the shape of AnswerDatagram
    this.answer = (input, offset, length, client, output) => {
      if (
        muted[0] === 1 ||
        length < headerOctets ||
        (input[offset + 2]! & 0x80) !== 0 ||
        !isAnswerable(client) ||
        output.length < udpOctetsMin
      ) {
        this.#counters[counter.dropped]!++;
        return 0;
      }
      this.#limits.begin(client);
      if (!this.#limits.overTcp && this.#query.openPlain(input, offset, length)) {
        const code = this.#decidePlain(client, output);
        if (code !== notHandled) return this.#complete(client, code);
      }
      this.#query.open(input, offset, length);
      return this.#answer(client, output, this.#main === undefined || this.#main.defers);
    };
    // oxlint-disable-next-line max-params -- the shape of AnswerDatagram
    this.answerExempt = (input, offset, length, client, output) => {
      if (length < headerOctets || (input[offset + 2]! & 0x80) !== 0 || output.length < udpOctetsMin)
        return 0;
      const limits = this.#limits;
      limits.begin(client);
      this.#query.open(input, offset, length);
      const limit = limits.rateLimit;
      limits.rateLimit = undefined;
      const answered = this.#answer(client, output, false);
      limits.rateLimit = limit;
      return answered;
    };
  }

  /** The idle timeout advertised in the TCP keepalive option (RFC 7828), in milliseconds. 0 asks clients to close. */
  get tcpIdleMs(): number {
    return this.#opt.tcpIdleMs;
  }

  set tcpIdleMs(idleMs: number) {
    this.#opt.tcpIdleMs = idleMs;
  }

  /**
   * Applies the zones, rate limit, idle timeout and geo state of an `Authority.share` result. The seed is unchanged.
   */
  update({ zones, settings, rateLimit, geo }: SharedAuthority): void {
    const wanted = new Map(zones.map((zone) => [zone.origin, zone]));
    for (const [origin, generation] of this.#generations) {
      if (wanted.get(origin)?.generation === generation) wanted.delete(origin);
      else this.removeZone(origin);
    }
    for (const { origin, memory, generation, reservedNames } of wanted.values()) {
      const view = new ZoneView(memory);
      view.reserved = new ReservedNameMatcher(reservedNames);
      view.signer = this.#signing.signerFor(origin);
      this.setZone(view);
      this.#generations.set(origin, generation);
    }
    this.#limits.rateLimit = rateLimit === undefined ? undefined : new RateLimit(rateLimit);
    this.#opt.tcpIdleMs = settings.tcpIdleMs;
    if (geo !== undefined) this.#order.setGeo(geo);
  }

  /** Adds a zone, replacing any zone with the same origin. */
  setZone(view: ZoneView): void {
    this.#signing.adopt(view);
    this.#zones.set(view);
    this.#releaseZones();
  }

  removeZone(origin: string): void {
    this.#generations.delete(origin);
    this.#zones.remove(origin);
    this.#releaseZones();
  }

  /** The state of earlier responses refers to their zones, and would keep a replaced zone in memory. */
  #releaseZones(): void {
    this.#lookup.releaseZones();
    this.#order.releaseZones();
    this.#optContext.zone = undefined;
  }

  /** Sets the signer of a zone, which need not be served yet. `undefined` stops signing. */
  setSigner(origin: string, signer: ZoneSigner | undefined): void {
    this.#signing.setSigner(origin, signer);
  }

  /** Replaces the location data for `geo` policies. */
  setGeo(geo: GeoState): void {
    this.#order.setGeo(geo);
  }

  // oxlint-disable-next-line max-params -- allocates nothing
  #answer(client: DatagramClient, output: Uint8Array, defers: boolean): number {
    const code = this.#decideConsistently(client, output, defers);
    if (code !== notHandled) return this.#complete(client, code);
    if (client.transport !== "udp" || this.#query.end - this.#query.start <= deferredDatagramOctetsMax)
      return deferred;
    // Not NOERROR, which a client that ignores TC would take for an applied update.
    this.#response.truncate();
    return this.#complete(client, rcode.refused);
  }

  /** Finishes a response with rcode `code`: truncation, rate limiting, OPT record, counters and header. */
  #complete(client: DatagramClient, code: number): number {
    const query = this.#query;
    const response = this.#response;
    const { cookieVerdict, overTcp } = this.#limits;
    if (cookieVerdict !== "none")
      this.#counters[cookieVerdict === "valid" ? counter.cookiesValid : counter.cookiesBad]!++;
    response.rcode = code;
    if (response.truncated) {
      if (!response.partial) response.truncate();
      this.#counters[counter.truncated]!++;
      // The response exceeds 65,535 octets, so no retry can succeed (RFC 7766 §8).
      if (overTcp) {
        response.clear();
        response.rcode = rcode.servFail;
      }
    }
    const verdict = this.#limits.limit(client, code, this.#lookup);
    if (verdict === rateVerdict.drop) return 0;
    if (verdict === rateVerdict.slip) response.truncate();
    if (query.hasOpt) this.#writeOpt(client, code);
    if (code === rcode.notAuth && query.signatureAt >= 0) {
      response.limit = this.#limits.octetsMax(query, response.output.length);
      writeUnknownKey(query, response);
    }
    this.#counters[counter.queries]!++;
    if (query.hasQuestion) this.#counters[typeCounter(query.type)]!++;
    this.#counters[counter.rcodes + (code > 15 ? code : response.rcode)]!++;
    if (response.isDrawn && response.answers > 0) countTag(this.#counters, response.drawnTag);
    if (this.#lookup.isClientName && (query.type === typeA || query.type === typeAaaa))
      this.#sampler.add(response, query.type);
    return response.finish(query);
  }

  /**
   * Fast path of `MessageDecision` for a query that `Query.openPlain` accepted. Returns `notHandled` to fall back to
   * it, such as when the zone is unknown, is not ready or changed during the lookup.
   */
  #decidePlain(client: DatagramClient, output: Uint8Array): number {
    const query = this.#query;
    const response = this.#response;
    const lookup = this.#lookup;
    const limits = this.#limits;
    const view = this.#zones.closestZone(query.name, query.type);
    if (view === undefined) return notHandled;
    lookup.begin();
    response.begin(output);
    response.writeQuestion(query);
    this.#opt.extendedError = extendedError.none;
    limits.verifyCookie(query, client);
    if (limits.isCookieRefused) return notHandled;
    response.limit = limits.octetsMax(query, output.length) - this.#opt.sizeFor(query, false);
    this.#order.begin(query, client);
    try {
      if (!lookup.run(view, query, false)) return notHandled;
      if (query.dnssecOk) this.#signing.sign(client);
    } catch {
      return notHandled;
    }
    return lookup.read.isCurrent ? response.rcode : notHandled;
  }

  /** Retries until the reads are consistent, so that no response mixes two versions of a zone. */
  // oxlint-disable-next-line max-params -- allocates nothing
  #decideConsistently(client: DatagramClient, output: Uint8Array, defers: boolean): number {
    const query = this.#query;
    const lookup = this.#lookup;
    for (let tries = 0; tries < triesMax; tries++) {
      lookup.begin();
      this.#response.begin(output);
      let code: number;
      try {
        code = this.#decision.decide(client, defers);
      } catch {
        // A read that races with a write can throw, and is retried. Any other exception is a bug, which must not crash
        // the server.
        if (lookup.read.isCurrent) break;
        code = rcode.servFail;
      }
      if (lookup.read.isCurrent) return code;
      query.open(query.input, query.start, query.end - query.start);
    }
    this.#counters[counter.faults]!++;
    this.#response.begin(output);
    return rcode.servFail;
  }

  #writeOpt(client: DatagramClient, code: number): void {
    const context = this.#optContext;
    context.extendedRcode = code >>> 4;
    context.isBadVersion = code === rcode.badVers;
    context.overTcp = this.#limits.overTcp;
    context.client = client;
    context.scope = this.#order.scope;
    context.zone = isFromZone(code) ? this.#lookup.read.first : undefined;
    this.#opt.write(this.#query, this.#response, context);
  }
}

/**
 * Whether it is safe to respond to this client. Port 0 cannot be sent to. The echo, daytime, chargen and time services
 * would reply and cause an endless packet loop.
 */
function isAnswerable({ transport, port }: DatagramClient): boolean {
  if (transport !== "udp") return true;
  return port > 37 || (port !== 0 && port !== 7 && port !== 13 && port !== 19 && port !== 37);
}
