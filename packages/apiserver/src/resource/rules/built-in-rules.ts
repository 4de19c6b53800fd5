import { customResourceDefinitionRules } from "../builtin/custom-resource-definitions.ts";
import type { ResourceRules } from "../definition.ts";
import { admissionRegistrationRules } from "./admission-registration.ts";
import { certificateRequestRules } from "./certificates.ts";
import { configMapRules, secretRules } from "./config.ts";
import {
  deviceClassRules,
  resourceClaimRules,
  resourceClaimTemplateRules,
  resourceSliceRules,
} from "./devices.ts";
import { endpointSliceRules, endpointsRules } from "./endpoints.ts";
import { coreEventRules, seriesEventRules } from "./events.ts";
import { flowSchemaRules, priorityLevelRules } from "./flow-control.ts";
import { ingressClassRules, ingressRules } from "./ingress.ts";
import { leaseRules } from "./lease.ts";
import { namespaceRules } from "./namespace.ts";
import { ipAddressRules, networkPolicyRules, serviceCidrRules } from "./networking.ts";
import { nodeRules, priorityClassRules, runtimeClassRules } from "./nodes.ts";
import { limitRangeRules, resourceQuotaRules } from "./quotas.ts";
import { rbacRules } from "./rbac.ts";
import { serviceRules } from "./service.ts";
import {
  csiDriverRules,
  csiNodeRules,
  csiStorageCapacityRules,
  storageClassRules,
  volumeAttachmentRules,
  volumeAttributesClassRules,
} from "./storage.ts";
import { claimRules, volumeRules } from "./volumes.ts";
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
import { podRules, podTemplateRules } from "./workloads/pods.ts";
import { disruptionBudgetRules } from "./workloads/policy.ts";

/** The defaults, validation and special subresources of the built-in kinds, by group and kind. */
export const builtInRules: Readonly<Record<string, Readonly<Record<string, Partial<ResourceRules>>>>> = {
  "": {
    ConfigMap: configMapRules,
    Endpoints: endpointsRules,
    Event: coreEventRules,
    LimitRange: limitRangeRules,
    Namespace: namespaceRules,
    Node: nodeRules,
    PersistentVolume: volumeRules,
    PersistentVolumeClaim: claimRules,
    Pod: podRules,
    PodTemplate: podTemplateRules,
    ReplicationController: replicationControllerRules,
    ResourceQuota: resourceQuotaRules,
    Secret: secretRules,
    Service: serviceRules,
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
  "certificates.k8s.io": { CertificateSigningRequest: certificateRequestRules },
  "coordination.k8s.io": { Lease: leaseRules },
  "discovery.k8s.io": { EndpointSlice: endpointSliceRules },
  "events.k8s.io": { Event: seriesEventRules },
  "flowcontrol.apiserver.k8s.io": {
    FlowSchema: flowSchemaRules,
    PriorityLevelConfiguration: priorityLevelRules,
  },
  "networking.k8s.io": {
    Ingress: ingressRules,
    IngressClass: ingressClassRules,
    IPAddress: ipAddressRules,
    NetworkPolicy: networkPolicyRules,
    ServiceCIDR: serviceCidrRules,
  },
  "node.k8s.io": { RuntimeClass: runtimeClassRules },
  "resource.k8s.io": {
    DeviceClass: deviceClassRules,
    ResourceClaim: resourceClaimRules,
    ResourceClaimTemplate: resourceClaimTemplateRules,
    ResourceSlice: resourceSliceRules,
  },
  "scheduling.k8s.io": { PriorityClass: priorityClassRules },
  "storage.k8s.io": {
    CSIDriver: csiDriverRules,
    CSINode: csiNodeRules,
    CSIStorageCapacity: csiStorageCapacityRules,
    StorageClass: storageClassRules,
    VolumeAttachment: volumeAttachmentRules,
    VolumeAttributesClass: volumeAttributesClassRules,
  },
};
