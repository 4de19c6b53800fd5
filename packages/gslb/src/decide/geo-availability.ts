/** The state of the DNS server's location data. */
export interface GeoAvailability {
  /** True if neither a GeoIP database nor a non-empty geo map is loaded. */
  readonly isEmpty: boolean;
  /** Whether an address has a location. Default: every address has. */
  readonly isLocated?: (address: string) => boolean;
  /** An error in the database or the geo map, if any. */
  readonly problem?: { readonly reason: string; readonly message: string };
}
