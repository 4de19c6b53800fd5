import { humanDuration, isJsonObject, type JsonObject, parseTime } from "@meridian/kube";
import type { ApiObject } from "../../definition.ts";
import { at, numberAt, objectsAt, sizeAt, textAt, textOf } from "../cells.ts";
import {
  age,
  type Columns,
  conditionStatus,
  integer,
  labels,
  list,
  none,
  selector,
  since,
  size,
  text,
  textsAt,
  wide,
} from "./column.ts";

function containers(template: string): Columns {
  return {
    Containers: wide(list(`${template}.spec.containers.*.name`)),
    Images: wide(list(`${template}.spec.containers.*.image`)),
  };
}

const selected: Columns = { ...containers("spec.template"), Selector: wide(selector("spec.selector")) };

const replicas: Columns = {
  Desired: integer("spec.replicas"),
  Current: integer("status.replicas"),
  Ready: integer("status.readyReplicas"),
  Age: age,
};

const ready = (of: ApiObject): string =>
  `${numberAt(of, "status", "readyReplicas")}/${numberAt(of, "spec", "replicas")}`;

/** The columns of Pods and of the kinds that manage them. */
export const workloadColumns: Readonly<Record<string, Columns>> = {
  Pod: {
    Ready: podReadiness,
    Status: podStatus,
    Restarts: podRestarts,
    Age: age,
    IP: wide(text("status.podIP", none)),
    Node: wide(text("spec.nodeName", none)),
    "Nominated Node": wide(text("status.nominatedNodeName", none)),
    "Readiness Gates": wide((pod) => {
      const gates = textsAt(pod, "spec.readinessGates.*.conditionType");
      const passed = gates.filter((gate) => conditionStatus(pod, gate) === "True");
      return gates.length === 0 ? none : `${passed.length}/${gates.length}`;
    }),
  },
  PodTemplate: {
    Containers: list("template.spec.containers.*.name"),
    Images: list("template.spec.containers.*.image"),
    "Pod Labels": labels("template.metadata.labels"),
  },
  ReplicationController: { ...replicas, ...selected, Selector: wide(labels("spec.selector")) },
  ReplicaSet: { ...replicas, ...selected },
  Deployment: {
    Ready: ready,
    "Up-to-date": integer("status.updatedReplicas"),
    Available: integer("status.availableReplicas"),
    Age: age,
    ...selected,
  },
  StatefulSet: { Ready: ready, Age: age, ...containers("spec.template") },
  DaemonSet: {
    Desired: integer("status.desiredNumberScheduled"),
    Current: integer("status.currentNumberScheduled"),
    Ready: integer("status.numberReady"),
    "Up-to-date": integer("status.updatedNumberScheduled"),
    Available: integer("status.numberAvailable"),
    "Node Selector": labels("spec.template.spec.nodeSelector"),
    Age: age,
    ...selected,
  },
  ControllerRevision: { Controller: controllerName, Revision: integer("revision"), Age: age },
  Job: { Status: jobStatus, Completions: jobCompletions, Duration: jobDuration, Age: age, ...selected },
  CronJob: {
    Schedule: text("spec.schedule"),
    Timezone: text("spec.timeZone", none),
    Suspend: (job) => (at(job, "spec", "suspend") === true ? "True" : "False"),
    Active: size("status.active"),
    "Last Schedule": (job, now) => {
      const time = textAt(job, "status", "lastScheduleTime");
      return time === "" ? none : since(time, now);
    },
    Age: age,
    ...containers("spec.jobTemplate.spec.template"),
    Selector: wide(selector("spec.jobTemplate.spec.selector")),
  },
  PodDisruptionBudget: {
    "Min Available": text("spec.minAvailable", "N/A"),
    "Max Unavailable": text("spec.maxUnavailable", "N/A"),
    "Allowed Disruptions": integer("status.disruptionsAllowed"),
    Age: age,
  },
  HorizontalPodAutoscaler: {
    Reference: (of) =>
      `${textAt(of, "spec", "scaleTargetRef", "kind")}/${textAt(of, "spec", "scaleTargetRef", "name")}`,
    Targets: autoscalerTargets,
    MinPods: text("spec.minReplicas", "<unset>"),
    MaxPods: integer("spec.maxReplicas"),
    Replicas: integer("status.currentReplicas"),
    Age: age,
  },
};

/** The names of the init containers that keep running. */
function sidecarsOf(pod: ApiObject): readonly unknown[] {
  return objectsAt(pod, "spec", "initContainers")
    .filter(({ restartPolicy }) => restartPolicy === "Always")
    .map(({ name }) => name);
}

function longRunningStatuses(pod: ApiObject): readonly JsonObject[] {
  const sidecars = sidecarsOf(pod);
  return [
    ...objectsAt(pod, "status", "initContainerStatuses").filter(({ name }) => sidecars.includes(name)),
    ...objectsAt(pod, "status", "containerStatuses"),
  ];
}

