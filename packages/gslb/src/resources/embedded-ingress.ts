import { controllerOf, deepEqual, ownerReferenceTo, type Ingress } from "@meridian/kube";
import { managedByLabel } from "./gslb-annotations.ts";
import type { Gslb } from "./gslb.ts";
import { typeOfGslb } from "./legacy-gslb.ts";
import { omitUndefined } from "./omit-undefined.ts";
import { isPredecessor } from "./owner.ts";

/** The Ingress that a Gslb's embedded spec asks for. No annotations are copied. */
export function embeddedIngress(gslb: Gslb): Ingress {
  const { name = "", namespace = "" } = gslb.metadata;
  const { ingressClassName, backend, rules, tls } = gslb.spec?.ingress ?? {};
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "Ingress",
    metadata: {
      name,
      namespace,
      labels: { [managedByLabel]: "gslb" },
      ownerReferences: [ownerReferenceTo(gslb, typeOfGslb(gslb))],
    },
    spec: omitUndefined({ ingressClassName, defaultBackend: backend, rules, tls }),
  };
}

/**
 * Applies the embedded spec to a stored Ingress, and returns the same object if nothing differs. If the spec names no
 * class, the stored one is kept, since admission may have set it.
 */
export function withEmbeddedSpec(stored: Ingress, desired: Ingress): Ingress {
  const isLabelled = stored.metadata.labels?.[managedByLabel] === "gslb";
  if (isLabelled && hasEmbeddedSpec(stored, desired)) return stored;
  const labels = { ...stored.metadata.labels, [managedByLabel]: "gslb" };
  return { ...stored, metadata: { ...stored.metadata, labels }, spec: mergedSpec(stored, desired) };
}

export function hasEmbeddedSpec(stored: Ingress, desired: Ingress): boolean {
  return deepEqual(stored.spec ?? {}, mergedSpec(stored, desired));
}

function mergedSpec(stored: Ingress, desired: Ingress): NonNullable<Ingress["spec"]> {
  const ingressClassName = desired.spec?.ingressClassName ?? stored.spec?.ingressClassName;
  return { ...desired.spec, ...(ingressClassName === undefined ? {} : { ingressClassName }) };
}

/** Whether this Gslb or its legacy predecessor controls the Ingress, or it has no controller but has the Gslb label. */
export function isEmbeddedBy(ingress: Ingress, gslb: Gslb): boolean {
  const controller = controllerOf(ingress);
  if (controller !== undefined)
    return controller.uid === gslb.metadata.uid || isPredecessor(controller, gslb);
  return ingress.metadata.labels?.[managedByLabel] === "gslb";
}
