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

/** The defaults, validation and special subresources of the built-in kinds, by group and kind. */
export const builtInRules: Readonly<Record<string, Readonly<Record<string, Partial<ResourceRules>>>>> = {
  "": {
    ConfigMap: configMapRules,
    Namespace: namespaceRules,
    Pod: {
      ...podRules,
      subresources: {
        ephemeralcontainers: ephemeralContainers,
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
  "rbac.authorization.k8s.io": rbacRules,
};
