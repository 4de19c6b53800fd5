import { deepEqual, type Ingress, type KubeObject, type Service } from "@meridian/kube";
import {
  conditionText,
  failedCondition,
  gatewayFailure,
  listenerFailure,
} from "../references/kinds/gateway-api/gateway-status.ts";
import { hasIssuer } from "../references/certificate-requests.ts";
import { isReferenceKind, referenceKinds } from "../references/kinds/reference-kinds.ts";
import { routingAnnotations } from "../references/kinds/ingress/ingress-annotations.ts";
import { acceptanceOf, faultConditions, parentsOf } from "../references/kinds/gateway-api/route-parents.ts";
import {
  gatewayGroup,
  gatewayObjects,
  listenerSetObjects,
  type Gateway,
  type ListenerOwner,
  type Route,
} from "../resources/gateway-api.ts";
import { managedByLabel, ownAnnotations } from "../resources/gslb-annotations.ts";
import { excludedLabel, nodeObjects, type Node } from "../resources/node.ts";
import { ingressObjects, kindName, serviceObjects, type ObjectKind } from "../resources/object-kind.ts";

/**
 * Whether two versions of an object mean the same to a Gslb that reads it. Fields that controllers rewrite all the time, such
 * as a listener's count of attached routes, are ignored.
 */
export function sameRelevantFields(kind: ObjectKind, old: KubeObject, now: KubeObject): boolean {
  // The events of a large Ingress or route have no spec to compare. See `routeEventBytesMax`.
  if (!("spec" in now) && isReferenceKind(kind)) return false;
  return (
    old.metadata.uid === now.metadata.uid && deepEqual(relevantParts(kind, old), relevantParts(kind, now))
  );
}

function relevantParts(kind: ObjectKind, object: KubeObject): unknown {
  try {
    return [partsOf(kind, object), ownAnnotations(object), hasIssuer(object)];
  } catch {
    // A CRD without a schema lets malformed objects in.
    return object;
  }
}

function partsOf(kind: ObjectKind, object: KubeObject): unknown {
  const { metadata, spec } = object as KubeObject & { readonly spec?: unknown };
  switch (kindName(kind)) {
    case kindName(ingressObjects): {
      const ownership = [metadata.ownerReferences, metadata.labels?.[managedByLabel]];
      const addresses = (object as Ingress).status?.loadBalancer?.ingress;
      return [spec, addresses, routingAnnotations(object), ownership, metadata.deletionTimestamp];
    }
    case kindName(serviceObjects):
      return [spec, (object as Service).status?.loadBalancer?.ingress, metadata.deletionTimestamp];
    case kindName(nodeObjects):
      return [(object as Node).status, metadata.labels?.[excludedLabel]];
    case kindName(gatewayObjects): {
      const gateway: Gateway = object;
      return [
        gateway.spec?.listeners,
        gateway.status?.addresses,
        listenerOwnerStatus(gateway),
        metadata.deletionTimestamp,
      ];
    }
    case kindName(listenerSetObjects):
      return [spec, listenerOwnerStatus(object), failedCondition(object, "Accepted")?.reason];
    default:
      if (kind.group === gatewayGroup) return [spec, routeStatus(object)];
      return [spec, referenceKinds.find(({ objects }) => objects === kind)?.relevantStatus?.(object)];
  }
}

function listenerOwnerStatus(owner: ListenerOwner): unknown {
  return [
    failedCondition(owner, "Programmed")?.reason,
    gatewayFailure(owner)?.reason,
    owner.spec?.listeners?.map(({ name }) => listenerFailure(owner, name)?.reason),
  ];
}

function routeStatus(route: Route): unknown {
  return parentsOf(route).map((parent) => {
    const { status, reason, message } = acceptanceOf(parent, route) ?? {};
    const faults = faultConditions(parent, route).map(conditionText);
    return status === "False" ? [parent, reason, message] : [parent, status, faults];
  });
}
