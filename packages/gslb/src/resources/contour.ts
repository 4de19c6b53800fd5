import type { Condition, KubeObject, LoadBalancerIngress } from "@meridian/kube";
import type { ObjectKind } from "./object-kind.ts";

export interface ContourService {
  readonly name: string;
  readonly port?: number;
  readonly weight?: number;
  readonly mirror?: boolean;
}

export interface ContourInclude {
  readonly name: string;
  readonly namespace?: string;
  readonly conditions?: readonly ContourMatch[];
}

interface ContourMatch {
  readonly prefix?: string;
}

export interface ContourRoute {
  readonly conditions?: readonly ContourMatch[];
  readonly services?: readonly ContourService[];
  readonly requestRedirectPolicy?: object;
  readonly directResponsePolicy?: { readonly statusCode: number };
}

/** The fields of an HTTPProxy that determine its host, backends and addresses. Only a root has `virtualhost`. */
export interface HttpProxy extends KubeObject {
  readonly spec?: {
    readonly virtualhost?: { readonly fqdn?: string; readonly tls?: object };
    readonly routes?: readonly ContourRoute[];
    readonly includes?: readonly ContourInclude[];
    readonly tcpproxy?: { readonly services?: readonly ContourService[]; readonly include?: ContourInclude };
  };
  readonly status?: {
    readonly currentStatus?: string;
    readonly description?: string;
    readonly loadBalancer?: { readonly ingress?: readonly LoadBalancerIngress[] };
    readonly conditions?: readonly (Condition & { readonly errors?: readonly Condition[] })[];
  };
}

export const httpProxyObjects: ObjectKind<HttpProxy> = {
  group: "projectcontour.io",
  plural: "httpproxies",
  kind: "HTTPProxy",
  namespaced: true,
  versions: ["v1"],
};
