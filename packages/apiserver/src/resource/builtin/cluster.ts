import type { ResourceDefinition } from "../definition.ts";
import { builtIn } from "./built-in.ts";
import { objectsAt, orNone, pathColumn, sizeAt, textAt, textColumn } from "./cells.ts";
import { conditions, flag, keyedList, list, object, open, openKind, text, whole } from "./schema-nodes.ts";

/** Nodes (v1). */
export const nodes: ResourceDefinition = builtIn({
  kind: "Node",
  shortNames: ["no"],
  namespaced: false,
  status: true,
  schema: openKind("Node is a worker machine that runs pods.", {
    spec: open("Desired state of the node.", {
      unschedulable: flag("Whether scheduling of new pods on the node is disabled."),
      podCIDRs: {
        ...list("IP ranges assigned to pods on the node.", text("IP range in CIDR notation.")),
        "x-kubernetes-list-type": "set",
        "x-kubernetes-patch-strategy": "merge",
      },
    }),
    status: open("Observed state of the node.", {
      conditions: conditions(),
      addresses: keyedList(
        "Addresses at which the node is reachable.",
        ["type"],
        open("A node address.", { type: text("Address type, such as Hostname, InternalIP or ExternalIP.") }),
      ),
    }),
  }),
  columns: [
    textColumn("Status", "Readiness of the node.", (node) => {
      const ready = objectsAt(node, "status", "conditions").find(({ type }) => type === "Ready");
      return ready === undefined ? "Unknown" : ready["status"] === "True" ? "Ready" : "NotReady";
    }),
    textColumn("Roles", "Roles of the node, from its node-role.kubernetes.io labels.", (node) =>
      orNone(
        Object.keys(node.metadata.labels ?? {})
          .filter((label) => label.startsWith("node-role.kubernetes.io/"))
          .map((label) => label.slice("node-role.kubernetes.io/".length))
          .join(","),
      ),
    ),
  ],
  selectable: ["spec.unschedulable"],
  rules: { nameRule: "subdomain" },
});

const name = text("Name of the Secret.");

/** Service accounts (v1). */
export const serviceAccounts: ResourceDefinition = builtIn({
  kind: "ServiceAccount",
  shortNames: ["sa"],
  schema: openKind("ServiceAccount provides an identity for processes that run in a pod.", {
    automountServiceAccountToken: flag(
      "Whether an API token is mounted automatically in pods that use this service account.",
    ),
    secrets: keyedList(
      "Secrets that pods using this service account may use.",
      ["name"],
      open("Reference to a Secret.", { name }),
    ),
    imagePullSecrets: list(
      "Secrets for pulling the images of pods that use this service account.",
      open("Reference to a Secret.", { name }),
    ),
  }),
  columns: [
    textColumn("Secrets", "Number of Secrets that the service account lists.", (account) =>
      String(sizeAt(account, "secrets")),
    ),
  ],
  rules: { returnsDeleted: true },
});

/** Persistent volume claims (v1). */
export const persistentVolumeClaims: ResourceDefinition = builtIn({
  kind: "PersistentVolumeClaim",
  shortNames: ["pvc"],
  status: true,
  schema: openKind("PersistentVolumeClaim is a request for a persistent volume.", {
    spec: open("Requested characteristics of the volume."),
    status: open("Observed state of the claim.", { conditions: conditions() }),
  }),
  columns: [
    pathColumn("Status", ".status.phase", "Phase of the claim."),
    pathColumn("Volume", ".spec.volumeName", "Name of the bound PersistentVolume."),
  ],
  rules: { returnsDeleted: true },
});

/** Persistent volumes (v1). */
export const persistentVolumes: ResourceDefinition = builtIn({
  kind: "PersistentVolume",
  shortNames: ["pv"],
  namespaced: false,
  status: true,
  schema: openKind("PersistentVolume is a storage resource that a PersistentVolumeClaim can bind to.", {
    spec: open("Specification of the volume."),
    status: open("Observed state of the volume."),
  }),
  columns: [pathColumn("Status", ".status.phase", "Phase of the volume.")],
  rules: { returnsDeleted: true },
});

