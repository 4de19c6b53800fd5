import type { Endpoint } from "./endpoint.ts";
import type { TlsServerIdentity } from "./tls-options.ts";

/**
 * An accepted connection that delivers received bytes to its `StreamSink` synchronously, without promises, iterators or
 * copies.
 */
export interface StreamConnection {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  /**
   * Sends bytes without blocking. Returns true if the buffer may be reused. Otherwise it is still queued and must not
   * be modified.
   */
  send(bytes: Uint8Array): boolean;
  /** Whether the send buffer is full, so that the next `send` should wait for `onDrain`. */
  readonly congested: boolean;
  /** Stops reading until `resume`. Bytes that were already read may still be delivered. */
  pause(): void;
  resume(): void;
  /**
   * Starts TLS with the server's `tls` options. `received` holds handshake bytes that were already delivered. After
   * this call, the connection sends and delivers plaintext inside the TLS session. Call it at most once, before sending
   * anything.
   */
  secure(received: Uint8Array): void;
  /** Closes the sending side after flushing pending writes. */
  end(): void;
  /** Aborts the connection immediately. */
  destroy(): void;
}

/** Receives the events of a connection. The callbacks must not throw. */
export interface StreamSink {
  /** Called with received bytes. The buffer is valid only until the callback returns. */
  onOctets(bytes: Uint8Array): void;
  /** Called when the connection is no longer `congested`. */
  onDrain(): void;
  /**
   * Called when the peer has closed its side, or reset the connection after its last bytes. Call `end`, and `onClose`
   * follows.
   */
  onEnd(): void;
  /** Called last, when the connection has closed for any reason. */
  onClose(): void;
}

/** The TLS settings of a stream server. */
export interface StreamTls extends TlsServerIdentity {
  /** ALPN protocols in order of preference. Clients without ALPN are also accepted. */
  readonly protocols: readonly string[];
}

/** Options of `Network.serveStreams`. */
export interface StreamServerOptions {
  readonly address: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** Enables `secure`. Connections start in plaintext, because a PROXY protocol header may precede the handshake. */
  readonly tls?: StreamTls | undefined;
  readonly onConnection: (connection: StreamConnection) => StreamSink;
}

/** A listening stream server. Disposing it stops accepting and aborts open connections. */
export interface StreamServer extends AsyncDisposable {
  readonly local: Endpoint;
  /** Stops accepting and frees the port. Open connections continue. */
  stop(): void;
  /**
   * Replaces the certificate for new handshakes.
   *
   * @throws NetworkError `Broken` if the certificate and key do not match; the previous certificate stays in use
   */
  setTls(tls: StreamTls): void;
}
