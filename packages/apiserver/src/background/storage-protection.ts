import type { JsonObject } from "@meridian/kube";
import type { ApiContext } from "../context/api-context.ts";
import type { Reconciler } from "../context/reconciler.ts";
import { collectionPrefix } from "../objects/object-store.ts";
import type { ApiObject } from "../resource/definition.ts";
import { protectionFinalizers } from "../resource/rules/volumes.ts";
import { updateByUid } from "../verbs/concurrent-writes.ts";
import { resourceOf } from "./ensure-object.ts";

/**
 * Removes the protection finalizers of deleted volumes, claims and VolumeAttributesClasses that are no longer in use, so that they can be deleted
 * without kube-controller-manager.
 */
export function storageProtection(context: ApiContext): Reconciler {
  const { objects } = context;
  const kinds = protectionFinalizers.map(({ finalizer, ...type }) => {
    const resource = resourceOf(context, type);
    return { finalizer, resource, prefix: collectionPrefix(resource.definition) };
  });
  const prefixes = kinds.map(({ prefix }) => prefix);
  return {
    prefixes,
    itemOf: (key) => key,
    allItems: async () => {
      const lists = await Promise.all(prefixes.map((prefix) => objects.storage.list({ prefix })));
      return lists.flatMap(({ records }) => records.map(({ key }) => key));
    },
    reconcile: async (key) => {
      const kind = kinds.find(({ prefix }) => key.startsWith(prefix));
      const record = await objects.storage.get(key);
      if (kind === undefined || record === undefined) return "done";
      const object = objects.decode(kind.resource, record);
      const { deletionTimestamp, finalizers = [], name = "", namespace, uid } = object.metadata;
      if (deletionTimestamp === undefined || !finalizers.includes(kind.finalizer)) return "done";
      if (await isInUse(context, object)) return "retry";
      const change = (current: ApiObject): ApiObject => {
        const left = (current.metadata.finalizers ?? []).filter((finalizer) => finalizer !== kind.finalizer);
        return { ...current, metadata: { ...current.metadata, finalizers: left } };
      };
      await updateByUid(context, kind.resource, { ref: { name, namespace }, uid, target: "object", change });
      return "done";
    },
  };
}

interface PodSpec {
  readonly nodeName?: string;
  readonly volumes?: readonly {
    readonly name?: string;
    readonly ephemeral?: unknown;
    readonly persistentVolumeClaim?: { readonly claimName?: string };
  }[];
}

async function isInUse(context: ApiContext, object: ApiObject): Promise<boolean> {
  const { name, namespace } = object.metadata;
  const list = (kind: string, namespace?: string): Promise<IteratorObject<ApiObject>> =>
    context.objects.all(resourceOf(context, { apiVersion: "v1", kind }), namespace);
  const specOf = (each: ApiObject): JsonObject => each["spec"] as JsonObject;
  if (object.kind === "PersistentVolumeClaim") {
    return (await list("Pod", namespace)).some((pod) => mountedClaims(pod).includes(name));
  }
  const claims = await list("PersistentVolumeClaim");
  if (object.kind === "PersistentVolume") {
    // Without kube-controller-manager, a volume stays `Bound` after its claim is gone.
    const isBound = (object["status"] as JsonObject)["phase"] === "Bound";
    return isBound && claims.some((claim) => specOf(claim)["volumeName"] === name);
  }
  const usesClass = (user: ApiObject): boolean => specOf(user)["volumeAttributesClassName"] === name;
  return claims.some(usesClass) || (await list("PersistentVolume")).some(usesClass);
}

/** A Pod uses its claims from when it is scheduled. */
function mountedClaims(pod: ApiObject): readonly (string | undefined)[] {
  const { nodeName, volumes } = (pod["spec"] ?? {}) as PodSpec;
  if (!nodeName || !Array.isArray(volumes)) return [];
  return (volumes as NonNullable<PodSpec["volumes"]>).map(({ ephemeral, name, persistentVolumeClaim }) =>
    ephemeral ? `${pod.metadata.name}-${name}` : persistentVolumeClaim?.claimName,
  );
}
