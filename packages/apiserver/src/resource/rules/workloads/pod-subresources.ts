/** The Pod subresources that update a part of the spec that is otherwise immutable. */
import { deepEqual, type Json, type JsonObject } from "@meridian/kube";
import type { Subresource } from "../../definition.ts";
import { withDefaults } from "../defaults.ts";
import { type Field, fieldOf, validator } from "../field.ts";
import { specOf, withSpec } from "./object-spec.ts";
import { qosClassOf } from "./pod-resources.ts";
import { checkPodSpec } from "./pod-spec.ts";
import { changedInPodSpec } from "./workload-checks.ts";

export const ephemeralContainers: Subresource = {
  merge: (pod, old) =>
    withSpec(old, { ephemeralContainers: () => specOf(pod).at("ephemeralContainers").value }),
  validate: validator((pod) => {
    checkPodSpec(pod.at("spec"));
    const containers = pod.at("spec.ephemeralContainers");
    for (const old of containers.old.items) {
      if (!containers.items.some(({ value }) => deepEqual(value, old.value))) {
        containers.forbidden(
          `existing ephemeral container "${old.at("name").text}" may not be changed or removed`,
        );
      }
    }
  }),
};

export const resize: Subresource = {
  merge: (pod, old) =>
    withSpec(old, {
      resources: () => specOf(pod).at("resources").value,
      containers: (stored) => resized(fieldOf(stored), specOf(pod).at("containers")),
      initContainers: (stored) => resized(fieldOf(stored), specOf(pod).at("initContainers")),
    }),
  validate: validator((pod) => {
    const spec = pod.at("spec");
    checkPodSpec(spec);
    if (qosClassOf(spec) !== qosClassOf(spec.old)) {
      spec.invalid("Pod QOS Class may not change as a result of resizing", qosClassOf(spec));
    }
    for (const containers of [spec.at("containers"), spec.at("initContainers")]) {
      if (!sameNames(containers, containers.old)) {
        return containers.forbidden("containers may not be added, removed, renamed or reordered on resize");
      }
      for (const container of containers.items) checkNoneRemoved(container.at("resources"));
    }
    const resizable = ["limits.cpu", "limits.memory", "requests.cpu", "requests.memory"].map(
      (path) => `resources.${path}`,
    );
    if (changedInPodSpec(spec, { pod: resizable, container: [...resizable, "resizePolicy"] }).length > 0) {
      spec.forbidden("only cpu and memory resources are mutable");
    }
  }),
};

/** Takes the resources of each container from the request. Other containers are passed on for validation to refuse. */
function resized(stored: Field, sent: Field): Json | undefined {
  if (stored.isEmpty || !sameNames(stored, sent)) return sent.value;
  return stored.items.map((container, index) =>
    withDefaults(container.value as JsonObject, {
      resources: () => sent.item(index).at("resources").value,
      resizePolicy: () => sent.item(index).at("resizePolicy").value,
    }),
  );
}

function sameNames(a: Field, b: Field): boolean {
  const names = (containers: Field): string[] =>
    containers.items.map((container) => container.at("name").text);
  return deepEqual(names(a), names(b));
}

function checkNoneRemoved(resources: Field): void {
  for (const name of ["requests", "limits"]) {
    const list = resources.at(name);
    if (list.old.keys.some((key) => !list.item(key).isSet))
      list.forbidden(`resource ${name} cannot be removed`);
  }
}
