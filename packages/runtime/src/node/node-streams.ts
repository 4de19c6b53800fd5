import { createServer, Socket, type SocketConstructorOpts } from "node:net";
import { createSecureContext, type SecureContext, TLSSocket } from "node:tls";

import type { Logger } from "../logger.ts";
import type { Endpoint } from "../endpoint.ts";
import { NetworkError } from "../network.ts";
import type {
  StreamConnection,
  StreamServer,
  StreamServerOptions,
  StreamSink,
  StreamTls,
} from "../stream-server.ts";
import { listenOn, secureContextOf, tcpOptions } from "./listening.ts";
import { networkFailure } from "./network-failure.ts";
import { copyBytes, plainBytes } from "./bytes.ts";

/** A TLS connection is congested once this many bytes are unsent, and a plain one once the kernel takes no more. */
const unsentBytes = 64 * 1024;
/** The most that a plain connection delivers at once, and so the most that a paused sink must keep. */
const readBytes = 8 * 1024;

/** Accepts connections and delivers their bytes synchronously. */
export async function serveNodeStreams(options: StreamServerOptions, log: Logger): Promise<StreamServer> {
  let handshake = options.tls === undefined ? undefined : handshakeOf(options.tls);
  const open = new Set<NodeStreamConnection>();
  const buffer = new Uint8Array(readBytes);
  const server = createServer({ ...tcpOptions, highWaterMark: unsentBytes, pauseOnConnect: true });
  server.on("connection", (accepted) => {
    const socket = handshake === undefined ? readingInto(buffer, accepted) : accepted.resume();
    const connection = new NodeStreamConnection(socket, {
      handshake,
      onClosed: () => open.delete(connection),
    });
    open.add(connection);
    connection.attach(options.onConnection(connection));
  });
  const local = await listenOn(server, options, { attempt: "listen for TCP", log });
  let stopped: Promise<void> | undefined;
  const stop = (): Promise<void> => (stopped ??= new Promise((resolve) => server.close(() => resolve())));
  return {
    local,
    stop: () => void stop(),
    setTls(tls) {
      handshake = handshakeOf(tls);
    },
    [Symbol.asyncDispose]: async () => {
      const done = stop();
      for (const connection of open) connection.destroy();
      await done;
    },
  };
}

/**
 * Replaces a socket with one that emits views of a shared buffer, and does not read ahead. Otherwise each read allocates 64 KiB,
 * and a thousand connections exhaust a small memory limit before the next garbage collection. Node.js has no `onread`
 * option for servers, so the handle is moved to a new socket.
 */
function readingInto(buffer: Uint8Array, accepted: Socket): Socket {
  const handle = Reflect.get(accepted, "_handle") as SocketConstructorOpts["handle"];
  Reflect.set(accepted, "_handle", null);
  const callback = (length: number): boolean => {
    socket.emit("data", buffer.subarray(0, length));
    return true;
  };
  const options = {
    handle,
    allowHalfOpen: accepted.allowHalfOpen,
    // So that every queued write is followed by `drain`.
    writableHighWaterMark: 1,
    onread: { buffer, callback },
  };
  const socket: Socket = new Socket(options);
  // The server counts the connection until then.
  return socket.once("close", () => accepted.destroy());
}

interface Handshake {
  readonly secureContext: SecureContext;
  readonly ALPNProtocols: string[];
}

function handshakeOf(tls: StreamTls): Handshake {
  try {
    const secureContext = createSecureContext(secureContextOf(tls));
    return { secureContext, ALPNProtocols: [...tls.protocols] };
  } catch (error) {
    throw networkFailure("cannot load the TLS certificate and key", error);
  }
}

class NodeStreamConnection implements StreamConnection {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  readonly #raw: Socket;
  readonly #handshake: Handshake | undefined;
  readonly #onClosed: () => void;
  /** The TCP socket, or the TLS socket over it. */
  #socket: Socket;
  #sink: StreamSink | undefined;
  #closed = false;

  constructor(
    raw: Socket,
    options: { readonly handshake: Handshake | undefined; readonly onClosed: () => void },
  ) {
    this.#raw = raw;
    this.#socket = raw;
    this.#handshake = options.handshake;
    this.#onClosed = options.onClosed;
    this.local = { address: raw.localAddress ?? "", port: raw.localPort ?? 0 };
    this.remote = { address: raw.remoteAddress ?? "", port: raw.remotePort ?? 0 };
    raw.on("error", ignoreError);
    raw.once("close", () => this.#close());
  }

  attach(sink: StreamSink): void {
    this.#sink = sink;
    if (this.#socket === this.#raw) this.#listen();
  }

  get congested(): boolean {
    return this.#handshake === undefined ? this.#socket.writableLength > 0 : this.#socket.writableNeedDrain;
  }

  send(bytes: Uint8Array): boolean {
    const socket = this.#socket;
    if (!socket.writable) return true;
    if (socket !== this.#raw) return this.#sendSecured(socket, bytes);
    socket.write(bytes);
    // The kernel usually accepts the whole write immediately, and the caller can then reuse the buffer.
    return socket.writableLength === 0;
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  secure(received: Uint8Array): void {
    const raw = this.#raw;
    if (this.#handshake === undefined || this.#socket !== raw) {
      throw new NetworkError(
        "Closed",
        "cannot start TLS: the server has no certificate, or TLS has already started",
      );
    }
    if (raw.destroyed) return;
    raw.removeAllListeners("data").removeAllListeners("end").removeAllListeners("drain");
    raw.pause();
    if (received.length > 0) raw.unshift(received.slice());
    const secured = new TLSSocket(raw, { isServer: true, ...this.#handshake });
    secured.on("error", () => this.destroy()); // usually a failed handshake
    secured.once("close", () => this.#close());
    this.#socket = secured;
    this.#listen();
  }

  end(): void {
    if (!this.#socket.destroyed) this.#socket.end();
  }

  destroy(): void {
    if (!this.#raw.destroyed) this.#raw.resetAndDestroy();
    if (this.#socket !== this.#raw) this.#socket.destroy();
  }

  /** TLS delivers each record separately, so the responses of one event loop turn are corked into one write. */
  #sendSecured(socket: Socket, bytes: Uint8Array): boolean {
    if (socket.writableCorked === 0) {
      socket.cork();
      setImmediate(() => socket.uncork());
    }
    socket.write(copyBytes(bytes));
    return true;
  }

  #listen(): void {
    const socket = this.#socket;
    socket.on("data", (bytes: Buffer) => this.#sink?.onOctets(plainBytes(bytes)));
    socket.on("drain", () => this.#sink?.onDrain());
    socket.on("end", () => this.#sink?.onEnd());
  }

  #close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#onClosed();
    this.#sink?.onClose();
  }
}

function ignoreError(): void {}
