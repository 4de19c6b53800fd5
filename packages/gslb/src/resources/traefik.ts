import type { KubeObject } from "@meridian/kube";
import type { ObjectKind } from "./object-kind.ts";

/** A Service, a TraefikService, or with `name@provider` a service that Traefik has from elsewhere. */
export interface TraefikBackend {
  readonly name: string;
  readonly namespace?: string;
  readonly kind?: string;
  readonly port?: number | string;
  readonly weight?: number;
}

/** The fields of an IngressRoute that determine its hosts and backends. It has no status. */
export interface IngressRoute extends KubeObject {
  readonly spec?: {
    readonly entryPoints?: readonly string[];
    readonly routes?: readonly { readonly match?: string; readonly services?: readonly TraefikBackend[] }[];
    readonly tls?: { readonly certResolver?: string };
  };
}

/** Combines other backends. Exactly one field of the spec is set. */
export interface TraefikService extends KubeObject {
  readonly spec?: {
    readonly weighted?: { readonly services?: readonly TraefikBackend[] };
    readonly highestRandomWeight?: { readonly services?: readonly TraefikBackend[] };
    readonly mirroring?: TraefikBackend;
    readonly failover?: { readonly service?: TraefikBackend; readonly fallback?: TraefikBackend };
  };
}

function traefikKind<T extends KubeObject>(kind: string): ObjectKind<T> {
  return {
    group: "traefik.io",
    plural: `${kind.toLowerCase()}s`,
    kind,
    namespaced: true,
    versions: ["v1alpha1"],
  };
}

export const ingressRouteObjects: ObjectKind<IngressRoute> = traefikKind("IngressRoute");
export const traefikServiceObjects: ObjectKind<TraefikService> = traefikKind("TraefikService");
