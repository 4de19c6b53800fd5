import type { DatagramClient } from "@meridian/runtime";
import { DnsError } from "../dns-error.ts";
import type { SubnetQuestion } from "../geo/geo-client.ts";
import { networkFromText } from "../geo/geo-network.ts";
import type { GeoRoots } from "../geo/geo-state.ts";
import { TrieBuilder } from "../geo/trie-builder.ts";

/**
 * The clients that get the internal side of a `split` policy, as lists of networks in CIDR notation. A source address in
 * neither list is external, whatever client subnet it sends. A forwarder that strips the client subnet, or a load
 * balancer that hides the source address, is judged by its own address.
 */
export interface InternalClients {
  /** Queries from these networks are internal, unless they have a client subnet that is not wholly inside them. */
  readonly networks?: readonly string[];
  /** Resolvers that serve both audiences. Their queries are internal only with a client subnet inside `networks`. */
  readonly resolvers?: readonly string[];
}

/** Trie leaves. */
const outside = ~0;
const inside = ~1;
const resolver = ~2;

/** Decides whether a query is from an internal client. Does not allocate. */
export class Audience {
  /** The ECS scope prefix length of the last decision, or 0 if the client subnet had no part in it. */
  scope = 0;
  readonly #trie: Int32Array;
  readonly #subnets: GeoRoots;
  readonly #sources: GeoRoots;

  /** @throws DnsError `BadRecord` if a network is invalid */
  constructor({ networks = [], resolvers = [] }: InternalClients = {}) {
    const builder = new TrieBuilder();
    const add = (roots: GeoRoots, texts: readonly string[], leaf: number): GeoRoots =>
      texts.reduce(({ v4, v6 }, text) => {
        const network = networkFromText(text);
        if (typeof network === "string") throw new DnsError("BadRecord", `internalClients: ${network}`);
        return network.octetCount === 4
          ? { v4: builder.with(v4, network, leaf), v6 }
          : { v4, v6: builder.with(v6, network, leaf) };
      }, roots);
    this.#subnets = add({ v4: outside, v6: outside }, networks, inside);
    this.#sources = add(this.#subnets, resolvers, resolver);
    this.#trie = builder.nodes;
  }

  isInternal({ input, subnetAt }: SubnetQuestion, { octets, octetCount }: DatagramClient): boolean {
    const trie = this.#trie;
    this.scope = 0;
    let source = octetCount === 4 ? this.#sources.v4 : this.#sources.v6;
    for (let depth = 0; source >= 0; depth++)
      source = trie[2 * source + ((octets[depth >>> 3]! >>> (7 - (depth & 7))) & 1)]!;
    const prefix = subnetAt < 0 ? 0 : input[subnetAt + 2]!;
    if (source === outside || prefix === 0) return source === inside;
    let subnet = input[subnetAt + 1] === 1 ? this.#subnets.v4 : this.#subnets.v6;
    let depth = 0;
    for (; subnet >= 0 && depth < prefix; depth++)
      subnet = trie[2 * subnet + ((input[subnetAt + 4 + (depth >>> 3)]! >>> (7 - (depth & 7))) & 1)]!;
    // A subnet with both audiences gets a longer scope than its own, so that it is not cached for its parts (RFC 7871
    // §7.3.1). Scope 0 would also cover the other address family, and queries without a subnet.
    this.scope = subnet >= 0 ? prefix + 1 : Math.max(1, depth);
    return subnet === inside;
  }
}
