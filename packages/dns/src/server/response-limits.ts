import type { Clock, DatagramClient } from "@meridian/runtime";
import { rcode } from "../message/header.ts";
import type { Lookup } from "./lookup.ts";
import type { Query } from "./query.ts";
import { RateLimit, rateVerdict, responseClass } from "./rate-limit.ts";
import type { CookieVerdict, ServerCookie } from "./server-cookie.ts";
import type { AnswerSettings } from "./shared-authority.ts";

/** The UDP message size that every client accepts (RFC 1035 §2.3.4). */
export const udpOctetsMin = 512;
const tcpOctetsMax = 65_535;

/**
 * Applies the size limit and the rate limit to the current response. Both are relaxed over TCP and with a valid cookie,
 * because the source address then cannot be spoofed.
 */
export class ResponseLimits {
  overTcp = false;
  cookieVerdict: CookieVerdict = "none";
  rateLimit: RateLimit | undefined;
  readonly #cookie: ServerCookie | undefined;
  readonly #clock: Clock | undefined;
  readonly #udpOctetsMax: number;
  readonly #noCookieOctetsMax: number;
  readonly #refusesBadCookies: boolean;
  #verdict: 0 | 1 | 2 | undefined;

  constructor(
    settings: AnswerSettings,
    { cookie, clock }: { readonly cookie: ServerCookie | undefined; readonly clock: Clock | undefined },
  ) {
    this.#cookie = cookie;
    this.#clock = clock;
    this.#udpOctetsMax = settings.udpPayloadBytesMax;
    this.#noCookieOctetsMax = Math.min(settings.noCookieOctetsMax, settings.udpPayloadBytesMax);
    this.#refusesBadCookies = settings.badCookie === "refuse";
  }

  begin(client: DatagramClient): void {
    this.overTcp = client.transport !== "udp";
    this.#verdict = undefined;
  }

  verifyCookie(query: Query, client: DatagramClient): void {
    const cookie = this.#cookie;
    this.cookieVerdict = "none";
    if (!query.hasOptions || cookie === undefined) return;
    cookie.reset();
    const { input, cookieAt, cookieLength } = query;
    if (cookieAt >= 0)
      this.cookieVerdict = cookie.verify({ input, at: cookieAt, length: cookieLength, client });
  }

  /** Whether the cookie is invalid and the server is configured to respond with BADCOOKIE (RFC 7873 §5.2.3). */
  get isCookieRefused(): boolean {
    return this.#refusesBadCookies && this.cookieVerdict === "bad" && !this.overTcp;
  }

  /** Returns the size limit of the response, including OPT, for an output buffer of `length` bytes. */
  octetsMax(query: Query, length: number): number {
    if (this.overTcp) return Math.min(tcpOctetsMax, length);
    const octetsMax = this.cookieVerdict === "valid" ? this.#udpOctetsMax : this.#noCookieOctetsMax;
    if (!query.hasOpt) return Math.min(udpOctetsMin, octetsMax);
    return Math.min(octetsMax, Math.max(udpOctetsMin, query.payloadSize), length);
  }

  /** Returns the `rateVerdict` for a response with rcode `code`. A message is charged only once. */
  limit(client: DatagramClient, code: number, lookup: Lookup): 0 | 1 | 2 {
    if (this.rateLimit === undefined || this.overTcp || this.cookieVerdict === "valid")
      return rateVerdict.pass;
    if (this.#verdict !== undefined) return this.#verdict;
    const fromZone = isFromZone(code);
    const kind = fromZone ? lookup.limitClass : responseClass.error;
    const hash = fromZone ? lookup.limitHash : 0;
    return (this.#verdict = this.rateLimit.check(client, kind, hash, this.#clock!.now()));
  }
}

/** Whether an rcode is the result of a zone lookup rather than an error. */
export function isFromZone(code: number): boolean {
  return code === rcode.noError || code === rcode.nxDomain;
}
