import type { ApiObject, ResourceDefinition } from "../definition.ts";
import { builtIn } from "./built-in.ts";
import {
  at,
  labelsText,
  objectsAt,
  orNone,
  pathColumn,
  sizeAt,
  textAt,
  textOf,
  textColumn,
  wide,
} from "./cells.ts";
import {
  choice,
  conditions,
  flag,
  integer,
  intOrText,
  keyedList,
  kind,
  list,
  object,
  objectReference,
  open,
  text,
  texts,
  whole,
} from "./schema-nodes.ts";

const protocol = choice("Protocol of the port.", ["TCP", "UDP", "SCTP"], "TCP");

const loadBalancerStatus = object("Observed state of the load balancer.", {
  ingress: list(
    "Ingress points of the load balancer.",
    object("An ingress point of the load balancer.", {
      ip: text("IP address, for IP-based load balancers."),
      hostname: text("Hostname, for DNS-based load balancers."),
      ipMode: text("How the load balancer delivers traffic: VIP or Proxy."),
      ports: list(
        "Status of each port.",
        object("Status of a port.", {
          port: integer("Port number."),
          protocol: text("Protocol of the port."),
          error: text("Error reported for the port."),
        }),
      ),
    }),
  ),
});

/** Services (v1). */
export const services: ResourceDefinition = builtIn({
  kind: "Service",
  shortNames: ["svc"],
  categories: ["all"],
  status: true,
  schema: kind("Service exposes a set of endpoints under one name.", {
    spec: object("Desired state of the Service.", {
      type: choice(
        "How the Service is exposed.",
        ["ClusterIP", "NodePort", "LoadBalancer", "ExternalName"],
        "ClusterIP",
      ),
      selector: {
        ...texts("Selects the pods that receive the Service's traffic."),
        "x-kubernetes-map-type": "atomic",
      },
      ports: {
        ...keyedList(
          "Ports that the Service exposes.",
          ["port", "protocol"],
          object(
            "A Service port.",
            {
              name: text("Name of the port. Required if the Service has more than one port."),
              protocol,
              appProtocol: text("Application protocol of the port."),
              port: integer("Port number that the Service exposes.", { minimum: 1, maximum: 65_535 }),
              targetPort: intOrText("Number or name of the port on the pods."),
              nodePort: integer("Port on each node, for NodePort and LoadBalancer Services."),
            },
            ["port"],
          ),
        ),
      },
      clusterIP: text(
        "Cluster-internal IP address, or `None` for a headless Service. This server does not allocate one.",
      ),
      clusterIPs: list("Cluster-internal IP addresses, one per IP family.", text("An IP address.")),
      externalIPs: list(
        "External IP addresses on which nodes accept traffic for the Service.",
        text("An IP address."),
      ),
      externalName: text("DNS name that an ExternalName Service is an alias for."),
      externalTrafficPolicy: text("How nodes route external traffic: Cluster or Local."),
      internalTrafficPolicy: text("How nodes route cluster-internal traffic: Cluster or Local."),
      healthCheckNodePort: integer("Node port for load balancer health checks."),
      ipFamilies: list("IP families of the Service.", text("IPv4 or IPv6.")),
      ipFamilyPolicy: text("Whether the Service is single-stack or dual-stack."),
      loadBalancerIP: text("IP address requested from the load balancer."),
      loadBalancerClass: text("Class of the load balancer implementation that handles the Service."),
      loadBalancerSourceRanges: list(
        "Client IP ranges that may connect through the load balancer.",
        text("IP range in CIDR notation."),
      ),
      allocateLoadBalancerNodePorts: flag("Whether node ports are allocated for a LoadBalancer Service."),
      publishNotReadyAddresses: flag("Whether endpoints are published before they are ready."),
      sessionAffinity: choice(
        "Whether connections from one client IP go to the same endpoint.",
        ["None", "ClientIP"],
        "None",
      ),
      sessionAffinityConfig: open("Session affinity settings."),
      trafficDistribution: text("Preference for distributing traffic among endpoints."),
    }),
    status: object("Observed state of the Service.", {
      loadBalancer: loadBalancerStatus,
      conditions: conditions(),
    }),
  }),
  columns: [
    pathColumn("Type", ".spec.type", "How the Service is exposed."),
    textColumn("Cluster-IP", "Cluster-internal IP address.", (service) =>
      orNone(textAt(service, "spec", "clusterIP")),
    ),
    textColumn("External-IP", "External addresses of the Service.", externalAddresses),
    textColumn("Port(s)", "Ports that the Service exposes.", (service) =>
      orNone(
        objectsAt(service, "spec", "ports")
          .map(({ nodePort, port, protocol: of = "TCP" }) =>
            typeof nodePort === "number" && nodePort > 0
              ? `${textOf(port)}:${nodePort}/${textOf(of)}`
              : `${textOf(port)}/${textOf(of)}`,
          )
          .join(","),
      ),
    ),
  ],
  wideColumns: [
    wide(
      textColumn("Selector", "Selects the pods that receive the Service's traffic.", (service) =>
        labelsText(at(service, "spec", "selector")),
      ),
    ),
  ],
  selectable: ["spec.clusterIP", "spec.type"],
  rules: { nameRule: "label-1035", returnsDeleted: true, allowsCreateOnUpdate: true },
});

