import type { HttpHeaders } from "../network.ts";
import type { WireMessage } from "./wire-message.ts";

/** A simulated HTTP connection multiplexes one stream per exchange, like HTTP/2. */

export type ClientFrame = WireMessage &
  (
    | {
        readonly kind: "request";
        readonly stream: number;
        readonly method: string;
        readonly target: string;
        readonly headers: HttpHeaders;
        readonly bytes: Uint8Array;
      }
    /** Cancels the stream. */
    | { readonly kind: "cancel"; readonly stream: number }
    /** Flow control update: this many bytes of the body were read. */
    | { readonly kind: "credit"; readonly stream: number; readonly byteCount: number }
  );

/** A frame that the server sends on one stream. */
export type StreamFrame = WireMessage &
  (
    | {
        readonly kind: "head";
        readonly stream: number;
        readonly status: number;
        readonly headers: HttpHeaders;
      }
    | { readonly kind: "chunk"; readonly stream: number; readonly bytes: Uint8Array }
    | { readonly kind: "end"; readonly stream: number }
    /** The response was aborted partway. */
    | { readonly kind: "failed"; readonly stream: number }
    /** The server is shutting down and did not process the request. It may be retried on another connection. */
    | { readonly kind: "declined"; readonly stream: number }
  );

/** `goaway` announces that the server is shutting down and accepts no new streams on this connection. */
export type ServerFrame = StreamFrame | (WireMessage & { readonly kind: "goaway" });

/** Flow control window: how many bytes of one body may be in flight or unread. */
export const streamWindowBytes: number = 256 * 1024;

/** Lowercases header names, as HTTP/2 does, and joins repeated values. */
export function lowerCased(headers: Readonly<Record<string, string | readonly string[]>>): HttpHeaders {
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [
      name.toLowerCase(),
      typeof value === "string" ? value : value.join(", "),
    ]),
  );
}
