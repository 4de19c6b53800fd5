import {
  configMapType,
  customResourceDefinitionType,
  endpointSliceType,
  ingressType,
  namespaceType,
  secretType,
  seriesEventType,
  serviceType,
  type KubeObject,
  type ResourceType,
} from "@meridian/kube";
import {
  dnsEndpointType,
  gslbType,
  legacyGslbType,
  zoneDelegationType,
} from "../resources/resource-types.ts";

/** The resource types that an operator needs from its API server. */
export const operatorTypes: readonly ResourceType<KubeObject>[] = [
  gslbType,
  legacyGslbType,
  zoneDelegationType,
  dnsEndpointType,
  customResourceDefinitionType,
  ingressType,
  serviceType,
  endpointSliceType,
  configMapType,
  secretType,
  namespaceType,
  seriesEventType,
];
