import type { Endpoint } from "../endpoint.ts";
import type { NetworkError } from "../network.ts";

/** One message on a connection. `bytes` is the payload that the trace records. */
export interface WireMessage {
  readonly kind: string;
  readonly bytes?: Uint8Array;
}

/** Receives the messages of a connection end. It must be set right after the end is created. */
export interface WireReader {
  receive(message: WireMessage): void;
  /** Called when the connection breaks. No messages follow. */
  broken(error: NetworkError): void;
}

/** A peer is considered dead if a probe, sent after `idleMs` of inactivity, is not answered within `timeoutMs`. */
export interface Keepalive {
  readonly idleMs: number;
  readonly timeoutMs: number;
}

/** One end of a simulated connection. Messages arrive once and in order, or the connection breaks. */
export interface ConnectionEnd {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  readonly open: boolean;
  reader: WireReader | undefined;
  keepalive: Keepalive;
  send(message: WireMessage): void;
  /** Releases this end once everything has been sent. Notifying the peer is up to the protocol above. */
  close(): void;
  /** Aborts the connection. The peer receives a reset unless the link is cut. */
  reset(reason: string): void;
  /** Called when this end's node crashes. Sends a reset, unless `reason` is undefined because the power is off. */
  die(reason: string | undefined): void;
  /** Schedules a keepalive check, after a link to the peer was cut or the peer crashed. */
  suspectPeer(): void;
  peerIs(host: object): boolean;
}
