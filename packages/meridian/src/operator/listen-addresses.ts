import { everyAddress, expandWildcards } from "@meridian/dns/service/node";
import type { ServerAddress } from "@meridian/gslb";
import type { Endpoint, Network } from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";
import { resolveHost } from "./resolve-host.ts";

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
  if (host === "0.0.0.0" || host === "::") return expandWildcards(network, [{ address: everyAddress, port }]);
  const [address] = await resolveHost(host, signal).catch((error: unknown) => {
    if (signal.aborted) throw error;
    return [];
  });
  if (address === undefined)
    throw new MeridianError(
      "StartFailed",
      `METRICS_ADDRESS: cannot resolve ${host}; use an IP address, for example 0.0.0.0:8080`,
    );
  return [{ address, port }];
}
