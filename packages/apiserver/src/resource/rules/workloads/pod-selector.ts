import { labelSelectorFromSpec, matchesLabels, validateLabelSelectorSpec } from "@meridian/kube";
import { checkLabelSelector, selectorOf, textsOf } from "../checks.ts";
import type { Field } from "../field.ts";

/** Whether a label selector selects the labels. A missing or invalid selector selects nothing. */
export function selects(selector: Field, labels: Readonly<Record<string, string>>): boolean {
  return (
    selector.isSet && isValid(selector) && matchesLabels(labelSelectorFromSpec(selectorOf(selector)), labels)
  );
}

function isValid(selector: Field): boolean {
  return validateLabelSelectorSpec(selectorOf(selector), "").length === 0;
}

/** Checks that a controller has an immutable selector, which selects the Pods that it creates. */
export function checkPodSelector(spec: Field): void {
  const selector = spec.at("selector");
  if (!selector.isSet) selector.required();
  selector.immutable();
  checkLabelSelector(selector);
  const labels = spec.at("template.metadata.labels");
  if (isValid(selector) && !selects(selector, textsOf(labels))) reportUnselected(labels);
}

export function reportUnselected(labels: Field): void {
  labels.invalid("`selector` does not match template `labels`", labels.value ?? null);
}
