import type { DnsClient, DnsQueryOptions, Verdict } from "@meridian/dns";
import { ChildAbort } from "../tasks/child-abort.ts";

/**
 * Sends a peer's SOA queries, and resends the pending ones when the peer starts serving. Otherwise a query that the starting peer
 * has refused could block the next serial check until its timeout.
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
      send().then((verdict) => verdict.state === "answered" && resolve(verdict), reject);
    };
    this.#resends.add(resend);
    send().then(resolve, reject);
    return await promise.finally(() => this.#resends.delete(resend));
  }

  /** Only an answer ends a query early, and not an error. The original query's timeout still applies. */
  resend(): void {
    for (const resend of this.#resends) resend();
  }
}
