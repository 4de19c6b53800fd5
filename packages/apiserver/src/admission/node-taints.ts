import type { JsonObject } from "@meridian/kube";
import { type AdmissionPlugin, isFor } from "../context/admission-plugin.ts";

const notReady = { key: "node.kubernetes.io/not-ready", effect: "NoSchedule" };

/** The TaintNodesByCondition plugin: a new Node is tainted until kube-controller-manager sees that it is ready. */
export const nodeTaints: AdmissionPlugin = (request) => {
  if (request.operation !== "CREATE" || !isFor(request, "", "nodes")) return undefined;
  return {
    mutate: (node) => {
      const spec = node["spec"] as { readonly taints?: readonly JsonObject[] };
      const { taints = [] } = spec;
      if (taints.some(({ key, effect }) => key === notReady.key && effect === notReady.effect)) return node;
      return { ...node, spec: { ...spec, taints: [...taints, notReady] } };
    },
  };
};
