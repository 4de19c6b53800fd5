import { NetworkError, type Endpoint, type Network } from "@meridian/runtime";
import type { ServerAddress } from "@meridian/gslb";
import { resolveHost } from "../cluster/resolve-host.ts";
import { MeridianError } from "../meridian-error.ts";

/** A port on every address: IPv4, and IPv6 if the kernel supports it. */
export async function wildcardEndpoints(
  network: Pick<Network, "bindUdp">,
  port: number,
): Promise<Endpoint[]> {
  const addresses = (await supportsIpv6(network)) ? ["0.0.0.0", "::"] : ["0.0.0.0"];
  return addresses.map((address) => ({ address, port }));
}

/**
 * Where to listen for `METRICS_ADDRESS`. An unspecified address means both families, as it does in k8gb.
 *
 * @throws MeridianError `StartFailed` if the host name does not resolve
 */
export async function metricsEndpoints(
  network: Pick<Network, "bindUdp">,
  { host, port }: ServerAddress,
  signal: AbortSignal,
): Promise<Endpoint[]> {
  if (host === "0.0.0.0" || host === "::") return wildcardEndpoints(network, port);
  const [address] = await resolveHost(host, signal).catch((error: unknown) => {
    if (signal.aborted) throw error;
    return [];
  });
  if (address === undefined)
    throw new MeridianError(
      "StartFailed",
      `METRICS_ADDRESS names ${host}, which has no address; use an address, for example 0.0.0.0:8080`,
    );
  return [{ address, port }];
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
