import type { DatagramClient } from "@meridian/runtime";
import { DnsError } from "../dns-error.ts";
import { isInNetwork, networkFromText, type GeoNetwork } from "../geo/geo-network.ts";

/** The networks of trusted proxies. A PROXY header is required from them, and is not recognized from other sources. */
export class ProxySources {
  readonly #networks: readonly GeoNetwork[];

  /**
   * Accepts CIDR ranges, such as `10.0.0.0/8` or `2001:db8::/32`, and single addresses.
   *
   * @throws DnsError `BadRecord` for an invalid entry
   */
  constructor(networks: readonly string[]) {
    this.#networks = networks.map((text) => {
      const network = networkFromText(text);
      if (typeof network === "string")
        throw new DnsError("BadRecord", `invalid PROXY protocol source: ${network}`);
      return network;
    });
  }

  get none(): boolean {
    return this.#networks.length === 0;
  }

  has(client: Pick<DatagramClient, "octets" | "octetCount">): boolean {
    for (const network of this.#networks) if (isInNetwork(network, client)) return true;
    return false;
  }
}
