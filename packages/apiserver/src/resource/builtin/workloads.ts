import type { ApiObject, ResourceDefinition } from "../definition.ts";
import { builtIn, replicaScale } from "./built-in.ts";
import {
  labelsText,
  at,
  numberAt,
  objectsAt,
  orNone,
  pathColumn,
  sizeAt,
  textAt,
  textOf,
  textColumn,
  wide,
} from "./cells.ts";
import {
  conditions,
  integer,
  keyedList,
  labelSelector,
  long,
  open,
  openKind,
  text,
  texts,
  time,
  whole,
} from "./schema-nodes.ts";

/**
 * Rules for pods and pod templates. Duplicate keys are allowed, because a port can be listed for two protocols and an
 * environment variable can be overridden by a later entry.
 */
const podsRules = {
  tracksGeneration: true,
  allowedDuplicates: /ontainers\[\d+\]\.(?:env|ports)\[\d+\]$|\.(?:imagePullSecrets|hostAliases)\[\d+\]$/,
} as const;

const namedOpenList = (description: string, key: string) =>
  keyedList(
    description,
    [key],
    open("A list entry.", { [key]: text("Key that identifies the entry in the list.") }),
  );

const container = open("A container in the pod.", {
  name: text("Name of the container."),
  image: text("Container image name."),
  env: keyedList(
    "Environment variables.",
    ["name"],
    open("An environment variable.", {
      name: text("Name of the variable."),
      valueFrom: open("Source of the variable's value.", {
        configMapKeyRef: whole(open("Selects a key of a ConfigMap.")),
        fieldRef: whole(open("Selects a field of the pod.")),
        fileKeyRef: whole(open("Selects a key of an env file.")),
        resourceFieldRef: whole(open("Selects a resource request or limit of a container.")),
        secretKeyRef: whole(open("Selects a key of a Secret.")),
      }),
    }),
  ),
  ports: keyedList(
    "Ports that the container exposes.",
    ["containerPort", "protocol"],
    open("A container port.", {
      containerPort: integer("Port number."),
      protocol: text("Protocol of the port.", { default: "TCP" }),
    }),
  ),
  volumeMounts: namedOpenList("Volumes to mount in the container's filesystem.", "mountPath"),
  volumeDevices: namedOpenList("Block devices to use in the container.", "devicePath"),
});

const podSpec = open("Desired state of the pod.", {
  containers: keyedList("Containers in the pod.", ["name"], container),
  initContainers: keyedList(
    "Initialization containers, which start in order before the other containers.",
    ["name"],
    container,
  ),
  ephemeralContainers: keyedList("Containers added to a running pod for debugging.", ["name"], container),
  volumes: {
    ...namedOpenList("Volumes that containers can mount.", "name"),
    "x-kubernetes-patch-strategy": "merge,retainKeys",
  },
  hostAliases: namedOpenList("Entries to add to the pod's hosts file.", "ip"),
  imagePullSecrets: namedOpenList("Secrets for pulling images.", "name"),
  schedulingGates: namedOpenList("Gates that must be removed before the pod is scheduled.", "name"),
  resourceClaims: {
    ...namedOpenList("ResourceClaims that must be allocated before the pod starts.", "name"),
    "x-kubernetes-patch-strategy": "merge,retainKeys",
  },
  topologySpreadConstraints: keyedList(
    "How pods are spread across topology domains.",
    ["topologyKey", "whenUnsatisfiable"],
    open("A topology spread constraint.", {
      topologyKey: text("Node label whose values define the topology domains."),
      whenUnsatisfiable: text("How to handle a pod that does not satisfy the constraint."),
    }),
  ),
  nodeName: text("Name of the node that the pod is scheduled on."),
  nodeSelector: whole(texts("Labels that a node must have to run the pod.")),
  serviceAccountName: text("Name of the ServiceAccount that the pod runs as."),
});

const podTemplate = open("Template for the pods to create.", {
  metadata: open("Labels and annotations of the pods."),
  spec: podSpec,
});

