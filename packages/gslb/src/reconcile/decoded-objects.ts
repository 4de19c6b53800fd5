import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import type { Gslb } from "../resources/gslb.ts";

interface GslbObjects {
  readonly gslb?: Gslb;
  readonly stored?: DnsEndpoint | undefined;
}

/**
 * Holds the current objects of each large Gslb. Informers keep a decoded object only while it is referenced, and decoding
 * these again would block the event loop right after each garbage collection.
 */
export class DecodedObjects {
  readonly #isLarge: (key: string) => boolean;
  readonly #held = new Map<string, GslbObjects>();

  constructor(isLarge: (key: string) => boolean) {
    this.#isLarge = isLarge;
  }

  /** Replaces the given objects of a Gslb, and keeps its others. */
  keep(key: string, objects: GslbObjects): void {
    if (this.#isLarge(key)) this.#held.set(key, { ...this.#held.get(key), ...objects });
    else this.release(key);
  }

  release(key: string): void {
    this.#held.delete(key);
  }
}
