import type { Endpoint } from "./endpoint.ts";
import type { StreamServer, StreamServerOptions } from "./stream-server.ts";
import type { TlsClientOptions, TlsServerIdentity } from "./tls-options.ts";

/** The sender of a message. The server reuses one object for all datagrams. */
export interface DatagramClient {
  /** May be formatted lazily from `octets`, so read it only if the text form is needed. */
  readonly address: string;
  readonly port: number;
  /** `udp`, or the stream transport if the same handler also answers framed messages or HTTP requests. */
  readonly transport: "udp" | "tcp" | "tls" | "https";
  /**
   * The address in network byte order, in a 16-byte buffer of which IPv4 uses the first 4. Valid until the next
   * message.
   */
  readonly octets: Uint8Array;
  readonly octetCount: 4 | 16;
}

/** Returned by an `AnswerDatagram` for a message that cannot be answered synchronously. */
export const deferred = -1;

/**
 * Handles one message: reads `length` bytes at `offset` of `input`, writes the response at the start of `output` and
 * returns its length. 0 means no response, and `deferred` passes the message to the server's `DeferDatagram`. It must
 * be synchronous, retain no allocations and never throw.
 *
 * The caller owns both buffers and may reuse them as soon as the function returns, which lets a server process
 * datagrams in batches.
 */
// oxlint-disable-next-line max-params -- an options object per datagram would be the hot path's only allocation
export type AnswerDatagram = (
  input: Uint8Array,
  offset: number,
  length: number,
  client: DatagramClient,
  output: Uint8Array,
) => number;

/**
 * Handles a `deferred` message. `message` and `client` are copies and may be retained. `reply` sends one datagram back
 * at any time, and does nothing after the server has closed.
 */
export type DeferDatagram = (
  message: Uint8Array,
  client: DatagramClient,
  reply: (response: Uint8Array) => void,
) => void;

/** Options of {@link Network.serveUdp}. */
export interface UdpServerOptions {
  readonly address: string;
  /** 0 picks a free port. */
  readonly port: number;
  readonly answer: AnswerDatagram;
  /** Handles `deferred` messages. If unset, they are dropped. */
  readonly defer?: DeferDatagram | undefined;
  /** Called for each response that is dropped because the send queue is full. */
  readonly onLost?: () => void;
}

/** A bound UDP server that answers each datagram with one function. */
export interface UdpServer extends AsyncDisposable {
  readonly local: Endpoint;
}

/** A client UDP socket. */
export interface UdpSocket extends AsyncDisposable {
  readonly local: Endpoint;
  /** Sends one datagram, best effort. Network errors are treated as packet loss. */
  send(datagram: Uint8Array, to: Endpoint): void;
}

/** One TCP connection. */
export interface TcpConnection extends AsyncDisposable {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  /** The received bytes. Ends when the peer closes its side and throws if the connection breaks. Single reader only. */
  readonly received: AsyncIterable<Uint8Array>;
  /**
   * Resolves when the bytes are queued. Waits while the send buffer is full and rejects if the connection is broken.
   */
  write(bytes: Uint8Array): Promise<void>;
  /** Closes the sending side after flushing pending writes. */
  end(): Promise<void>;
  /** Aborts the connection immediately. */
  destroy(): void;
}

/** A TCP listener. Disposing it stops accepting and aborts open connections. */
export interface TcpListener extends AsyncDisposable {
  readonly local: Endpoint;
}

/** Header fields by lower-case name. */
export type HttpHeaders = Readonly<Record<string, string>>;

/** A request received by an HTTP server. The body is fully buffered, up to the server's limit. */
export interface HttpRequest {
  readonly method: string;
  /** Path and query exactly as sent, starting with `/`. */
  readonly target: string;
  readonly headers: HttpHeaders;
  readonly body: Uint8Array;
  readonly client: Endpoint;
  /** The subject of the client certificate, if it was verified against the server's `clientCaPem`. */
  readonly clientCertificate?: { readonly commonName: string; readonly organizations: readonly string[] };
  /** Aborts when the client disconnects or the server closes. */
  readonly signal: AbortSignal;
}

/**
 * A handler's response. A streamed body is flushed chunk by chunk, and the headers are sent before the first chunk is
 * read.
 */
export interface HttpResponse {
  readonly status: number;
  readonly headers: HttpHeaders;
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
}

/** Serves one request. If it rejects, the server logs the error and responds with 500. */
export type HttpHandler = (request: HttpRequest) => Promise<HttpResponse>;

