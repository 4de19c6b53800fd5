import type { DnsClient, ZoneTransferClient } from "@meridian/dns";
import type { PeerTimeouts } from "../config/peer-timeouts.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { TokenBucket } from "../tasks/token-bucket.ts";
import type { PeerMemory } from "./peer-memory.ts";
import type { PeerViews } from "./peer-views.ts";
import type { BusyQueues } from "./query-batches.ts";
import type { Relay } from "./relay/relay-client.ts";

/** What all sessions share. */
export interface SharedSessionOptions extends PeerTimeouts {
  readonly dnsClient: Pick<DnsClient, "query"> & Partial<Pick<DnsClient, "probe">>;
  /** Transfers the view of a peer that shares the TSIG key. Without it, the peer is polled per host. */
  readonly transfers?: Pick<ZoneTransferClient, "fetchZone"> | undefined;
  /** Limits the transferred views. A peer that exceeds the limit is polled per host. */
  readonly memory?: PeerMemory | undefined;
  /** Replaces what the log says about a peer that exceeds the limit. */
  readonly oversizedAdvice?: { readonly effect: string; readonly remedy: string };
  /** If a TSIG key is set, treat a peer that does not authenticate as unreachable instead of polling it per host. */
  readonly requiresAuthentication?: boolean | undefined;
  /** The interval between heartbeats. If 0 or absent, the peer is only polled. */
  readonly heartbeatMs?: number | undefined;
  /** The longest restart window that a peer is granted. If 0 or absent, announcements are ignored. */
  readonly restartWindowSeconds?: number | undefined;
  /** Whether a new serial in a heartbeat response acts like a NOTIFY. Default true. */
  readonly followsSerial?: boolean | undefined;
  readonly views: PeerViews;
  readonly tasks: TaskScope;
}

export type SessionEvent =
  /** The peer's declared hosts or their policies have changed, have become known, or turn out to be unavailable. */
  | "declaredHostsChange"
  /** The metadata records in the peer's transferred view have changed. A dropped view is a `declaredHostsChange`. */
  | "metadataChange"
  /** The hosts of a peer whose view cannot be transferred are about to be queried, at a poll or after a NOTIFY. */
  | "hostPoll"
  /** The peer has started to authenticate with TSIG. It may not know yet that this cluster has the key too. */
  | "authenticated"
  /** Zone transfers from the peer have started to fail, or work again. */
  | "transferChange"
  /** `contact.isUp` has changed. */
  | "reachabilityChange"
  /** `contact.via` has changed. */
  | "relayChange";

export interface PeerSessionOptions extends SharedSessionOptions {
  readonly zone: string;
  readonly geoTag: string;
  readonly busyQueues?: BusyQueues;
  /** Limits the queries for recent changes, over all sessions. */
  readonly changeQueries?: TokenBucket;
  readonly onEvent?: (event: SessionEvent) => void;
  /** The peers of the zone that can be consulted while this one does not answer. Without it, none is. */
  readonly relays?: () => readonly Relay[];
}
