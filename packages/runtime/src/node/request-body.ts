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
/** Each chunk takes time to discard. Beyond this many, plus one per 256 bytes, the connection is closed. */
const discardChunksMax = 1024;

const noBody: RequestBody = { kind: "complete", bytes: new Uint8Array(0) };

/** Reads a request body up to a limit. Rejects if the client disconnects or takes longer than `requestMs`. */
export function readRequestBody(
  request: NodeRequest,
  { bodyBytesMax, requestMs }: { readonly bodyBytesMax: number; readonly requestMs: number },
  onAllocated: (bytes: number) => void,
): Promise<RequestBody> {
  if (!hasBody(request)) return Promise.resolve(noBody);
  const readBytesMax = request.httpVersionMajor === 2 ? bodyBytesMax : bodyBytesMax + discardBytesMax;
  const tooLarge: RequestBody = { kind: "too large", unread: true };
  const declaredBytes = Number(request.headers["content-length"] ?? 0);
  if (declaredBytes > readBytesMax) return Promise.resolve(tooLarge);
  // Chunks are copied, because even a chunk of one byte can retain a whole read buffer.
  let buffer = Buffer.alloc(0);
  let sizeBytes = 0;
  let discardedChunks = 0;
  return new Promise((resolve, reject) => {
    request.on("data", (chunk: Buffer) => {
      sizeBytes += chunk.length;
      // A discarded chunk is not held, but takes memory until it is collected.
      if (sizeBytes > bodyBytesMax) {
        onAllocated(chunk.length);
        onAllocated(-chunk.length);
      }
      if (sizeBytes <= bodyBytesMax) {
        if (sizeBytes > buffer.length) {
          const capacity = Math.max(
            sizeBytes,
            Math.min(2 * buffer.length, declaredBytes || Infinity, bodyBytesMax),
          );
          onAllocated(capacity - buffer.length);
          buffer = Buffer.concat([buffer], capacity);
        }
        buffer.set(chunk, sizeBytes - chunk.length);
      } else if (sizeBytes > readBytesMax) {
        request.pause();
        resolve(tooLarge);
      } else if (++discardedChunks > discardChunksMax + sizeBytes / 256) request.destroy();
    });
    // Node's HTTP/2 server has no request timeout of its own.
    const timer = setTimeout(() => reject(new Error("timed out reading the request")), requestMs).unref();
    let ended = false;
    request.on("end", () => {
      ended = true;
      clearTimeout(timer);
      if (sizeBytes > bodyBytesMax) return resolve({ kind: "too large", unread: false });
      return resolve({ kind: "complete", bytes: plainBytes(buffer).subarray(0, sizeBytes) });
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
