/** A rule of a Role or ClusterRole. */
export interface PermissionRule {
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
  readonly resourceNames?: readonly string[];
  readonly verbs: readonly string[];
}

/** `namespace` is the operator's Role. The others make up its ClusterRole; the chart's values select the optional ones. */
export type OperatorPermissions = Readonly<
  Record<
    "cluster" | "gatewayapi" | "istio" | "openshift" | "traefik" | "contour" | "namespace",
    readonly PermissionRule[]
  >
>;

/** The RBAC rules of an operator in `namespace`, as granted by the Helm chart and in the playground. */
export function operatorPermissions(namespace: string): OperatorPermissions {
  return {
    cluster: [
      // Gslbs are created for annotated Ingresses and for migrated legacy Gslbs.
      rule("k8gb.io", "gslbs", "get list watch create patch delete"),
      rule("k8gb.io", "zonedelegations", "list watch create update"),
      rule("k8gb.io", "zonedelegations/status", "update"),
      rule("k8gb.absa.oss", "gslbs", "get list watch patch"),
      // OwnerReferencesPermissionEnforcement requires update on an owner's finalizers, and delete on an object whose owners change.
      rule("k8gb.io k8gb.absa.oss", "gslbs/status gslbs/finalizers", "update"),
      rule("networking.k8s.io", "ingresses/finalizers", "update"),
      // Ingresses are written for Gslbs that embed one.
      rule("networking.k8s.io", "ingresses", "get list watch create update patch delete"),
      rule("externaldns.k8s.io", "dnsendpoints", "get list watch create update delete"),
      rule("discovery.k8s.io", "endpointslices", "list watch"),
      // Nodes are read only for Services of type NodePort.
      rule("", "services nodes", "list watch"),
      // To notice when the CRD of a referenced kind is installed.
      rule("apiextensions.k8s.io", "customresourcedefinitions", "list watch"),
      rule("events.k8s.io", "events", "create patch"),
    ],
    gatewayapi: [
      rule(
        "gateway.networking.k8s.io",
        "gateways listenersets referencegrants httproutes grpcroutes tlsroutes tcproutes udproutes",
        "list watch",
      ),
    ],
    istio: [rule("networking.istio.io", "virtualservices gateways", "list watch")],
    openshift: [
      // OpenShift requires this to set the host of an Ingress.
      rule("route.openshift.io", "routes/custom-host", "create update"),
      rule("route.openshift.io", "routes", "list watch"),
    ],
    traefik: [rule("traefik.io", "ingressroutes traefikservices", "list watch")],
    contour: [rule("projectcontour.io", "httpproxies", "list watch")],
    namespace: [
      // Serial numbers, the last known targets of peers, and the GeoIP map.
      rule("", "configmaps", "get list watch create update delete"),
      // TSIG and DNSSEC keys are found by label. RBAC cannot restrict list by label, or create by name.
      rule("", "secrets", "list watch create"),
      { ...rule("", "secrets", "get update"), resourceNames: ["meridian-known-keys"] },
      rule("coordination.k8s.io", "leases", "create"),
      { ...rule("coordination.k8s.io", "leases", "get update"), resourceNames: ["meridian-operator"] },
      { ...rule("", "namespaces", "get"), resourceNames: [namespace] },
    ],
  };
}

function rule(apiGroups: string, resources: string, verbs: string): PermissionRule {
  return { apiGroups: apiGroups.split(" "), resources: resources.split(" "), verbs: verbs.split(" ") };
}
