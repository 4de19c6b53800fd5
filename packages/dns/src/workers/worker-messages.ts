import type { MmsgDescriptor } from "@meridian/runtime/node";
import type { ZoneSigning } from "../dnssec/online-signer.ts";
import type { Name } from "../name/name.ts";
import type { SharedQueryLogRing } from "../server/query-log-ring.ts";
import type { SharedAuthority } from "../server/shared-authority.ts";
import type { ShareChange } from "./share-changes.ts";

/** The `workerData` of a worker thread. */
export interface WorkerStart {
  readonly socket: MmsgDescriptor;
  readonly control: SharedArrayBuffer;
  readonly shared: SharedAuthority;
  readonly signings: readonly ZoneSigning[];
  /** The thread's slot in the authority's counters. */
  readonly slot: number;
  /** Whether another thread answers until this one is ready. */
  readonly replaces: boolean;
  /** One shared word. The thread starts to read its socket once it is 0. */
  readonly paused?: Int32Array;
  readonly proxies: readonly string[];
  readonly queryLog?: SharedQueryLogRing | undefined;
}

/** A message to a running worker, which reads it when `WorkerControl` announces it. */
export type ToWorker =
  | { readonly kind: "share"; readonly change: ShareChange }
  | { readonly kind: "sign"; readonly signing: ZoneSigning }
  | { readonly kind: "unsign"; readonly origin: Name };

export type FromWorker =
  | { readonly kind: "ready" }
  | {
      /** A message that needs more than a lookup, with its sender as text and as a raw socket address for the reply. */
      readonly kind: "deferred";
      readonly message: Uint8Array;
      readonly address: string;
      readonly port: number;
      readonly peer: Uint8Array;
    };
