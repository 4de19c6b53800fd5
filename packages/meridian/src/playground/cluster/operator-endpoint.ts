import { DnsError } from "@meridian/dns";
import type { Operator } from "@meridian/gslb";
import type { HttpHandler, HttpResponse } from "@meridian/runtime";
import { isSameSecret } from "../../same-secret.ts";

export interface OperatorEndpointOptions {
  /** The bearer token that clients must send; the same as the API server's. */
  readonly token: string;
  /** Serves `/metrics`, `/healthz` and `/readyz`. */
  readonly metrics: HttpHandler;
}

/**
 * The operator's read-only HTTP endpoint. `GET /explain?host=NAME` returns the reasons for a host's DNS answer as JSON.
 * It and `/metrics` require the bearer token; `/healthz` and `/readyz` do not.
 */
export function operatorEndpoint(
  operator: Pick<Operator, "explain">,
  options: OperatorEndpointOptions,
): HttpHandler {
  return async (request) => {
    const url = new URL(request.target, "http://operator");
    if (url.pathname === "/healthz" || url.pathname === "/readyz") return options.metrics(request);
    if (!authorized(request.headers["authorization"], options.token)) {
      return problem(401, "unauthorized; send the bearer token from the cluster's kubeconfig");
    }
    if (url.pathname === "/metrics") return options.metrics(request);
    if (url.pathname !== "/explain")
      return problem(404, "not found; the paths are /explain?host=NAME, /metrics, /healthz and /readyz");
    if (request.method !== "GET") return problem(405, "method not allowed; use GET");
    const host = url.searchParams.get("host") ?? "";
    if (host === "") return problem(400, "the host parameter is required: /explain?host=NAME");
    try {
      return json(200, operator.explain(host));
    } catch (error) {
      if (error instanceof DnsError && error.code === "BadName") return problem(400, error.message);
      throw error;
    }
  };
}

function authorized(header: string | undefined, token: string): boolean {
  const given = /^Bearer (.+)$/i.exec(header ?? "")?.[1];
  return given !== undefined && isSameSecret(given, token);
}

function problem(status: number, error: string): HttpResponse {
  return json(status, { error });
}

function json(status: number, value: object): HttpResponse {
  const body = new TextEncoder().encode(`${JSON.stringify(value)}\n`);
  return { status, headers: { "content-type": "application/json" }, body };
}
