import type { ResourceType } from "@meridian/kube";
import type { KubeClient } from "../client/kube-client.ts";
import type { MapLimit } from "../client/map-limit.ts";
import type { ObjectReading } from "../client/object-reading.ts";
import type { WireFormat } from "../client/wire-format.ts";
import type { Failure } from "./failure.ts";

/**
 * The cache that a reflector writes to. Methods are synchronous and must not throw. A reading is valid only during the
 * call.
 */
export interface ReflectorTarget {
  /** Adds an object to the list in progress. `uncollect` removes one. */
  collect(reading: ObjectReading): void;
  uncollect(key: string): void;
  /** Abandons the list in progress. */
  discard(): void;
  /** Replaces the cache's contents with the collected objects. */
  replace(): void;
  apply(type: "ADDED" | "MODIFIED" | "DELETED", reading: ObjectReading): void;
  /** The resource version of a cached object. */
  versionOf(key: string): string | undefined;
  /** Called when the cache's resource version or connection state may have changed. */
  progressed(): void;
}

/** The client methods that an informer uses. */
export type CollectionClient = Pick<KubeClient, "listRaw" | "watchRaw">;

export interface ReflectorOptions {
  readonly client: CollectionClient;
  readonly type: ResourceType;
  readonly target: ReflectorTarget;
  readonly namespace?: string | undefined;
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
  readonly pageSize: number;
  readonly watchList: boolean;
  readonly wireFormat?: WireFormat | undefined;
  readonly compressed?: boolean | undefined;
  readonly secondConnection?: boolean | undefined;
  readonly decodeAhead?: boolean | undefined;
  readonly logsBacklog?: boolean | undefined;
  readonly detectsRestores?: boolean | undefined;
  readonly mapLimit?: MapLimit | undefined;
  /** Called for each failure. If it throws, the error is logged and ignored. */
  readonly onFailure?: ((error: unknown, about: FailureNotice) => FailureVerdict) | undefined;
}

/** Describes a list or watch failure and how the informer will recover. */
export interface FailureNotice {
  readonly kind: Failure["kind"];
  /** Whether the informer will relist, or resume the watch from the cache's resource version. */
  readonly next: "list" | "watch";
  /** Consecutive failures, reset after two minutes without one. 0 if this failure is retried without backoff. */
  readonly failures: number;
}

/** `stop` makes `run` reject with the error. Any other value lets it retry. */
export type FailureVerdict = "stop" | void;

export interface LastFailure {
  readonly message: string;
  /** In monotonic milliseconds. */
  readonly atMs: number;
}

/** An informer's list and watch counters. */
export interface ReflectorCounts {
  /** Completed lists that replaced the cache, including streaming lists. */
  readonly replaces: number;
  /** Completed lists of the whole collection by `Informer.fetchOmitted`. */
  readonly fetches?: number;
  /** Watches opened. */
  readonly watches: number;
  /** Expired resource version errors (410 Gone). */
  readonly expired: number;
  readonly events: number;
  readonly bookmarks: number;
  /** Events skipped because of an unexpected object kind or an unknown event type. */
  readonly skipped: number;
  /** Checks of `logsBacklog` that found the watch behind the server. */
  readonly lateChecks?: number;
  /** Failed lists and watches. */
  readonly failures: number;
}
