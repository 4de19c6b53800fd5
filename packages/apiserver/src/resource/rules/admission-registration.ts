/** Defaults and validation of webhook configurations, admission policies and their bindings. */
import {
  compilePolicyExpression,
  validateDns1035Label,
  validateDns1123Subdomain,
  validatePathSegmentName,
  validateQualifiedName,
} from "@meridian/kube";
import type { ResourceRules } from "../definition.ts";
import { checkLabelSelector, checkUnique } from "./checks.ts";
import { defaulter, type Defaults, each, type FieldDefault, ifSet } from "./defaults.ts";
import { type Field, validator } from "./field.ts";
import { checkClientConfig, checkReviewVersions, clientConfigDefaults } from "./webhook-client-config.ts";

/** Keeps an empty string, so that validation rejects it. */
function unlessSet(fallback: string): FieldDefault {
  return (value) => value ?? fallback;
}

const ruleDefaults = each({ scope: unlessSet("*") });
const selectorDefaults: Defaults = {
  matchPolicy: unlessSet("Equivalent"),
  namespaceSelector: {},
  objectSelector: {},
};
const matchDefaults = ifSet({
  ...selectorDefaults,
  resourceRules: ruleDefaults,
  excludeResourceRules: ruleDefaults,
});
const webhookDefaults: Defaults = {
  ...selectorDefaults,
  clientConfig: clientConfigDefaults,
  rules: ruleDefaults,
  failurePolicy: unlessSet("Fail"),
  timeoutSeconds: 10,
};
const policyDefaults = defaulter({
  spec: { failurePolicy: unlessSet("Fail"), matchConstraints: matchDefaults },
});
const bindingDefaults = defaulter({ spec: { matchResources: matchDefaults } });

const allOperations = ["*", "CONNECT", "CREATE", "DELETE", "UPDATE"];
const mutableOperations = allOperations.filter((operation) => operation !== "DELETE");
const reinvocationPolicies = ["IfNeeded", "Never"];

export const admissionRegistrationRules: Readonly<Record<string, Partial<ResourceRules>>> = {
  ValidatingWebhookConfiguration: {
    defaults: defaulter({ webhooks: each(webhookDefaults) }),
    validate: validator(checkWebhooks),
  },
  MutatingWebhookConfiguration: {
    defaults: defaulter({ webhooks: each({ ...webhookDefaults, reinvocationPolicy: unlessSet("Never") }) }),
    validate: validator(checkWebhooks),
  },
  ValidatingAdmissionPolicy: { defaults: policyDefaults, validate: validator(checkValidatingPolicy) },
  MutatingAdmissionPolicy: { defaults: policyDefaults, validate: validator(checkMutatingPolicy) },
  ValidatingAdmissionPolicyBinding: {
    defaults: bindingDefaults,
    validate: validator((binding) => {
      checkBinding(binding.at("spec"), allOperations);
      checkActions(binding.at("spec.validationActions"));
    }),
  },
  MutatingAdmissionPolicyBinding: {
    defaults: bindingDefaults,
    validate: validator((binding) => checkBinding(binding.at("spec"), mutableOperations)),
  },
};

function checkWebhooks(configuration: Field): void {
  const webhooks = configuration.at("webhooks").items;
  for (const webhook of webhooks) {
    const name = webhook.at("name");
    if (name.require()) {
      name.matches(validateDns1123Subdomain);
      if (name.text.split(".").length < 3)
        name.invalid("must have three or more labels, such as 'check.example.com'");
    }
    for (const rule of webhook.at("rules").items) checkRule(rule, allOperations);
    webhook.at("failurePolicy").oneOf(["Fail", "Ignore"]);
    checkSelectors(webhook);
    const sideEffects = webhook.at("sideEffects");
    if (!sideEffects.isSet) sideEffects.required("must specify one of None, NoneOnDryRun");
    sideEffects.oneOf(["None", "NoneOnDryRun"]);
    webhook.at("timeoutSeconds").between(1, 30);
    webhook.at("reinvocationPolicy").oneOf(reinvocationPolicies);
    checkClientConfig(webhook.at("clientConfig"));
    checkMatchConditions(webhook.at("matchConditions"), { variables: requestVariables });
    checkReviewVersions(webhook.at("admissionReviewVersions"));
  }
  checkUnique(webhooks.map((webhook) => webhook.at("name")));
}

