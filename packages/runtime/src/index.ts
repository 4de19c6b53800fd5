/**
 * Interfaces for all I/O: clock, random numbers, network, disk and logging.
 *
 * @module @meridian/runtime
 */

export type { Runtime } from "./runtime.ts";
export type { Clock } from "./clock.ts";
export type { Random } from "./random.ts";
export type { Disk, DiskLog, DiskLogOptions, DiskReader, DiskReplaceOptions } from "./disk.ts";
export type { Command, CommandResult, LocalSystem } from "./local-system.ts";
export { silentLogger } from "./logger.ts";
export type { LogFields, Logger } from "./logger.ts";
export { formatEndpoint } from "./endpoint.ts";
export {
  hideUserInfo,
  parseBoolean,
  parseChoice,
  parseNumber,
  splitList,
  trimPassword,
} from "./setting-value.ts";
export type { NumberRange } from "./setting-value.ts";
export { ipv4FromText, ipv4ToText, ipv6FromText, ipv6ToText } from "./ip-address.ts";
export { ReusedClient } from "./reused-client.ts";
export { metricsHandler, serveMetrics } from "./metrics-listener.ts";
export type { MetricsHandlerOptions, MetricsListenerOptions, MetricsText } from "./metrics-listener.ts";
export { deferred, NetworkError, readBody } from "./network.ts";
export type { Endpoint } from "./endpoint.ts";
export type { TlsClientOptions, TlsServerIdentity } from "./tls-options.ts";
export type {
  AnswerDatagram,
  Backpressure,
  DatagramClient,
  DeferDatagram,
  HttpClient,
  HttpClientOptions,
  HttpClientRequest,
  HttpBody,
  HttpClientResponse,
  HttpHandler,
  HttpHeaders,
  HttpRequest,
  HttpResponse,
  HttpServer,
  HttpServerOptions,
  Network,
  NetworkErrorCode,
  TcpConnection,
  TcpListener,
  UdpServer,
  UdpServerOptions,
  UdpSocket,
} from "./network.ts";
export type {
  StreamConnection,
  StreamServer,
  StreamServerOptions,
  StreamSink,
  StreamTls,
} from "./stream-server.ts";
export { decodeText, TextEncodingError, toUtf8 } from "./text-encoding.ts";
export type { DecodeTextOptions } from "./text-encoding.ts";
export { silentTracer, traced, tracedNow } from "./tracer.ts";
export type { Span, SpanAttributes, Tracer } from "./tracer.ts";
export { whileWaiting } from "./while-waiting.ts";
export { untilAborted } from "./until-aborted.ts";
export { Wakeup } from "./wakeup.ts";
export { forEachParallel } from "./for-each-parallel.ts";
export { ClosingStack } from "./closing-stack.ts";
export { messageOf, systemCodeOf } from "./error-text.ts";
