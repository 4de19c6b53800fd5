import type { Name } from "../name/name.ts";

/** A record of class IN in uncompressed wire format. Its buffers are shared and must not be modified. */
export interface WireRecord {
  readonly owner: Name;
  readonly type: number;
  /** In seconds. */
  readonly ttl: number;
  readonly rdata: Uint8Array;
}

/** The records removed and added between two serials. Each list starts with the SOA, as in IXFR (RFC 1995 §4). */
export interface ZoneDelta {
  readonly fromSerial: number;
  readonly toSerial: number;
  readonly removed: readonly WireRecord[];
  readonly added: readonly WireRecord[];
  /** Set if the zone was replaced and the difference was too large to list. The lists then contain only the SOA. */
  readonly isAnew?: true;
}

/** A point-in-time view of a zone that later changes do not affect. Dispose of it after use. */
export interface ZoneSnapshot extends Disposable {
  readonly serial: number;
  /** Yields the SOA first, then every other record once, including the apex NS RRset. */
  records(): IterableIterator<WireRecord>;
}