function checkSelectors(match: Field): void {
  match.at("matchPolicy").oneOf(["Equivalent", "Exact"]);
  checkLabelSelector(match.at("namespaceSelector"));
  checkLabelSelector(match.at("objectSelector"));
}

function checkRule(rule: Field, operations: readonly string[]): void {
  for (const list of [rule.at("operations"), rule.at("apiGroups"), rule.at("apiVersions")]) {
    list.require();
    if (list.items.length > 1 && list.items.some(({ text }) => text === "*"))
      list.invalid("'*' must be the only item");
  }
  for (const operation of rule.at("operations").items) operation.oneOf(operations);
  for (const version of rule.at("apiVersions").items) version.require();
  checkRuleResources(rule.at("resources"));
  rule.at("scope").oneOf(["*", "Cluster", "Namespaced"]);
  const names = rule.at("resourceNames").items;
  for (const name of names) name.matches(validatePathSegmentName);
  checkUnique(names);
}

/** Reports patterns that a wildcard in the same list already covers. */
function checkRuleResources(resources: Field): void {
  resources.require();
  const patterns = resources.items.map(({ text }) => text);
  for (const [index, item] of resources.items.entries()) {
    const [resource, subresource] = item.text.split("/");
    if (!item.require() || subresource === undefined) continue;
    for (const wildcard of [`${resource}/*`, `*/${subresource}`]) {
      if (patterns.slice(0, index).includes(wildcard)) item.invalid(`'${wildcard}' already covers it`);
    }
  }
  if (patterns.length > 1 && patterns.includes("*/*")) resources.invalid("'*/*' must be the only item");
  if (patterns.includes("*") && patterns.some((pattern) => pattern !== "*" && !pattern.includes("/")))
    resources.invalid("'*' already covers every resource, so only subresources may be listed with it");
}

function checkMatchResources(match: Field, operations: readonly string[]): void {
  checkSelectors(match);
  for (const rule of match.at("resourceRules").items) checkRule(rule, operations);
  for (const rule of match.at("excludeResourceRules").items) checkRule(rule, allOperations);
}

/** What a CEL expression may refer to. */
interface Scope {
  readonly variables: readonly string[];
  /** The fields of `variables`. */
  readonly declared?: readonly string[];
}

const requestVariables = ["object", "oldObject", "request", "namespaceObject", "authorizer"];

