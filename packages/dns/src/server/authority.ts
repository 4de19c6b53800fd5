import type { AnswerDatagram, Clock, DatagramClient, Endpoint, Random } from "@meridian/runtime";
import { DnsError } from "../dns-error.ts";
import type { GeoState } from "../geo/geo-state.ts";
import { rcode } from "../message/header.ts";
import { foldNameText } from "../name/name.ts";
import { ReservedNameMatcher, type ReservedNames } from "../name/reserved-names.ts";
import type { TsigFailure } from "../tsig/verify-request.ts";
import type { Zone } from "../zone/zone.ts";
import { AnswerCore } from "./answer-core.ts";
import {
  counter,
  counterSlot,
  createCounters,
  sumCounters,
  sumTag,
  type AuthorityCounters,
} from "./answer-counters.ts";
import { addressTrafficReader, type AddressTraffic } from "./answer-samples.ts";
import type { InternalClients } from "./audience.ts";
import { CookieSecrets } from "./cookie-secrets.ts";
import type { RequestInterceptor, RequestPipeline } from "./dns-request.ts";
import { readNotifySoa } from "./notify-soa.ts";
import { PublicationLease } from "./publication-lease.ts";
import type { Query } from "./query.ts";
import { RateLimit } from "./rate-limit.ts";
import type { AnswerSettings, SharedAuthority } from "./shared-authority.ts";

/** A received NOTIFY (RFC 1996). If it is unsigned, treat it only as a reason to query the primary. */
export interface ReceivedNotify {
  /** The zone's name in lowercase, without the trailing dot. */
  readonly zone: string;
  /** The serial of the SOA in the answer section, if there is one. `mname` is its MNAME, normalized like `zone`. */
  readonly serial?: number;
  readonly mname?: string;
  /** That SOA's REFRESH field. */
  readonly refresh?: number;
  readonly from: Endpoint;
  /** The name of the TSIG key that signed the message. Absent if it is unsigned. */
  readonly key?: string;
}

/** Handles a NOTIFY. Return `refuse` to respond with REFUSED, if the sender is not authorized for the zone. */
export type NotifyHandler = (hint: ReceivedNotify) => "refuse" | void;

/** The dependencies and settings of an `Authority`. */
export interface AuthorityOptions {
  /** Seeds the selection of weighted answers, the name hash and the cookie secret. */
  readonly random: Random;
  /** The clock for server cookies (RFC 9018), rate limiting and the publication lease. Without it, all are disabled. */
  readonly clock?: Clock;
  /** Called synchronously from `answer`, so it must return quickly. Errors that it throws are ignored. */
  readonly onNotify?: NotifyHandler;
  /** The largest UDP response and the advertised EDNS payload size, from 512 to 4096 bytes. Default 1232. */
  readonly udpPayloadBytesMax?: number;
  /** The answer to `version.bind` and `version.server` in class CH. By default, these queries are refused. */
  readonly version?: string | undefined;
  /** The answer to `id.server` and `hostname.bind`, and the NSID. By default, these are refused and NSID is omitted. */
  readonly serverId?: string | undefined;
  /**
   * Whether a query with an invalid server cookie is answered or gets BADCOOKIE (RFC 7873 §5.2.3). Default `answer`.
   */
  readonly badCookie?: "answer" | "refuse";
  /**
   * Whether to use EDNS Client Subnet (RFC 7871) and echo it with the scope of the answer. If false, the option is
   * ignored and the resolver's address is used. Default true.
   */
  readonly ednsSubnet?: boolean;
  /**
   * Truncates UDP responses over this size (128 to 4096 bytes) unless the query has a valid cookie. Default: no limit.
   */
  readonly noCookieOctetsMax?: number;
  /** Response rate limiting (RRL) for UDP. Requires `clock`. On with default options unless set to `false`. */
  readonly rateLimit?: RateLimit | false | undefined;
  /** The location data for `geo` policies. */
  readonly geo?: GeoState;
  /** Who gets the internal side of `split` policies. Default: nobody. An invalid network throws `BadRecord`. */
  readonly internalClients?: InternalClients | undefined;
  /** For zones that declare none; `{}` reserves nothing. Default: `localtargets-` and `_localtargets`, as in 0.2.0. */
  readonly reservedNames?: ReservedNames;
}

const udpOctetsMin = 512;
const udpOctetsMax = 4_096;

/**
 * Answers DNS messages from its zones. `answer` is synchronous, belongs to one thread and never throws. No packet makes
 * it loop, recurse or allocate by a count in the packet.
 *
 * A zone belongs to at most one authority, and its changes are visible in the next response. `share` returns what a
 * worker thread's `AnswerCore` needs to answer from the same memory.
 *
 * The rcode of an alias chain is that of its last step (RFC 6604). A DNAME chain ends when it returns to the same DNAME
 * with a longer name, so `a DNAME b.a` yields the DNAME and one CNAME, as in NSD. The parent side answers DS at a
 * delegation. The SOA of a negative response has the lower of its TTL and its minimum. The question is echoed exactly,
 * and owner names take its case. Weighted responses are counted for up to 32 group tags (`drawnFor`).
 *
 * A response has an OPT record only if the query had one. A client subnet is echoed, with scope 0 if the answer does
 * not depend on it. An invalid query gets an error response. Only responses, incomplete headers and packets from ports
 * that could cause a loop are dropped.
 */
