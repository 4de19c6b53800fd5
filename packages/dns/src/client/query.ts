import { messageOf, type Endpoint } from "@meridian/runtime";
import { rcodeToText } from "../message/codes.ts";
import { headerOctets } from "../message/header.ts";
import { composeMessage, tryParseMessage, type Edns, type Message } from "../message/message.ts";
import { nameFromText } from "../name/name.ts";
import type { TsigKey } from "../tsig/tsig-key.ts";
import type { ClientParts } from "./client-parts.ts";
import { clientSubnetOptions } from "./client-subnet.ts";
import { Inbox } from "./inbox.ts";
import { classifyReply, type QueryResult } from "./reply.ts";
import { requestSignerFor, verificationErrorText, type CheckedReply } from "./request-signer.ts";
import { cookieOption } from "./server-cache.ts";
import type { DnsTlsOptions } from "./stream-exchanges.ts";
import { endpointKey } from "./udp-exchanges.ts";
import type { Verdict } from "./verdict.ts";

/** A query, the servers to send it to, and its timeout. */
export interface DnsQueryOptions {
  readonly name: string;
  /** A type mnemonic such as `A`, or the generic form `TYPE666`. */
  readonly type: string;
  /** Servers are tried in this order, repeatedly, until the timeout. */
  readonly servers: readonly Endpoint[];
  /** Total timeout in milliseconds, including retries and TCP fallback. */
  readonly deadlineMs: number;
  /** Sets RD. Default false. */
  readonly recursionDesired?: boolean;
  /**
   * An address or a CIDR, sent as EDNS Client Subnet (RFC 7871) to get the geo answer for that client. A CIDR's host
   * bits are not sent. An invalid value sends no option.
   */
  readonly clientAddress?: string | undefined;
  /** TSIG key that signs the query (RFC 8945). If set, only signed responses are accepted. */
  readonly key?: TsigKey | undefined;
  /** `udp` falls back to TCP on truncation. `tls` is DNS over TLS (RFC 7858). Default `udp`. */
  readonly transport?: "udp" | "tcp" | "tls";
  /** How to authenticate the server if `transport` is `tls`. */
  readonly tls?: DnsTlsOptions | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Whether to query the target of a CNAME that the response does not resolve. An authoritative server may refuse that. Default true. */
  readonly followsAliases?: boolean;
}

interface Reply {
  readonly server: Endpoint;
  readonly withEdns: boolean;
  readonly checked: CheckedReply;
}

/** `ignored` (invalid response) and `resent` mean keep waiting. `unusable` means stop trying this server. */
type ReplyAction = QueryResult | "ignored" | "resent" | "unusable";

const payloadSize = 1232;
/** Queries over TLS are padded to a multiple of this size to hide their length (RFC 8467 §4.1). */
const paddingOctets = 128;
const paddingOption = 12;
const optionHeadOctets = 4;
const firstTryMs = 400;
const shortestTryMs = 20;

export class Query {
  readonly #parts: ClientParts;
  readonly #question: DnsQueryOptions;
  readonly #deadline: number;
  readonly #inbox: Inbox<Reply>;
  readonly #cancels: (() => void)[] = [];
  /** Servers that were already retried after BADTIME or BADCOOKIE. */
  readonly #resynced = new Set<string>();
  #hasUnverifiedReply = false;
  #reason: string;
  #tsigError: string | undefined;

  constructor(parts: ClientParts, question: DnsQueryOptions, deadline: number) {
    this.#parts = parts;
    this.#question = question;
    this.#deadline = deadline;
    this.#inbox = new Inbox(parts.runtime.clock);
    this.#reason = question.servers.length === 0 ? "no servers configured" : "query timed out";
  }

