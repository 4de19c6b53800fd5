import type { Endpoint, Runtime } from "@meridian/runtime";
import { wallSeconds } from "../wall-seconds.ts";
import { endpointKey } from "./udp-exchanges.ts";

interface ServerState {
  /** EDNS is disabled for this server until this time, in monotonic milliseconds. */
  ednsDisabledUntil: number;
  /** Random per server (RFC 7873 §4.1). A response must echo it. */
  readonly clientCookie: Uint8Array;
  serverCookie: Uint8Array;
  /** How far the server's clock is ahead of the local clock, learned from a signed BADTIME response. */
  offsetSeconds: number;
}

const ednsFallbackMs = 15 * 60_000;
/** At this limit, the oldest entry is evicted. */
const serversMax = 1_000;
export const cookieOption = 10;
const clientCookieOctets = 8;

/** Caches each server's EDNS support, cookies and clock offset, so that later queries need no retry. */
export class ServerCache {
  readonly #runtime: Runtime;
  readonly #servers = new Map<string, ServerState>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  usesEdns(server: Endpoint): boolean {
    const known = this.#servers.get(endpointKey(server));
    return known === undefined || known.ednsDisabledUntil < this.#runtime.clock.monotonicMs();
  }

  rememberPlain(server: Endpoint): void {
    this.#of(server).ednsDisabledUntil = this.#runtime.clock.monotonicMs() + ednsFallbackMs;
  }

  /** Returns the COOKIE option data: the client cookie, followed by the server cookie if known. */
  cookie(server: Endpoint): Uint8Array {
    const { clientCookie, serverCookie } = this.#of(server);
    return Uint8Array.of(...clientCookie, ...serverCookie);
  }

  /** Stores a response's server cookie. Returns false if the client cookie differs, which indicates spoofing. */
  takeCookie(server: Endpoint, cookie: Uint8Array): boolean {
    const known = this.#of(server);
    if (!known.clientCookie.every((octet, index) => octet === cookie[index])) return false;
    const serverCookie = cookie.slice(clientCookieOctets);
    // RFC 7873 §4: a server cookie is 8 to 32 bytes long.
    if (serverCookie.length >= 8 && serverCookie.length <= 32) known.serverCookie = serverCookie;
    return true;
  }

  /** Whether the server has sent a cookie. If so, a response without one may be spoofed (RFC 7873 §5.3). */
  givesCookies(server: Endpoint): boolean {
    return (this.#servers.get(endpointKey(server))?.serverCookie.length ?? 0) > 0;
  }

  /** Called when the server appears to have stopped sending cookies. */
  forgetCookie(server: Endpoint): void {
    this.#of(server).serverCookie = new Uint8Array();
  }

  offsetSeconds(server: Endpoint): number {
    return this.#servers.get(endpointKey(server))?.offsetSeconds ?? 0;
  }

  /** Stores the server's clock offset. `serverSeconds` must come from an authenticated response. */
  takeTime(server: Endpoint, serverSeconds: number): void {
    this.#of(server).offsetSeconds = serverSeconds - wallSeconds(this.#runtime.clock);
  }

  #of(server: Endpoint): ServerState {
    const key = endpointKey(server);
    const known = this.#servers.get(key);
    if (known !== undefined) return known;
    if (this.#servers.size >= serversMax) {
      const [oldest] = this.#servers.keys();
      this.#servers.delete(oldest!);
    }
    const fresh = {
      ednsDisabledUntil: -1,
      clientCookie: this.#runtime.random.bytes(clientCookieOctets),
      serverCookie: new Uint8Array(),
      offsetSeconds: 0,
    };
    this.#servers.set(key, fresh);
    return fresh;
  }
}
