import type { Json, KubeObject, ObjectLike, Status } from "@meridian/kube";
import type { MapLimit } from "./map-limit.ts";
import type { WireFormat } from "./wire-format.ts";

/** Options common to all requests. */
export interface RequestOptions {
  /** Cancels the request, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout in milliseconds, including retries. For a watch, it covers only opening. Default: the client's. */
  readonly deadlineMs?: number | undefined;
}

/** Options for `get`. */
export interface GetOptions extends RequestOptions {
  /** A subresource such as `status` or `scale`. */
  readonly subresource?: string;
  /** `"0"` accepts any version, and another value accepts that version or newer. Default: the most recent. */
  readonly resourceVersion?: string;
}

/** Options for `create`, `update` and `patch`. */
export interface WriteOptions extends RequestOptions {
  /** The manager name recorded in `managedFields`. By default the server derives it from the user agent. */
  readonly fieldManager?: string;
  /** Runs admission and validation without persisting anything. */
  readonly dryRun?: boolean;
  /** How the server treats unknown or duplicate fields. The server's default is `Warn`. */
  readonly fieldValidation?: "Strict" | "Warn" | "Ignore";
  /** A subresource such as `status`, `scale`, `eviction`, `binding` or `token`. */
  readonly subresource?: string;
}

/** Options for `listRaw` and `watchRaw`. */
export interface RawOptions {
  /** A format to request instead of JSON for the kinds that it supports. The server may still respond with JSON. */
  readonly wireFormat?: WireFormat | undefined;
  /** Lets the server compress a list (gzip). Default false. */
  readonly compressed?: boolean | undefined;
  /** For a watch. See `InformerOptions.decodeAhead`. */
  readonly decodeAhead?: boolean | undefined;
  /** See `InformerOptions.mapLimit`. */
  readonly mapLimit?: MapLimit | undefined;
}

/** Selects objects in a collection. */
export interface SelectionOptions {
  /** Default: all namespaces. */
  readonly namespace?: string | undefined;
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
}

/** Options for `list`. */
export interface ListOptions extends RequestOptions, SelectionOptions {
  readonly limit?: number | undefined;
  readonly continueToken?: string | undefined;
  readonly resourceVersion?: string | undefined;
  readonly resourceVersionMatch?: "Exact" | "NotOlderThan";
}

/** Options for `watch`. */
export interface WatchOptions extends RequestOptions, SelectionOptions {
  readonly resourceVersion?: string | undefined;
  readonly resourceVersionMatch?: "NotOlderThan";
  /** Default true. */
  readonly allowWatchBookmarks?: boolean;
  readonly sendInitialEvents?: boolean;
  /** The server closes the watch after this time. If it does not, the client does so 10 s later. Default 300. */
  readonly timeoutSeconds?: number;
  /** See `InformerOptions.secondConnection`. */
  readonly secondConnection?: boolean | undefined;
}

/** A patch and its options. */
export interface PatchOptions extends WriteOptions {
  /** `merge`: RFC 7386; `json`: RFC 6902; `strategic`: built-in kinds only; `apply`: server-side apply. */
  readonly type: "merge" | "json" | "strategic" | "apply";
  readonly body: Json | object;
  /** For `apply` only: takes ownership of conflicting fields. */
  readonly force?: boolean;
}

/** Options for server-side apply. */
export interface ApplyOptions extends WriteOptions {
  /** The manager that owns the applied fields. Fields that it applied earlier and now omits are removed. */
  readonly fieldManager: string;
  /** Takes ownership of conflicting fields. Controllers should normally set this. */
  readonly force?: boolean;
}

/** Options for `delete`. */
export interface DeleteOptions extends RequestOptions {
  readonly propagationPolicy?: "Background" | "Foreground" | "Orphan";
  readonly gracePeriodSeconds?: number;
  readonly dryRun?: boolean;
  /** Deletes the object only if these values match. */
  readonly preconditions?: {
    readonly uid?: string | undefined;
    readonly resourceVersion?: string | undefined;
  };
}

/** Options for `deleteCollection`. */
export interface DeleteCollectionOptions extends Omit<DeleteOptions, "preconditions">, SelectionOptions {}

/** An object whose kind has no TypeScript type, like `Unstructured` in apimachinery. */
export interface UntypedObject extends KubeObject {
  readonly [field: string]: unknown;
}

/** One event of a watch. */
export type WatchEvent<T extends ObjectLike = KubeObject> =
  | { readonly type: "ADDED" | "MODIFIED" | "DELETED"; readonly object: T }
  | { readonly type: "BOOKMARK"; readonly object: KubeObject }
  | { readonly type: "ERROR"; readonly object: Status };

/**
 * An open watch, for a single consumer. It ends when the server closes it, on `close`, or when the loop exits. Events
 * of unknown types are skipped.
 *
 * Iteration throws an `ApiError` with reason `TruncatedResponse` if the connection breaks, or `DeadlineExceeded` if the
 * server does not close the watch in time. If the signal aborts, it throws the signal's reason.
 */
export interface WatchStream<T extends ObjectLike = KubeObject> extends AsyncIterable<WatchEvent<T>> {
  close(): void;
}

/** An object with any fields left out, at every level, as server-side apply takes it. */
export type PartialObject<T> = T extends Date ? T : { readonly [Field in keyof T]?: PartialObject<T[Field]> };
