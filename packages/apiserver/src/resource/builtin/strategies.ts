import type { ResourceRules } from "../definition.ts";

/** How most kinds are named, updated and deleted. */
export const defaultStrategy: Omit<ResourceRules, "verbs"> = {
  nameRule: "subdomain",
  tracksGeneration: false,
  allowsUnconditionalUpdate: true,
  allowsCreateOnUpdate: false,
  returnsDeleted: false,
  statusTakesMetadata: true,
};

const generation = { tracksGeneration: true } as const;
const conditional = { allowsUnconditionalUpdate: false } as const;
const upsert = { allowsCreateOnUpdate: true } as const;
const returnsDeleted = { returnsDeleted: true } as const;
const statusOnly = { statusTakesMetadata: false } as const;
const anyName = { nameRule: "path-segment" } as const;
const orphans = { orphansByDefault: true } as const;

/** The kinds that differ from `defaultStrategy`. */
export const strategies: Readonly<Record<string, Partial<ResourceRules>>> = {
  APIService: { ...conditional, ...anyName, ...statusOnly },
  CertificateSigningRequest: anyName,
  ClusterRole: { ...upsert, ...anyName },
  ClusterRoleBinding: { ...upsert, ...anyName },
  CronJob: generation,
  CSIDriver: { ...conditional, ...returnsDeleted, generationFields: (driver) => driver["spec"] },
  CSINode: { ...conditional, ...returnsDeleted },
  CSIStorageCapacity: conditional,
  CustomResourceDefinition: { ...generation, ...conditional },
  DaemonSet: generation,
  Deployment: {
    ...generation,
    statusKeepsMetadata: "labels",
    generationFields: ({ metadata, spec }) => [spec, metadata.annotations],
  },
  DeviceClass: { ...generation, ...returnsDeleted },
  Endpoints: upsert,
  EndpointSlice: {
    ...generation,
    generationFields: ({ endpoints, metadata, ports }) => [endpoints, ports, metadata.labels],
  },
  Event: { ...upsert, ...anyName },
  FlowSchema: generation,
  Ingress: generation,
  IngressClass: generation,
  IPAddress: anyName,
  Job: { ...generation, ...orphans },
  Lease: { ...upsert, ...conditional },
  LimitRange: { ...upsert, defaultsNameToUuid: true },
  MutatingAdmissionPolicy: { ...generation, ...conditional },
  MutatingAdmissionPolicyBinding: { ...generation, ...conditional },
  MutatingWebhookConfiguration: { ...generation, ...conditional },
  Namespace: { nameRule: "label" },
  NetworkPolicy: generation,
  PersistentVolume: returnsDeleted,
  PersistentVolumeClaim: returnsDeleted,
  Pod: { ...generation, ...returnsDeleted, statusKeepsMetadata: "ownerReferences" },
  PodDisruptionBudget: { ...generation, ...conditional, ...anyName },
  PodTemplate: { ...generation, ...returnsDeleted },
  PriorityClass: { ...generation, generationFields: () => null },
  PriorityLevelConfiguration: generation,
  ReplicaSet: generation,
  ReplicationController: { ...generation, ...orphans },
  ResourceClaim: { ...returnsDeleted, ...statusOnly },
  ResourceClaimTemplate: returnsDeleted,
  ResourceQuota: returnsDeleted,
  ResourceSlice: { ...generation, ...returnsDeleted },
  Role: { ...upsert, ...anyName },
  RoleBinding: { ...upsert, ...anyName },
  RuntimeClass: { ...upsert, ...conditional },
  Service: { ...upsert, ...returnsDeleted, nameRule: "label" },
  ServiceAccount: returnsDeleted,
  ServiceCIDR: statusOnly,
  StatefulSet: { ...generation, nameRule: "label" },
  StorageClass: returnsDeleted,
  ValidatingAdmissionPolicy: { ...generation, ...conditional, ...statusOnly },
  ValidatingAdmissionPolicyBinding: { ...generation, ...conditional },
  ValidatingWebhookConfiguration: { ...generation, ...conditional },
  VolumeAttachment: { ...conditional, ...returnsDeleted, ...statusOnly },
  VolumeAttributesClass: returnsDeleted,
};
