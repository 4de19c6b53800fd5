import type { OutgoingHttpHeaders, ServerResponse } from "node:http";
import { constants, type Http2ServerResponse } from "node:http2";
import { TLSSocket } from "node:tls";

import type { Logger } from "../logger.ts";
import type { Endpoint } from "../endpoint.ts";
import type { HttpHandler, HttpHeaders, HttpRequest, HttpResponse } from "../network.ts";
import { NetworkError } from "../network.ts";
import { plainText } from "../plain-text.ts";
import { nodeClock } from "./node-clock.ts";
import { readRequestBody, type NodeRequest } from "./request-body.ts";

export type NodeResponse = ServerResponse | Http2ServerResponse;

/** The client at the other end of a connection. */
export interface Peer {
  readonly client: Endpoint;
  readonly clientCertificate: HttpRequest["clientCertificate"];
}

export interface ExchangeOptions {
  readonly handler: HttpHandler;
  /** If set, this is sent at once, without reading the body or calling the handler. */
  readonly refusal: HttpResponse | undefined;
  readonly bodyBytesMax: number;
  readonly requestMs: number;
  readonly peer: Peer;
  /** Called with each change of the memory that the exchange holds. */
  readonly onBuffered: (bytes: number) => void;
  /** Called when the client is ready for more of a streamed response. */
  readonly onProgress: () => void;
  readonly log: Logger;
}

/** The approximate memory of an exchange without its headers and bodies. */
export const exchangeBytes: number = 6 * 1024;
/** The approximate memory of a header's name or value, without its text. */
const headerStringBytes = 128;
/** A larger response counts as this size, so that a response of any size can be sent. */
const countedResponseBytesMax = 4 * 2 ** 20;
const largeBodyBytes = 16 * 1024;
/** TLS encrypts a whole write at once, and its connection keeps that buffer. So larger bodies are written in slices. */
const sliceBytes = 64 * 1024;

/** One request and its response, on the server side. */
export class HttpExchange {
  readonly #request: NodeRequest;
  readonly #response: NodeResponse;
  readonly #options: ExchangeOptions;
  readonly #abort = new AbortController();
  readonly #closed = Promise.withResolvers<void>();
  #isClosed = false;
  /** Ends the wait for earlier responses, or for the buffer to drain. */
  #resume: (() => void) | undefined;
  /** Whether the complete response was passed to Node. Node's own flags also report a cancelled stream as finished. */
  #answered = false;
  #bufferedBytes = 0;
  #body: AsyncIterator<Uint8Array> | undefined;

  constructor(request: NodeRequest, response: NodeResponse, options: ExchangeOptions) {
    this.#request = request;
    this.#response = response;
    this.#options = options;
    // An HTTP/2 response to HEAD does not report that its stream has closed until it is ended.
    (isHttp2(response) ? response.stream : response).on("close", this.onClose);
    request.on("error", () => {}); // also reported by "close"
    response.on("error", () => {});
  }

