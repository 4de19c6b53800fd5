import type { ConfigMap, KubeObject, Lease, Pod, ResourceType } from "@meridian/kube";

/** Deployments (apps/v1). */
export const deploymentType: ResourceType = {
  group: "apps",
  version: "v1",
  plural: "deployments",
  kind: "Deployment",
  namespaced: true,
};

/** Builds a ConfigMap. */
export function configMap(
  at: {
    readonly namespace: string;
    readonly name: string;
    readonly labels?: Readonly<Record<string, string>>;
  },
  data: Readonly<Record<string, string>> = {},
): ConfigMap {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: at, data };
}

/** The container fields that the cases use. */
interface Container {
  readonly name: string;
  readonly image?: string;
  readonly env?: readonly { readonly name: string; readonly value: string }[];
}

/** A Pod with the container fields that the cases use. */
export interface PodObject extends Pod {
  readonly spec: { readonly nodeName?: string; readonly containers: readonly Container[] };
}

/** The Deployment fields that the cases use. */
export interface DeploymentObject extends KubeObject {
  readonly spec: {
    readonly replicas?: number;
    readonly selector: object;
    readonly template: {
      readonly metadata: object;
      readonly spec: { readonly containers: readonly Container[] };
    };
  };
}

/** The `scale` subresource. */
export interface ScaleObject extends KubeObject {
  readonly spec: { readonly replicas: number };
}

/** Builds a Pod whose containers are named after the keys of `images`. */
export function pod(
  at: { readonly namespace: string; readonly name: string },
  images: Readonly<Record<string, string>>,
): PodObject {
  const containers = Object.entries(images).map(([name, image]) => ({ name, image }));
  return { apiVersion: "v1", kind: "Pod", metadata: at, spec: { containers } };
}

/** Builds a Deployment with one container, or a partial one for server-side apply. */
export function deployment(
  at: { readonly namespace: string; readonly name: string },
  container: object,
): KubeObject {
  const labels = { app: at.name };
  const spec = {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [container] } },
  };
  const body = { apiVersion: "apps/v1", kind: "Deployment", metadata: at, spec };
  return body;
}

/** Builds a Lease. */
export function lease(
  at: { readonly namespace: string; readonly name: string },
  spec: NonNullable<Lease["spec"]>,
): Lease {
  return { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata: at, spec };
}
