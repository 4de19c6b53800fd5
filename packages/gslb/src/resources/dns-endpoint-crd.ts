import type { CustomResourceDefinition, StructuralSchema } from "@meridian/kube";
import { dnsEndpointType } from "./resource-types.ts";
import { definitionOf, observedGeneration, text, textMap, texts } from "./schema-parts.ts";

const endpoint: StructuralSchema = {
  type: "object",
  properties: {
    dnsName: text("The DNS name of the records."),
    recordType: text("The record type, such as A, AAAA, CNAME, TXT or NS."),
    recordTTL: { type: "integer", format: "int64", description: "The TTL of the records, in seconds." },
    targets: texts("The record data, such as IP addresses."),
    labels: textMap("Labels of the record set. Meridian keeps the strategy and the weights here."),
    setIdentifier: text(
      "Distinguishes record sets with the same name and type in external-dns. Meridian's DNS server ignores it.",
    ),
    providerSpecific: {
      type: "array",
      description: "Options for an external-dns provider.",
      items: {
        type: "object",
        properties: { name: text("The name of the option."), value: text("The value of the option.") },
      },
    },
  },
};

/** external-dns' `dnsendpoints.externaldns.k8s.io`, for clusters that do not have it. */
export const dnsEndpointDefinition: CustomResourceDefinition = definitionOf(dnsEndpointType, {
  description:
    "A DNSEndpoint holds DNS records. Meridian serves those labelled k8gb.io/dnstype=local, and writes one for each Gslb.",
  annotations: {
    "api-approved.kubernetes.io": "https://github.com/kubernetes-sigs/external-dns/pull/2007",
    "controller-gen.kubebuilder.io/version": "v0.5.0",
  },
  spec: {
    type: "object",
    description: "The records to publish.",
    properties: {
      endpoints: {
        type: "array",
        description: "The record sets, each with a name and a type.",
        items: endpoint,
      },
    },
  },
  status: {
    type: "object",
    description: "The status that external-dns reports.",
    properties: { observedGeneration },
  },
});
