import type { ServiceRef } from "../decide/gslb-snapshot.ts";

/** Where a routing rule of any kind sends requests. */
export type Backend =
  | ServiceBackend
  /** The proxy answers by itself, with a redirect or a successful fixed response. */
  | { readonly is: "response" }
  /** The proxy answers with a server error, as for a maintenance page or a rule without a usable backend. */
  | { readonly is: "failure" }
  /** Not a Service, so there are no endpoints to check. `isResponse`: a filter that may make the proxy answer. */
  | { readonly is: "unverifiable"; readonly description: string; readonly isResponse?: boolean };

/** A backend that is, or may be, a Service of this cluster. */
export interface ServiceBackend extends ServiceRef {
  readonly is: "service";
  readonly port?: number | string | undefined;
  /** Whether `port` may be a target port, which ingress-nginx allows. */
  readonly acceptsTargetPort?: boolean;
  /** Instead of `port`: the number of a container port, or the name of a Service port, as in an OpenShift Route. */
  readonly containerPort?: number | string | undefined;
  /** Default: TCP. A Service can have the same port number for both. */
  readonly protocol?: "TCP" | "UDP" | undefined;
  /** An Istio subset, which selects some of the Service's Pods. */
  readonly subset?: string | undefined;
  /** What the backend is if no such Service exists, for example a host outside the cluster. */
  readonly otherwise?: string | undefined;
}

export const redirect: readonly Backend[] = [{ is: "response" }];
/** A rule whose requests all fail. */
export const failure: readonly Backend[] = [{ is: "failure" }];

/** A response from the proxy itself. A client error, such as 404 for unknown paths, says nothing about health. */
export function fixedResponse(status: number): readonly Backend[] {
  if (status >= 500) return failure;
  return status < 400 ? [{ is: "response" }] : [];
}

/** Whether a path or pattern is for ACME HTTP-01 challenges. A solver is ready even if the application is down. */
export function isAcmeChallenge(path: string | undefined): boolean {
  return /^\^?\/\\?\.well-known\/acme-challenge(?![\w-])/.test(path ?? "");
}

/**
 * The Service that a DNS name refers to: `name`, `name.namespace`, or `name.namespace.svc` with any cluster domain. A
 * name with two labels may also be a public domain, and a longer one without `svc` is never a Service.
 */
export function backendOfHost(host: string, ownNamespace: string): ServiceBackend {
  const [name = "", namespace, svc] = host.replace(/\.$/, "").split(".");
  if (namespace === undefined) return { is: "service", namespace: ownNamespace, name };
  if (svc === "svc") return { is: "service", namespace, name };
  const otherwise = `host ${host} outside the cluster`;
  return svc === undefined
    ? { is: "service", namespace, name, otherwise }
    : { is: "service", namespace: ownNamespace, name: host, otherwise };
}
