import { ipv4FromText, ipv6FromText } from "@meridian/runtime";
import { unmapIpv4 } from "@meridian/runtime/internal";
import { DnsError } from "../dns-error.ts";
import { isInNetwork, networkFromText, type GeoNetwork } from "../geo/geo-network.ts";
import { equalOctets } from "../message/octets.ts";
import { countLabels, foldNameText, isAtOrBelow, nameFromText, type Name } from "../name/name.ts";

/** Access control for a zone and the zones below it. Only the most specific rule applies to a zone. */
export interface AccessRule {
  /** `.` matches every zone. */
  readonly zone: string;
  /** A request is allowed if any grant matches. An empty list denies all requests. */
  readonly allow: readonly AccessGrant[];
}

/** Matches a request if all of its fields match. An empty grant matches every request. */
export interface AccessGrant {
  /** Name of the TSIG key that must sign the request. */
  readonly key?: string | undefined;
  /** The client's network, such as `192.0.2.0/24` or `2001:db8::/32`, or a single address. */
  readonly clients?: string | undefined;
}

interface ParsedRule {
  readonly zone: Name;
  readonly grants: readonly { readonly key: string | undefined; readonly clients: GeoNetwork | undefined }[];
}

/**
 * Authorizes transfers by zone, key and address. Of the rules at or above a zone, only the most specific applies.
 * Without a rule, the transfer is refused.
 */
export class TransferPolicy {
  readonly #rules: readonly ParsedRule[];

  /** @throws DnsError `BadName` or `BadRecord` if a rule is invalid */
  constructor(rules: readonly AccessRule[]) {
    const parsed = rules.map(({ zone, allow }) => ({
      zone: nameFromText(zone),
      grants: allow.map(parseGrant),
    }));
    // Sort by label count, so that the most specific rule is found first.
    this.#rules = parsed.sort((left, right) => countLabels(right.zone) - countLabels(left.zone));
  }

  allows(zone: Name, by: { readonly key: string | undefined; readonly address: string }): boolean {
    const rule = this.#rules.find((candidate) => isAtOrBelow(zone, candidate.zone));
    if (rule === undefined) return false;
    const octets = addressOctets(by.address);
    const client = octets && { octets, octetCount: octets.length === 4 ? (4 as const) : (16 as const) };
    return rule.grants.some(
      ({ key, clients }) =>
        (key === undefined || key === by.key) &&
        (clients === undefined || (client !== undefined && isInNetwork(clients, client))),
    );
  }
}

function parseGrant({ key, clients }: AccessGrant): ParsedRule["grants"][number] {
  return {
    key: key === undefined ? undefined : foldNameText(key),
    clients: clients === undefined ? undefined : parseNetwork(clients),
  };
}

function parseNetwork(text: string): GeoNetwork {
  const network = networkFromText(text);
  if (typeof network === "string")
    throw new DnsError("BadRecord", `invalid client network in a transfer rule: ${network}`);
  return network;
}

/** Parses an address, converting an IPv4-mapped IPv6 address to IPv4. */
function addressOctets(text: string): Uint8Array | undefined {
  const octets = ipv4FromText(text) ?? ipv6FromText(text.split("%")[0]!);
  return octets && unmapIpv4(octets);
}

export function sameAddress(left: string, right: string): boolean {
  const octets = addressOctets(left);
  const other = addressOctets(right);
  if (octets === undefined || other === undefined) return left === right;
  return equalOctets(octets, other);
}