/** Pods (v1). They are stored but never run. */
export const pods: ResourceDefinition = builtIn({
  kind: "Pod",
  shortNames: ["po"],
  categories: ["all"],
  status: true,
  schema: openKind("Pod is a group of containers that run together on one node.", {
    spec: podSpec,
    status: open("Observed state of the pod.", {
      phase: text("Lifecycle phase of the pod."),
      conditions: conditions(),
      podIPs: namedOpenList("IP addresses of the pod.", "ip"),
      hostIPs: {
        ...namedOpenList("IP addresses of the pod's node.", "ip"),
        "x-kubernetes-list-type": "atomic",
      },
      resourceClaimStatuses: {
        ...namedOpenList("Status of the pod's resource claims.", "name"),
        "x-kubernetes-patch-strategy": "merge,retainKeys",
      },
    }),
  }),
  columns: [
    textColumn("Ready", "Number of ready containers, out of the total.", (pod) => {
      const statuses = objectsAt(pod, "status", "containerStatuses");
      return `${statuses.filter(({ ready }) => ready === true).length}/${sizeAt(pod, "spec", "containers")}`;
    }),
    textColumn("Status", "Status of the pod.", (pod) =>
      pod.metadata.deletionTimestamp !== undefined
        ? "Terminating"
        : textAt(pod, "status", "reason") || textAt(pod, "status", "phase") || "Unknown",
    ),
    textColumn("Restarts", "Number of container restarts.", (pod) =>
      String(
        objectsAt(pod, "status", "containerStatuses").reduce(
          (sum, { restartCount }) => sum + (typeof restartCount === "number" ? restartCount : 0),
          0,
        ),
      ),
    ),
  ],
  wideColumns: [
    wide(textColumn("IP", "IP address of the pod.", (pod) => orNone(textAt(pod, "status", "podIP")))),
    wide(
      textColumn("Node", "Name of the node that the pod is scheduled on.", (pod) =>
        orNone(textAt(pod, "spec", "nodeName")),
      ),
    ),
    wide(
      textColumn("Nominated Node", "Node that the pod is nominated to run on after preemption.", (pod) =>
        orNone(textAt(pod, "status", "nominatedNodeName")),
      ),
    ),
    wide(textColumn("Readiness Gates", "Additional conditions evaluated for pod readiness.", () => "<none>")),
  ],
  selectable: [
    "spec.nodeName",
    "spec.restartPolicy",
    "spec.schedulerName",
    "spec.serviceAccountName",
    "spec.hostNetwork",
    "status.phase",
    "status.podIP",
    "status.podIPs",
    "status.nominatedNodeName",
  ],
  rules: {
    ...podsRules,
    returnsDeleted: true,
    complete: (pod, old) => (old === undefined ? { ...pod, status: { phase: "Pending" } } : pod),
    gracePeriodSeconds: podGrace,
  },
});

/** A pod that is unscheduled or has finished needs no grace period. */
function podGrace(pod: ApiObject, requested: number | undefined): number {
  const phase = textAt(pod, "status", "phase");
  if (textAt(pod, "spec", "nodeName") === "" || phase === "Succeeded" || phase === "Failed") return 0;
  if (requested !== undefined) return requested;
  const own = at(pod, "spec", "terminationGracePeriodSeconds");
  return typeof own === "number" ? own : 30;
}

const replicas = integer("Desired number of pods.", { default: 1 });
const workloadStatus = open("Observed state of the workload.", {
  observedGeneration: long("Generation most recently observed by the controller."),
  replicas: integer("Current number of pods."),
  readyReplicas: integer("Number of ready pods."),
  conditions: conditions(),
});

function readyColumn(): ReturnType<typeof textColumn> {
  return textColumn("Ready", "Number of ready pods, out of the desired number.", (of) => {
    return `${numberAt(of, "status", "readyReplicas")}/${numberAt(of, "spec", "replicas")}`;
  });
}

const countColumn = (name: string, path: string, description: string) => ({
  name,
  type: "string" as const,
  description,
  cell: (of: ApiObject) => String(numberAt(of, ...path.split("."))),
});