  /** Rejects only with `signal.reason`. */
  async run(): Promise<QueryResult> {
    const { servers, signal, deadlineMs } = this.#question;
    const candidates = new Map(servers.map((server) => [endpointKey(server), server]));
    let refused: Verdict | undefined;
    let tryMs = Math.min(firstTryMs, Math.max(shortestTryMs, deadlineMs / (2 * servers.length + 2)));
    try {
      for (; candidates.size > 0 && this.#remainingMs() > 0; tryMs *= 2) {
        for (const server of [...candidates.values()]) {
          if (!candidates.has(endpointKey(server)) || this.#remainingMs() <= 0) continue;
          const sentAtMs = this.#now();
          await this.#attempt(server);
          // A response that fails verification still shows that the source port works.
          let mayBeLost = (this.#question.transport ?? "udp") === "udp";
          let tryEnd = this.#endOf(tryMs);
          // Also accept late responses from servers tried earlier. Their errors do not end this attempt.
          while (candidates.has(endpointKey(server))) {
            const reply = await this.#inbox.next(tryEnd - this.#now(), signal);
            if (reply === undefined) {
              if (mayBeLost) this.#parts.udp.reportFailure(server, sentAtMs);
              break;
            }
            if (reply.server === server) mayBeLost = false;
            const result = await this.#handleReply(reply);
            if (result === "ignored") continue;
            if (result === "resent") {
              tryEnd = this.#endOf(tryMs);
              continue;
            }
            if (result !== "unusable" && result.state === "answered") return result;
            candidates.delete(endpointKey(reply.server));
            if (result !== "unusable") refused = result;
          }
        }
      }
    } finally {
      for (const cancel of this.#cancels) cancel();
    }
    signal?.throwIfAborted();
    const unverified = this.#hasUnverifiedReply ? { unverified: true, unproved: true } : {};
    const tsig = this.#tsigError === undefined ? {} : { tsigError: this.#tsigError };
    return refused ?? { state: "unreachable", reason: this.#reason, ...unverified, ...tsig };
  }

  async #attempt(server: Endpoint): Promise<void> {
    if ((this.#question.transport ?? "udp") === "udp") {
      await this.#send(server, this.#parts.memory.usesEdns(server));
      return;
    }
    const reply = await this.#sendOverStream(server);
    if (reply !== undefined) this.#inbox.push(reply);
  }

  /** Sends the query over UDP. Returns false if sending fails. */
  async #send(server: Endpoint, withEdns: boolean): Promise<boolean> {
    const { message, questionLength } = this.#compose(server, withEdns);
    try {
      const cancel = await this.#parts.udp.send(message, server, {
        questionLength,
        exactCase: this.#parts.randomCase,
        seal: requestSignerFor(this.#parts, server, this.#question.key),
        onReply: (checked) => this.#inbox.push({ server, withEdns, checked }),
      });
      this.#cancels.push(cancel);
      return true;
    } catch (error) {
      this.#reason = `failed to send the query: ${messageOf(error)}`;
      return false;
    }
  }

  async #sendOverStream(server: Endpoint): Promise<Reply | undefined> {
    const { transport, tls = {}, signal, servers } = this.#question;
    const withEdns = this.#parts.memory.usesEdns(server);
    const { message, questionLength } = this.#compose(server, withEdns);
    const remainingMs = this.#remainingMs();
    const checked = await this.#parts.streams.ask(message, {
      server,
      tls: transport === "tls" ? tls : undefined,
      questionLength,
      seal: requestSignerFor(this.#parts, server, this.#question.key),
      // Leave half of the remaining time for the other servers, if any.
      timeoutMs: servers.length > 1 ? remainingMs / 2 : remainingMs,
      signal,
    });
    return checked === undefined ? undefined : { server, withEdns, checked };
  }

  async #handleReply(reply: Reply): Promise<ReplyAction> {
    const message = this.#read(reply);
    if (typeof message === "string") return message === "badTime" ? this.#resend(reply) : "ignored";
    const { server, withEdns } = reply;
    if (this.#lacksCookie(reply, message)) {
      // Retry over TCP, which cannot be spoofed off-path. Forget the cookie in case the server has disabled cookies.
      this.#parts.memory.forgetCookie(server);
      return this.#retryOverStream(server, "the response had no server cookie");
    }
    const rcode = rcodeToText(message.rcode);
    if (rcode === "BADCOOKIE" && withEdns) {
      // RFC 7873 §5.3: retry once with the new server cookie, then over TCP.
      return this.#resynced.has(endpointKey(server)) ? this.#retryOverStream(server) : this.#resend(reply);
    }
    if (withEdns && message.edns === undefined && (rcode === "FORMERR" || rcode === "NOTIMP")) {
      // The server does not support EDNS (RFC 6891 §7). A timeout does not trigger this fallback.
      this.#parts.memory.rememberPlain(server);
      return (await this.#send(server, false)) ? "resent" : "unusable";
    }
    return message.truncated ? this.#retryOverStream(server) : classifyReply(message, this.#question, server);
  }

