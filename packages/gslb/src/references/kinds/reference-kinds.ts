import { apiVersionOf } from "@meridian/kube";
import type { ResourceReference } from "../../resources/gslb.ts";
import { httpProxyKind } from "./contour/http-proxy-kind.ts";
import { openShiftRouteKind } from "./openshift/openshift-route-kind.ts";
import { ingressRouteKind } from "./traefik/ingress-route-kind.ts";
import { ingressKind } from "./ingress/ingress-kind.ts";
import type { ReferenceKind } from "./reference-kind.ts";
import { routeKinds } from "./gateway-api/route-kinds.ts";
import { serviceKind } from "./service-kind.ts";
import { virtualServiceKind } from "./istio/virtual-service-kind.ts";

/** Every kind that a Gslb may refer to. To support a new kind, add it here. */
export const referenceKinds: readonly ReferenceKind[] = [
  ingressKind,
  serviceKind,
  virtualServiceKind,
  ...routeKinds,
  openShiftRouteKind,
  ingressRouteKind,
  httpProxyKind,
];

export function isReferenceKind(kind: ReferenceKind["objects"]): boolean {
  return referenceKinds.some(({ objects }) => objects === kind);
}

/** Finds the kind of a reference. Any known API version matches, regardless of which one the cluster serves. */
export function referenceKindOf({ apiVersion, kind }: ResourceReference): ReferenceKind | undefined {
  return referenceKinds.find(
    ({ objects }) => objects.kind === kind && apiVersionsOf(objects).includes(apiVersion ?? ""),
  );
}

/** Advice for an unsupported reference: the supported versions of its kind, or else all supported kinds. */
export function supportedText({ kind }: ResourceReference): string {
  const same = referenceKinds.find(({ objects }) => objects.kind === kind);
  if (same !== undefined)
    return `spec.resourceRef.apiVersion of ${kind} must be ${apiVersionsOf(same.objects).join(" or ")}`;
  const kinds = referenceKinds.map(({ objects }) => `${objects.kind} (${apiVersionsOf(objects)[0]})`);
  return `spec.resourceRef must be one of ${kinds.join(", ")}`;
}

function apiVersionsOf({ group, versions }: ReferenceKind["objects"]): readonly string[] {
  return versions.map((version) => apiVersionOf({ group, version }));
}
