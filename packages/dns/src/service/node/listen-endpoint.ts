import { isIP } from "node:net";
import { NetworkError, type Endpoint, type Network } from "@meridian/runtime";

/** The address of `:PORT`, which means every address, as in Go. `expandWildcards` replaces it before binding. */
export const everyAddress = "";

/** Reads `192.0.2.1:53`, `[2001:db8::1]:53` or, if `wildcard` is set, `:53`. */
export function endpointFromText(
  text: string,
  { wildcard = false }: { readonly wildcard?: boolean } = {},
): Endpoint | undefined {
  const [, bracketed, plain, port] = /^(?:\[([^\]]+)\]|([^:]*)):(\d+)$/.exec(text.trim()) ?? [];
  const address = bracketed ?? plain;
  if (address === undefined || Number(port) > 65_535) return undefined;
  return isIP(address) !== 0 || (wildcard && address === everyAddress)
    ? { address, port: Number(port) }
    : undefined;
}

/** Replaces `everyAddress` with `0.0.0.0`, and also with `::` if the kernel supports IPv6. */
export async function expandWildcards(
  network: Pick<Network, "bindUdp">,
  endpoints: readonly Endpoint[],
): Promise<Endpoint[]> {
  if (!endpoints.some(({ address }) => address === everyAddress)) return [...endpoints];
  const all = (await supportsIpv6(network)) ? ["0.0.0.0", "::"] : ["0.0.0.0"];
  return endpoints.flatMap((endpoint) =>
    endpoint.address === everyAddress ? all.map((address) => ({ ...endpoint, address })) : endpoint,
  );
}

async function supportsIpv6(network: Pick<Network, "bindUdp">): Promise<boolean> {
  try {
    const socket = await network.bindUdp({ address: "::", port: 0, onDatagram() {} });
    await socket[Symbol.asyncDispose]();
    return true;
  } catch (error) {
    if (error instanceof NetworkError) return false;
    throw error;
  }
}
