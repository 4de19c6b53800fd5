import type { Condition, KubeObject } from "@meridian/kube";
import type { ObjectKind } from "./object-kind.ts";

export interface Node extends KubeObject {
  readonly status?: {
    readonly addresses?: readonly { readonly type: string; readonly address: string }[];
    readonly conditions?: readonly Pick<Condition, "type" | "status">[];
  };
}

/** The well-known Kubernetes label that excludes a node from external load balancers. */
export const excludedLabel = "node.kubernetes.io/exclude-from-external-load-balancers";

/** Cached Nodes keep only the fields that are read, which drops large image lists and heartbeat timestamps. */
export const nodeObjects: ObjectKind<Node> = {
  group: "",
  plural: "nodes",
  kind: "Node",
  namespaced: false,
  versions: ["v1"],
  trim: ({ apiVersion, kind, metadata, status }) => ({
    apiVersion,
    kind,
    metadata,
    status: {
      addresses: status?.addresses ?? [],
      conditions: (status?.conditions ?? [])
        .filter(({ type }) => type === "Ready")
        .map(({ type, status: is }) => ({ type, status: is })),
    },
  }),
};