/** Resource quotas (v1). They are stored but not enforced. */
export const resourceQuotas: ResourceDefinition = builtIn({
  kind: "ResourceQuota",
  shortNames: ["quota"],
  status: true,
  schema: openKind(
    "ResourceQuota limits the total resource usage of a namespace. This server does not enforce it.",
    {
      spec: open("Desired quota."),
      status: open("Current quota and usage."),
    },
  ),
  rules: { returnsDeleted: true },
});

/** Limit ranges (v1). They are stored but not enforced. */
export const limitRanges: ResourceDefinition = builtIn({
  kind: "LimitRange",
  shortNames: ["limits"],
  schema: openKind(
    "LimitRange limits the resource usage of individual objects in a namespace. This server does not enforce it.",
    { spec: open("Desired limits.") },
  ),
  rules: { allowsCreateOnUpdate: true },
});

const rules = list(
  "Policy rules of the role.",
  object("A policy rule.", {
    verbs: list("Verbs that the rule allows.", text("A verb, or `*` for all.")),
    apiGroups: list("API groups that the rule applies to.", text("An API group, or `*` for all.")),
    resources: list("Resources that the rule applies to.", text("A resource, or `*` for all.")),
    resourceNames: list("Object names that the rule applies to. Empty means all.", text("An object name.")),
    nonResourceURLs: list(
      "Non-resource URLs that the rule applies to.",
      text("A URL path, which may end in `*`."),
    ),
  }),
);
const binding = {
  roleRef: whole(
    object("Role or ClusterRole that the binding grants.", {
      apiGroup: text("API group of the role."),
      kind: text("Kind of the role."),
      name: text("Name of the role."),
    }),
  ),
  subjects: list(
    "Users, groups and service accounts that the role is granted to.",
    object("A user, group or service account.", {
      kind: text("User, Group or ServiceAccount."),
      apiGroup: text("API group of the subject."),
      name: text("Name of the subject."),
      namespace: text("Namespace of the subject, if it is a service account."),
    }),
  ),
};
const rbac = { group: "rbac.authorization.k8s.io" } as const;
const rbacRules = { nameRule: "path-segment", allowsCreateOnUpdate: true } as const;
const roleColumn = textColumn("Role", "Role or ClusterRole that the binding grants.", (of) => {
  return `${textAt(of, "roleRef", "kind")}/${textAt(of, "roleRef", "name")}`;
});

/** The kinds of rbac.authorization.k8s.io/v1. They are stored but not enforced. */
export const accessControl: readonly ResourceDefinition[] = [
  builtIn({
    ...rbac,
    kind: "Role",
    schema: openKind("Role is a set of RBAC permissions within a namespace.", { rules }),
    rules: rbacRules,
  }),
  builtIn({
    ...rbac,
    kind: "RoleBinding",
    schema: openKind("RoleBinding grants a role to subjects within a namespace.", binding),
    columns: [roleColumn],
    rules: rbacRules,
  }),
  builtIn({
    ...rbac,
    kind: "ClusterRole",
    namespaced: false,
    schema: openKind("ClusterRole is a cluster-scoped set of RBAC permissions.", {
      rules,
      aggregationRule: open("Selects the ClusterRoles whose rules are aggregated into this one."),
    }),
    allColumns: [
      {
        name: "Name",
        type: "string",
        format: "name",
        description: "Name of the role.",
        cell: ".metadata.name",
      },
      {
        name: "Created At",
        type: "date",
        description: "Time at which the object was created.",
        cell: (of) => of.metadata.creationTimestamp ?? "",
      },
    ],
    rules: rbacRules,
  }),
  builtIn({
    ...rbac,
    kind: "ClusterRoleBinding",
    namespaced: false,
    schema: openKind("ClusterRoleBinding grants a ClusterRole to subjects in all namespaces.", binding),
    columns: [roleColumn],
    rules: rbacRules,
  }),
];