const containerColumns = [
  wide(textColumn("Containers", "Names of the containers.", (of) => containerField(of, "name"))),
  wide(textColumn("Images", "Images of the containers.", (of) => containerField(of, "image"))),
  wide(
    textColumn("Selector", "Label selector for the managed pods.", (of) =>
      labelsText(at(of, "spec", "selector", "matchLabels")),
    ),
  ),
];

function containerField(of: ApiObject, field: string): string {
  return objectsAt(of, "spec", "template", "spec", "containers")
    .map((entry) => textOf(entry[field]))
    .join(",");
}

const apps = { group: "apps", categories: ["all"], status: true } as const;

/** Deployments (apps/v1). */
export const deployments: ResourceDefinition = builtIn({
  ...apps,
  kind: "Deployment",
  shortNames: ["deploy"],
  scale: replicaScale,
  schema: openKind("Deployment manages a replicated set of pods and rolls out updates to them.", {
    spec: open("Desired state of the Deployment.", {
      replicas,
      selector: labelSelector("Label selector for the managed pods."),
      template: podTemplate,
      strategy: {
        ...open("Strategy for replacing existing pods with new ones."),
        "x-kubernetes-patch-strategy": "retainKeys",
      },
    }),
    status: workloadStatus,
  }),
  columns: [
    readyColumn(),
    countColumn("Up-to-date", "status.updatedReplicas", "Number of pods that match the current template."),
    countColumn(
      "Available",
      "status.availableReplicas",
      "Number of pods that have been ready for at least minReadySeconds.",
    ),
  ],
  wideColumns: containerColumns,
  rules: podsRules,
});

/** Replica sets (apps/v1). */
export const replicaSets: ResourceDefinition = builtIn({
  ...apps,
  kind: "ReplicaSet",
  shortNames: ["rs"],
  scale: replicaScale,
  schema: openKind("ReplicaSet keeps a specified number of pod replicas running.", {
    spec: open("Desired state of the ReplicaSet.", {
      replicas,
      selector: labelSelector("Label selector for the managed pods."),
      template: podTemplate,
    }),
    status: workloadStatus,
  }),
  columns: [
    countColumn("Desired", "spec.replicas", "Desired number of pods."),
    countColumn("Current", "status.replicas", "Current number of pods."),
    countColumn("Ready", "status.readyReplicas", "Number of ready pods."),
  ],
  wideColumns: containerColumns,
  selectable: ["status.replicas"],
  rules: podsRules,
});

/** Stateful sets (apps/v1). */
export const statefulSets: ResourceDefinition = builtIn({
  ...apps,
  kind: "StatefulSet",
  shortNames: ["sts"],
  scale: replicaScale,
  schema: openKind("StatefulSet manages a set of pods with stable network identities and storage.", {
    spec: open("Desired state of the StatefulSet.", {
      replicas,
      serviceName: text("Name of the Service that provides the pods' network identity."),
      selector: labelSelector("Label selector for the managed pods."),
      template: podTemplate,
    }),
    status: workloadStatus,
  }),
  columns: [readyColumn()],
  wideColumns: containerColumns.slice(0, 2),
  rules: podsRules,
});

/** Daemon sets (apps/v1). */
export const daemonSets: ResourceDefinition = builtIn({
  ...apps,
  kind: "DaemonSet",
  shortNames: ["ds"],
  schema: openKind("DaemonSet keeps one pod running on each node.", {
    spec: open("Desired state of the DaemonSet.", {
      selector: labelSelector("Label selector for the managed pods."),
      template: podTemplate,
    }),
    status: workloadStatus,
  }),
  columns: [
    countColumn("Desired", "status.desiredNumberScheduled", "Desired number of pods."),
    countColumn("Current", "status.currentNumberScheduled", "Current number of pods."),
    countColumn("Ready", "status.numberReady", "Number of ready pods."),
    countColumn(
      "Up-to-date",
      "status.updatedNumberScheduled",
      "Number of pods that match the current template.",
    ),
    countColumn(
      "Available",
      "status.numberAvailable",
      "Number of pods that have been ready for at least minReadySeconds.",
    ),
  ],
  wideColumns: containerColumns,
  rules: podsRules,
});

