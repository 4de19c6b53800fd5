/** What the DNS server knows of where addresses are. */
export interface GeoAvailability {
  /** There is neither a database nor a map that says anything. */
  readonly isEmpty: boolean;
  /** Whether an address has a location. Default: every address has. */
  readonly isLocated?: (address: string) => boolean;
  /** What is wrong with the sources, if anything. */
  readonly problem?: { readonly reason: string; readonly message: string };
}
