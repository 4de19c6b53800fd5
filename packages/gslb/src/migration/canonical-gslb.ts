import { apiVersionOf, deepEqual, ingressType } from "@meridian/kube";
import { defaultTtlSeconds } from "../decide/gslb-policy.ts";
import type { Gslb, GslbSpec } from "../resources/gslb.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { gslbType } from "../resources/resource-types.ts";
import { referenceTarget } from "../references/reference-target.ts";

/**
 * Converts a legacy Gslb to its `k8gb.io` successor. The spec and annotations are copied, but not the labels, which
 * control the migration. An embedded Ingress becomes a separate object that the new Gslb refers to.
 */
export function canonicalGslb(legacy: Gslb): Gslb {
  const { name = "", namespace = "", annotations } = legacy.metadata;
  return {
    apiVersion: apiVersionOf(gslbType),
    kind: gslbType.kind,
    metadata: { name, namespace, ...(annotations === undefined ? {} : { annotations: { ...annotations } }) },
    ...(legacy.spec === undefined ? {} : { spec: canonicalSpec(legacy, legacy.spec) }),
  };
}

function canonicalSpec(legacy: Gslb, { strategy, resourceRef, ingress }: GslbSpec): GslbSpec {
  const { name = "", namespace = "" } = legacy.metadata;
  const reference = isEmbedding(legacy)
    ? { resourceRef: { apiVersion: apiVersionOf(ingressType), kind: ingressType.kind, name, namespace } }
    : omitUndefined({ resourceRef, ingress });
  return { ...omitUndefined({ strategy }), ...reference };
}

/** Whether the Gslb generates an Ingress from `spec.ingress`. */
export function isEmbedding(gslb: Gslb): boolean {
  return referenceTarget(gslb).by === "embedded" && Object.keys(gslb.spec?.ingress ?? {}).length > 0;
}

/** The spec fields in which a `k8gb.io` Gslb differs from the conversion of a legacy one. */
export function specDifferences(legacy: Gslb, canonical: Gslb): readonly string[] {
  const expected = comparable(canonicalGslb(legacy).spec);
  const actual = comparable(canonical.spec);
  return Object.keys(actual)
    .filter((field) => !deepEqual(expected[field], actual[field]))
    .map((field) => `spec.${field}`);
}

/** Fills in defaults, because k8gb may have written them to the spec. */
function comparable(spec: GslbSpec = {}): Readonly<Record<string, unknown>> {
  const { strategy = {}, serviceHealthPolicy = "Any", resourceRef = {}, ingress = {} } = spec;
  const ttl = strategy.dnsTtlSeconds ?? 0;
  return {
    strategy: { ...strategy, dnsTtlSeconds: ttl === 0 ? defaultTtlSeconds : ttl },
    serviceHealthPolicy,
    resourceRef,
    ingress,
  };
}