/** Controller revisions (apps/v1). */
export const controllerRevisions: ResourceDefinition = builtIn({
  group: "apps",
  kind: "ControllerRevision",
  schema: openKind(
    "ControllerRevision is an immutable snapshot of a controller's state, used for updates and rollbacks.",
    {
      data: open("Serialized state."),
      revision: long("Revision number of the state."),
    },
  ),
  columns: [pathColumn("Revision", ".revision", "Revision number of the state.")],
});

/** Jobs (batch/v1). */
export const jobs: ResourceDefinition = builtIn({
  group: "batch",
  kind: "Job",
  categories: ["all"],
  status: true,
  schema: openKind("Job runs pods until a specified number of them succeed.", {
    spec: open("Desired state of the Job.", {
      completions: integer("Number of pods that must succeed."),
      parallelism: integer("Maximum number of pods that run at the same time."),
      selector: labelSelector("Label selector for the managed pods."),
      template: podTemplate,
    }),
    status: open("Observed state of the Job.", {
      conditions: { ...conditions(), "x-kubernetes-list-type": "atomic" },
    }),
  }),
  columns: [
    textColumn("Status", "Status of the Job.", (job) => {
      const done = objectsAt(job, "status", "conditions").find(({ status }) => status === "True");
      return done === undefined ? "Running" : textOf(done["type"]);
    }),
    textColumn("Completions", "Number of succeeded pods, out of the desired number.", (job) => {
      return `${numberAt(job, "status", "succeeded")}/${numberAt(job, "spec", "completions") || 1}`;
    }),
    textColumn("Duration", "Time taken to complete the Job.", () => ""),
  ],
  selectable: [["status.successful", "status.succeeded"]],
  rules: podsRules,
});

/** Cron jobs (batch/v1). */
export const cronJobs: ResourceDefinition = builtIn({
  group: "batch",
  kind: "CronJob",
  shortNames: ["cj"],
  categories: ["all"],
  status: true,
  schema: openKind("CronJob creates Jobs on a schedule.", {
    spec: open("Desired state of the CronJob.", {
      schedule: text("Schedule in cron format."),
      timeZone: text("Time zone of the schedule."),
      jobTemplate: open("Template for the Jobs to create.", {
        metadata: open("Labels and annotations of the Jobs."),
        spec: open("Desired state of the Job.", {
          selector: labelSelector("Label selector for the managed pods."),
          template: podTemplate,
        }),
      }),
    }),
    status: open("Observed state of the CronJob.", {
      lastScheduleTime: time("Time at which a Job was last scheduled."),
    }),
  }),
  columns: [
    pathColumn("Schedule", ".spec.schedule", "Schedule in cron format."),
    textColumn("Timezone", "Time zone of the schedule.", (job) => orNone(textAt(job, "spec", "timeZone"))),
    textColumn("Suspend", "Whether new Jobs are suspended.", (job) =>
      at(job, "spec", "suspend") === true ? "True" : "False",
    ),
    textColumn("Active", "Number of running Jobs.", (job) => String(sizeAt(job, "status", "active"))),
    textColumn("Last Schedule", "Time at which a Job was last scheduled.", (job) =>
      orNone(textAt(job, "status", "lastScheduleTime")),
    ),
  ],
  rules: podsRules,
});

/** Replication controllers (v1), the predecessor of ReplicaSets. */
export const replicationControllers: ResourceDefinition = builtIn({
  kind: "ReplicationController",
  shortNames: ["rc"],
  categories: ["all"],
  status: true,
  scale: replicaScale,
  schema: openKind(
    "ReplicationController keeps a specified number of pod replicas running. ReplicaSet supersedes it.",
    {
      spec: open("Desired state of the ReplicationController.", {
        replicas,
        selector: whole(texts("Label selector for the managed pods.")),
        template: podTemplate,
      }),
      status: workloadStatus,
    },
  ),
  columns: [
    countColumn("Desired", "spec.replicas", "Desired number of pods."),
    countColumn("Current", "status.replicas", "Current number of pods."),
    countColumn("Ready", "status.readyReplicas", "Number of ready pods."),
  ],
  selectable: ["status.replicas"],
  rules: podsRules,
});
