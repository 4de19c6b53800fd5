import type { KubeObject } from "@meridian/kube";
import type { ObjectKind } from "./object-kind.ts";

/** A condition on a request field. Exactly one of the three is set. */
interface StringMatch {
  readonly exact?: string;
  readonly prefix?: string;
  readonly regex?: string;
}

/** The conditions of an HTTP, TLS or TCP route that can exclude a Gateway or a host. */
export interface IstioMatch {
  /** Overrides the VirtualService's `spec.gateways`. */
  readonly gateways?: readonly string[];
  readonly sourceLabels?: Readonly<Record<string, string>>;
  readonly sourceNamespace?: string;
  readonly port?: number;
  readonly sniHosts?: readonly string[];
  readonly authority?: StringMatch;
  readonly uri?: StringMatch;
}

/** An HTTP, TLS or TCP route. TLS and TCP routes have only `match` and `route`. */
export interface IstioRoute {
  readonly match?: readonly IstioMatch[];
  readonly route?: readonly {
    readonly destination?: {
      readonly host?: string;
      readonly subset?: string;
      readonly port?: { readonly number?: number };
    };
    readonly weight?: number;
  }[];
  readonly redirect?: object;
  readonly directResponse?: { readonly status: number };
  readonly delegate?: { readonly name: string; readonly namespace?: string };
  readonly fault?: { readonly abort?: { readonly percentage?: { readonly value?: number } } };
}

/** The fields of a VirtualService that determine hosts, backends and Gateways. */
export interface VirtualService extends KubeObject {
  readonly spec?: {
    readonly hosts?: readonly string[];
    /** `namespace/name`, a name in the VirtualService's namespace, or `mesh`. */
    readonly gateways?: readonly string[];
    readonly exportTo?: readonly string[];
    readonly http?: readonly IstioRoute[];
    readonly tls?: readonly IstioRoute[];
    readonly tcp?: readonly IstioRoute[];
  };
}

/** One port of an Istio Gateway. */
export interface IstioServer {
  readonly port?: { readonly number?: number; readonly protocol?: string };
  /** `[namespace/]name`, where the namespace restricts which VirtualServices may bind. */
  readonly hosts?: readonly string[];
  readonly tls?: { readonly mode?: string };
}

/** An Istio Gateway. Its selector matches the Pods that serve it. */
export interface IstioGateway extends KubeObject {
  readonly spec?: {
    readonly selector?: Readonly<Record<string, string>>;
    readonly servers?: readonly IstioServer[];
  };
}

function istioKind<T extends KubeObject>(kind: string, plural: string): ObjectKind<T> {
  const versions = ["v1", "v1beta1", "v1alpha3"];
  return { group: "networking.istio.io", plural, kind, namespaced: true, versions };
}

export const virtualServiceObjects: ObjectKind<VirtualService> = istioKind(
  "VirtualService",
  "virtualservices",
);
export const istioGatewayObjects: ObjectKind<IstioGateway> = istioKind("Gateway", "gateways");
