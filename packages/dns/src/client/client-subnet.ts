import { ipFromText } from "@meridian/runtime/internal";
import type { Edns, Message } from "../message/message.ts";

const code = 8;

/** The EDNS Client Subnet option (RFC 7871 §6) for an address or a CIDR, or no option if the text is invalid. */
export function clientSubnetOptions(text = ""): Edns["options"] {
  const [, given = "", length] = /^([^/]*)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const address = ipFromText(given);
  if (address === undefined) return [];
  const prefix = Number(length ?? 8 * address.length);
  if (prefix > 8 * address.length) return [];
  // Servers answer FORMERR to surplus octets and to bits beyond the prefix.
  const network = address
    .subarray(0, Math.ceil(prefix / 8))
    .map((octet, index) => octet & (0xff00 >>> Math.min(8, prefix - 8 * index)));
  return [{ code, octets: Uint8Array.of(0, address.length === 4 ? 1 : 2, prefix, 0, ...network) }];
}

/** The scope prefix length of a response, if it has a Client Subnet option. */
export function subnetScopeOf({ edns }: Message): number | undefined {
  return edns?.options.find((option) => option.code === code)?.octets[3];
}
