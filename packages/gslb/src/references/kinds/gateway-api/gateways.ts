import { objectKey, type LoadBalancerIngress } from "@meridian/kube";
import type { Gateway, Listener, Route } from "../../../resources/gateway-api.ts";
import type { Gslb } from "../../../resources/gslb.ts";
import { exposedAddressesAnnotation } from "../../../resources/gslb-annotations.ts";
import { proxyState } from "../../proxies.ts";
import { conditionText, gatewayFailure } from "./gateway-status.ts";
import {
  addressesFrom,
  mergeAddresses,
  addressProblem,
  teardownOf,
  addressesOfMissingGateway,
  type AddressQuery,
  type Frontend,
  type ObjectAddresses,
} from "../reference-kind.ts";
import type { RecordedReads } from "../../reference-source.ts";
import { gatewayOf, parentName, parentsOf, refusalOf } from "./route-parents.ts";

/** Checks a Gateway's conditions. As in k8gb, a Gateway without a status is up. */
export function gatewayState(gateway: Gateway): Pick<Frontend, "outage" | "unready"> {
  const unready = notProgrammed(gateway);
  // Other reasons also appear for a moment while a controller restarts. This one means that no proxy runs.
  if (gatewayFailure(gateway)?.reason === "NoResources") return { outage: unready };
  return { outage: teardownOf(gateway, addressesOf(gateway).entries), unready };
}

/** Checks the Service that leads to a listener at the Gateway's addresses. */
export function listenerProxy(
  gateway: Gateway,
  { port: number, protocol }: Listener,
  { name, gslb, reads }: { readonly name: string; readonly gslb: Gslb; readonly reads: RecordedReads },
): Frontend {
  if (number === undefined) return {};
  const port = {
    protocol: protocol === "UDP" ? "UDP" : "TCP",
    numbers: [number],
    mayBeTargetPort: true,
  } as const;
  return proxyState({ gateway: name, addresses: addressesOf(gateway).entries, port }, gslb, reads);
}

/** The addresses of the Gateways that a route attaches to. A Gateway that is not programmed contributes none. */
export function gatewayAddresses(
  route: Route,
  { gslb, reads, gateways, ignoresStatus }: AddressQuery,
): ObjectAddresses {
  const parents = parentsOf(route);
  if (parents.length === 0)
    return addressProblem(
      `${route.kind} ${objectKey(route.metadata)} has no Gateway in spec.parentRefs; add one, or annotate the Gslb with ${exposedAddressesAnnotation}`,
    );
  const serving = parents.filter(
    (parent) => gateways?.includes(parentName(parent, route)) ?? refusalOf(parent, route) === undefined,
  );
  // A route that no parent accepts has no backends, so its addresses are only reported, never published.
  return mergeAddresses(
    (serving.length > 0 ? serving : parents).map((parent) => {
      const found = gatewayOf(parent, route, reads);
      if (found.is !== "found") return addressesOfMissingGateway(found, gslb, parentName(parent, route));
      const lacking = ignoresStatus ? undefined : notProgrammed(found.object);
      return lacking === undefined ? addressesOf(found.object) : { ...addressesFrom([]), lacking };
    }),
  );
}

function notProgrammed(gateway: Gateway): string | undefined {
  const failure = gatewayFailure(gateway);
  return failure && `Gateway ${objectKey(gateway.metadata)} is not programmed: ${conditionText(failure)}`;
}

function addressesOf(gateway: Gateway): ObjectAddresses {
  const entries: LoadBalancerIngress[] = [];
  const problems: string[] = [];
  for (const { type = "IPAddress", value } of gateway.status?.addresses ?? []) {
    if (type === "IPAddress") entries.push({ ip: value });
    else if (type === "Hostname") entries.push({ hostname: value });
    else
      problems.push(
        `Gateway ${objectKey(gateway.metadata)} has address ${value} of unsupported type ${type}; annotate the Gslb with ${exposedAddressesAnnotation}`,
      );
  }
  return { ...addressesFrom(entries), problems };
}