function checkExpression(field: Field, scope: Scope & { readonly type?: "bool" | "string" }): void {
  const result = compilePolicyExpression(field.text, scope);
  if ("problem" in result) return field.invalid(result.problem);
  // `variables` has no static type, so the compiler accepts any field of it.
  const code = field.text.replace(/"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\/\/.*/g, "");
  for (const [, name = ""] of code.matchAll(/(?<![\w.?]\s*)variables\.(\w+)/g))
    if (scope.declared?.includes(name) === false)
      field.invalid(`compilation failed: undefined field '${name}'`);
}

function checkMatchConditions(conditions: Field, scope: Scope): void {
  conditions.atMostItems(64);
  for (const condition of conditions.items) {
    const [expression, name] = [condition.at("expression"), condition.at("name")];
    if (expression.require()) checkExpression(expression, { ...scope, type: "bool" });
    name.require()?.matches(validateQualifiedName);
  }
  checkUnique(conditions.items.map((condition) => condition.at("name")));
}

/** Checks the fields that both kinds of policy have. Returns the scope of their other expressions. */
function checkPolicy(spec: Field, operations: readonly string[]): Scope {
  spec.at("failurePolicy").oneOf(["Fail", "Ignore"]);
  const paramKind = spec.at("paramKind");
  if (paramKind.isSet) checkParamKind(paramKind);
  const constraints = spec.at("matchConstraints");
  if (constraints.require()) {
    checkMatchResources(constraints, operations);
    constraints.at("resourceRules").require();
  }
  const variables = [...requestVariables, ...(paramKind.isSet ? ["params"] : [])];
  checkMatchConditions(spec.at("matchConditions"), { variables });

  const declared: string[] = [];
  const scope = { variables: [...variables, "variables"], declared };
  for (const variable of spec.at("variables").items) {
    const [name, expression] = [variable.at("name"), variable.at("expression")];
    if (name.require() && !/^[_a-zA-Z]\w*$/.test(name.text)) name.invalid("must be a valid CEL identifier");
    if (expression.require()) checkExpression(expression, scope);
    declared.push(name.text);
  }
  return scope;
}

function checkParamKind(paramKind: Field): void {
  const [apiVersion, kind] = [paramKind.at("apiVersion"), paramKind.at("kind")];
  if (apiVersion.require()) {
    const [version = "", group, ...rest] = apiVersion.text.split("/").reverse();
    if (rest.length > 0) apiVersion.invalid(`unexpected GroupVersion string: ${apiVersion.text}`);
    for (const problem of group ? validateDns1123Subdomain(group) : []) apiVersion.invalid(problem, group);
    for (const problem of validateDns1035Label(version)) apiVersion.invalid(problem, version);
  }
  if (!kind.require()) return;
  for (const problem of validateDns1035Label(kind.text.toLowerCase()))
    kind.invalid(`must be a DNS label when in lower case: ${problem}`);
}

function checkValidatingPolicy(policy: Field): void {
  const spec = policy.at("spec");
  const scope = checkPolicy(spec, allOperations);
  const [validations, annotations] = [spec.at("validations"), spec.at("auditAnnotations")];
  if (validations.isEmpty && annotations.isEmpty) {
    for (const list of [validations, annotations])
      list.required("a policy needs a validation or an audit annotation");
  }
  for (const validation of validations.items) {
    const [expression, message] = [validation.at("expression"), validation.at("message")];
    if (expression.require()) checkExpression(expression, { ...scope, type: "bool" });
    const messageExpression = validation.at("messageExpression");
    const variables = scope.variables.filter((name) => name !== "authorizer");
    if (!messageExpression.isEmpty)
      checkExpression(messageExpression, { ...scope, variables, type: "string" });
    if (!message.isEmpty && message.text.trim() === "") message.invalid("must be non-empty if specified");
    if (/[\r\n]/.test(message.text.trim())) message.invalid("must not contain line breaks");
    validation.at("reason").oneOf(["Forbidden", "Invalid", "RequestEntityTooLarge"]);
  }
  annotations.atMostItems(20);
  for (const annotation of annotations.items) {
    const [key, expression] = [annotation.at("key"), annotation.at("valueExpression")];
    key.matches(validateQualifiedName);
    if (expression.require()) checkExpression(expression, scope);
  }
  checkUnique(annotations.items.map((annotation) => annotation.at("key")));
}

const patchFields = { ApplyConfiguration: "applyConfiguration", JSONPatch: "jsonPatch" };

function checkMutatingPolicy(policy: Field): void {
  const spec = policy.at("spec");
  const scope = checkPolicy(spec, mutableOperations);
  spec.at("mutations").require();
  for (const mutation of spec.at("mutations").items) {
    const patchType = mutation.at("patchType");
    patchType.require()?.oneOf(Object.keys(patchFields));
    if (!Object.hasOwn(patchFields, patchType.text)) continue;
    const condition = `when patchType is ${patchType.text}`;
    for (const [type, name] of Object.entries(patchFields)) {
      const patch = mutation.at(name);
      if (type !== patchType.text) {
        if (patch.isSet) patch.invalid(`must not be specified ${condition}`, `{${name}}`);
      } else if (!patch.isSet) patch.required(`must be specified ${condition}`);
      else if (patch.at("expression").require()) checkExpression(patch.at("expression"), scope);
    }
  }
  spec.at("reinvocationPolicy").require()?.oneOf(reinvocationPolicies);
}

function checkBinding(spec: Field, operations: readonly string[]): void {
  spec.at("policyName").require()?.matches(validateDns1123Subdomain);
  const paramRef = spec.at("paramRef");
  if (paramRef.isSet) {
    const [name, selector, action] = [
      paramRef.at("name"),
      paramRef.at("selector"),
      paramRef.at("parameterNotFoundAction"),
    ];
    name.ifPresent?.matches(validatePathSegmentName);
    checkLabelSelector(selector);
    if (name.isEmpty && !selector.isSet) paramRef.required("needs a name or a selector");
    if (!name.isEmpty && selector.isSet)
      for (const field of [name, selector]) field.forbidden("name and selector are mutually exclusive");
    action.require()?.oneOf(["Deny", "Allow"]);
  }
  checkMatchResources(spec.at("matchResources"), operations);
}

function checkActions(actions: Field): void {
  for (const action of actions.items) action.oneOf(["Audit", "Deny", "Warn"]);
  checkUnique(actions.items);
  if (["Deny", "Warn"].every((action) => actions.items.some(({ text }) => text === action)))
    actions.invalid("Deny and Warn cannot be combined");
  actions.require("needs Audit, Deny or Warn");
}
