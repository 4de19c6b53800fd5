/** The rules of the kinds that keep Pods running: those of the `apps` group, and ReplicationController. */
import { deepEqual, isJsonObject, type JsonObject, validateDns1123Label } from "@meridian/kube";
import type { ApiObject, ResourceRules } from "../../definition.ts";
import { defaulter, each, ifSet, when, withDefaults } from "../defaults.ts";
import { type Field, fieldOf, validator } from "../field.ts";
import { checkClaimSpec, claimDefaults } from "../volumes.ts";
import { specOf } from "./object-spec.ts";
import { labelsFromTemplate, podTemplateDefaults } from "./pod-defaults.ts";
import { checkPodSelector, reportUnselected } from "./pod-selector.ts";
import { checkPodTemplate } from "./pod-spec.ts";
import { changedExcept, checkCountOrPercent, checkNonNegative } from "./workload-checks.ts";

const isRolling = ({ type }: JsonObject): boolean => type === "RollingUpdate";

export const replicationControllerRules: Partial<ResourceRules> = {
  defaults: defaulter({
    spec: {
      replicas: 1,
      template: ifSet(podTemplateDefaults),
      selector: (selector, spec) =>
        fieldOf(selector).isEmpty
          ? (fieldOf(spec).at("template.metadata.labels").value ?? selector)
          : selector,
    },
    metadata: labelsFromTemplate,
  }),
  validate: validator((controller) => {
    const spec = controller.at("spec");
    const selector = spec.at("selector");
    selector.require();
    if (!spec.at("template").isSet) return spec.at("template").required();
    const labels = spec.at("template.metadata.labels");
    if (selector.keys.some((key) => labels.item(key).value !== selector.item(key).value))
      reportUnselected(labels);
    checkLongRunning(controller);
  }),
};

export const replicaSetRules: Partial<ResourceRules> = {
  defaults: defaulter({ spec: { replicas: 1, template: podTemplateDefaults } }),
  validate: validator(checkWorkload),
};

export const deploymentRules: Partial<ResourceRules> = {
  defaults: defaulter({
    spec: {
      replicas: 1,
      template: podTemplateDefaults,
      strategy: {
        type: "RollingUpdate",
        rollingUpdate: when(isRolling, { maxUnavailable: "25%", maxSurge: "25%" }),
      },
      revisionHistoryLimit: 10,
      progressDeadlineSeconds: 600,
    },
  }),
  validate: validator((deployment) => {
    checkWorkload(deployment);
    const spec = deployment.at("spec");
    spec.at("revisionHistoryLimit").atLeast(0);
    const deadline = spec.at("progressDeadlineSeconds");
    if (deadline.number <= spec.at("minReadySeconds").number)
      deadline.invalid("must be greater than minReadySeconds");

    const strategy = spec.at("strategy");
    const type = strategy.at("type");
    const rolling = strategy.at("rollingUpdate");
    type.reportedAt(strategy.path).oneOf(["Recreate", "RollingUpdate"]);
    if (type.text === "Recreate" && rolling.isSet) {
      rolling.forbidden("may not be specified when strategy `type` is 'Recreate'");
    }
    if (type.text !== "RollingUpdate") return;
    checkCountOrPercent(rolling.at("maxUnavailable"));
    checkCountOrPercent(rolling.at("maxSurge"), Infinity);
    if (isZero(rolling.at("maxUnavailable")) && isZero(rolling.at("maxSurge"))) {
      rolling.at("maxUnavailable").invalid("may not be 0 when `maxSurge` is 0");
    }
  }),
};

export const daemonSetRules: Partial<ResourceRules> = {
  defaults: defaulter({
    spec: {
      template: podTemplateDefaults,
      updateStrategy: {
        type: "RollingUpdate",
        rollingUpdate: when(isRolling, { maxUnavailable: 1, maxSurge: 0 }),
      },
      revisionHistoryLimit: 10,
    },
  }),
  complete: withTemplateGeneration,
  validate: validator((daemonSet) => {
    checkWorkload(daemonSet);
    daemonSet.at("spec.revisionHistoryLimit").atLeast(0);
    const strategy = daemonSet.at("spec.updateStrategy");
    strategy.at("type").reportedAt(strategy.path).oneOf(["RollingUpdate", "OnDelete"]);
    if (strategy.at("type").text !== "RollingUpdate") return;
    const unavailable = strategy.at("rollingUpdate.maxUnavailable");
    const surge = strategy.at("rollingUpdate.maxSurge");
    checkCountOrPercent(unavailable);
    checkCountOrPercent(surge);
    if (isZero(unavailable) && isZero(surge)) unavailable.required("cannot be 0 when maxSurge is 0");
    if (!isZero(unavailable) && !isZero(surge)) surge.invalid("must be 0 unless maxUnavailable is 0");
  }),
};

const mutableInStatefulSet = [
  "replicas",
  "ordinals",
  "template",
  "updateStrategy",
  "revisionHistoryLimit",
  "persistentVolumeClaimRetentionPolicy",
  "minReadySeconds",
];

