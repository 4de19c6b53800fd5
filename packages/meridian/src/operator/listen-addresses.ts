import type { Endpoint, Network } from "@meridian/runtime";
import type { ServerAddress } from "@meridian/gslb";
import { everyAddress, expandWildcards } from "../cluster/listen-endpoint.ts";
import { resolveHost } from "../cluster/resolve-host.ts";
import { MeridianError } from "../meridian-error.ts";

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
