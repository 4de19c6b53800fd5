import type { Endpoint, Runtime } from "@meridian/runtime";
import { rcodeToText } from "../message/codes.ts";
import { composeMessage } from "../message/message.ts";
import { foldNameText, nameFromText } from "../name/name.ts";
import type { TsigKey } from "../tsig/tsig-key.ts";
import type { ZoneSoa } from "../zone/zone-apex.ts";
import type { ClientParts } from "./client-parts.ts";
import { Exchange } from "./exchange.ts";
import { probe, type DnsProbe } from "./probe.ts";
import { Query, type DnsQueryOptions } from "./query.ts";
import { ServerCache } from "./server-cache.ts";
import { StreamExchanges } from "./stream-exchanges.ts";
import { UdpExchanges } from "./udp-exchanges.ts";
import type { Answered, Verdict } from "./verdict.ts";

/** Options for {@link DnsClient}. */
export interface DnsClientOptions {
  /** Source address of queries. Default: chosen by the operating system. */
  readonly from?: string | undefined;
  /** How many UDP sockets, and therefore source ports, the retries to one server are spread over. Default 16. */
  readonly socketsMax?: number;
  /**
   * Randomizes the case of the query name (0x20 encoding) and requires the response to match. Default false, because
   * some old servers do not preserve case.
   */
  readonly randomCase?: boolean;
}

/** The zone that changed and the servers to send NOTIFY to (RFC 1996). */
export interface NotifyOptions {
  readonly zone: string;
  /** The zone's current SOA record, sent in the answer section (RFC 1996 §3.7). */
  readonly soa?: ZoneSoa | undefined;
  readonly servers: readonly Endpoint[];
  /** TSIG key that signs the NOTIFY. If set, only signed responses are accepted. */
  readonly key?: TsigKey | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The result of sending NOTIFY to one server. */
export interface NotifyResult {
  readonly server: Endpoint;
  /** Whether the server responded, with any response code. See `rcode`. */
  readonly acknowledged: boolean;
  readonly rcode?: string;
}

const cnameStepsMax = 8;
const notifyWaitsMs = [1_000, 2_000, 4_000, 8_000, 15_000, 1_000];

/**
 * Queries name servers. Queries to a server share one UDP socket while it works, and one TCP or TLS connection. IDs and ports are
 * random, cookies are always sent, and unsolicited responses are ignored.
 *
 * An unresponsive server costs one attempt, and its late response still counts. A response that is truncated, or lacks
 * the cookie that its server sent before, is retried over TCP. A server that returns FORMERR or NOTIMP to EDNS is
 * queried without EDNS for 15 minutes; a timeout does not have that effect.
 */
export class DnsClient implements AsyncDisposable {
  /** Shared with the update and zone transfer clients of this package. */
  readonly parts: ClientParts;

  constructor(runtime: Runtime, options: DnsClientOptions = {}) {
    const { from, socketsMax = 16, randomCase = false } = options;
    this.parts = {
      runtime,
      randomCase,
      udp: new UdpExchanges(runtime, { from, socketsMax }),
      streams: new StreamExchanges(runtime, { from }),
      memory: new ServerCache(runtime),
    };
  }

  /**
   * Sends a query and returns the result.
   *
   * A server that times out is retried after the others, and its late response is still accepted. A server that returns
   * an error is not retried. If a response ends in an unresolved CNAME, its target is queried at the same servers.
   *
   * Network failures and error responses are returned as results. Rejects with `signal.reason` when aborted.
   *
   * @throws DnsError `BadName` or `BadRecord` if the name or type is invalid
   */
  async query(question: DnsQueryOptions): Promise<Verdict> {
    const deadline = this.parts.runtime.clock.monotonicMs() + question.deadlineMs;
    let name = question.name;
    const collected: Answered[] = [];
    const seen = new Set([foldNameText(name)]);
    for (let step = 0; step < cnameStepsMax; step++) {
      const result = await new Query(this.parts, { ...question, name }, deadline).run();
      if (result.state !== "answered") return result;
      collected.push(result);
      if (result.next === undefined || question.followsAliases === false || seen.has(result.next)) break;
      seen.add(result.next);
      name = result.next;
    }
    const { next: _next, ...last } = collected.at(-1)! as Answered & { next?: string };
    return { ...last, records: collected.flatMap((answered) => answered.records) };
  }

  /**
   * Sends one datagram, without retries or a timeout, and reports responses until the returned function is called. For
   * callers that do their own timing, such as a failure detector.
   *
   * @throws DnsError `BadName` or `BadRecord` if the name or type is invalid
   */
  probe(question: DnsProbe): () => void {
    return probe(this.parts, question);
  }

  /**
   * Sends NOTIFY (RFC 1996) to all servers in parallel. Retries after 1, 2, 4, 8 and 15 s until a server responds with
   * any response code. Rejects with `signal.reason` when aborted.
   */
  async notify(options: NotifyOptions): Promise<readonly NotifyResult[]> {
    options.signal?.throwIfAborted();
    return Promise.all(options.servers.map((server) => this.#notifyOne(server, options)));
  }

  /** How far a server's clock is ahead, from its last authenticated BADTIME response. 0 if it has sent none. */
  clockOffsetSeconds(server: Endpoint): number {
    return this.parts.memory.offsetSeconds(server);
  }

  /** Closes the sockets. Queries in flight return `unreachable` at their deadline. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.parts.udp[Symbol.asyncDispose](), this.parts.streams[Symbol.asyncDispose]()]);
  }

  async #notifyOne(server: Endpoint, { zone, soa, key, signal }: NotifyOptions): Promise<NotifyResult> {
    const { message, questionLength } = composeNotify(zone, soa);
    const result = await new Exchange(this.parts, message, {
      server,
      key,
      questionLength,
      waitsMs: notifyWaitsMs,
      streamMs: 0,
      signal,
    }).run();
    if (result.kind !== "replied") return { server, acknowledged: false };
    return { server, acknowledged: true, rcode: rcodeToText(result.message[3]! & 15) };
  }
}

function composeNotify(
  zone: string,
  soa: ZoneSoa | undefined,
): { message: Uint8Array; questionLength: number } {
  const answers =
    soa === undefined ? [] : [{ name: zone, type: "SOA", class: 1, ttl: soa.ttl, data: soaData(soa) }];
  const message = composeMessage({
    opcode: 4,
    authoritative: true,
    questions: [{ name: zone, type: "SOA", class: 1 }],
    answers,
  });
  return { message, questionLength: nameFromText(zone).length + 4 };
}

function soaData({ mname, rname, serial, refresh, retry, expire, minimum }: ZoneSoa): string {
  return `${mname} ${rname} ${serial} ${refresh} ${retry} ${expire} ${minimum}`;
}
