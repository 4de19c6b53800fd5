import type { DnsClient, DnsQueryOptions, Verdict } from "@meridian/dns";
import { ChildAbort } from "../tasks/child-abort.ts";
import { serialIn } from "./soa-response.ts";

/**
 * Sends a peer's SOA queries. One that a starting peer has refused or dropped waits for its timeout, in case another server or a
 * valid signature follows. Serial checks run one at a time, so that would delay the first transfer, and relaying with it.
 */
export class SoaQueries {
  readonly #dnsClient: Pick<DnsClient, "query">;
  /** One function per query in flight. */
  readonly #resends = new Set<() => void>();

  constructor(dnsClient: Pick<DnsClient, "query">) {
    this.#dnsClient = dnsClient;
  }

  async query(question: DnsQueryOptions & { readonly signal: AbortSignal }): Promise<Verdict> {
    using abort = new ChildAbort(question.signal);
    const send = (): Promise<Verdict> => this.#dnsClient.query({ ...question, signal: abort.signal });
    const { promise, resolve, reject } = Promise.withResolvers<Verdict>();
    const resend = (): void => {
      send().then((verdict) => serialIn(verdict) !== undefined && resolve(verdict), reject);
    };
    this.#resends.add(resend);
    send().then(resolve, reject);
    return await promise.finally(() => this.#resends.delete(resend));
  }

  /** Sends the queries in flight again. Only a response with a serial ends one early, and its timeout stays the same. */
  resend(): void {
    for (const resend of this.#resends) resend();
  }
}
