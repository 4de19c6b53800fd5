/** A record in presentation format: `{ name: "www.example.com", type: "A", ttl: 30, data: "192.0.2.1" }`. */
export interface ResourceRecord {
  /** The absolute owner name, without the trailing dot (the root is `.`). Its case is preserved. */
  readonly name: string;
  /** A mnemonic, or `TYPE666` (RFC 3597) for a type that has none. */
  readonly type: string;
  readonly ttl: number;
  /** The RDATA in presentation format. Names in it end with a dot. */
  readonly data: string;
}