  /** Ends the exchange, because its response or its connection has closed. */
  readonly onClose = (): void => {
    if (this.#isClosed) return;
    this.#countBytes(-this.#bufferedBytes);
    this.#isClosed = true;
    if (!this.#answered) this.#abandon();
    this.#resume?.();
    this.#closed.resolve();
  };

  readonly #countBytes = (bytes: number): void => {
    if (this.#isClosed) return;
    this.#bufferedBytes += bytes;
    this.#options.onBuffered(bytes);
  };

  /** Aborts the handler's signal. */
  abort(reason: NetworkError): void {
    this.#abort.abort(reason);
  }

  /** Reads the request, calls the handler and sends the response. Resolves when the exchange ends; never rejects. */
  async run(): Promise<void> {
    try {
      const { rawHeaders, url = "" } = this.#request;
      this.#countBytes(exchangeBytes + url.length + headerBytes(rawHeaders));
      if (this.#options.refusal !== undefined) {
        await this.#refuse(this.#options.refusal, true);
        return await this.#closed.promise;
      }
      const body = await readRequestBody(this.#request, this.#options, this.#countBytes);
      this.#countBytes(headerBytes(this.#request.rawTrailers));
      await this.#pipelineTurn();
      // Handle one large body per iteration of the event loop, so that other requests do not wait for all of them.
      if (body.kind === "complete" && body.bytes.length > largeBodyBytes)
        await nodeClock.sleep(0, this.#abort.signal).catch(() => {});
      if (this.#isClosed) return;
      if (body.kind === "too large")
        await this.#refuse(
          plainText(413, `the request body is larger than ${this.#options.bodyBytesMax} bytes\n`),
          body.unread,
        );
      else await this.#send(await this.#callHandler(body.bytes));
    } catch (error) {
      this.#options.log.debug("http request aborted", { target: this.#request.url, error });
      this.#break();
    }
    await this.#closed.promise;
  }

  /** A pipelined request waits until the responses before it are sent, so that a connection buffers only one. */
  #pipelineTurn(): Promise<void> | undefined {
    const response = this.#response;
    if (this.#isClosed || isHttp2(response) || response.socket !== null) return undefined;
    return new Promise((resolve) => {
      this.#resume = resolve;
      response.once("socket", () => resolve());
    });
  }

  async #callHandler(body: Uint8Array): Promise<HttpResponse> {
    const { handler, peer } = this.#options;
    const { client, clientCertificate } = peer;
    const request = this.#request;
    const abort = this.#abort;
    try {
      return await handler({
        method: request.method ?? "GET",
        target: request.url ?? "/",
        headers: headersOf(request),
        body,
        client,
        // Node creates a controller's signal on first use, which is slow, and most handlers never need it.
        get signal() {
          return abort.signal;
        },
        ...(clientCertificate === undefined ? {} : { clientCertificate }),
      });
    } catch (error) {
      this.#logFailure(error);
      return plainText(500, "internal server error\n");
    }
  }

  #logFailure(error: unknown): void {
    const { method, url: target = "/" } = this.#request;
    if (!this.#abort.signal.aborted)
      this.#options.log.error("http handler failed", { method, target, error });
  }

  /** Sends the answer, and closes the connection or stream if more of the body may follow. */
  async #refuse(answer: HttpResponse, unread: boolean): Promise<void> {
    const response = this.#response;
    const close = unread && !isHttp2(response) ? { connection: "close" } : {};
    await this.#send({ ...answer, headers: { ...answer.headers, ...close } });
    // RFC 9113 §8.1: after a complete response, a reset with NO_ERROR asks the client to stop sending.
    if (unread && isHttp2(response)) setImmediate(() => response.stream?.close(constants.NGHTTP2_NO_ERROR));
  }

  async #send({ status, headers, body }: HttpResponse): Promise<void> {
    const response = this.#response;
    if (this.#isClosed) {
      if (!(body instanceof Uint8Array)) this.#drop(body[Symbol.asyncIterator]());
      return;
    }
    if (body instanceof Uint8Array) {
      writeHead(response, status, Object.assign({}, headers, lengthHeader(status, body)));
      this.#answered = true;
      this.#countBytes(Math.min(body.length, countedResponseBytesMax));
      if (this.#needsSlices(body)) {
        await this.#writeInSlices(body);
        if (!this.#isClosed) response.end();
      } else response.end(body);
    } else {
      writeHead(response, status, { ...headers });
      flushHead(response);
      // A server may have tens of thousands of watches.
      this.#countBytes(-exchangeBytes - headerStringBytes * this.#request.rawHeaders.length);
      await this.#sendStream(body[Symbol.asyncIterator]());
    }
  }

  async #sendStream(body: AsyncIterator<Uint8Array>): Promise<void> {
    this.#body = body;
    for (;;) {
      let next;
      try {
        next = await body.next();
      } catch (error) {
        this.#logFailure(error);
        throw error;
      }
      if (this.#isClosed) return;
      if (next.done === true) break;
      const { value } = next;
      if (this.#needsSlices(value)) await this.#writeInSlices(value);
      else if (value.length > 0 && !writeChunk(this.#response, value)) await this.#drained();
      if (this.#isClosed) return;
      this.#options.onProgress();
    }
    this.#answered = true;
    this.#response.end();
  }

  /** HTTP/2 has its own flow control, and plain TCP copies nothing. */
  #needsSlices({ length }: Uint8Array): boolean {
    return length > sliceBytes && !isHttp2(this.#response) && this.#request.socket instanceof TLSSocket;
  }

  async #writeInSlices(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length && !this.#isClosed; at += sliceBytes)
      if (!writeChunk(this.#response, bytes.subarray(at, at + sliceBytes))) await this.#drained();
  }

  #drained(): Promise<void> {
    return new Promise((resolve) => {
      this.#resume = resolve;
      this.#response.once("drain", resolve);
    });
  }

  #abandon(): void {
    this.#abort.abort(new NetworkError("Closed", "the client disconnected"));
    if (this.#body !== undefined) this.#drop(this.#body);
  }

  /** Closes the handler's body iterator. An iterator that is blocked is only notified through the request's signal. */
  #drop(body: AsyncIterator<Uint8Array>): void {
    void body.return?.().catch(() => {});
  }

  /** Aborts the response, so that the client does not mistake a partial body for a complete one. */
  #break(): void {
    const response = this.#response;
    if (!isHttp2(response)) response.destroy();
    // `close` may end the stream normally before resetting it, so use `destroy`. Defer it, because Node may not send
    // a reset that is issued while it delivers the connection's data.
    else setImmediate(() => response.stream?.destroy(new Error("the response was aborted")));
  }
}

function headerBytes(namesAndValues: readonly string[]): number {
  return namesAndValues.reduce((sum, text) => sum + text.length + headerStringBytes, 0);
}

function isHttp2(response: NodeResponse): response is Http2ServerResponse {
  return "stream" in response;
}

function writeHead(response: NodeResponse, status: number, headers: OutgoingHttpHeaders): void {
  if (isHttp2(response)) response.writeHead(status, headers);
  else response.writeHead(status, headers);
}

/** Sends the headers immediately, because the first chunk of the body may take a long time. */
function flushHead(response: NodeResponse): void {
  if (isHttp2(response)) return; // sent by writeHead
  response.flushHeaders();
}

function writeChunk(response: NodeResponse, chunk: Uint8Array): boolean {
  return isHttp2(response) ? response.write(chunk) : response.write(chunk);
}

function headersOf(request: NodeRequest): HttpHeaders {
  const headers: Record<string, string> = {};
  const received = request.headers;
  for (const name in received) {
    const value = received[name];
    if (value === undefined) continue;
    // Expose HTTP/2's `:authority` as `host`, so that handlers see the same header for both protocols.
    if (name === ":authority") headers["host"] ??= String(value);
    else if (!name.startsWith(":")) headers[name] = Array.isArray(value) ? value.join(", ") : value;
  }
  return headers;
}

function lengthHeader(status: number, body: Uint8Array): OutgoingHttpHeaders {
  return status === 204 || status === 304 ? {} : { "content-length": body.length };
}