function podReadiness(pod: ApiObject): string {
  const readyCount = longRunningStatuses(pod).filter((status) => status["ready"] === true).length;
  return `${readyCount}/${sizeAt(pod, "spec", "containers") + sidecarsOf(pod).length}`;
}

function podRestarts(pod: ApiObject, now: number): string {
  const statuses = longRunningStatuses(pod);
  const count = statuses.reduce((sum, status) => sum + numberAt(status, "restartCount"), 0);
  const last = textsAt(statuses, "*.lastState.terminated.finishedAt").toSorted().at(-1);
  return count > 0 && last !== undefined ? `${count} (${since(last, now)} ago)` : String(count);
}

/** The first that applies of: deletion, an unfinished init container, a container that is not running, and the phase. */
function podStatus(pod: ApiObject): string {
  const phase = textAt(pod, "status", "phase");
  if (pod.metadata.deletionTimestamp !== undefined && phase !== "Succeeded" && phase !== "Failed")
    return "Terminating";

  const inits = objectsAt(pod, "status", "initContainerStatuses");
  const pending = inits.findIndex(
    (status) =>
      at(status, "state", "terminated", "exitCode") !== 0 &&
      !(status["started"] === true && sidecarsOf(pod).includes(status["name"])),
  );
  if (pending >= 0 && conditionStatus(pod, "Initialized") !== "True") {
    const reason = stopReason(inits[pending]).replace("PodInitializing", "");
    return `Init:${reason || `${pending}/${sizeAt(pod, "spec", "initContainers")}`}`;
  }

  const statuses = objectsAt(pod, "status", "containerStatuses");
  const reason = statuses.map(stopReason).find((of) => of !== "");
  if (reason === "Completed" && statuses.some((status) => status["ready"] === true))
    return conditionStatus(pod, "Ready") === "True" ? "Running" : "NotReady";
  const gated = textsAt(pod, "status.conditions.*.reason").find((of) => of === "SchedulingGated");
  return reason ?? gated ?? (textAt(pod, "status", "reason") || phase);
}

/** Why a container is not running, or the empty string. */
function stopReason(status: JsonObject | undefined): string {
  const terminated = at(status, "state", "terminated");
  if (!isJsonObject(terminated)) return textAt(status, "state", "waiting", "reason");
  const { exitCode, reason, signal } = terminated;
  return textOf(reason) || (signal ? `Signal:${textOf(signal)}` : `ExitCode:${textOf(exitCode)}`);
}

function controllerName(revision: ApiObject): string {
  const owner = revision.metadata.ownerReferences?.find(({ controller }) => controller);
  if (owner === undefined) return none;
  const group = owner.apiVersion.includes("/") ? `.${owner.apiVersion.split("/")[0]}` : "";
  return `${owner.kind.toLowerCase()}${group}/${owner.name}`;
}

function jobStatus(job: ApiObject): string {
  const first = (...types: string[]) => types.find((type) => conditionStatus(job, type) === "True");
  const terminating = job.metadata.deletionTimestamp === undefined ? undefined : "Terminating";
  return (
    first("Complete", "Failed") ??
    terminating ??
    first("Suspended", "FailureTarget", "SuccessCriteriaMet") ??
    "Running"
  );
}

function jobCompletions(job: ApiObject): string {
  const parallelism = numberAt(job, "spec", "parallelism");
  const wanted = textAt(job, "spec", "completions") || (parallelism > 1 ? `1 of ${parallelism}` : "1");
  return `${numberAt(job, "status", "succeeded")}/${wanted}`;
}

function jobDuration(job: ApiObject, now: number): string {
  const start = parseTime(textAt(job, "status", "startTime"));
  const end = parseTime(textAt(job, "status", "completionTime")) ?? now;
  return start === undefined ? "" : humanDuration(end - start);
}

/** Formats the first two metrics of an autoscaling/v2 object as `current/target`. */
function autoscalerTargets(autoscaler: ApiObject): string {
  const current = objectsAt(autoscaler, "status", "currentMetrics");
  const targets = objectsAt(autoscaler, "spec", "metrics").map((metric, index) => {
    const source = textOf(metric["type"]).replace(/^./, (first) => first.toLowerCase());
    const target = (field: string) => textAt(metric, source, "target", field);
    const field = ["averageValue", "averageUtilization"].find((of) => target(of) !== "") ?? "value";
    const unit = field === "averageUtilization" ? "%" : "";
    const value = textAt(current[index], source, "current", field);
    const resource = textAt(metric, source, "name");
    const average =
      field === "averageValue" && (source === "object" || source === "external") ? " (avg)" : "";
    return `${resource && `${resource}: `}${value ? value + unit : "<unknown>"}/${target(field)}${unit}${average}`;
  });
  const shown = targets.slice(0, 2).join(", ") || none;
  return targets.length > 2 ? `${shown} + ${targets.length - 2} more...` : shown;
}
