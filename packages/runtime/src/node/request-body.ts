import type { IncomingMessage } from "node:http";
import type { Http2ServerRequest } from "node:http2";

import { plainBytes } from "./bytes.ts";

export type NodeRequest = IncomingMessage | Http2ServerRequest;

export type RequestBody =
  | { readonly kind: "complete"; readonly bytes: Uint8Array }
  /** `unread` means that more of the body may arrive, so the connection or stream must be closed. */
  | { readonly kind: "too large"; readonly unread: boolean };

/**
 * How much of an oversized HTTP/1.1 body is read and discarded. Many clients send the whole body before reading the
 * response, and closing a connection with unread data resets it, so they would never see the 413.
 */
const discardBytesMax = 16 * 1024 * 1024;

const noBody: RequestBody = { kind: "complete", bytes: new Uint8Array(0) };

/** Reads a request body up to a limit. Rejects if the client disconnects or takes longer than `requestMs`. */
export function readRequestBody(
  request: NodeRequest,
  { bodyBytesMax, requestMs }: { readonly bodyBytesMax: number; readonly requestMs: number },
): Promise<RequestBody> {
  if (!hasBody(request)) return Promise.resolve(noBody);
  const readBytesMax = request.httpVersionMajor === 2 ? bodyBytesMax : bodyBytesMax + discardBytesMax;
  const tooLarge: RequestBody = { kind: "too large", unread: true };
  if (Number(request.headers["content-length"] ?? 0) > readBytesMax) return Promise.resolve(tooLarge);
  let chunks: Buffer[] = [];
  let sizeBytes = 0;
  return new Promise((resolve, reject) => {
    request.on("data", (chunk: Buffer) => {
      sizeBytes += chunk.length;
      if (sizeBytes <= bodyBytesMax) chunks.push(chunk);
      else chunks = [];
      if (sizeBytes > readBytesMax) {
        request.pause();
        resolve(tooLarge);
      }
    });
    // Node's HTTP/2 server has no request timeout of its own.
    const timer = setTimeout(() => reject(new Error("timed out reading the request")), requestMs).unref();
    let ended = false;
    request.on("end", () => {
      ended = true;
      clearTimeout(timer);
      if (sizeBytes > bodyBytesMax) return resolve({ kind: "too large", unread: false });
      const [only] = chunks;
      const bytes = only !== undefined && chunks.length === 1 ? only : Buffer.concat(chunks, sizeBytes);
      return resolve({ kind: "complete", bytes: plainBytes(bytes) });
    });
    request.on("error", reject);
    request.on("close", () => {
      if (ended) return;
      clearTimeout(timer);
      reject(new Error("the client disconnected before the request was complete"));
    });
  });
}

function hasBody(request: NodeRequest): boolean {
  if ("stream" in request) return !request.stream.endAfterHeaders;
  return "content-length" in request.headers || "transfer-encoding" in request.headers;
}