export class Authority {
  onNotify: NotifyHandler | undefined;
  /** Sees each query and transfer request with a valid TSIG signature first, and may answer it instead of the zones. */
  onSignedQuery: RequestInterceptor | undefined;
  /** The TSIG key that signed the current message. The verifier sets it for the duration of one call. */
  signedBy: string | undefined;
  /**
   * Handles UPDATE, TSIG-signed messages and zone transfers. While it is set, `answer` returns `deferred` for them, and
   * the transport passes a copy to `requests.handle`.
   */
  requests: RequestPipeline | undefined;
  /**
   * Called when the result of `share` changes, such as when a zone is added or removed. Not called for record changes.
   * `origin` is set if only that zone has changed.
   */
  onShareChanged: ((origin?: string) => void) | undefined;
  /** The server cookie secrets. A random secret is used until others are set. */
  readonly cookieSecrets: CookieSecrets;
  /** The lease that the publisher of reserved names may hold, so that they expire if it stops. Requires `clock`. */
  readonly lease: PublicationLease | undefined;
  /** The response rate limiter, exposed for its counters and for the request pipeline. */
  readonly rateLimit: RateLimit | undefined;
  /** Answers the message at `offset` of `input` into the start of `output`. Returns the length, or 0 to drop it. */
  readonly answer: AnswerDatagram;
  /** Like `answer`, but never rate limits or defers. Use it for deferred messages that have been authenticated. */
  readonly answerExempt: AnswerDatagram;
  readonly #core: AnswerCore;
  readonly #seed: number;
  readonly #counters: SharedArrayBuffer = createCounters();
  readonly #tsigFailures = { BADKEY: 0, BADSIG: 0, BADTIME: 0, BADTRUNC: 0 };
  readonly #muted = new Uint8Array(new SharedArrayBuffer(1));
  readonly #zones = new Map<string, { readonly zone: Zone; readonly generation: number }>();
  readonly #hasCookies: boolean;
  readonly #reservedNames: ReservedNames;
  #settings: AnswerSettings;
  #geo: GeoState | undefined;
  #generation = 0;

