import { canonicalName } from "../../names/dns-name.ts";

/**
 * Intersects the host names of a listener and a route, as the Gateway API does. If they match, the more specific one is
 * returned unchanged. A wildcard matches one or more labels.
 *
 * @returns `undefined` if no request matches both
 */
export function commonHost(listenerHost: string | undefined, routeHost: string): string | undefined {
  if (listenerHost === undefined || listenerHost === "") return routeHost;
  if (covers(listenerHost, routeHost)) return routeHost;
  return covers(routeHost, listenerHost) ? listenerHost : undefined;
}

/** Like `commonHost`, but for Istio, where either name may also be `*`. */
export function commonIstioHost(serverHost: string, routeHost: string): string | undefined {
  if (serverHost === "*") return routeHost;
  return routeHost === "*" ? serverHost : commonHost(serverHost, routeHost);
}

function covers(wide: string, narrow: string): boolean {
  const [wideName, narrowName] = [canonicalName(wide), canonicalName(narrow)];
  if (wideName === narrowName) return true;
  return wideName.startsWith("*.") && narrowName.endsWith(wideName.slice(1));
}
