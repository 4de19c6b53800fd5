import type { Condition, KubeObject } from "@meridian/kube";
import type { ObjectKind } from "./object-kind.ts";
import { omitUndefined } from "./omit-undefined.ts";

interface RouteTarget {
  readonly name: string;
  /** Defaults to 100. A target with weight 0 gets no traffic. */
  readonly weight?: number | null;
}

/** What one router reports about a Route. */
export interface RouterStatus {
  readonly host?: string;
  readonly routerName?: string;
  readonly routerCanonicalHostname?: string;
  readonly conditions?: readonly Condition[];
}

/** The fields of an OpenShift Route that determine its host, backends and routers. */
export interface OpenShiftRoute extends KubeObject {
  readonly spec?: {
    readonly host?: string;
    readonly path?: string;
    readonly wildcardPolicy?: string;
    readonly to?: RouteTarget;
    readonly alternateBackends?: readonly RouteTarget[];
    /** The name of a Service port, or the number of a container port. */
    readonly port?: { readonly targetPort?: number | string };
    readonly tls?: { readonly termination?: string };
  };
  readonly status?: { readonly ingress?: readonly RouterStatus[] };
}

export const openShiftRouteObjects: ObjectKind<OpenShiftRoute> = {
  group: "route.openshift.io",
  plural: "routes",
  kind: "Route",
  namespaced: true,
  versions: ["v1"],
  mayBeAggregated: true,
  // A Route can hold a private key, in `spec.tls` and in the annotation of `kubectl apply`.
  trim: (route) => {
    const { "kubectl.kubernetes.io/last-applied-configuration": _applied, ...annotations } =
      route.metadata.annotations ?? {};
    const tls = route.spec?.tls && omitUndefined({ termination: route.spec.tls.termination });
    return {
      ...route,
      metadata: { ...route.metadata, annotations },
      spec: { ...route.spec, ...(tls && { tls }) },
    };
  },
};