  constructor(options: AuthorityOptions) {
    const { random, clock, version, serverId, rateLimit, internalClients } = options;
    this.#seed = random.uint32() | 0;
    this.onNotify = options.onNotify;
    this.#reservedNames = options.reservedNames ?? { prefix: "localtargets-", label: "_localtargets" };
    this.#hasCookies = clock !== undefined;
    this.lease = clock === undefined ? undefined : new PublicationLease(clock);
    this.cookieSecrets = new CookieSecrets();
    this.cookieSecrets.set({ active: random.bytes(16) });
    if (clock === undefined || rateLimit === false) this.rateLimit = undefined;
    else this.rateLimit = rateLimit ?? RateLimit.create({ seed: this.#seed });
    this.#geo = options.geo;
    this.#settings = {
      udpPayloadBytesMax: Math.min(udpOctetsMax, Math.max(udpOctetsMin, options.udpPayloadBytesMax ?? 1232)),
      ...(version === undefined ? {} : { version }),
      ...(serverId === undefined ? {} : { serverId }),
      ...(internalClients === undefined ? {} : { internalClients }),
      tcpIdleMs: 30_000,
      badCookie: options.badCookie ?? "answer",
      ednsSubnet: options.ednsSubnet ?? true,
      noCookieOctetsMax: Math.min(udpOctetsMax, Math.max(128, options.noCookieOctetsMax ?? udpOctetsMax)),
    };
    const isDeferring = (): boolean => this.requests !== undefined;
    this.#core = new AnswerCore(this.share(), {
      random,
      clock,
      slot: 0,
      main: {
        get defers() {
          return isDeferring();
        },
        notify: (query, client) => this.#handleNotify(query, client),
      },
    });
    this.answer = this.#core.answer;
    this.answerExempt = this.#core.answerExempt;
  }

  /** The seed of the name hash. Zones that are loaded with it need no rehashing when they are served. */
  get hashSeed(): number {
    return this.#seed;
  }

  /** Whether any client can get internal answers. */
  get hasInternalClients(): boolean {
    return (this.#settings.internalClients?.networks?.length ?? 0) > 0;
  }

  /** While this is set, every thread drops all messages. */
  get isMuted(): boolean {
    return this.#muted[0] === 1;
  }

  set isMuted(isMuted: boolean) {
    Atomics.store(this.#muted, 0, isMuted ? 1 : 0);
  }

  /** The counters of all threads that answer queries. */
  get counters(): AuthorityCounters {
    return sumCounters(this.#counters);
  }

  /** Returns a function that reads the A and AAAA traffic since its last call. */
  addressTraffic(): () => AddressTraffic {
    return addressTrafficReader(this.#counters);
  }

  /** The requests that the request pipeline rejected, by TSIG error. */
  get tsigFailures(): Readonly<Record<TsigFailure, number>> {
    return this.#tsigFailures;
  }

  /** Called by the request pipeline. Such a request also counts as a query that was answered with NOTAUTH. */
  countTsigFailure(error: TsigFailure): void {
    this.#tsigFailures[error]++;
    const counters = counterSlot(this.#counters, 0);
    counters[counter.queries]!++;
    counters[counter.rcodes + rcode.notAuth]!++;
  }

  /**
   * Counts the weighted responses that selected a group with this geo tag. `""` counts untagged groups, and tags beyond
   * the first 32.
   */
  drawnFor(geoTag: string): number {
    return sumTag(this.#counters, geoTag);
  }

  /**
   * Serves a zone, replacing any zone with the same origin.
   *
   * @throws DnsError `BadZone` if another authority serves it
   */
  setZone(zone: Zone): void {
    const { tree, origin } = zone;
    const present = this.#zones.get(origin);
    if (present?.zone === zone) return;
    if (tree.servedBy !== undefined)
      throw new DnsError(
        "BadZone",
        `zone ${origin} is already served by another Authority; remove it from that one first`,
      );
    if (present !== undefined) present.zone.tree.servedBy = undefined;
    tree.servedBy = { treeReplaced: () => this.#serveTree(zone) };
    this.#serveTree(zone);
  }

  #serveTree(zone: Zone): void {
    zone.tree.reseed(this.#seed);
    this.#zones.set(zone.origin, { zone, generation: ++this.#generation });
    zone.tree.view.reserved = new ReservedNameMatcher(this.#reservedIn(zone));
    this.#core.setZone(zone.tree.view);
    this.onShareChanged?.(zone.origin);
  }

  #reservedIn(zone: Zone): ReservedNames {
    return zone.reservedNames ?? this.#reservedNames;
  }

  /** Stops serving a zone. Returns false if it was not served. */
  removeZone(origin: string): boolean {
    const key = foldNameText(origin);
    const present = this.#zones.get(key);
    if (present === undefined) return false;
    present.zone.tree.servedBy = undefined;
    this.#zones.delete(key);
    this.#core.removeZone(key);
    this.onShareChanged?.(key);
    return true;
  }

  zone(origin: string): Zone | undefined {
    return this.#zones.get(foldNameText(origin))?.zone;
  }

  get zones(): readonly Zone[] {
    return [...this.#zones.values()].map(({ zone }) => zone);
  }

  /**
   * The idle timeout advertised in the TCP keepalive option (RFC 7828), in milliseconds. 0 asks clients to close. The
   * TCP listener sets it. Worker threads are not notified, because they answer only UDP and clients can trigger
   * changes.
   */
  get tcpIdleMs(): number {
    return this.#settings.tcpIdleMs;
  }

  set tcpIdleMs(idleMs: number) {
    this.#settings = { ...this.#settings, tcpIdleMs: idleMs };
    this.#core.tcpIdleMs = idleMs;
  }

  /** Replaces the location data for `geo` policies. */
  setGeo(geo: GeoState): void {
    this.#geo = geo;
    this.#core.setGeo(geo);
    this.onShareChanged?.();
  }

  /**
   * Returns the state that worker threads answer from. They see record changes automatically. Share it again whenever
   * `onShareChanged` is called.
   *
   * @param only leaves out all zones but this one, which is given as `onShareChanged` received it
   */
  share(only?: string): SharedAuthority {
    const served = only === undefined ? [...this.#zones.values()] : [this.#zones.get(only) ?? []].flat();
    return {
      seed: this.#seed,
      zones: served.map(({ zone, generation }) => ({
        origin: zone.origin,
        memory: zone.tree.memory,
        generation,
        reservedNames: this.#reservedIn(zone),
      })),
      counters: this.#counters,
      muted: this.#muted.buffer,
      settings: this.#settings,
      ...(this.lease === undefined ? {} : { lease: this.lease.memory }),
      ...(this.#hasCookies ? { cookies: this.cookieSecrets.memory } : {}),
      ...(this.rateLimit === undefined ? {} : { rateLimit: this.rateLimit.shared }),
      ...(this.#geo === undefined ? {} : { geo: this.#geo }),
    };
  }

  #handleNotify(query: Query, client: DatagramClient): number {
    const message = query.input.subarray(query.start, query.end);
    const { zone, soa } = readNotifySoa(message, query.answerCount > 0 ? query.answersAt - query.start : -1);
    const parent = this.#zones.get(zone.slice(zone.indexOf(".") + 1))?.zone;
    const label = parent && this.#reservedIn(parent).label;
    const isReserved = label !== undefined && zone.startsWith(`${label}.`);
    if (!this.#zones.has(zone) && !isReserved) return rcode.notAuth;
    const from = { address: client.address, port: client.port };
    const key = this.signedBy === undefined ? {} : { key: this.signedBy };
    try {
      if (this.onNotify?.({ zone, ...soa, from, ...key }) === "refuse") return rcode.refused;
    } catch {
      // Still respond. NOTIFY is unreliable anyway, so losing one is safe.
    }
    return rcode.noError;
  }
}
