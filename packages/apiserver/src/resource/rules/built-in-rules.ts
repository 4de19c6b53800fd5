import { duplicate } from "@meridian/kube";
import { serveReview } from "../../auth/reviews.ts";
import { serveTokenRequest } from "../../auth/service-accounts/token-request.ts";
import { at, textAt } from "../builtin/cells.ts";
import { textsAt } from "../builtin/columns/column.ts";
import { configMapRules, secretRules } from "../builtin/config.ts";
import { customResourceDefinitionRules } from "../builtin/custom-resource-definitions.ts";
import { namespaceRules } from "../builtin/namespace.ts";
import type { ApiObject, ResourceRules } from "../definition.ts";
import { defaulter, each } from "./defaults.ts";
import { rbacRules } from "./rbac.ts";

const oneReplica = { defaults: defaulter({ spec: { replicas: 1 } }) };

/** A pod that is unscheduled or has finished needs no grace period. */
function podGrace(pod: ApiObject, requested: number | undefined): number {
  const phase = textAt(pod, "status", "phase");
  if (textAt(pod, "spec", "nodeName") === "" || phase === "Succeeded" || phase === "Failed") return 0;
  if (requested !== undefined) return requested;
  const own = at(pod, "spec", "terminationGracePeriodSeconds");
  return typeof own === "number" ? own : 30;
}

const review = { serve: serveReview };

/** The defaults, validation and special subresources of the built-in kinds, by group and kind. */
export const builtInRules: Readonly<Record<string, Readonly<Record<string, Partial<ResourceRules>>>>> = {
  "": {
    ConfigMap: configMapRules,
    Namespace: namespaceRules,
    Pod: {
      complete: (pod, old) => (old === undefined ? { ...pod, status: { phase: "Pending" } } : pod),
      gracePeriodSeconds: podGrace,
      validate: (pod) =>
        textsAt(pod, "spec.containers.*.name").flatMap((name, index, names) =>
          names.indexOf(name) < index ? [duplicate(`spec.containers[${index}].name`, name)] : [],
        ),
    },
    Secret: secretRules,
    Service: {
      defaults: defaulter({
        spec: {
          type: "ClusterIP",
          sessionAffinity: "None",
          ports: each({ targetPort: (value, port) => value || port["port"] }),
        },
      }),
    },
    ServiceAccount: { subresources: { token: { serve: serveTokenRequest } } },
  },
  "apiextensions.k8s.io": { CustomResourceDefinition: customResourceDefinitionRules },
  apps: { Deployment: oneReplica, ReplicaSet: oneReplica, StatefulSet: oneReplica },
  "authentication.k8s.io": { SelfSubjectReview: review, TokenReview: review },
  "authorization.k8s.io": {
    LocalSubjectAccessReview: review,
    SelfSubjectAccessReview: review,
    SelfSubjectRulesReview: review,
    SubjectAccessReview: review,
  },
  "rbac.authorization.k8s.io": rbacRules,
};
