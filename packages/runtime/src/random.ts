/**
 * A source of random numbers. The Node implementation is cryptographically secure, because DNS message IDs, ports and
 * UIDs come from it. The simulated one is deterministic for a given seed.
 */
export interface Random {
  /** A uniform integer from 0 to 2^32 - 1. */
  uint32(): number;
  /** A uniform number in [0, 1). */
  float(): number;
  /** Returns `length` random bytes in a new array. */
  bytes(length: number): Uint8Array;
  /** A version 4 UUID in its text form (RFC 9562 §5.4). */
  uuid(): string;
}
