import { isInNetwork, networkFromText, type GeoNetwork } from "@meridian/dns";
import { ipFromText, ipToText, unmapIpv4 } from "@meridian/runtime/internal";
import { isUnconnectable } from "../names/address-family.ts";

/** The networks that the administrator allows to be probed. Tenants choose the addresses, so none is trusted. */
export class AllowedNetworks {
  readonly #networks: readonly GeoNetwork[];

  constructor(networks: readonly string[]) {
    this.#networks = networks.map(networkFromText).filter((network) => typeof network !== "string");
  }

  get isEmpty(): boolean {
    return this.#networks.length === 0;
  }

  /**
   * The address to connect to, or `undefined` if it is not allowed. The result is formatted from the bytes that were
   * checked, so the system cannot read it as another address or as a name.
   */
  destination(address: string): string | undefined {
    const parsed = ipFromText(address);
    if (parsed === undefined) return undefined;
    // A connection to ::ffff:a.b.c.d goes to a.b.c.d, so only the IPv4 networks apply to it.
    const bytes = unmapIpv4(parsed);
    const text = ipToText(bytes);
    // A connection to an unspecified address goes to the local host.
    if (isUnconnectable(text)) return undefined;
    const candidate = { octets: bytes, octetCount: bytes.length === 4 ? 4 : 16 } as const;
    return this.#networks.some((network) => isInNetwork(network, candidate)) ? text : undefined;
  }
}
