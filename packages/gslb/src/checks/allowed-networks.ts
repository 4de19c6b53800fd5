import { isInNetwork, networkFromText, type GeoNetwork } from "@meridian/dns";
import { ipv4FromText, ipv4ToText, ipv6FromText, ipv6ToText } from "@meridian/runtime";
import { isUnconnectable } from "../decide/address-family.ts";

const ipv4MappedPrefix = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff];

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
    const parsed = ipv4FromText(address) ?? ipv6FromText(address);
    if (parsed === undefined) return undefined;
    // A connection to ::ffff:a.b.c.d goes to a.b.c.d, so only the IPv4 networks apply to it.
    const isMapped = parsed.length === 16 && ipv4MappedPrefix.every((byte, index) => parsed[index] === byte);
    const bytes = isMapped ? parsed.subarray(ipv4MappedPrefix.length) : parsed;
    const isIpv4 = bytes.length === 4;
    const text = isIpv4 ? ipv4ToText(bytes) : ipv6ToText(bytes);
    // A connection to an unspecified address goes to the local host.
    if (isUnconnectable(text)) return undefined;
    const candidate = { octets: bytes, octetCount: isIpv4 ? 4 : 16 } as const;
    return this.#networks.some((network) => isInNetwork(network, candidate)) ? text : undefined;
  }
}
