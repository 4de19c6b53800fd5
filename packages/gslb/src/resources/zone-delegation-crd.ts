import type { CustomResourceDefinition } from "@meridian/kube";
import { conditionsSchema, definitionOf, observedGeneration, text } from "./schema-parts.ts";
import { zoneDelegationType } from "./resource-types.ts";

/** k8gb's `zonedelegations.k8gb.io` with `status.conditions` and `status.observedGeneration` added. */
export const zoneDelegationDefinition: CustomResourceDefinition = definitionOf(zoneDelegationType, {
  description:
    "A ZoneDelegation makes this cluster serve a load-balanced zone, and maintains the delegation in the parent zone.",
  shortNames: ["zd"],
  columns: [
    { name: "LoadBalancedZone", type: "string", jsonPath: ".spec.loadBalancedZone" },
    { name: "ParentZone", type: "string", jsonPath: ".spec.parentZone" },
    { name: "NegTTL", type: "integer", jsonPath: ".spec.dnsZoneNegTTL" },
  ],
  spec: {
    type: "object",
    description: "The zone and its parent.",
    required: ["dnsZoneNegTTL", "loadBalancedZone", "parentZone"],
    properties: {
      loadBalancedZone: text(
        "The zone that the clusters serve, such as cloud.example.com. It must be a subdomain of parentZone.",
      ),
      parentZone: text("The zone that holds the NS and glue records, such as example.com."),
      dnsZoneNegTTL: {
        type: "integer",
        description: "How long resolvers may cache a negative answer, in seconds.",
      },
      doFinalize: {
        type: "boolean",
        default: false,
        description:
          "Whether deleting this object removes this cluster's records from the parent zone. If true, the zone is served until they have expired from caches.",
      },
    },
    "x-kubernetes-validations": [
      {
        rule: "self.loadBalancedZone != self.parentZone",
        message: "loadBalancedZone must not equal parentZone",
      },
      {
        rule: "self.loadBalancedZone.endsWith('.' + self.parentZone)",
        message: "loadBalancedZone must be a subdomain of parentZone",
      },
    ],
  },
  status: {
    type: "object",
    description: "The state of the delegation as this cluster sees it.",
    properties: {
      dnsServers: {
        type: "array",
        description:
          "The DNS servers of all clusters, with one entry per address. A server keeps its last known addresses while lookups fail.",
        items: {
          type: "object",
          required: ["address", "name"],
          properties: {
            address: text("An IPv4 or IPv6 address of the name server."),
            name: text("The name of the name server, such as gslb-ns-eu-cloud.example.com."),
          },
        },
      },
      conditions: conditionsSchema,
      observedGeneration,
    },
  },
});
