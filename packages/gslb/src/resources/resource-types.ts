import type { ResourceType } from "@meridian/kube";

/** Gslbs of the `k8gb.io` API group. */
export const gslbType: ResourceType = {
  group: "k8gb.io",
  version: "v1beta1",
  plural: "gslbs",
  kind: "Gslb",
  namespaced: true,
};

/** Gslbs of k8gb's deprecated API group, supported so that they can be migrated. */
export const legacyGslbType: ResourceType = { ...gslbType, group: "k8gb.absa.oss" };

/** ZoneDelegations, which are cluster-scoped. */
export const zoneDelegationType: ResourceType = {
  group: "k8gb.io",
  version: "v1beta1",
  plural: "zonedelegations",
  kind: "ZoneDelegation",
  namespaced: false,
};

/** external-dns' DNSEndpoints. */
export const dnsEndpointType: ResourceType = {
  group: "externaldns.k8s.io",
  version: "v1alpha1",
  plural: "dnsendpoints",
  kind: "DNSEndpoint",
  namespaced: true,
};
