/** The two settings from which all timing of a peer session is derived. */
export interface PeerTimeouts {
  /** Timeout of one DNS query to a peer, including retransmissions. Set by `MERIDIAN_PEER_DEADLINE_MS`. */
  readonly deadlineMs: number;
  /** Polling interval, which is also the timeout of a zone transfer. Set by `RECONCILE_REQUEUE_SECONDS`. */
  readonly periodMs: number;
}

export const defaultPeerTimeouts: PeerTimeouts = { deadlineMs: 2000, periodMs: 30_000 };