export const statefulSetRules: Partial<ResourceRules> = {
  defaults: defaulter({
    spec: {
      replicas: 1,
      template: podTemplateDefaults,
      volumeClaimTemplates: each({
        apiVersion: () => "v1",
        kind: () => "PersistentVolumeClaim",
        ...claimDefaults,
      }),
      podManagementPolicy: "OrderedReady",
      // An explicit type does not get a `rollingUpdate`, so this entry comes before that of the type.
      updateStrategy: {
        rollingUpdate: (rolling, { type }) =>
          type === undefined || (type === "RollingUpdate" && rolling !== undefined)
            ? withDefaults(rolling ?? {}, { partition: 0 })
            : rolling,
        type: "RollingUpdate",
      },
      revisionHistoryLimit: 10,
      persistentVolumeClaimRetentionPolicy: { whenDeleted: "Retain", whenScaled: "Retain" },
    },
  }),
  validate: validator((statefulSet) => {
    checkWorkload(statefulSet);
    const spec = statefulSet.at("spec");
    spec.at("serviceName").ifPresent?.matches(validateDns1123Label);
    checkNonNegative(spec, ["ordinals.start", "updateStrategy.rollingUpdate.partition"]);
    const policy = spec.at("podManagementPolicy");
    if (!["OrderedReady", "Parallel"].includes(policy.text))
      policy.invalid("must be 'OrderedReady' or 'Parallel'");
    const strategy = spec.at("updateStrategy");
    const { text: type } = strategy.at("type");
    if (!["RollingUpdate", "OnDelete"].includes(type))
      strategy.invalid("type must be 'RollingUpdate' or 'OnDelete'");
    if (type === "OnDelete" && strategy.at("rollingUpdate").isSet) {
      strategy.at("rollingUpdate").invalid("only allowed for updateStrategy 'RollingUpdate'");
    }
    for (const event of ["whenDeleted", "whenScaled"]) {
      spec.at(`persistentVolumeClaimRetentionPolicy.${event}`).oneOf(["Retain", "Delete"]);
    }
    for (const [index, claim] of spec.at("volumeClaimTemplates").items.entries()) {
      // Each claim becomes a volume, and kube-apiserver reports a bad name there.
      const name = claim.at("metadata.name").reportedAt(`spec.template.spec.volumes[${index}].name`);
      name.require("set metadata.name in volumeClaimTemplates")?.matches(validateDns1123Label);
      checkClaimSpec(claim.at("spec"));
    }
    const changed = changedExcept(spec, mutableInStatefulSet);
    if (changed.length > 0) {
      spec.forbidden(
        `updates to statefulset spec for fields other than ${mutableInStatefulSet.join(", ")} are forbidden; ` +
          `recreate the StatefulSet to change ${changed.join(", ")}`,
      );
    }
  }),
};

export const controllerRevisionRules: Partial<ResourceRules> = {
  validate: validator((revision) => {
    revision.at("revision").atLeast(0);
    if (!isJsonObject(revision.at("data").value)) revision.at("data").required("must be a JSON object");
    revision.at("data").immutable();
  }),
};

function checkWorkload(workload: Field): void {
  const selector = workload.at("spec.selector");
  checkPodSelector(workload.at("spec"));
  if (selector.isSet && selector.at("matchLabels").isEmpty && selector.at("matchExpressions").isEmpty) {
    selector.invalid("an empty selector would select every Pod in the namespace");
  }
  checkLongRunning(workload);
}

/** Checks a controller whose Pods must never finish. */
function checkLongRunning(workload: Field): void {
  const spec = workload.at("spec");
  checkNonNegative(spec, ["replicas", "minReadySeconds"]);
  const claimNames = spec.at("volumeClaimTemplates").items.map((claim) => claim.at("metadata.name").text);
  checkPodTemplate(spec.at("template"), workload.at("kind").text === "StatefulSet" ? claimNames : undefined);
  spec.at("template.spec.restartPolicy").oneOf(["Always"]);
  spec.at("template.spec.activeDeadlineSeconds").ifPresent?.forbidden("only supported in Jobs and Pods");

  const status = workload.at("status");
  checkNonNegative(status, status.keys);
  for (const name of ["readyReplicas", "availableReplicas", "updatedReplicas"]) {
    const count = status.at(name);
    if (count.number > status.at("replicas").number) count.invalid("cannot be greater than status.replicas");
  }
}

function isZero(countOrPercent: Field): boolean {
  return !(countOrPercent.number || Number.parseInt(countOrPercent.text));
}

const templateGeneration = "deprecated.daemonset.template.generation";

/** Counts the changes to a DaemonSet's template. Its controller labels each Pod with the count. */
function withTemplateGeneration(daemonSet: ApiObject, old: ApiObject | undefined): ApiObject {
  const previous = Math.max(Number((old ?? daemonSet).metadata.annotations?.[templateGeneration]) || 1, 1);
  const changed =
    old !== undefined && !deepEqual(specOf(daemonSet).at("template").value, specOf(old).at("template").value);
  const annotations = {
    ...daemonSet.metadata.annotations,
    [templateGeneration]: String(previous + Number(changed)),
  };
  return { ...daemonSet, metadata: { ...daemonSet.metadata, annotations } };
}
