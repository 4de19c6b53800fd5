import type { Runtime } from "@meridian/runtime";
import type { RequestCounts } from "../admin/request-counts.ts";
import type { WriteLedger } from "../admin/write-ledger.ts";
import type { ObjectStore } from "../objects/object-store.ts";
import type { ResourceRegistry } from "../resource/registry.ts";
import type { OpenStreams } from "./open-streams.ts";

/** The dependencies shared by request handlers and background controllers. */
export interface ApiContext {
  readonly runtime: Runtime;
  readonly objects: ObjectStore;
  readonly registry: ResourceRegistry;
  /** Aborts when the server closes. */
  readonly closing: AbortSignal;
  readonly streams: OpenStreams;
  readonly requests: RequestCounts;
  readonly ledger: WriteLedger;
}
