import type { DnsClient, ZoneTransferClient } from "@meridian/dns";
import type { PeerTimeouts } from "../config/peer-timeouts.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { PeerViews } from "./peer-views.ts";
import type { Relay } from "./relay/relay-client.ts";

/** What all sessions share. */
export interface SharedSessionOptions extends PeerTimeouts {
  readonly dnsClient: Pick<DnsClient, "query"> & Partial<Pick<DnsClient, "probe">>;
  /** Transfers the view of a peer that shares the TSIG key. Without it, the peer is polled per host. */
  readonly transfers?: Pick<ZoneTransferClient, "fetchZone"> | undefined;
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

export interface PeerSessionOptions extends SharedSessionOptions {
  readonly zone: string;
  readonly geoTag: string;
  /** Called when the peer's declared hosts or their policies change, first become known, or turn out to be unavailable. */
  readonly onDeclaredHostsChange?: () => void;
  /** Called when the metadata records in the peer's transferred view change. */
  readonly onMetadataChange?: () => void;
  /** Called before the hosts of a peer whose view cannot be transferred are queried, at a poll or after a NOTIFY. */
  readonly onHostPoll?: () => void;
  /** Called when the peer starts to authenticate with TSIG. It may not know yet that this cluster has the key too. */
  readonly onAuthenticated?: () => void;
  /** Called when zone transfers from the peer start to fail or work again. */
  readonly onTransferChange?: () => void;
  /** Called when `contact.isUp` changes. */
  readonly onReachabilityChange?: () => void;
  /** The peers of the zone that can be consulted while this one does not answer. Without it, none is. */
  readonly relays?: () => readonly Relay[];
  /** Called when `contact.via` changes. */
  readonly onRelayChange?: () => void;
}
