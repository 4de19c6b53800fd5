import { validateDns1123Label, validateQualifiedName } from "@meridian/kube";
import { type ApiObject, asJson, asObject, type ResourceRules } from "../../definition.ts";
import { checkUnique } from "../checks.ts";
import { defaulter, derived, each, ifSet, when, withDefaults } from "../defaults.ts";
import { type Field, fieldOf, validator } from "../field.ts";
import { validateCronSchedule, validateTimeZone } from "./cron-schedule.ts";
import { labelsFromTemplate, podTemplateDefaults } from "./pod-defaults.ts";
import { checkPodSelector, selects } from "./pod-selector.ts";
import { checkPodTemplate } from "./pod-spec.ts";
import { changedInPodSpec, checkNonNegative, requireOneOf } from "./workload-checks.ts";

const podFailurePolicy = ifSet({ rules: each({ onPodConditions: each({ status: "True" }) }) });

const withJobDefaults = defaulter({
  spec: {
    completions: when(({ parallelism }) => parallelism === undefined, 1),
    parallelism: 1,
    backoffLimit: derived(({ backoffLimitPerIndex }) =>
      backoffLimitPerIndex === undefined ? 6 : 2 ** 31 - 1,
    ),
    manualSelector: false,
    template: podTemplateDefaults,
    completionMode: "NonIndexed",
    suspend: false,
    podFailurePolicy,
    podReplacementPolicy: derived((spec) => ("podFailurePolicy" in spec ? "Failed" : "TerminatingOrFailed")),
  },
  metadata: labelsFromTemplate,
});

/** Older versions stored Jobs without a selector, and the Job controller cannot find the Pods of such a Job. */
function lacksSelector(job: ApiObject): boolean {
  const spec = fieldOf(asJson(job)).at("spec");
  const isStored = Boolean(job.metadata.resourceVersion && job.metadata.uid);
  return isStored && spec.at("template.spec.containers").isSet && !spec.at("selector").isSet;
}

export const jobRules: Partial<ResourceRules> = {
  defaults: (job) => withJobDefaults(lacksSelector(job) ? withGeneratedSelector(job) : job),
  complete: (job, old) => (old === undefined ? withGeneratedSelector(job) : job),
  validate: validator((job) => {
    const spec = job.at("spec");
    checkJobSpec(spec);
    if (spec.at("completionMode").text === "Indexed" && spec.at("completions").number > 0) {
      const lastHostname = (name: string): string => `${name}-${spec.at("completions").number - 1}`;
      job.at("metadata.name").matches((name) => validateDns1123Label(lastHostname(name)));
    }
    checkPodSelector(spec);
    if (spec.at("manualSelector").isEmpty && spec.at("selector").isSet) checkGeneratedSelector(job);
    if (spec.changed) checkJobUpdate(job);
    checkNonNegative(job.at("status"), job.at("status").keys);
  }),
};

export const cronJobRules: Partial<ResourceRules> = {
  defaults: defaulter({
    spec: {
      concurrencyPolicy: "Allow",
      suspend: false,
      jobTemplate: { spec: { template: podTemplateDefaults, podFailurePolicy } },
      successfulJobsHistoryLimit: 3,
      failedJobsHistoryLimit: 1,
    },
  }),
  validate: validator((cronJob) => {
    // The controller appends 11 characters to name a Job, and that name becomes a label value.
    const name = cronJob.at("metadata.name");
    if (name.text.length > 52) name.invalid("must be no more than 52 characters");
    const spec = cronJob.at("spec");
    spec.at("schedule").require()?.matches(validateCronSchedule);
    if (spec.at("timeZone").isSet) spec.at("timeZone").matches(validateTimeZone);
    spec.at("concurrencyPolicy").oneOf(["Allow", "Forbid", "Replace"]);
    checkNonNegative(spec, [
      "startingDeadlineSeconds",
      "successfulJobsHistoryLimit",
      "failedJobsHistoryLimit",
    ]);
    const job = spec.at("jobTemplate.spec");
    checkJobSpec(job);
    if (job.at("selector").isSet) job.at("selector").invalid("`selector` will be auto-generated");
  }),
};

const uidLabel = "batch.kubernetes.io/controller-uid";

/** The labels that tie Pods to their Job. */
function generatedLabels(job: Field): Record<string, string> {
  const { text: name } = job.at("metadata.name");
  const { text: uid } = job.at("metadata.uid");
  return { [uidLabel]: uid, "batch.kubernetes.io/job-name": name, "controller-uid": uid, "job-name": name };
}

function withGeneratedSelector(object: ApiObject): ApiObject {
  const job = fieldOf(asJson(object));
  if (!job.at("spec.manualSelector").isEmpty) return object;
  const labels = generatedLabels(job);
  const selector = { matchLabels: { [uidLabel]: job.at("metadata.uid").text } };
  const spec = { selector, template: { metadata: { labels } } };
  return asObject(withDefaults(asJson(object), { spec, metadata: labelsFromTemplate }));
}

/** Catches a Job that was copied from another together with its selector, and so would adopt the other's Pods. */
function checkGeneratedSelector(job: Field): void {
  const expected = generatedLabels(job);
  const labels = job.at("spec.template.metadata.labels");
  for (const [key, value] of Object.entries(expected)) {
    const label = labels.item(key);
    if (!label.isSet) label.required(`must be '${value}'`);
    else if (label.text !== value) label.invalid(`must be '${value}'`);
  }
  const selector = job.at("spec.selector");
  if (!selects(selector, expected)) {
    selector.invalid("`selector` not auto-generated; remove it, or set `manualSelector` to true");
  }
}

