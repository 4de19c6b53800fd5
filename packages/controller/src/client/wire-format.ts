import type { KubeObject, ListMeta, ResourceType, Status } from "@meridian/kube";
import type { HttpHeaders } from "@meridian/runtime";
import type { ObjectReading } from "./object-reading.ts";

/** A watch event with an undecoded object. `reading` is valid only until the callback returns. */
export type RawWatchEvent =
  | { readonly type: "ADDED" | "MODIFIED" | "DELETED"; readonly reading: ObjectReading }
  | { readonly type: "BOOKMARK"; readonly object: KubeObject }
  | { readonly type: "ERROR"; readonly object: Status };

/** A serialization format other than JSON, such as protobuf. */
export interface WireFormat {
  /** Returns the format for a type, or `undefined` if it has no schema for it and JSON must be used. */
  of(type: ResourceType): WireFormatOfKind | undefined;
}

/** A serialization format for one kind. The server may still respond with JSON, so check the `Content-Type`. */
export interface WireFormatOfKind {
  readonly mediaType: string;
  /** Creates a list reader. Each item is valid only until `onItem` returns. */
  listReader(onItem: (item: ObjectReading) => void): WireReader<ListMeta>;
  /**
   * Creates a watch reader. `onEvent` receives `undefined` for a skipped event, and can return `stop` to end reading.
   */
  watchReader(onEvent: (event: RawWatchEvent | undefined) => "stop" | void): WireReader<void>;
  /** Decodes the Status in an error response. @throws ControllerError */
  readStatus(bytes: Uint8Array): unknown;
}

/** An incremental reader. Chunks may be split anywhere. */
export interface WireReader<R> {
  /**
   * Reads the next chunk. The caller may reuse the chunk afterwards.
   *
   * @throws ControllerError `MalformedResponse`, `ResponseTooLarge`, and any error from the reader's callback
   */
  push(chunk: Uint8Array): void;
  /** Ends the input and returns the result. @throws ControllerError `TruncatedResponse`, `MalformedResponse` */
  finish(): R;
}

/** The `Accept` header for a format, with JSON as the fallback. */
export function acceptOf(format: WireFormatOfKind | undefined): string {
  return format === undefined ? "application/json" : `${format.mediaType}, application/json`;
}

/** Returns `format` if the response uses it, or `undefined` for JSON. */
export function responseFormat(
  format: WireFormatOfKind | undefined,
  headers: HttpHeaders,
): WireFormatOfKind | undefined {
  if (format === undefined) return undefined;
  const [mediaType = ""] = (headers["content-type"] ?? "").split(";", 1);
  return mediaType.trim().toLowerCase() === format.mediaType ? format : undefined;
}
