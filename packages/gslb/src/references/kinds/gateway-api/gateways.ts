import { objectKey, type LoadBalancerIngress } from "@meridian/kube";
import type { Gateway, Route } from "../../../resources/gateway-api.ts";
import type { Gslb } from "../../../resources/gslb.ts";
import { exposedAddressesAnnotation } from "../../../resources/gslb-annotations.ts";
import { proxyState } from "../../exposed-services.ts";
import { conditionText, gatewayFailure } from "./gateway-status.ts";
import {
  reachedBy,
  reachedByAll,
  reachedNowhere,
  teardownOf,
  unread,
  type AddressQuery,
  type Frontend,
  type ReachedAt,
} from "../reference-kind.ts";
import type { RecordedReads } from "../../reference-source.ts";
import { gatewayOf, parentName, parentsOf, refusalOf } from "./route-parents.ts";

/** Whether a Gateway serves, by its conditions and by the Service at its addresses. Without a status it does, as in k8gb. */
export function gatewayState(
  gateway: Gateway,
  { name, gslb, reads }: { readonly name: string; readonly gslb: Gslb; readonly reads: RecordedReads },
): Frontend {
  const { entries: addresses } = addressesOf(gateway);
  const ports = (gateway.spec?.listeners ?? []).map(({ port }) => port);
  const proxy = proxyState({ gateway: name, addresses, ports }, gslb, reads);
  const unready = notProgrammed(gateway);
  // Other reasons also appear for a moment while a controller restarts. This one means that no proxy runs.
  if (gatewayFailure(gateway)?.reason === "NoResources") return { ...proxy, outage: unready };
  return { ...proxy, outage: teardownOf(gateway, addresses) ?? proxy.outage, unready };
}

/** The addresses of the Gateways that a route attaches to. One that is not programmed gives none. */
export function reachedAtGateways(route: Route, { reads, gateways, ignoresStatus }: AddressQuery): ReachedAt {
  const parents = parentsOf(route);
  if (parents.length === 0)
    return reachedNowhere(
      `${route.kind} ${objectKey(route.metadata)} has no Gateway in spec.parentRefs; add one, or annotate the Gslb with ${exposedAddressesAnnotation}`,
    );
  const serving = parents.filter(
    (parent) => gateways?.includes(parentName(parent, route)) ?? refusalOf(parent, route) === undefined,
  );
  // A route that no parent accepts has no backends, so its addresses are only reported, never published.
  return reachedByAll(
    (serving.length > 0 ? serving : parents).map((parent) => {
      const found = gatewayOf(parent, route, reads);
      if (found.is !== "found") return unread(found);
      const lacking = ignoresStatus ? undefined : notProgrammed(found.object);
      return lacking === undefined ? addressesOf(found.object) : { ...reachedBy([]), lacking };
    }),
  );
}

function notProgrammed(gateway: Gateway): string | undefined {
  const failure = gatewayFailure(gateway);
  return failure && `Gateway ${objectKey(gateway.metadata)} is not programmed: ${conditionText(failure)}`;
}

function addressesOf(gateway: Gateway): ReachedAt {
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
  return { ...reachedBy(entries), problems };
}
