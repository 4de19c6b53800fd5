/** Node, and the classes that decide where and how Pods run. */
import { isJsonArray, validateDns1123Label, validateLabelValue, validateQualifiedName } from "@meridian/kube";
import type { ResourceRules } from "../definition.ts";
import { checkOnePerFamily, validateCidr } from "./addresses.ts";
import { checkLabels, checkUnique } from "./checks.ts";
import { defaulter, derived } from "./defaults.ts";
import { type Field, validator } from "./field.ts";
import { checkResourceNames, checkResourceQuantities, isContainerResource } from "./resource-names.ts";
import { checkTolerations } from "./workloads/pod-scheduling.ts";

export const nodeRules: Partial<ResourceRules> = {
  createsWithStatus: true,
  defaults: defaulter({
    spec: {
      // If the two fields disagree, the older one wins.
      podCIDRs: (list, { podCIDR }) =>
        podCIDR && !(isJsonArray(list) && list[0] === podCIDR) ? [podCIDR] : list,
      podCIDR: derived(({ podCIDRs }) => (isJsonArray(podCIDRs) ? podCIDRs[0] : undefined)),
    },
    status: { allocatable: derived((status) => status["capacity"]) },
  }),
  validate: validator((node) => {
    checkTaints(node.at("spec.taints").reportedAt("metadata.taints"));
    checkOnePerFamily(node.at("spec.podCIDRs"), validateCidr);
    for (const name of ["podCIDRs", "providerID"]) {
      const field = node.at("spec").at(name);
      if (field.changed && !field.old.isEmpty) field.forbidden(`${name} cannot be changed once it is set`);
    }
    checkResourceQuantities(node.at("status.capacity"));
    checkResourceQuantities(node.at("status.allocatable"));
  }),
};

function checkTaints(taints: Field): void {
  for (const taint of taints.items) {
    taint.at("key").matches(validateQualifiedName);
    taint.at("value").matches(validateLabelValue);
    taint.at("effect").require()?.oneOf(["NoSchedule", "PreferNoSchedule", "NoExecute"]);
  }
  checkUnique(taints.items, (taint) => `${taint.at("key").text}:${taint.at("effect").text}`);
}

export const runtimeClassRules: Partial<ResourceRules> = {
  validate: validator((runtimeClass) => {
    const handler = runtimeClass.at("handler");
    handler.require()?.matches(validateDns1123Label);
    handler.immutable();
    const overhead = runtimeClass.at("overhead.podFixed").reportedAt("overhead.limits");
    checkResourceNames(overhead, isContainerResource);
    checkResourceQuantities(overhead);
    checkLabels(runtimeClass.at("scheduling.nodeSelector"));
    checkTolerations(runtimeClass.at("scheduling.tolerations"));
  }),
};

/** The only PriorityClasses whose names may start with `system-`, and their values. */
export const systemPriorities: ReadonlyMap<string, number> = new Map([
  ["system-cluster-critical", 2_000_000_000],
  ["system-node-critical", 2_000_001_000],
]);

const userPriorityMax = 1_000_000_000;

export const priorityClassRules: Partial<ResourceRules> = {
  defaults: defaulter({ preemptionPolicy: "PreemptLowerPriority" }),
  validate: validator((priority) => {
    const name = priority.at("metadata.name");
    const value = priority.at("value");
    if (value.changed) value.forbidden("field is immutable");
    else if (!name.text.startsWith("system-")) {
      if (value.number > userPriorityMax) value.forbidden(`must be at most ${userPriorityMax}`);
    } else if (systemPriorities.get(name.text) !== value.number) {
      name.forbidden("the prefix 'system-' is reserved for the built-in PriorityClasses");
    }
    priority.at("preemptionPolicy").oneOf(["PreemptLowerPriority", "Never"]);
    priority.at("preemptionPolicy").immutable();
  }),
  refuseDeletion: (name) =>
    systemPriorities.has(name) ? "a built-in PriorityClass cannot be deleted" : undefined,
};