function externalAddresses(service: ApiObject): string {
  const balancer = addressesOf(service);
  const fixed = at(service, "spec", "externalIPs");
  const externalIps = Array.isArray(fixed) ? fixed.map(textOf) : [];
  switch (textAt(service, "spec", "type")) {
    case "ExternalName":
      return orNone(textAt(service, "spec", "externalName"));
    case "LoadBalancer": {
      const all = [...balancer, ...externalIps];
      return all.length > 0 ? all.join(",") : "<pending>";
    }
    default:
      return orNone(externalIps.join(","));
  }
}

function addressesOf(of: ApiObject): readonly string[] {
  return objectsAt(of, "status", "loadBalancer", "ingress").map(({ hostname, ip }) => textOf(ip ?? hostname));
}

/** Endpoint slices (discovery.k8s.io/v1). */
export const endpointSlices: ResourceDefinition = builtIn({
  group: "discovery.k8s.io",
  kind: "EndpointSlice",
  schema: kind(
    "EndpointSlice lists a subset of the endpoints of a Service. The label kubernetes.io/service-name identifies the Service.",
    {
      addressType: choice("Type of the addresses in this slice.", ["IPv4", "IPv6", "FQDN"]),
      endpoints: {
        ...list(
          "Endpoints in this slice.",
          object(
            "A backend of the Service.",
            {
              addresses: list("Addresses of the endpoint.", text("An address of the slice's addressType.")),
              conditions: object("Current state of the endpoint.", {
                ready: flag("Whether the endpoint is ready for traffic. Unset means true.", {
                  nullable: true,
                }),
                serving: flag("Whether the endpoint can serve traffic, even if it is terminating.", {
                  nullable: true,
                }),
                terminating: flag("Whether the endpoint is terminating.", { nullable: true }),
              }),
              hostname: text("Hostname of the endpoint."),
              nodeName: text("Name of the node that hosts the endpoint."),
              zone: text("Zone that the endpoint is in."),
              targetRef: objectReference("Object that the endpoint represents, usually a pod."),
              hints: open("Hints for topology-aware routing."),
              deprecatedTopology: texts("Deprecated. Topology information from the v1beta1 API."),
            },
            ["addresses"],
          ),
        ),
        nullable: true,
      },
      ports: {
        ...list(
          "Ports that each endpoint exposes.",
          object("An endpoint port.", {
            name: text("Name of the port.", { nullable: true }),
            protocol: { ...protocol, nullable: true },
            port: integer("Port number.", { nullable: true }),
            appProtocol: text("Application protocol of the port.", { nullable: true }),
          }),
        ),
        nullable: true,
      },
    },
    ["addressType"],
  ),
  columns: [
    pathColumn("AddressType", ".addressType", "Type of the addresses in this slice."),
    textColumn("Ports", "Ports that each endpoint exposes.", (slice) =>
      limited(
        objectsAt(slice, "ports").map(({ port }) =>
          port === undefined || port === null ? "*" : textOf(port),
        ),
        "<unset>",
      ),
    ),
    textColumn("Endpoints", "Addresses of the endpoints.", (slice) =>
      limited(
        objectsAt(slice, "endpoints").flatMap(({ addresses }) =>
          Array.isArray(addresses) ? addresses.map(textOf) : [],
        ),
        "<unset>",
      ),
    ),
  ],
  rules: { tracksGeneration: true },
});

/** Formats the first three values and the number of remaining ones. */
function limited(values: readonly string[], none: string): string {
  if (values.length === 0) return none;
  const shown = values.slice(0, 3).join(",");
  return values.length > 3 ? `${shown} + ${values.length - 3} more...` : shown;
}

const ingressBackend = object("Backend that receives the requests.", {
  service: object(
    "Service to use as the backend.",
    {
      name: text("Name of the Service."),
      port: whole(
        object("Port of the Service, by name or number.", {
          name: text("Name of the port."),
          number: integer("Port number."),
        }),
      ),
    },
    ["name"],
  ),
  resource: whole(
    object("Object to use as the backend instead of a Service.", {
      apiGroup: text("API group of the object."),
      kind: text("Kind of the object."),
      name: text("Name of the object."),
    }),
  ),
});

