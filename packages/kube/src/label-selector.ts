import { childPath, forbiddenField, invalidValue, notSupported, required } from "./field-error.ts";
import { validateLabelValue, validateQualifiedName } from "./names.ts";
import { type LabelRequirement, parseLabelRequirements } from "./label-selector-parser.ts";
import { validateLabels } from "./object-meta-validation.ts";
import type { StatusCause } from "./status.ts";
import { badRequest, causesText } from "./status-errors.ts";

/** A parsed label selector. A selector without requirements matches everything. */
export interface LabelSelector {
  readonly requirements: readonly LabelRequirement[];
  /** If set, the selector matches no objects. */
  readonly nothing?: true;
}

/** The structured form of a label selector, as used in specs (meta/v1 LabelSelector). */
export interface LabelSelectorSpec {
  readonly matchLabels?: Readonly<Record<string, string>>;
  readonly matchExpressions?: readonly {
    readonly key: string;
    readonly operator: string;
    readonly values?: readonly string[];
  }[];
}

/**
 * Parses a label selector: comma-separated terms of the form `a=b`, `a==b`, `a!=b`, `a in (b,c)`, `a notin (b,c)`, `a`,
 * `!a`, `a>1` or `a<1`. The empty string matches everything. The requirements are sorted by key.
 *
 * @throws StatusError 400 BadRequest if the syntax, a key or a value is invalid.
 */
export function parseLabelSelector(text: string): LabelSelector {
  const requirements = parseLabelRequirements(text);
  for (const requirement of requirements) {
    const causes = validateRequirement(requirement);
    if (causes.length > 0) throw badRequest(`unable to parse requirement: ${causesText(causes)}`);
  }
  return { requirements: byKey(requirements) };
}

/**
 * Converts `matchLabels` and `matchExpressions` to a selector. An undefined spec matches nothing, and an empty spec
 * matches everything.
 *
 * @throws StatusError 400 BadRequest if an operator, a key or a value is invalid.
 */
export function labelSelectorFromSpec(spec: LabelSelectorSpec | undefined): LabelSelector {
  if (spec === undefined) return { requirements: [], nothing: true };
  const causes = validateLabelSelectorSpec(spec, "");
  if (causes.length > 0) throw badRequest(`invalid label selector: ${causesText(causes)}`);
  const requirements: LabelRequirement[] = [];
  for (const [key, value] of Object.entries(spec.matchLabels ?? {})) {
    requirements.push({ key, operator: "=", values: [value] });
  }
  for (const { key, operator, values } of spec.matchExpressions ?? []) {
    requirements.push({ key, operator: specOperators.get(operator) ?? "in", values: values ?? [] });
  }
  return { requirements: byKey(requirements) };
}

/** Validates `matchLabels` and `matchExpressions`. `path` is the selector's field path, used in the errors. */
export function validateLabelSelectorSpec(spec: LabelSelectorSpec, path: string): StatusCause[] {
  const causes = validateLabels(spec.matchLabels ?? {}, childPath(path, "matchLabels"));
  (spec.matchExpressions ?? []).forEach((expression, index) => {
    const item = childPath(path, `matchExpressions[${index}]`);
    const operator = specOperators.get(expression.operator);
    if (operator === undefined) {
      causes.push(notSupported(`${item}.operator`, expression.operator, [...specOperators.keys()]));
      return;
    }
    const values = expression.values ?? [];
    const takesValues = operator === "in" || operator === "notin";
    if (takesValues && values.length === 0) {
      causes.push(required(`${item}.values`, "must be specified when `operator` is 'In' or 'NotIn'"));
    }
    if (!takesValues && values.length > 0) {
      const detail = "may not be specified when `operator` is 'Exists' or 'DoesNotExist'";
      causes.push(forbiddenField(`${item}.values`, detail));
    }
    for (const rule of validateQualifiedName(expression.key)) {
      causes.push(invalidValue(`${item}.key`, expression.key, rule));
    }
    values.forEach((value, at) => {
      for (const rule of validateLabelValue(value)) {
        causes.push(invalidValue(`${item}.values[${at}]`, value, rule));
      }
    });
  });
  return causes;
}

/** True if the labels match the selector. */
export function matchesLabels(
  selector: LabelSelector,
  labels: Readonly<Record<string, string>> | undefined,
): boolean {
  if (selector.nothing === true) return false;
  return selector.requirements.every((requirement) => matchesRequirement(requirement, labels ?? {}));
}

/** Formats a selector in the syntax that `parseLabelSelector` accepts. That syntax cannot express `nothing`. */
export function formatLabelSelector(selector: LabelSelector): string {
  return selector.requirements.map(formatRequirement).join(",");
}

const specOperators = new Map<string, LabelRequirement["operator"]>([
  ["In", "in"],
  ["NotIn", "notin"],
  ["Exists", "exists"],
  ["DoesNotExist", "!"],
]);

function matchesRequirement(
  { key, operator, values }: LabelRequirement,
  labels: Readonly<Record<string, string>>,
): boolean {
  const value = Object.hasOwn(labels, key) ? labels[key] : undefined;
  switch (operator) {
    case "exists":
      return value !== undefined;
    case "!":
      return value === undefined;
    case "=":
    case "in":
      return value !== undefined && values.includes(value);
    // These also match objects that lack the label.
    case "!=":
    case "notin":
      return value === undefined || !values.includes(value);
    case ">":
    case "<": {
      const actual = integerOf(value);
      const limit = integerOf(values[0]);
      if (actual === undefined || limit === undefined) return false;
      return operator === ">" ? actual > limit : actual < limit;
    }
  }
}

function integerOf(text: string | undefined): bigint | undefined {
  return text !== undefined && /^[+-]?\d{1,19}$/.test(text) ? BigInt(text.replace("+", "")) : undefined;
}

function formatRequirement({ key, operator, values }: LabelRequirement): string {
  switch (operator) {
    case "exists":
      return key;
    case "!":
      return `!${key}`;
    case "in":
    case "notin":
      return `${key} ${operator} (${values.toSorted().join(",")})`;
    case "=":
    case "!=":
    case ">":
    case "<":
      return `${key}${operator}${values[0] ?? ""}`;
  }
}

function validateRequirement({ key, operator, values }: LabelRequirement): StatusCause[] {
  const causes = validateQualifiedName(key).map((rule) => invalidValue("key", key, rule));
  values.forEach((value, index) => {
    if ((operator === ">" || operator === "<") && integerOf(value) === undefined) {
      const rule = "for 'Gt', 'Lt' operators, the value must be an integer";
      causes.push(invalidValue(`values[${index}]`, value, rule));
    }
    for (const rule of validateLabelValue(value)) {
      causes.push(invalidValue(`values[${index}][${key}]`, value, rule));
    }
  });
  return causes;
}

const byKey = (requirements: readonly LabelRequirement[]): LabelRequirement[] =>
  requirements.toSorted((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
