import type { CustomResourceDefinition, PrinterColumn, ResourceType, StructuralSchema } from "@meridian/kube";
import type { GslbConditionType } from "./gslb.ts";
import { gslbType, legacyGslbType } from "./resource-types.ts";
import { conditionsSchema, definitionOf, observedGeneration, text, textMap, texts } from "./schema-parts.ts";

const atomicList = { "x-kubernetes-list-type": "atomic" } as const;
const atomicMap = { "x-kubernetes-map-type": "atomic" } as const;

function backend(description: string): StructuralSchema {
  return {
    type: "object",
    description,
    properties: {
      resource: {
        type: "object",
        description: "A backend other than a Service, in the same namespace. Its health cannot be checked.",
        required: ["kind", "name"],
        properties: {
          apiGroup: text("The API group of the object."),
          kind: text("The kind of the object."),
          name: text("The name of the object."),
        },
        ...atomicMap,
      },
      service: {
        type: "object",
        description: "A Service in the same namespace.",
        required: ["name"],
        properties: {
          name: text("The name of the Service."),
          port: {
            type: "object",
            description: "The port of the Service, by name or by number.",
            properties: {
              name: text("The port name."),
              number: { type: "integer", format: "int32", description: "The port number." },
            },
            ...atomicMap,
          },
        },
      },
    },
  };
}

const paths: StructuralSchema = {
  type: "array",
  description: "The paths and their backends.",
  items: {
    type: "object",
    required: ["backend", "pathType"],
    properties: {
      backend: backend("The backend that serves this path."),
      path: text("The URL path to match."),
      pathType: text("How the path is matched: Exact, Prefix or ImplementationSpecific."),
    },
  },
  ...atomicList,
};

const ingress: StructuralSchema = {
  type: "object",
  description:
    "An Ingress spec, from which the operator creates an Ingress with the Gslb's name. Ignored if resourceRef is set.",
  properties: {
    ingressClassName: text("The IngressClass of the Ingress."),
    backend: backend("The defaultBackend of the Ingress, for requests that match no rule."),
    tls: {
      type: "array",
      description: "The TLS configuration of the Ingress.",
      items: {
        type: "object",
        properties: {
          hosts: { ...texts("The hosts that the certificate covers."), ...atomicList },
          secretName: text("The Secret that holds the certificate and its key."),
        },
      },
    },
    rules: {
      type: "array",
      description: "The host rules of the Ingress.",
      items: {
        type: "object",
        required: ["http"],
        properties: {
          host: text("The host to balance. It must be in a load-balanced zone."),
          http: {
            type: "object",
            description: "The HTTP routes of the host.",
            required: ["paths"],
            properties: { paths },
          },
        },
      },
    },
  },
};

const unusedReferenceField = text("Accepted for compatibility with ObjectReference, and not used.");

const resourceRef: StructuralSchema = {
  type: "object",
  description: "The object whose hosts are balanced, selected by name or by labels.",
  properties: {
    apiVersion: text("The API group and version of the object, such as networking.k8s.io/v1."),
    kind: text(
      "Ingress, Service, HTTPRoute, GRPCRoute, TLSRoute, TCPRoute, UDPRoute, VirtualService, Route, IngressRoute or HTTPProxy.",
    ),
    name: text("The name of the object. Takes precedence over matchLabels and matchExpressions."),
    namespace: text("The namespace of the object. Defaults to the Gslb's namespace."),
    fieldPath: unusedReferenceField,
    resourceVersion: unusedReferenceField,
    uid: unusedReferenceField,
    matchLabels: textMap("Labels that the object must have. The selector must match exactly one object."),
    matchExpressions: {
      type: "array",
      description: "Label selector requirements that the object must meet, in addition to matchLabels.",
      items: {
        type: "object",
        required: ["key", "operator"],
        properties: {
          key: text("The label key."),
          operator: text("In, NotIn, Exists or DoesNotExist."),
          values: { ...texts("The label values, for In and NotIn."), ...atomicList },
        },
      },
      ...atomicList,
    },
  },
  ...atomicMap,
};

const strategy: StructuralSchema = {
  type: "object",
  required: ["type"],
  description: "How the clusters in a DNS answer are chosen. Use the same strategy in every cluster.",
  properties: {
    type: text("roundRobin, failover or geoip."),
    weight: {
      type: "object",
      additionalProperties: { type: "integer" },
      description:
        "For roundRobin only: each cluster's relative share of the answers, by geo tag, such as {eu: 5, us: 3}. A weight is from 0 to 1000.",
    },
    primaryGeoTag: text(
      "For failover: the geo tag of the cluster that gets all traffic while it is healthy.",
    ),
    dnsTtlSeconds: {
      type: "integer",
      description: "The TTL of the answers, in seconds. Unset or 0 means 30.",
    },
    splitBrainThresholdSeconds: {
      type: "integer",
      description:
        "How long an unreachable cluster's last known addresses stay in the answers, in seconds. Unset or 0 removes them as soon as the cluster is found unreachable.",
    },
  },
};