/** Ingresses (networking.k8s.io/v1). */
export const ingresses: ResourceDefinition = builtIn({
  group: "networking.k8s.io",
  kind: "Ingress",
  plural: "ingresses",
  shortNames: ["ing"],
  status: true,
  schema: kind("Ingress is a set of rules that route external HTTP requests to Services.", {
    spec: object("Desired state of the Ingress.", {
      ingressClassName: text("Name of the IngressClass that handles the Ingress."),
      defaultBackend: ingressBackend,
      tls: list(
        "TLS configuration.",
        object("A TLS certificate and its hosts.", {
          hosts: list("Hosts that the certificate covers.", text("A hostname.")),
          secretName: text("Name of the Secret that holds the certificate and key."),
        }),
      ),
      rules: list(
        "Routing rules, by host.",
        object("Routing rules for one host.", {
          host: text("Host that the rule matches. If unset, it matches all hosts."),
          http: object(
            "HTTP routing rules for the host.",
            {
              paths: list(
                "Paths and their backends. The longest matching path takes precedence.",
                object(
                  "A path and its backend.",
                  {
                    path: text("Path to match against the request path."),
                    pathType: choice("How the path is matched.", [
                      "Exact",
                      "Prefix",
                      "ImplementationSpecific",
                    ]),
                    backend: ingressBackend,
                  },
                  ["backend", "pathType"],
                ),
              ),
            },
            ["paths"],
          ),
        }),
      ),
    }),
    status: object("Observed state of the Ingress.", { loadBalancer: loadBalancerStatus }),
  }),
  columns: [
    textColumn("Class", "Name of the IngressClass that handles the Ingress.", (ingress) =>
      orNone(textAt(ingress, "spec", "ingressClassName")),
    ),
    textColumn("Hosts", "Hosts that the rules match.", (ingress) => {
      const hosts = objectsAt(ingress, "spec", "rules").map(({ host }) =>
        typeof host === "string" && host !== "" ? host : "*",
      );
      return hosts.length === 0 ? "*" : limited(hosts, "*");
    }),
    textColumn("Address", "Addresses of the load balancer.", (ingress) => addressesOf(ingress).join(",")),
    textColumn("Ports", "Port 80, and port 443 if TLS is configured.", (ingress) =>
      sizeAt(ingress, "spec", "tls") > 0 ? "80, 443" : "80",
    ),
  ],
  rules: { tracksGeneration: true },
});

/** Ingress classes (networking.k8s.io/v1). */
export const ingressClasses: ResourceDefinition = builtIn({
  group: "networking.k8s.io",
  kind: "IngressClass",
  plural: "ingressclasses",
  namespaced: false,
  schema: kind("IngressClass identifies the controller that implements a class of Ingresses.", {
    spec: object("Desired state of the IngressClass.", {
      controller: text("Name of the controller that handles this class."),
      parameters: open("Reference to an object with additional controller configuration."),
    }),
  }),
  columns: [
    pathColumn("Controller", ".spec.controller", "Name of the controller that handles this class."),
    textColumn("Parameters", "Reference to an object with additional controller configuration.", (of) => {
      const name = textAt(of, "spec", "parameters", "name");
      return name === "" ? "<none>" : `${textAt(of, "spec", "parameters", "kind")}/${name}`;
    }),
  ],
  rules: { tracksGeneration: true },
});

/** Endpoints (v1), the predecessor of EndpointSlices. */
export const endpoints: ResourceDefinition = builtIn({
  kind: "Endpoints",
  plural: "endpoints",
  shortNames: ["ep"],
  schema: kind("Endpoints lists all addresses of a Service in one object. EndpointSlice supersedes it.", {
    subsets: list(
      "Sets of addresses that share the same ports.",
      object("A set of addresses and ports. Every address exposes every port.", {
        addresses: list("Addresses that are ready for traffic.", open("An endpoint address.")),
        notReadyAddresses: list("Addresses that are not ready for traffic.", open("An endpoint address.")),
        ports: list(
          "Ports that each address exposes.",
          object("An endpoint port.", {
            name: text("Name of the port."),
            port: integer("Port number."),
            protocol,
            appProtocol: text("Application protocol of the port."),
          }),
        ),
      }),
    ),
  }),
  columns: [
    textColumn("Endpoints", "Addresses and ports of the ready endpoints.", (of) =>
      limited(
        objectsAt(of, "subsets").flatMap(({ addresses, ports }) => {
          const all = Array.isArray(addresses) ? addresses : [];
          const numbers = Array.isArray(ports) ? ports : [];
          return all.flatMap((address) => {
            const ip = textOf((address as { readonly ip?: unknown }).ip);
            return numbers.length === 0
              ? [ip]
              : numbers.map((port) => `${ip}:${textOf((port as { readonly port?: unknown }).port)}`);
          });
        }),
        "<none>",
      ),
    ),
  ],
  rules: { allowsCreateOnUpdate: true },
});
