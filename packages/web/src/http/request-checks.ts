import type { HttpRequest } from "@meridian/runtime";

export interface Refused {
  readonly status: 400 | 403 | 405 | 415;
  readonly message: string;
}

/**
 * Checks the `Host` header to prevent DNS rebinding, in which an attacker points a name at this server to make their
 * page same-origin. IP addresses and `localhost` cannot be rebound, so they are always allowed.
 */
export function checkHost(
  request: Pick<HttpRequest, "headers">,
  names: readonly string[],
): Refused | undefined {
  const host = request.headers["host"] ?? request.headers[":authority"] ?? "";
  const name = /^(\[[0-9a-f:.]+\]|[^:]*)(?::\d{1,5})?$/i.exec(host)?.[1]?.toLowerCase() ?? "";
  const isAddress = /^\[[0-9a-f:.]+\]$/.test(name) || /^\d{1,3}(\.\d{1,3}){3}$/.test(name);
  if (isAddress || name === "localhost" || names.includes(name)) return undefined;
  return {
    status: 403,
    message: "Host header not allowed; use an IP address or localhost",
  };
}

/**
 * Rejects cross-origin browser requests. Other clients send neither `Origin` nor `Sec-Fetch-Site`, and are allowed
 * because they are not subject to CSRF.
 */
export function checkSameOrigin(request: Pick<HttpRequest, "headers">): Refused | undefined {
  const { origin, host = "" } = request.headers;
  const site = request.headers["sec-fetch-site"];
  const foreign =
    (origin !== undefined && origin !== `http://${host}` && origin !== `https://${host}`) ||
    (site !== undefined && site !== "same-origin" && site !== "none");
  return foreign ? { status: 403, message: "cross-origin requests are not allowed" } : undefined;
}

/** Protects commands against CSRF: they must be same-origin POSTs with a JSON body, which an HTML form cannot send. */
export function checkCommand(request: Pick<HttpRequest, "method" | "headers">): Refused | undefined {
  if (request.method !== "POST")
    return { status: 405, message: "method not allowed; send commands with POST" };
  const type = (request.headers["content-type"] ?? "").split(";")[0]?.trim().toLowerCase();
  if (type !== "application/json") return { status: 415, message: "send commands as application/json" };
  return checkSameOrigin(request);
}
