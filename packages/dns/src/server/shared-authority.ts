import type { GeoState } from "../geo/geo-state.ts";
import type { ReservedNames } from "../name/reserved-names.ts";
import type { InternalClients } from "./audience.ts";
import type { SharedRateLimit } from "./rate-limit.ts";

/** The state that an authority answers from, in shared memory. It can be sent to a worker thread. */
export interface SharedAuthority {
  /** The seed of the name hash, which is the same in all threads. */
  readonly seed: number;
  readonly zones: readonly SharedZone[];
  /** The counters of all threads, in `counterSlots` slots. */
  readonly counters: SharedArrayBuffer;
  /** One byte, for `Authority.isMuted`. */
  readonly muted?: SharedArrayBuffer;
  /** The memory of the `CookieSecrets`. If absent, cookies are disabled. */
  readonly cookies?: SharedArrayBuffer;
  /** The memory of the `PublicationLease`. If absent, reserved names never expire. */
  readonly lease?: SharedArrayBuffer;
  readonly settings: AnswerSettings;
  readonly rateLimit?: SharedRateLimit;
  readonly geo?: GeoState;
}

/** A zone's shared memory, for worker threads. */
export interface SharedZone {
  readonly origin: string;
  readonly memory: SharedArrayBuffer;
  /** Changes whenever `memory` is replaced. Buffers that were sent to a thread cannot be compared by identity. */
  readonly generation: number;
  readonly reservedNames?: ReservedNames;
}

/** The response settings that apply to all zones. */
export interface AnswerSettings {
  readonly udpPayloadBytesMax: number;
  readonly version?: string;
  readonly serverId?: string;
  readonly tcpIdleMs: number;
  /** Whether a query with an invalid server cookie gets an answer with a new cookie, or BADCOOKIE (RFC 7873 §5.2.3). */
  readonly badCookie: "answer" | "refuse";
  /** UDP responses over this size are truncated unless the query has a valid cookie. */
  readonly noCookieOctetsMax: number;
  /** Whether EDNS Client Subnet (RFC 7871) is used and echoed. */
  readonly ednsSubnet: boolean;
  readonly internalClients?: InternalClients;
}

/** Slot 0 is the main thread's. Each of up to 64 sockets has two, because its threads overlap during a restart. */
export const counterSlots = 129;
/** The number of 8-byte counters in a slot. */
export const counterNumbers = 256;