function checkJobSpec(spec: Field): void {
  checkNonNegative(spec, [
    "parallelism",
    "completions",
    "activeDeadlineSeconds",
    "backoffLimit",
    "backoffLimitPerIndex",
    "maxFailedIndexes",
    "ttlSecondsAfterFinished",
  ]);
  checkCompletionMode(spec);
  checkPodTemplate(spec.at("template"));
  const hasFailurePolicy = spec.at("podFailurePolicy").isSet;
  spec.at("podReplacementPolicy").oneOf(hasFailurePolicy ? ["Failed"] : ["Failed", "TerminatingOrFailed"]);
  for (const rule of spec.at("podFailurePolicy.rules").items)
    checkFailureRule(rule, spec.at("template.spec"));

  // `Always` is the default, so it usually means that the field was left out.
  const restart = spec.at("template.spec.restartPolicy");
  if (restart.text === "Always") restart.required('valid values: "OnFailure", "Never"');
  if (restart.text === "OnFailure" && hasFailurePolicy)
    restart.invalid("must be 'Never' when podFailurePolicy is set");
}

function checkCompletionMode(spec: Field): void {
  const mode = spec.at("completionMode");
  const completions = spec.at("completions");
  const failedMax = spec.at("maxFailedIndexes");
  mode.oneOf(["NonIndexed", "Indexed"]);
  if (failedMax.isSet && !spec.at("backoffLimitPerIndex").isSet) {
    spec.at("backoffLimitPerIndex").required("when maxFailedIndexes is specified");
  }
  if (!mode.isSet || mode.text === "NonIndexed") {
    for (const field of [spec.at("backoffLimitPerIndex"), failedMax, spec.at("successPolicy")]) {
      if (field.isSet) field.invalid("requires `completionMode: Indexed`");
    }
  }
  if (mode.text !== "Indexed") return;
  if (!completions.isSet) return completions.required("when completionMode is Indexed");
  if (failedMax.isSet && failedMax.number > completions.number)
    failedMax.invalid("must not exceed completions");
  const rules = spec.at("successPolicy.rules");
  if (spec.at("successPolicy").isSet) rules.require();
  for (const rule of rules.items) {
    rule.require("needs succeededCount or succeededIndexes");
    rule.at("succeededCount").between(0, completions.number);
  }
}

function checkFailureRule(rule: Field, podSpec: Field): void {
  requireOneOf(rule.at("action"), ["Count", "FailIndex", "FailJob", "Ignore"]);
  const exitCodes = rule.at("onExitCodes");
  const conditions = rule.at("onPodConditions");
  if (exitCodes.isSet !== conditions.isEmpty)
    rule.invalid("needs exactly one of onExitCodes and onPodConditions");
  for (const condition of conditions.items) condition.at("type").matches(validateQualifiedName);
  if (!exitCodes.isSet) return;

  requireOneOf(exitCodes.at("operator"), ["In", "NotIn"]);
  const name = exitCodes.at("containerName");
  const containers = [...podSpec.at("containers").items, ...podSpec.at("initContainers").items];
  if (name.isSet && !containers.some((container) => container.at("name").text === name.text)) {
    name.invalid("must name a container in the Pod template");
  }
  const values = exitCodes.at("values");
  checkUnique(values.items);
  if (
    values.isEmpty ||
    values.items.some(({ number }, index) => index > 0 && number < values.item(index - 1).number)
  ) {
    values.invalid("must be a non-empty list in ascending order");
  }
  for (const code of values.items) {
    if (code.number === 0 && exitCodes.at("operator").text === "In")
      code.invalid("must not be 0 for the In operator");
  }
}

function checkJobUpdate(job: Field): void {
  const spec = job.at("spec");
  for (const name of [
    "completionMode",
    "podFailurePolicy",
    "backoffLimitPerIndex",
    "managedBy",
    "successPolicy",
  ]) {
    spec.at(name).immutable();
  }
  const completions = spec.at("completions");
  if (spec.at("completionMode").text !== "Indexed") completions.immutable();
  else if (completions.isSet && completions.changed && completions.number !== spec.at("parallelism").number) {
    completions.invalid("can only be changed together with spec.parallelism, to the same value");
  }

  if (!isSuspendedWithoutPods(job.old)) return spec.at("template").immutable();
  const changed = changedInPodSpec(spec.at("template.spec"), {
    pod: ["nodeSelector", "tolerations", "schedulingGates", "affinity.nodeAffinity"],
    container: ["resources"],
  });
  if (changed.length > 0) spec.at("template.spec").invalid("field is immutable", changed);
}

/** A queue controller may change the scheduling and resources of such a Job. */
function isSuspendedWithoutPods(job: Field): boolean {
  const status = job.at("status");
  const hasStopped = status
    .at("conditions")
    .items.some(
      (condition) => condition.at("type").text === "Suspended" && condition.at("status").text === "True",
    );
  return (
    !job.at("spec.suspend").isEmpty &&
    status.at("active").isEmpty &&
    (hasStopped || !status.at("startTime").isSet)
  );
}