export interface HttpServerOptions {
  readonly address: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** If set, serves HTTPS with HTTP/2 and HTTP/1.1 (negotiated by ALPN). Otherwise serves plain HTTP/1.1. */
  readonly tls?: TlsServerIdentity | undefined;
  readonly handler: HttpHandler;
  /** Requests with a larger body get a 413 response. */
  readonly bodyBytesMax: number;
  /**
   * Maximum number of open connections. At the limit, a new connection evicts the one that has been idle longest, or is
   * refused if all are busy. A connection is busy from a complete request to the end of its response. Default 4,096.
   */
  readonly connectionsMax?: number;
  /**
   * Maximum number of busy connections. One more resets the one that has made no progress for longest, so
   * do not set it for a server with watches. If it is below `connectionsMax`, no connection is refused. Default: none.
   */
  readonly busyConnectionsMax?: number;
  /**
   * Maximum open requests per connection. Over HTTP/1.1 they are handled one at a time, and exceeding the limit closes
   * the connection. Default 1,000.
   */
  readonly streamsMax?: number;
  /**
   * Limit on the memory of all open requests and their unsent responses, except streamed responses. Above it, the
   * connection that holds the most is closed. A response counts as at most 4 MiB, so larger ones can exceed the limit.
   * Default: 256 MiB, or four times `bodyBytesMax` if that is more.
   */
  readonly bufferedBytesMax?: number;
  /**
   * Whether the process has memory to spare. Called after connections and requests have allocated about 1 MiB, so it
   * can also collect their garbage. If it returns false, half of the connections are closed: first those that hold the
   * most, then the least recently active. None is closed if all together take under 3 MiB, unless others
   * are still closing. Default: no check.
   */
  readonly hasMemory?: (() => boolean) | undefined;
  /** Timeout for receiving a complete request. Default 120,000. */
  readonly requestMs?: number;
  /**
   * Idle timeout of a connection. Default: 120,000 for HTTP/1.1; none for HTTP/2, as long as the peer answers PINGs.
   */
  readonly idleMs?: number;
}

/**
 * A running HTTP server.
 *
 * The head of a streamed response is sent before its first chunk is requested, and the stream waits for a slow reader.
 * If the body throws, the stream is reset. `request.signal` aborts when the client disconnects or the server closes,
 * but not after a completed exchange. Closing gives open requests two seconds to finish.
 *
 * After a 413 over HTTP/1.1, up to 16 MiB more of the body are discarded before the connection closes. An HTTP/2
 * connection ends after a burst of about 1,000 stream resets, or more than 33 a second after that.
 */
export interface HttpServer extends AsyncDisposable {
  readonly local: Endpoint;
  /**
   * Replaces the certificate for new handshakes. Has no effect without TLS.
   *
   * @throws NetworkError `Broken` if the certificate and key do not match; the previous certificate stays in use
   */
  setTls(tls: TlsServerIdentity): void;
}

export interface HttpClientOptions {
  /** `https://address:port` or `http://address:port`; the host may be a name. */
  readonly origin: string;
  /**
   * Proxy for all connections: `http://` or `https://` (using CONNECT), or `socks5://`, followed by
   * `[user:password@]host:port`. The simulated network does not support proxies.
   */
  readonly proxyUrl?: string | undefined;
  readonly tls?:
    | {
        readonly caPem?: string | undefined;
        readonly certificatePem?: string | undefined;
        readonly privateKeyPem?: string | undefined;
        readonly serverName?: string | undefined;
        readonly insecureSkipVerify?: boolean | undefined;
        /**
         * SHA-256 fingerprints in hex, with or without colons. The server's certificate must have one of them; its issuer,
         * names and validity period are then not checked.
         */
        readonly pinnedSha256?: readonly string[];
      }
    | undefined;
}

export interface HttpClientRequest {
  readonly method: string;
  readonly target: string;
  /** A header with several values is sent once per value. */
  readonly headers?: Readonly<Record<string, string | readonly string[]>>;
  readonly body?: Uint8Array | undefined;
  /** Accepts a gzip response and decompresses it transparently. Default false. Has no effect in the simulator. */
  readonly compressed?: boolean;
  /** Cancels the request, including the response body. The call or the body then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export interface HttpClientResponse {
  readonly status: number;
  readonly headers: HttpHeaders;
  /** The streamed body. Throws if the response is cut off. Single reader only; either read it or abort the request. */
  readonly body: HttpBody;
}

