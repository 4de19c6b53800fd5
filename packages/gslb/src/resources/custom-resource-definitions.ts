import type { CustomResourceDefinition } from "@meridian/kube";
import { dnsEndpointDefinition } from "./dns-endpoint-crd.ts";
import { gslbDefinition, legacyGslbDefinition } from "./gslb-crd.ts";
import { zoneDelegationDefinition } from "./zone-delegation-crd.ts";

/** The CRDs that the balancer needs, ready to be created or applied. */
export const customResourceDefinitions: readonly CustomResourceDefinition[] = [
  gslbDefinition,
  legacyGslbDefinition,
  zoneDelegationDefinition,
  dnsEndpointDefinition,
];
