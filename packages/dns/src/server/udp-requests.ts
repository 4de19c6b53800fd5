import { ReusedClient, type DatagramClient, type DeferDatagram, type Logger } from "@meridian/runtime";
import type { RequestPipeline } from "./dns-request.ts";
import { ProxyHeader } from "./proxy-header.ts";
import type { ProxySources } from "./proxy-sources.ts";

/** Limit on concurrent deferred requests. Further ones are dropped. */
const requestsMax = 256;

export interface UdpRequestsOptions {
  readonly requests: () => RequestPipeline | undefined;
  readonly proxies: ProxySources;
  readonly log: Logger;
  readonly onLost: () => void;
}

/** Passes deferred UDP requests to the pipeline, with limited concurrency. Disposing it aborts those in progress. */
export class UdpRequests implements Disposable {
  readonly #options: UdpRequestsOptions;
  readonly #header: ProxyHeader = new ProxyHeader();
  readonly #abort: AbortController = new AbortController();
  #pending = 0;

  constructor(options: UdpRequestsOptions) {
    this.#options = options;
  }

  readonly defer: DeferDatagram = (message, client, reply) => {
    const requests = this.#options.requests();
    if (requests === undefined) return;
    if (this.#pending >= requestsMax) {
      this.#options.onLost();
      return;
    }
    void this.#serve(requests, this.#unwrap(message, client), reply);
  };

  [Symbol.dispose](): void {
    this.#abort.abort();
  }

  /** Strips the PROXY header and substitutes the original client, as `answerProxied` did for the answer function. */
  #unwrap(message: Uint8Array, client: DatagramClient): { message: Uint8Array; client: DatagramClient } {
    const header = this.#header;
    if (!this.#options.proxies.has(client)) return { message, client };
    if (header.read(message, 0, message.length, "datagram") !== "ok") return { message, client };
    const rest = message.subarray(header.length);
    if (header.local) return { message: rest, client };
    const proxied = new ReusedClient("udp");
    proxied.setOctets(message, header.addressAt, header.addressOctets, header.port);
    return { message: rest, client: proxied };
  }

  async #serve(
    requests: RequestPipeline,
    request: { readonly message: Uint8Array; readonly client: DatagramClient },
    reply: (octets: Uint8Array) => void,
  ): Promise<void> {
    const { signal } = this.#abort;
    this.#pending++;
    try {
      for await (const answer of requests.handle({ ...request, signal })) reply(answer);
    } catch (error) {
      if (!signal.aborted) this.#options.log.warn("failed to answer a UDP request", { error });
    }
    this.#pending--;
  }
}
