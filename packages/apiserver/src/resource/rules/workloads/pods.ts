import { isJsonObject, type Json, type JsonObject } from "@meridian/kube";
import { type ApiObject, asJson, asObject, type ResourceRules } from "../../definition.ts";
import { type Defaults, defaulter, each, ifSet, withDefaults } from "../defaults.ts";
import { type Field, fieldOf, validator } from "../field.ts";
import { specOf, withSpec } from "./object-spec.ts";
import { podDefaults, podTemplateDefaults } from "./pod-defaults.ts";
import { qosClassOf } from "./pod-resources.ts";
import { checkPodSpec, checkPodTemplate } from "./pod-spec.ts";
import { ephemeralContainers, resize } from "./pod-subresources.ts";
import { changedInPodSpec } from "./workload-checks.ts";

export const podRules: Partial<ResourceRules> = {
  defaults: defaulter(podDefaults),
  complete: (pod, old) => (old === undefined ? newPod(pod) : withQosClassOf(pod, old)),
  validate: validator((pod) => {
    const spec = pod.at("spec");
    checkPodSpec(spec);
    for (const container of [...spec.at("containers").items, ...spec.at("initContainers").items]) {
      const image = container.at("image");
      if (image.text !== image.text.trim()) image.invalid("must not have leading or trailing whitespace");
    }
    if (pod.isUpdate) {
      if (spec.changed) checkSpecUpdate(spec);
      const qosClass = pod.at("status.qosClass");
      if (qosClass.old.isSet) qosClass.immutable();
      return;
    }
    spec
      .at("ephemeralContainers")
      .ifPresent?.forbidden("cannot be set on create; use the ephemeralcontainers subresource");
    if (!spec.at("schedulingGates").isEmpty) {
      spec.at("nodeName").ifPresent?.forbidden("cannot be set until all schedulingGates have been cleared");
    }
  }),
  subresources: { ephemeralcontainers: ephemeralContainers, resize },
  gracePeriodSeconds,
};

export const podTemplateRules: Partial<ResourceRules> = {
  defaults: defaulter({ template: podTemplateDefaults }),
  validate: validator((object) => checkPodTemplate(object.at("template"))),
};

function newPod(pod: ApiObject): ApiObject {
  const spec = specOf(pod);
  const gated = {
    type: "PodScheduled",
    status: "False",
    lastProbeTime: null,
    lastTransitionTime: pod.metadata.creationTimestamp,
    reason: "SchedulingGated",
    message: "Scheduling is blocked due to non-empty scheduling gates",
  };
  const status = {
    phase: "Pending",
    ...(!spec.at("schedulingGates").isEmpty && { conditions: [gated] }),
    qosClass: qosClassOf(spec),
  };
  return { ...withSpec(pod, labelKeyMerges(pod)), status };
}

/** Adds the Pod's own values of `matchLabelKeys` and `mismatchLabelKeys` to the label selectors beside them. */
function labelKeyMerges({ metadata: { labels = {} } }: ApiObject): Defaults {
  const labelSelector = (selector: Json | undefined, term: JsonObject): Json | undefined => {
    const requirements = (field: string, operator: string): Json[] =>
      fieldOf(term[field])
        .items.filter(({ text }) => Object.hasOwn(labels, text))
        .map(({ text }) => ({ key: text, operator, values: [labels[text] ?? ""] }));
    const added = [...requirements("matchLabelKeys", "In"), ...requirements("mismatchLabelKeys", "NotIn")];
    if (!isJsonObject(selector) || added.length === 0) return selector;
    const given = selector["matchExpressions"];
    return { ...selector, matchExpressions: [given ?? [], added].flat() };
  };
  const terms = ifSet({
    requiredDuringSchedulingIgnoredDuringExecution: each({ labelSelector }),
    preferredDuringSchedulingIgnoredDuringExecution: each({ podAffinityTerm: ifSet({ labelSelector }) }),
  });
  return {
    affinity: ifSet({ podAffinity: terms, podAntiAffinity: terms }),
    topologySpreadConstraints: each({ labelSelector }),
  };
}

/** A status update that omits the QoS class keeps it. */
function withQosClassOf(pod: ApiObject, old: ApiObject): ApiObject {
  const { text: qosClass } = fieldOf(asJson(old)).at("status.qosClass");
  return qosClass === "" ? pod : asObject(withDefaults(asJson(pod), { status: { qosClass } }));
}

function checkSpecUpdate(spec: Field): void {
  for (const containers of [spec.at("containers"), spec.at("initContainers")]) {
    if (containers.items.length !== containers.old.items.length) {
      return containers.forbidden("pod updates may not add or remove containers");
    }
  }
  const deadline = spec.at("activeDeadlineSeconds");
  if (deadline.old.isSet && (!deadline.isSet || deadline.number > deadline.old.number)) {
    deadline.invalid(`can only be lowered from ${deadline.old.number}`);
  }
  const tolerations = spec.at("tolerations");
  const identity = (toleration: Field): string =>
    JSON.stringify(["key", "operator", "value", "effect"].map((name) => toleration.at(name).text));
  const kept = new Set(tolerations.items.map(identity));
  if (!tolerations.old.items.every((old) => kept.has(identity(old)))) {
    tolerations.forbidden("an existing toleration can only change its tolerationSeconds");
  }
  const gates = spec.at("schedulingGates");
  const oldGates = new Set(gates.old.items.map((gate) => gate.at("name").text));
  for (const name of gates.items.map((gate) => gate.at("name"))) {
    if (!oldGates.has(name.text)) name.forbidden("scheduling gates can only be removed");
  }

  // A gated Pod is not scheduled yet, so its choice of nodes may still be narrowed.
  const narrowable = oldGates.size > 0 ? ["nodeSelector", "affinity.nodeAffinity"] : [];
  const selector = spec.at("nodeSelector");
  if (oldGates.size > 0 && selector.old.keys.some((key) => selector.item(key).changed)) {
    selector.invalid("existing entries cannot be changed or removed");
  }
  const changed = changedInPodSpec(spec, {
    pod: ["activeDeadlineSeconds", "tolerations", "schedulingGates", ...narrowable],
    container: ["image"],
  });
  if (changed.length > 0) {
    spec.forbidden(
      "pod updates may not change fields other than container images, activeDeadlineSeconds, tolerations and " +
        `schedulingGates; recreate the Pod to change ${changed.join(", ")}`,
    );
  }
}

/** About 300 years. It keeps `deletionTimestamp` within the four-digit years that clients can parse. */
const graceSecondsMax = 10_000_000_000;

/** A Pod that is unscheduled or has finished has no containers to stop. */
function gracePeriodSeconds(object: ApiObject, requested: number | undefined): number {
  const pod = fieldOf(asJson(object));
  if (pod.at("spec.nodeName").isEmpty || ["Succeeded", "Failed"].includes(pod.at("status.phase").text))
    return 0;
  return Math.min(requested ?? pod.at("spec.terminationGracePeriodSeconds").number, graceSecondsMax);
}
