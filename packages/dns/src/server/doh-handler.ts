import {
  deferred,
  ReusedClient,
  type AnswerDatagram,
  type Clock,
  type HttpHandler,
  type HttpRequest,
  type HttpResponse,
} from "@meridian/runtime";
import { headerOctets } from "../message/header.ts";
import type { RequestPipeline } from "./dns-request.ts";
import { cacheControlOf } from "./doh-cache-control.ts";
import { TcpSlices } from "./tcp-slices.ts";

/** Larger DoH queries are rejected before they are decoded. */
export const dohQuestionOctetsMax: number = 16 * 1024;

const mediaType = "application/dns-message";
const answerOctetsMax = 65_535;
/** Limit on concurrent deferred requests. Further ones get status 503. */
const requestsMax = 256;
/** The same for queries that wait for a time slice, including those whose client has disconnected. */
const waitingMax = 10_000;

export interface DohHandlerOptions {
  readonly clock: Clock;
  readonly answer: AnswerDatagram;
  /** Answers what `answer` defers. */
  readonly requests: () => RequestPipeline | undefined;
  /** Such as `/dns-query`. */
  readonly path: string;
  readonly onQuestion: () => void;
  /** Forbids shared HTTP caches, which could pass an internal answer on to an external client (RFC 8484 §5.1). */
  readonly isPrivate?: boolean;
}

/**
 * Serves DNS over HTTPS (RFC 8484): GET with `?dns=`, and POST. It uses the same answer function as the other
 * transports, so the same messages are refused.
 */
export function dohHandler({
  clock,
  answer,
  requests,
  path,
  onQuestion,
  isPrivate = false,
}: DohHandlerOptions): HttpHandler {
  const output = new Uint8Array(answerOctetsMax);
  // Not shared with TCP, where a connection would wait behind every single request.
  const slices = new TcpSlices(clock);
  let waiting = 0;
  let pending = 0;

  const answerDeferred = async (message: Uint8Array, request: HttpRequest): Promise<HttpResponse> => {
    const pipeline = requests();
    if (pipeline === undefined) return failure(400, "the message is not a DNS query");
    if (pending >= requestsMax) return busy();
    pending++;
    try {
      const client = new ReusedClient("https", request.client);
      let only: Uint8Array | undefined;
      for await (const part of pipeline.handle({ message, client, signal: request.signal })) {
        if (only !== undefined)
          return failure(400, "multi-message responses are not supported over HTTPS; use TCP or TLS");
        only = part;
      }
      return only === undefined
        ? failure(400, "the message is not a DNS query")
        : dnsResponse(only, isPrivate);
    } finally {
      pending--;
    }
  };

  const respond: HttpHandler = async (request) => {
    const message = messageOf(request, path);
    if (!(message instanceof Uint8Array)) return message;
    onQuestion();
    const client = new ReusedClient("https", request.client);
    const length = answer(message, 0, message.length, client, output);
    if (length === deferred) return answerDeferred(message, request);
    // UDP would drop this message, but an HTTP client needs a response.
    if (length === 0) return failure(400, "the message is not a DNS query");
    return dnsResponse(output.slice(0, length), isPrivate);
  };

  const respondInSlice: HttpHandler = (request) => {
    const response = respond(request);
    slices.count();
    return response;
  };

  return async (request) => {
    slices.begin();
    if (!slices.isSpent) return respondInSlice(request);
    if (waiting >= waitingMax) return busy();
    waiting++;
    return new Promise((resolve) =>
      slices.wait(() => {
        waiting--;
        slices.begin();
        resolve(request.signal.aborted ? busy() : respondInSlice(request));
      }),
    );
  };
}

function busy(): HttpResponse {
  return failure(503, "too many concurrent requests; retry later", { "retry-after": "1" });
}

function messageOf(request: HttpRequest, path: string): Uint8Array | HttpResponse {
  const { method, target, headers, body } = request;
  const mark = target.indexOf("?");
  if ((mark < 0 ? target : target.slice(0, mark)) !== path) return failure(404, "not found");
  if (method === "GET") return messageOfQuery(mark < 0 ? "" : target.slice(mark + 1));
  if (method !== "POST") return failure(405, "method not allowed; use GET or POST", { allow: "GET, POST" });
  const type = headers["content-type"]?.split(";")[0]?.trim().toLowerCase();
  if (type !== mediaType) return failure(415, `Content-Type must be ${mediaType}`, { accept: mediaType });
  if (body.length > dohQuestionOctetsMax) return failure(413, "the query is too long");
  return body.length < headerOctets ? failure(400, "the message is shorter than a DNS header") : body;
}

function messageOfQuery(query: string): Uint8Array | HttpResponse {
  const found = query.split("&", 16).find((part) => part.startsWith("dns="));
  if (found === undefined) return failure(400, "missing query parameter: dns");
  const text = found.slice(4);
  if (text.length > Math.ceil((dohQuestionOctetsMax * 4) / 3)) return failure(414, "the query is too long");
  // Unpadded base64url (RFC 8484 §6). One character after the last full group cannot encode a byte.
  if (!/^[A-Za-z0-9_-]*$/.test(text) || text.length % 4 === 1)
    return failure(400, "the dns parameter is not valid base64url");
  const message = new Uint8Array(Buffer.from(text, "base64url"));
  return message.length < headerOctets ? failure(400, "the message is shorter than a DNS header") : message;
}

function dnsResponse(message: Uint8Array, isPrivate: boolean): HttpResponse {
  return {
    status: 200,
    headers: {
      "content-type": mediaType,
      "content-length": String(message.length),
      "cache-control": `${isPrivate ? "private, " : ""}${cacheControlOf(message)}`,
    },
    body: message,
  };
}

function failure(status: number, reason: string, headers: Record<string, string> = {}): HttpResponse {
  const body = new TextEncoder().encode(`${reason}\n`);
  return {
    status,
    headers: {
      "content-type": "text/plain; charset=utf-8",
      "content-length": String(body.length),
      ...headers,
    },
    body,
  };
}
