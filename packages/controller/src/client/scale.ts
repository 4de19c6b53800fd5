import type { KubeObject, ResourceType } from "@meridian/kube";
import type { KubeClient } from "./kube-client.ts";
import type { WriteOptions } from "./requests.ts";
import { refOf, type ObjectRef } from "./resource-path.ts";

/** The `scale` subresource (autoscaling/v1): the desired and observed number of replicas. */
export interface Scale extends KubeObject {
  readonly spec?: { readonly replicas?: number };
  readonly status?: { readonly replicas: number; readonly selector?: string };
}

/** Reads the scale of a Deployment, a StatefulSet or a custom resource that has one. */
export function readScale(
  client: Pick<KubeClient, "get">,
  type: ResourceType,
  ref: ObjectRef,
): Promise<Scale> {
  return client.get<Scale>(type, ref, { subresource: "scale" });
}

/** Sets the number of replicas with a merge patch, so it cannot conflict with other writers. */
export function scaleTo(
  client: Pick<KubeClient, "patch">,
  type: ResourceType,
  target: ObjectRef & { readonly replicas: number } & Omit<WriteOptions, "subresource">,
): Promise<Scale> {
  const { name, namespace, replicas, ...options } = target;
  const ref = refOf({ name, namespace });
  return client.patch<Scale>(type, ref, {
    ...options,
    type: "merge",
    subresource: "scale",
    body: { spec: { replicas } },
  });
}
