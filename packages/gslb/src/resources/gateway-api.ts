import type { Condition, KubeObject } from "@meridian/kube";
import type { ObjectKind } from "./object-kind.ts";

export const gatewayGroup = "gateway.networking.k8s.io";

/** A route's parent. `kind` defaults to Gateway, and `namespace` to the route's. */
export interface ParentReference {
  readonly group?: string;
  readonly kind?: string;
  readonly namespace?: string;
  readonly name: string;
  readonly sectionName?: string;
  readonly port?: number;
}

/** A route's backend. `weight` defaults to 1, and a backend with weight 0 gets no traffic. */
export interface BackendReference extends Omit<ParentReference, "sectionName"> {
  readonly weight?: number;
  readonly filters?: readonly RouteFilter[];
}

export interface RouteFilter {
  readonly type: string;
  readonly extensionRef?: { readonly kind: string; readonly name: string };
  readonly requestMirror?: { readonly backendRef?: BackendReference };
}

/** One rule of a route. Only HTTP and gRPC rules have matches and filters. */
export interface RouteRule {
  readonly matches?: readonly { readonly path?: { readonly type?: string; readonly value?: string } }[];
  readonly filters?: readonly RouteFilter[];
  readonly backendRefs?: readonly BackendReference[];
}

/** The fields common to all route kinds. TCPRoute and UDPRoute have no `hostnames`. */
export interface Route extends KubeObject {
  readonly spec?: {
    readonly hostnames?: readonly string[];
    readonly parentRefs?: readonly ParentReference[];
    readonly useDefaultGateways?: string;
    readonly rules?: readonly RouteRule[];
  };
  readonly status?: {
    readonly parents?: readonly {
      readonly parentRef?: ParentReference;
      readonly conditions?: readonly Condition[];
    }[];
  };
}

/** A listener of a Gateway or ListenerSet. One without `hostname` matches every host. */
export interface Listener {
  readonly name: string;
  readonly hostname?: string;
  readonly port?: number;
  readonly protocol?: string;
  readonly allowedRoutes?: {
    readonly namespaces?: { readonly from?: string };
    readonly kinds?: readonly { readonly kind: string }[];
  };
}

/** What Gateways and ListenerSets have in common. */
export interface ListenerOwner extends KubeObject {
  readonly spec?: {
    readonly listeners?: readonly Listener[];
  };
  readonly status?: {
    readonly conditions?: readonly Condition[];
    readonly listeners?: readonly { readonly name: string; readonly conditions?: readonly Condition[] }[];
  };
}

export interface Gateway extends ListenerOwner {
  readonly status?: NonNullable<ListenerOwner["status"]> & {
    readonly addresses?: readonly { readonly type?: string; readonly value: string }[];
  };
}

/** Additional listeners for a Gateway. Routes may attach to it instead of the Gateway. */
export interface ListenerSet extends ListenerOwner {
  readonly spec?: {
    readonly parentRef?: Omit<ParentReference, "sectionName" | "port">;
    readonly listeners?: readonly Listener[];
  };
}

/** Allows references from other namespaces. An entry in `to` without `name` covers every object of its kind. */
export interface ReferenceGrant extends KubeObject {
  readonly spec?: {
    readonly from?: readonly { readonly group: string; readonly kind: string; readonly namespace: string }[];
    readonly to?: readonly { readonly group: string; readonly kind: string; readonly name?: string }[];
  };
}

/** `versions` lists every usable version of the kind. They do not differ in the fields that are read here. */
function kindOf<T extends KubeObject>(kind: string, ...versions: readonly string[]): ObjectKind<T> {
  return { group: gatewayGroup, plural: `${kind.toLowerCase()}s`, kind, namespaced: true, versions };
}

export const httpRouteObjects: ObjectKind<Route> = kindOf("HTTPRoute", "v1", "v1beta1", "v1alpha2");
export const grpcRouteObjects: ObjectKind<Route> = kindOf("GRPCRoute", "v1", "v1beta1", "v1alpha2");
export const tlsRouteObjects: ObjectKind<Route> = kindOf("TLSRoute", "v1", "v1alpha3", "v1alpha2");
export const tcpRouteObjects: ObjectKind<Route> = kindOf("TCPRoute", "v1", "v1alpha2");
export const udpRouteObjects: ObjectKind<Route> = kindOf("UDPRoute", "v1", "v1alpha2");
export const gatewayObjects: ObjectKind<Gateway> = kindOf("Gateway", "v1", "v1beta1", "v1alpha2");
export const listenerSetObjects: ObjectKind<ListenerSet> = kindOf("ListenerSet", "v1");
export const referenceGrantObjects: ObjectKind<ReferenceGrant> = kindOf(
  "ReferenceGrant",
  "v1",
  "v1beta1",
  "v1alpha2",
);
