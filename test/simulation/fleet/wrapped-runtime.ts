import type {
  AnswerDatagram,
  Disk,
  HttpHandler,
  HttpServerOptions,
  Network,
  Runtime,
  TcpConnection,
} from "@meridian/runtime";

/** Wrappers around parts of a node's runtime, used to observe it or to inject faults. */
export interface Wrapping {
  /** `address` is the listening address. */
  readonly answer?: (answer: AnswerDatagram, address: string) => AnswerDatagram;
  readonly connection?: (
    accept: (connection: TcpConnection) => void,
    address: string,
  ) => (connection: TcpConnection) => void;
  /** `port` is the listening port. */
  readonly handler?: (handler: HttpHandler, port: number) => HttpHandler;
  readonly disk?: (disk: Disk) => Disk;
}

/** Returns a copy of the runtime with the wrappers applied. */
export function wrappedRuntime(runtime: Runtime, wrapping: Wrapping): Runtime {
  const { answer, connection, handler, disk } = wrapping;
  const { network } = runtime;
  const wrapped: Network = {
    serveUdp: (options) =>
      network.serveUdp(
        answer === undefined ? options : { ...options, answer: answer(options.answer, options.address) },
      ),
    bindUdp: (options) => network.bindUdp(options),
    listenTcp: (options) =>
      network.listenTcp(
        connection === undefined
          ? options
          : { ...options, onConnection: connection(options.onConnection, options.address) },
      ),
    connectTcp: (options) => network.connectTcp(options),
    serveStreams: (options) => network.serveStreams(options),
    connectTls: (options) => network.connectTls(options),
    serveHttp: (options: HttpServerOptions) =>
      network.serveHttp(
        handler === undefined ? options : { ...options, handler: handler(options.handler, options.port) },
      ),
    httpClient: (options) => network.httpClient(options),
  };
  return { ...runtime, network: wrapped, disk: disk === undefined ? runtime.disk : disk(runtime.disk) };
}
