import { deepEqual, type Ingress, type KubeObject, type Service } from "@meridian/kube";
import {
  currentCondition,
  failedCondition,
  gatewayFailure,
  listenerFailure,
} from "../references/gateway-status.ts";
import { routingAnnotations } from "../references/ingress-annotations.ts";
import { acceptanceOf, parentsOf } from "../references/route-parents.ts";
import { ingressObjects, serviceObjects } from "../resources/core-kinds.ts";
import {
  gatewayGroup,
  gatewayObjects,
  listenerSetObjects,
  type Gateway,
  type ListenerOwner,
  type Route,
} from "../resources/gateway-api.ts";
import { managedByLabel } from "../resources/gslb-annotations.ts";
import { excludedLabel, nodeObjects, type Node } from "../resources/node.ts";
import { kindName, type ObjectKind } from "../resources/object-kind.ts";

/** The parts of an object that a Gslb depends on. */
interface RelevantParts {
  readonly routing: unknown;
  readonly addresses?: unknown;
}

/**
 * Whether two versions of an object mean the same to a Gslb that reads it. Fields that controllers rewrite all the time, such
 * as a listener's count of attached routes, are ignored.
 */
export function saySame(kind: ObjectKind, old: KubeObject, now: KubeObject): boolean {
  return (
    old.metadata.uid === now.metadata.uid && deepEqual(relevantParts(kind, old), relevantParts(kind, now))
  );
}

/** Like `saySame`, but ignores the object's addresses. */
export function routeSame(kind: ObjectKind, old: KubeObject, now: KubeObject): boolean {
  return deepEqual(relevantParts(kind, old).routing, relevantParts(kind, now).routing);
}

function relevantParts(kind: ObjectKind, object: KubeObject): RelevantParts {
  try {
    return partsOf(kind, object);
  } catch {
    // A CRD without a schema lets malformed objects in.
    return { routing: object };
  }
}

function partsOf(kind: ObjectKind, object: KubeObject): RelevantParts {
  const { metadata, spec } = object as KubeObject & { readonly spec?: unknown };
  switch (kindName(kind)) {
    case kindName(ingressObjects): {
      const ownership = [metadata.ownerReferences, metadata.labels?.[managedByLabel]];
      return {
        routing: [spec, routingAnnotations(object), ownership, metadata.deletionTimestamp],
        addresses: (object as Ingress).status?.loadBalancer?.ingress,
      };
    }
    case kindName(serviceObjects):
      return {
        routing: [spec, metadata.deletionTimestamp],
        addresses: (object as Service).status?.loadBalancer?.ingress,
      };
    case kindName(nodeObjects):
      return { routing: [(object as Node).status, metadata.labels?.[excludedLabel]] };
    case kindName(gatewayObjects): {
      const gateway: Gateway = object;
      const { addresses = [] } = gateway.status ?? {};
      const deletion = metadata.deletionTimestamp && addresses;
      return { routing: [gateway.spec?.listeners, listenerOwnerStatus(gateway), deletion], addresses };
    }
    case kindName(listenerSetObjects):
      return { routing: [spec, listenerOwnerStatus(object), failedCondition(object, "Accepted")?.reason] };
    default:
      return { routing: kind.group === gatewayGroup ? [spec, routeStatus(object)] : spec };
  }
}

function listenerOwnerStatus(owner: ListenerOwner): unknown {
  return [
    currentCondition(owner, owner.status?.conditions, "Programmed")?.status,
    gatewayFailure(owner)?.reason,
    owner.spec?.listeners?.map(({ name }) => listenerFailure(owner, name)?.reason),
  ];
}

function routeStatus(route: Route): unknown {
  return parentsOf(route).map((parent) => {
    const { status, reason, message } = acceptanceOf(parent, route) ?? {};
    return status === "False" ? [parent, reason, message] : [parent, status];
  });
}
