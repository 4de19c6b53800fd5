/** Validation of the fields that decide where a Pod runs. */
import { validateDns1123Subdomain, validateLabelValue, validateQualifiedName } from "@meridian/kube";
import { checkLabels, checkLabelSelector, checkUnique } from "../checks.ts";
import type { Field } from "../field.ts";

const required = "requiredDuringSchedulingIgnoredDuringExecution";
const preferred = "preferredDuringSchedulingIgnoredDuringExecution";

export function checkScheduling(spec: Field): void {
  spec.at("nodeName").ifPresent?.matches(validateDns1123Subdomain);
  checkLabels(spec.at("nodeSelector"));
  checkTolerations(spec.at("tolerations"));
  if (spec.at("affinity").isSet) checkAffinity(spec.at("affinity"));
  checkSpreadConstraints(spec.at("topologySpreadConstraints").items);
  const gates = spec.at("schedulingGates").items.map((gate) => gate.at("name").reportedAt(gate.path));
  checkUnique(gates);
  for (const gate of gates) gate.matches(validateQualifiedName);
}

export function checkTolerations(tolerations: Field): void {
  for (const toleration of tolerations.items) {
    const operator = toleration.at("operator");
    const effect = toleration.at("effect");
    const { text: value } = toleration.at("value");
    toleration.at("key").ifPresent?.matches(validateQualifiedName);
    operator.ifPresent?.oneOf(["Equal", "Exists"]);
    if (operator.text === "Exists") {
      if (value !== "") operator.invalid("`value` must be empty when `operator` is 'Exists'");
    } else {
      if (toleration.at("key").isEmpty) operator.invalid("must be 'Exists' when `key` is empty");
      for (const detail of validateLabelValue(value)) operator.invalid(detail, value);
    }
    effect.ifPresent?.oneOf(["NoSchedule", "PreferNoSchedule", "NoExecute"]);
    if (toleration.at("tolerationSeconds").isSet && effect.text !== "NoExecute") {
      effect.invalid("must be 'NoExecute' when `tolerationSeconds` is set");
    }
  }
}

function checkAffinity(affinity: Field): void {
  const nodes = affinity.at("nodeAffinity");
  if (nodes.at(required).isSet) checkNodeSelector(nodes.at(required));
  for (const term of nodes.at(preferred).items) {
    term.at("weight").between(1, 100);
    for (const requirement of term.at("preference.matchExpressions").items) checkNodeRequirement(requirement);
  }
  for (const pods of [affinity.at("podAffinity"), affinity.at("podAntiAffinity")]) {
    const weighted = pods.at(preferred).items;
    for (const term of weighted) term.at("weight").between(1, 100);
    for (const term of [...pods.at(required).items, ...weighted.map((item) => item.at("podAffinityTerm"))]) {
      checkLabelSelector(term.at("labelSelector"));
      checkLabelSelector(term.at("namespaceSelector"));
      term.at("topologyKey").require();
      term.at("topologyKey").matches(validateQualifiedName);
    }
  }
}

export function checkNodeSelector(selector: Field): void {
  const terms = selector.at("nodeSelectorTerms");
  terms.require("must have at least one node selector term");
  for (const requirement of terms.items.flatMap((term) => term.at("matchExpressions").items)) {
    checkNodeRequirement(requirement);
    for (const value of requirement.at("values").items) value.matches(validateLabelValue);
  }
}

function checkNodeRequirement(requirement: Field): void {
  requirement.at("key").matches(validateQualifiedName);
  const operator = requirement.at("operator");
  const values = requirement.at("values");
  const because = `when \`operator\` is '${operator.text}'`;
  if (["In", "NotIn"].includes(operator.text)) {
    values.require(`must be specified ${because}`);
  } else if (["Exists", "DoesNotExist"].includes(operator.text)) {
    values.ifPresent?.forbidden(`may not be specified ${because}`);
  } else if (["Gt", "Lt"].includes(operator.text)) {
    if (values.items.length !== 1) values.required(`must have exactly one value ${because}`);
  } else {
    operator.invalid("must be In, NotIn, Exists, DoesNotExist, Gt or Lt");
  }
}

function checkSpreadConstraints(constraints: readonly Field[]): void {
  const later = new Set<string>();
  for (const constraint of constraints.toReversed()) {
    constraint.at("maxSkew").atLeast(1);
    constraint.at("minDomains").atLeast(1);
    constraint.at("topologyKey").require();
    constraint.at("whenUnsatisfiable").oneOf(["DoNotSchedule", "ScheduleAnyway"]);
    checkLabelSelector(constraint.at("labelSelector"));
    const keys = constraint.at("matchLabelKeys");
    for (const key of keys.items) key.matches(validateQualifiedName);
    if (!constraint.at("labelSelector").isSet) keys.ifPresent?.forbidden("requires a labelSelector");
    const key = `{${constraint.at("topologyKey").text}, ${constraint.at("whenUnsatisfiable").text}}`;
    if (later.has(key)) constraint.at("{topologyKey, whenUnsatisfiable}").duplicate(key);
    later.add(key);
  }
}
