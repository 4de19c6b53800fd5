import { readBody } from "@meridian/runtime";
import type { HttpBody, HttpClient, HttpClientRequest, HttpClientResponse, Runtime } from "@meridian/runtime";
import type { TlsSettings } from "./tls-source.ts";

/** Which HTTP client a request uses. */
interface PoolKey {
  readonly tls: TlsSettings | undefined;
  readonly isSecond: boolean;
}

/** An HTTP client and its number of in-flight requests. */
interface Pool extends PoolKey {
  readonly http: HttpClient;
  exchanges: number;
}

/**
 * The connections to one API server. Requests and watches with the same TLS settings share one HTTP client, and
 * those that ask for a second connection share another.
 *
 * After a certificate rotation, new requests use a new client. The old one is closed when its last request ends, so a
 * rotation never interrupts a watch.
 */
export class ApiConnections implements AsyncDisposable {
  readonly #network: Runtime["network"];
  readonly #options: { readonly origin: string; readonly proxyUrl?: string };
  readonly #pools = new Set<Pool>();
  /** By `isSecond`. */
  readonly #current = new Map<boolean, Pool>();

  constructor(network: Runtime["network"], options: { readonly origin: string; readonly proxyUrl?: string }) {
    this.#network = network;
    this.#options = options;
  }

  /** @throws NetworkError; the signal's reason */
  async request(request: HttpClientRequest, key: PoolKey): Promise<HttpClientResponse> {
    const pool = this.#poolFor(key);
    pool.exchanges++;
    let open = true;
    const release = (): void => {
      if (!open) return;
      open = false;
      request.signal?.removeEventListener("abort", release);
      pool.exchanges--;
      this.#closeIfOver(pool);
    };
    request.signal?.addEventListener("abort", release, { once: true });
    try {
      const response = await pool.http.request(request);
      return { ...response, body: releasing(response.body, release) };
    } catch (error) {
      release();
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const pools = [...this.#pools];
    this.#pools.clear();
    this.#current.clear();
    await Promise.all(pools.map(({ http }) => http[Symbol.asyncDispose]()));
  }

  #poolFor({ tls, isSecond }: PoolKey): Pool {
    const before = this.#current.get(isSecond);
    if (before !== undefined && isSame(before.tls, tls)) return before;
    const http = this.#network.httpClient({ ...this.#options, ...(tls === undefined ? {} : { tls }) });
    const pool: Pool = { tls, isSecond, http, exchanges: 0 };
    this.#current.set(isSecond, pool);
    this.#pools.add(pool);
    if (before !== undefined) this.#closeIfOver(before);
    return pool;
  }

  #closeIfOver(pool: Pool): void {
    if (pool === this.#current.get(pool.isSecond) || pool.exchanges > 0 || !this.#pools.delete(pool)) return;
    // The pool is idle, so an error while closing it affects no request.
    void Promise.resolve(pool.http[Symbol.asyncDispose]()).catch(() => {});
  }
}

/** Wraps a body to call `release` when reading ends. */
function releasing(body: HttpBody, release: () => void): HttpBody {
  return {
    async *[Symbol.asyncIterator]() {
      try {
        yield* body;
      } finally {
        release();
      }
    },
    drain: (take, backpressure) => readBody(body, take, backpressure).finally(release),
  };
}

function isSame(one: TlsSettings | undefined, other: TlsSettings | undefined): boolean {
  if (one === other) return true;
  if (one === undefined || other === undefined) return false;
  return (
    one.caPem === other.caPem &&
    one.certificatePem === other.certificatePem &&
    one.privateKeyPem === other.privateKeyPem &&
    one.serverName === other.serverName &&
    one.insecureSkipVerify === other.insecureSkipVerify
  );
}