const serviceHealthPolicy: StructuralSchema = {
  type: "string",
  enum: ["Any", "All"],
  default: "Any",
  description: "Whether a host is healthy when any of its backends is healthy, or only when all of them are.",
};

const status: StructuralSchema = {
  type: "object",
  description: "The state of the Gslb as this cluster sees it.",
  required: ["geoTag", "healthyRecords", "serviceHealth"],
  properties: {
    serviceHealth: textMap("The health of each host in this cluster: Healthy, Unhealthy or NotFound."),
    healthyRecords: {
      type: "object",
      description: "The addresses that the strategy selected for each host, from all clusters.",
      additionalProperties: { type: "array", items: { type: "string" } },
    },
    geoTag: text("The geo tag of this cluster."),
    hosts: text("The hosts of the Gslb, separated by commas."),
    answeredFrom: text("The geo tags of the clusters that the hosts are answered from, separated by commas."),
    overBudgetHosts: {
      type: "integer",
      description: "How many hosts the memory budget refuses. Absent if the Gslb is within the budget.",
    },
    loadBalancer: {
      type: "object",
      description: "Where clients reach the hosts in this cluster.",
      properties: { exposedIps: texts("This cluster's addresses for the hosts.") },
    },
    servers: {
      type: "array",
      description: "The hosts and their backend Services.",
      items: {
        type: "object",
        properties: {
          host: text("The host name."),
          services: {
            type: "array",
            description: "The Services that serve the host.",
            items: {
              type: "object",
              required: ["name", "namespace"],
              properties: {
                name: text("The name of the Service."),
                namespace: text("The namespace of the Service."),
              },
            },
          },
        },
      },
    },
    proxies: {
      type: "array",
      description: "The Services of the ingress controller or Gateways in front of the hosts.",
      items: {
        type: "object",
        required: ["service"],
        properties: {
          service: text("The Service, as namespace/name."),
          gateway: text(
            "The route's parent that it serves, such as Gateway infra/edge. Absent for an Ingress.",
          ),
        },
      },
    },
    gateways: {
      type: "array",
      description: "The Gateways of the route, for use while one of them or the route cannot be read.",
      items: {
        type: "object",
        required: ["name"],
        properties: {
          name: text("The route's parent, such as Gateway infra/edge."),
          hosts: texts("The hosts that it accepts. Absent if it accepts all."),
          addresses: texts(
            "Its IP addresses and load balancer names. Absent if they are unknown, unused or too many.",
          ),
        },
      },
    },
    conditions: conditionsSchema,
    observedGeneration,
  },
};

function definition(
  { type, description }: { readonly type: ResourceType; readonly description: string },
  specProperties: Readonly<Record<string, StructuralSchema>>,
  moreColumns: readonly PrinterColumn[] = [],
): CustomResourceDefinition {
  return definitionOf(type, {
    description,
    columns: [
      { name: "strategy", type: "string", jsonPath: ".spec.strategy.type" },
      { name: "geoTag", type: "string", jsonPath: ".status.geoTag" },
      { name: "hosts", type: "string", jsonPath: ".status.hosts", priority: 1 },
      ...moreColumns,
      conditionColumn("Healthy"),
    ],
    spec: {
      type: "object",
      required: ["strategy"],
      description: "The hosts to balance, and the strategy for them. Set either resourceRef or ingress.",
      properties: specProperties,
    },
    status,
  });
}

/** A column with a condition's status. Priority 1 shows it only with `-o wide`. */
function conditionColumn(type: GslbConditionType, options: { readonly priority?: 1 } = {}): PrinterColumn {
  return {
    name: type,
    type: "string",
    jsonPath: `.status.conditions[?(@.type=="${type}")].status`,
    ...options,
  };
}

/** k8gb's `gslbs.k8gb.io` with `status.conditions`, `status.observedGeneration` and columns of conditions added. */
export const gslbDefinition: CustomResourceDefinition = definition(
  {
    type: gslbType,
    description: "A Gslb balances the hosts of an Ingress, Service or route across clusters through DNS.",
  },
  { strategy, serviceHealthPolicy, resourceRef, ingress },
  [
    conditionColumn("Accepted", { priority: 1 }),
    conditionColumn("ResolvedRefs", { priority: 1 }),
    { name: "answeredFrom", type: "string", jsonPath: ".status.answeredFrom", priority: 1 },
  ],
);

/** The legacy group's CRD, which has no `serviceHealthPolicy`. */
export const legacyGslbDefinition: CustomResourceDefinition = definition(
  {
    type: legacyGslbType,
    description: "A Gslb of the deprecated k8gb.absa.oss API group. Use the k8gb.io group for new Gslbs.",
  },
  { strategy, resourceRef, ingress },
);
