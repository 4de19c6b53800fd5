import type { IncomingHttpHeaders } from "node:http";
import type { HttpClientRequest, HttpClientResponse, HttpHeaders } from "../network.ts";

/** An HTTP/2 connection or an HTTP/1.1 connection pool to one origin. */
export interface HttpTransport {
  /** Whether it accepts new requests. */
  readonly usable: boolean;
  /** Whether it can send another request without queueing it. */
  readonly hasRoom: boolean;
  /** Whether its connection and all its exchanges have ended. */
  readonly gone: boolean;
  /** Returns `declined` if the request is safe to retry: the server did not process it, or its method is safe. */
  exchange(request: HttpClientRequest): Promise<HttpClientResponse | "declined">;
  close(): Promise<void>;
}

/** Whether the method is safe, so that the request may be retried. */
export function isSafeMethod(method: string): boolean {
  return method === "GET" || method === "HEAD" || method === "OPTIONS";
}

/** Joins repeated headers, and drops the pseudo-headers of HTTP/2. */
export function responseHeaders(received: IncomingHttpHeaders): HttpHeaders {
  const headers: Record<string, string> = {};
  for (const [name, value] of Object.entries(received)) {
    if (value === undefined || name.startsWith(":")) continue;
    headers[name] = Array.isArray(value) ? value.join(", ") : value;
  }
  return headers;
}
