import type { Endpoint } from "@meridian/runtime";
import type { TsigKey } from "../tsig/tsig-key.ts";
import type { ClientParts } from "./client-parts.ts";
import { Inbox } from "./inbox.ts";
import { requestSignerFor, type CheckedReply } from "./request-signer.ts";

/** The destination and timeouts of a request other than a query, such as NOTIFY or UPDATE. */
export interface ExchangeOptions {
  readonly server: Endpoint;
  readonly key: TsigKey | undefined;
  /** Length in bytes of the question section, which the response must echo. */
  readonly questionLength: number;
  /** Timeout of each UDP attempt. An empty list skips UDP. */
  readonly waitsMs: readonly number[];
  /** Timeout over TCP, which is used after the UDP attempts or a truncated response. 0 disables TCP. */
  readonly streamMs: number;
  readonly signal: AbortSignal | undefined;
}

export type ExchangeResult =
  | {
      readonly kind: "replied";
      /** The response. Its TSIG has been verified if the request was signed. */
      readonly message: Uint8Array;
      /** Number of transmissions. If more than 1, the server may have processed an earlier one. */
      readonly sent: number;
    }
  /** The server responded, but no response passed TSIG verification. */
  | { readonly kind: "unverified"; readonly reason: string; readonly error?: string }
  | { readonly kind: "timeout" };

/** Sends a request, retrying until it gets a response or runs out of attempts. Rejects only with `signal.reason`. */
export class Exchange {
  readonly #parts: ClientParts;
  readonly #message: Uint8Array;
  readonly #options: ExchangeOptions;
  readonly #inbox: Inbox<CheckedReply>;
  readonly #cancels: (() => void)[] = [];
  #result: ExchangeResult = { kind: "timeout" };
  #resynced = false;
  #sent = 0;

  constructor(parts: ClientParts, message: Uint8Array, options: ExchangeOptions) {
    this.#parts = parts;
    this.#message = message;
    this.#options = options;
    this.#inbox = new Inbox(parts.runtime.clock);
  }

  async run(): Promise<ExchangeResult> {
    const { waitsMs, streamMs, signal } = this.#options;
    try {
      for (const waitMs of waitsMs) {
        signal?.throwIfAborted();
        const reply = await this.#overUdp(waitMs);
        if (reply === "truncated") break;
        if (reply !== undefined) return reply;
      }
      return streamMs > 0 ? await this.#overStream() : this.#result;
    } finally {
      for (const cancel of this.#cancels) cancel();
    }
  }

  async #overUdp(waitMs: number): Promise<ExchangeResult | "truncated" | undefined> {
    const { clock } = this.#parts.runtime;
    const sentAtMs = clock.monotonicMs();
    await this.#send();
    let end = clock.monotonicMs() + waitMs;
    for (let hasResponded = false; ; hasResponded = true) {
      const reply = await this.#inbox.next(end - clock.monotonicMs(), this.#options.signal);
      if (reply === undefined) {
        if (!hasResponded) this.#parts.udp.reportFailure(this.#options.server, sentAtMs);
        return undefined;
      }
      const handled = this.#handleReply(reply);
      if (handled === "resync") {
        await this.#send();
        end = clock.monotonicMs() + waitMs;
      } else if (handled !== undefined) {
        return (handled.message[2]! & 2) !== 0 && this.#options.streamMs > 0
          ? "truncated"
          : { ...handled, sent: this.#sent };
      }
    }
  }

  async #send(): Promise<void> {
    const { server, key, questionLength } = this.#options;
    this.#sent++;
    const sending = this.#parts.udp.send(this.#message.slice(), server, {
      questionLength,
      seal: requestSignerFor(this.#parts, server, key),
      onReply: (reply) => this.#inbox.push(reply),
    });
    // Ignore a failure to open a socket: the next attempt may succeed.
    this.#cancels.push(await sending.catch(() => () => {}));
  }

  async #overStream(): Promise<ExchangeResult> {
    const { server, key, questionLength, streamMs, signal } = this.#options;
    for (;;) {
      this.#sent++;
      const reply = await this.#parts.streams.ask(this.#message.slice(), {
        server,
        questionLength,
        seal: requestSignerFor(this.#parts, server, key),
        timeoutMs: streamMs,
        signal,
      });
      if (reply === undefined) return this.#result;
      const handled = this.#handleReply(reply);
      if (handled === undefined) return this.#result;
      if (handled !== "resync") return { ...handled, sent: this.#sent };
    }
  }

  /** Returns `resync` after the first BADTIME response: the caller retries with the server's clock offset. */
  #handleReply(reply: CheckedReply): { kind: "replied"; message: Uint8Array } | "resync" | undefined {
    switch (reply.kind) {
      case "verified":
        return { kind: "replied", message: reply.message };
      case "unverified":
        this.#result = reply;
        return undefined;
      case "badTime":
        this.#result = {
          kind: "unverified",
          reason: "clock skew between this host and the server (TSIG BADTIME)",
          error: "BADTIME",
        };
        if (this.#resynced) return undefined;
        this.#resynced = true;
        this.#parts.memory.takeTime(this.#options.server, reply.serverSeconds);
        return "resync";
    }
  }
}
