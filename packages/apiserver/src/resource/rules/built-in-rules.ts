import { serveBinding } from "../../pods/binding.ts";
import { serveEviction } from "../../pods/eviction.ts";
import { serveReview } from "../../auth/reviews.ts";
import { serveTokenRequest } from "../../auth/service-accounts/token-request.ts";
import { configMapRules, secretRules } from "../builtin/config.ts";
import { customResourceDefinitionRules } from "../builtin/custom-resource-definitions.ts";
import { namespaceRules } from "../builtin/namespace.ts";
import type { ResourceRules } from "../definition.ts";
import { admissionRegistrationRules } from "./admission-registration.ts";
import { defaulter, each } from "./defaults.ts";
import { rbacRules } from "./rbac.ts";
import {
  controllerRevisionRules,
  daemonSetRules,
  deploymentRules,
  replicaSetRules,
  replicationControllerRules,
  statefulSetRules,
} from "./workloads/apps.ts";
import { autoscalerRules } from "./workloads/autoscaling.ts";
import { cronJobRules, jobRules } from "./workloads/batch.ts";
import { ephemeralContainers, resize } from "./workloads/pod-subresources.ts";
import { podRules, podTemplateRules } from "./workloads/pods.ts";
import { disruptionBudgetRules } from "./workloads/policy.ts";

const review = { serve: serveReview };

/** The defaults, validation and special subresources of the built-in kinds, by group and kind. */
export const builtInRules: Readonly<Record<string, Readonly<Record<string, Partial<ResourceRules>>>>> = {
  "": {
    Binding: { serve: serveBinding },
    ConfigMap: configMapRules,
    Namespace: namespaceRules,
    Pod: {
      ...podRules,
      subresources: {
        binding: { serve: serveBinding },
        ephemeralcontainers: ephemeralContainers,
        eviction: { serve: serveEviction },
        resize,
      },
    },
    PodTemplate: podTemplateRules,
    ReplicationController: replicationControllerRules,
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
  "admissionregistration.k8s.io": admissionRegistrationRules,
  "apiextensions.k8s.io": { CustomResourceDefinition: customResourceDefinitionRules },
  apps: {
    ControllerRevision: controllerRevisionRules,
    DaemonSet: daemonSetRules,
    Deployment: deploymentRules,
    ReplicaSet: replicaSetRules,
    StatefulSet: statefulSetRules,
  },
  autoscaling: { HorizontalPodAutoscaler: autoscalerRules },
  batch: { CronJob: cronJobRules, Job: jobRules },
  policy: { PodDisruptionBudget: disruptionBudgetRules },
  "authentication.k8s.io": { SelfSubjectReview: review, TokenReview: review },
  "authorization.k8s.io": {
    LocalSubjectAccessReview: review,
    SelfSubjectAccessReview: review,
    SelfSubjectRulesReview: review,
    SubjectAccessReview: review,
  },
  "rbac.authorization.k8s.io": rbacRules,
};
