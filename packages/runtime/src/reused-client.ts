import { ipFromText, ipv4ToText, ipv6ToText } from "./ip-address.ts";
import type { Endpoint } from "./endpoint.ts";
import type { DatagramClient } from "./network.ts";

/**
 * A mutable `DatagramClient` that is reused for each message. The address is set as text or as bytes, and converted to
 * the other form lazily, because most messages do not need it.
 */
export class ReusedClient implements DatagramClient {
  port = 0;
  transport: DatagramClient["transport"];
  #text: string | undefined;
  #hasOctets = false;
  #octetCount: 4 | 16 = 4;
  readonly #octets: Uint8Array = new Uint8Array(16);

  constructor(transport: DatagramClient["transport"], endpoint: Endpoint = { address: "0.0.0.0", port: 0 }) {
    this.transport = transport;
    this.setText(endpoint.address, endpoint.port);
  }

  setText(address: string, port: number): void {
    if (address !== this.#text) {
      this.#text = address;
      this.#hasOctets = false;
    }
    this.port = port;
  }

  /** Sets the address from `count` bytes at `source[at]`. */
  // oxlint-disable-next-line max-params -- an options object per datagram would be the hot path's only allocation
  setOctets(source: Uint8Array, at: number, count: 4 | 16, port: number): void {
    const octets = this.#octets;
    for (let index = 0; index < count; index++) octets[index] = source[at + index]!;
    this.#octetCount = count;
    this.#hasOctets = true;
    this.#text = undefined;
    this.port = port;
  }

  get address(): string {
    const octets = this.#octets;
    return (this.#text ??= this.#octetCount === 4 ? ipv4ToText(octets.subarray(0, 4)) : ipv6ToText(octets));
  }

  get octets(): Uint8Array {
    if (!this.#hasOctets) this.#parse();
    return this.#octets;
  }

  get octetCount(): 4 | 16 {
    if (!this.#hasOctets) this.#parse();
    return this.#octetCount;
  }

  /** Returns an independent copy that may be retained. */
  copy(): ReusedClient {
    return new ReusedClient(this.transport, this);
  }

  #parse(): void {
    const text = (this.#text ?? "").split("%")[0]!;
    const octets = ipFromText(text) ?? new Uint8Array(4);
    this.#octets.set(octets);
    this.#octetCount = octets.length === 4 ? 4 : 16;
    this.#hasOctets = true;
  }
}