/** A streamed response body. */
export interface HttpBody extends AsyncIterable<Uint8Array> {
  /**
   * Fast path for synchronous consumers: calls `take` with each chunk as it arrives, without an event loop turn per
   * chunk, and resolves at the end. Rejects with the errors that iteration would throw, or with what `take` throws.
   * Calls `backpressure` after each chunk.
   */
  drain?(take: (chunk: Uint8Array) => void, backpressure?: Backpressure): Promise<void>;
}

/** If it returns a promise, the producer pauses until that resolves. It must not reject, and must resolve if the request is aborted. */
export type Backpressure = () => Promise<void> | undefined;

/** Calls `take` with each chunk of a body. Uses `drain` if available, and iterates otherwise. */
export async function readBody(
  body: HttpBody,
  take: (chunk: Uint8Array) => void,
  backpressure?: Backpressure,
): Promise<void> {
  if (body.drain !== undefined) return body.drain(take, backpressure);
  for await (const chunk of body) {
    take(chunk);
    const ready = backpressure?.();
    if (ready !== undefined) await ready;
  }
}

/**
 * An HTTP client for one origin. It reuses connections and reconnects after a failure. It uses HTTP/2 over TLS if the
 * server offers it (with a PING after 15 s idle and a 10 s PING timeout), and otherwise HTTP/1.1 with keep-alive.
 */
export interface HttpClient extends AsyncDisposable {
  /** @throws NetworkError if no response was received */
  request(request: HttpClientRequest): Promise<HttpClientResponse>;
}

/** All network I/O of one node. */
export interface Network {
  serveUdp(options: UdpServerOptions): Promise<UdpServer>;
  bindUdp(options: {
    readonly address: string;
    readonly port: number;
    /** The buffer is valid only until the callback returns. */
    readonly onDatagram: (datagram: Uint8Array, from: Endpoint) => void;
  }): Promise<UdpSocket>;
  listenTcp(options: {
    readonly address: string;
    readonly port: number;
    readonly onConnection: (connection: TcpConnection) => void;
  }): Promise<TcpListener>;
  /** Like `listenTcp`, but delivers received bytes synchronously, which is faster for a busy server. */
  serveStreams(options: StreamServerOptions): Promise<StreamServer>;
  connectTcp(options: {
    readonly to: Endpoint;
    /** The source address. Default: any. */
    readonly from?: string | undefined;
    readonly signal?: AbortSignal | undefined;
  }): Promise<TcpConnection>;
  /** Like `connectTcp`, followed by a TLS handshake. Also rejects if certificate verification fails. */
  connectTls(options: {
    readonly to: Endpoint;
    readonly from?: string | undefined;
    readonly tls: TlsClientOptions;
    /** Returns bytes to send before the handshake, such as a PROXY protocol header. */
    readonly preface?: ((local: Endpoint) => Uint8Array) | undefined;
    readonly signal?: AbortSignal | undefined;
  }): Promise<TcpConnection>;
  serveHttp(options: HttpServerOptions): Promise<HttpServer>;
  httpClient(options: HttpClientOptions): HttpClient;
}

/** The code of a `NetworkError`. */
export type NetworkErrorCode =
  /** Another socket is bound to the port. Stop the other listener or choose another port. */
  | "AddressInUse"
  /** The host or simulated node does not have the address. Use one of its own. */
  | "AddressNotAvailable"
  /** A privileged port or a firewall rule. Grant `CAP_NET_BIND_SERVICE`, use a port above 1023, or check the firewall. */
  | "PermissionDenied"
  /** The connection was refused. Check the address and port, and that the server is running. */
  | "Refused"
  /** No route, an unknown host name, or no free file descriptors. Check the address, routes and system limits. */
  | "Unreachable"
  /** The connection was lost, or the peer uses another protocol or an untrusted certificate. Reconnect; check the scheme and CA. */
  | "Broken"
  /** The client or connection was closed locally, or the server is shutting down. Create a new one or retry later. */
  | "Closed"
  /** Connecting, an HTTP/2 PING or a TCP keepalive timed out. Check that the server is running and reachable. */
  | "Timeout";

/** A network failure. The real and the simulated network use the same codes. */
export class NetworkError extends Error {
  override readonly name = "NetworkError";
  readonly code: NetworkErrorCode;
  constructor(code: NetworkErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