  /** RFC 7873 §5.3: a UDP response without a cookie is not trusted if the server has sent one before. */
  #lacksCookie({ server, withEdns }: Reply, message: Message): boolean {
    if ((this.#question.transport ?? "udp") !== "udp" || !withEdns || this.#question.key !== undefined)
      return false;
    return cookieOf(message) === undefined && this.#parts.memory.givesCookies(server);
  }

  /** Parses a response. Returns `badTime` for an authenticated BADTIME error and `invalid` for an invalid response. */
  #read({ server, withEdns, checked }: Reply): Message | "badTime" | "invalid" {
    switch (checked.kind) {
      case "unverified":
        this.#hasUnverifiedReply = true;
        this.#reason = verificationErrorText(checked);
        this.#tsigError = checked.error;
        return "invalid";
      case "badTime":
        this.#parts.memory.takeTime(server, checked.serverSeconds);
        this.#reason = "clock skew between this host and the server (TSIG BADTIME)";
        this.#tsigError = "BADTIME";
        return "badTime";
      case "verified": {
        const message = tryParseMessage(checked.message);
        const cookie = message === undefined ? undefined : cookieOf(message);
        const isSpoofed =
          withEdns && cookie !== undefined && !this.#parts.memory.takeCookie(server, cookie.octets);
        return message === undefined || isSpoofed ? "invalid" : message;
      }
    }
  }

  /** Retries with the server's clock offset or new cookie, at most once per server. */
  async #resend({ server, withEdns }: Reply): Promise<ReplyAction> {
    if (this.#resynced.has(endpointKey(server))) return "unusable";
    this.#resynced.add(endpointKey(server));
    if ((this.#question.transport ?? "udp") !== "udp") return this.#retryOverStream(server);
    return (await this.#send(server, withEdns)) ? "resent" : "unusable";
  }

  /** Retries over TCP or TLS. The content of the previous response is discarded. */
  async #retryOverStream(server: Endpoint, why = "the response was truncated"): Promise<ReplyAction> {
    const reply = await this.#sendOverStream(server);
    const message = reply === undefined ? undefined : this.#read(reply);
    if (message === undefined || typeof message === "string" || message.truncated) {
      if (message !== "invalid") this.#reason = `${why}, and the retry over TCP failed`;
      return "unusable";
    }
    return classifyReply(message, this.#question, server);
  }

  #compose(server: Endpoint, withEdns: boolean): { message: Uint8Array; questionLength: number } {
    const { name, type, transport, recursionDesired = false } = this.#question;
    const options = [
      { code: cookieOption, octets: this.#parts.memory.cookie(server) },
      ...clientSubnetOptions(this.#question.clientAddress),
    ];
    const compose = (): Uint8Array =>
      composeMessage({
        recursionDesired,
        questions: [{ name, type, class: 1 }],
        ...(withEdns ? { edns: { payloadSize, version: 0, dnssecOk: false, options } } : {}),
      });
    let message = compose();
    if (withEdns && transport === "tls") {
      const over = (message.length + optionHeadOctets) % paddingOctets;
      options.push({ code: paddingOption, octets: new Uint8Array(over === 0 ? 0 : paddingOctets - over) });
      message = compose();
    }
    const nameLength = nameFromText(name).length;
    if (this.#parts.randomCase)
      this.#randomizeCase(message.subarray(headerOctets, headerOctets + nameLength));
    return { message, questionLength: nameLength + 4 };
  }

  /** Randomizes the case of the name (0x20 encoding), which makes responses harder to spoof. */
  #randomizeCase(name: Uint8Array): void {
    const randomBytes = this.#parts.runtime.random.bytes(name.length);
    for (let index = 0; index < name.length; index++) {
      const letter = name[index]! | 0x20;
      // Label lengths are at most 63, below `A`, so they are never mistaken for letters.
      if (name[index]! >= 0x41 && letter >= 0x61 && letter <= 0x7a && (randomBytes[index]! & 1) === 1)
        name[index]! ^= 0x20;
    }
  }

  #now(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }

  #remainingMs(): number {
    return this.#deadline - this.#now();
  }

  #endOf(tryMs: number): number {
    return Math.min(this.#deadline, this.#now() + tryMs);
  }
}

function cookieOf(message: Message): Edns["options"][number] | undefined {
  return message.edns?.options.find(({ code }) => code === cookieOption);
}
