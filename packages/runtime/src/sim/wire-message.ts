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

/** A peer is considered dead if a probe, sent after `idleMs` of inactivity, is not answered within `answerMs`. */
export interface Keepalive {
  readonly idleMs: number;
  readonly answerMs: number;
}
