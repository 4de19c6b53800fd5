import assert from "node:assert/strict";
import {
  accepted,
  type AdmissionCase,
  configurationVersion,
  deployment,
  deploymentsPath,
  type Loose,
  named,
  refused,
  rule,
  selectorOf,
  type Setting,
} from "./admission-case.ts";

/** Returns a policy for ConfigMap creates and its binding to the case's namespace. It mutates if `spec` has mutations. */
export function boundPolicy(setting: Setting, spec: Loose, binding: object = {}): object[] {
  const isMutating = spec.mutations !== undefined;
  const kind = `${isMutating ? "Mutating" : "Validating"}AdmissionPolicy`;
  const head = { apiVersion: configurationVersion, metadata: { name: setting.namespace } };
  const matchResources = { namespaceSelector: selectorOf(setting) };
  const matchConstraints = {
    ...matchResources,
    resourceRules: [rule("configmaps")],
    ...spec.matchConstraints,
  };
  return [
    {
      ...head,
      kind,
      spec: { ...(isMutating && { reinvocationPolicy: "Never" }), ...spec, matchConstraints },
    },
    {
      ...head,
      kind: `${kind}Binding`,
      spec: {
        policyName: setting.namespace,
        matchResources,
        ...(!isMutating && { validationActions: ["Deny"] }),
        ...binding,
      },
    },
  ];
}

function denial({ namespace }: Setting, subject: string, message: string): string {
  return `${subject} is forbidden: ValidatingAdmissionPolicy '${namespace}' with binding '${namespace}' denied request: ${message}`;
}

const paramKind = { apiVersion: "v1", kind: "ConfigMap" };
const forDeployments = { resourceRules: [rule("deployments", "CREATE,UPDATE")] };

export const policyCases: readonly AdmissionCase[] = [
  {
    name: "a policy denies with its reason and the first available message",
    given: (setting) =>
      boundPolicy(setting, {
        matchConstraints: forDeployments,
        variables: [
          { name: "replicas", expression: "object.spec.replicas" },
          { name: "odd", expression: "variables.replicas % 2 == 1" },
          { name: "unused", expression: "object.nope" },
        ],
        validations: [
          {
            expression: "variables.replicas > 1",
            messageExpression: "'got ' + string(variables.replicas)",
            reason: "Forbidden",
          },
          { expression: "variables.odd", messageExpression: "'got ' + object.nope", message: "must be odd" },
          { expression: "oldObject == null || object.spec.replicas >= oldObject.spec.replicas" },
          { expression: "namespaceObject.metadata.name == request.namespace" },
        ],
      }),
    async run({ send }, setting) {
      const path = deploymentsPath(setting);
      const subject = 'deployments.apps "a"';
      await refused(send("POST", path, deployment("a", 1)), 403, denial(setting, subject, "got 1"));
      await refused(send("POST", path, deployment("a", 2)), 422, denial(setting, subject, "must be odd"));
      await accepted(send("POST", path, deployment("a", 5)));
      const message =
        "failed expression: oldObject == null || object.spec.replicas >= oldObject.spec.replicas";
      await refused(
        send("PATCH", `${path}/a`, { spec: { replicas: 3 } }),
        422,
        denial(setting, subject, message),
      );
    },
  },
  {
    name: "a binding with Warn and Audit admits the object",
    given: (setting) =>
      boundPolicy(
        setting,
        { validations: [{ expression: "false", message: "no" }] },
        { validationActions: ["Warn", "Audit"] },
      ),
    async run({ send }, { namespace }) {
      const { headers, status } = await send("POST", "configmaps", named("a"));
      const warning = `Validation failed for ValidatingAdmissionPolicy '${namespace}' with binding '${namespace}': no`;
      assert.deepEqual([status, headers["warning"]], [201, `299 - "${warning}"`]);
    },
  },
  {
    name: "match conditions and exclusions skip a policy, and an evaluation error denies",
    given: (setting) =>
      boundPolicy(setting, {
        matchConstraints: {
          excludeResourceRules: [rule("configmaps", "*", { resourceNames: ["excluded"] })],
        },
        matchConditions: [{ name: "a", expression: "object.metadata.name != 'skipped'" }],
        validations: [{ expression: "object.data.x == '1'" }],
      }),
    async run({ send }) {
      await accepted(send("POST", "configmaps", named("excluded")));
      await accepted(send("POST", "configmaps", named("skipped")));
      await refused(
        send("POST", "configmaps", named("a")),
        422,
        /denied request: expression '.*' resulted in error: no such key: data/i,
      );
    },
  },
  {
    name: "failurePolicy Ignore skips errors but not failed validations",
    given: (setting) =>
      boundPolicy(setting, {
        failurePolicy: "Ignore",
        validations: [{ expression: "object.data.x == '1'" }],
      }),
    async run({ send }) {
      await accepted(send("POST", "configmaps", named("a")));
      await refused(send("POST", "configmaps", named("b", { data: { x: "2" } })), 422, /failed expression/);
    },
  },
  {
    name: "a policy must hold for every selected parameter object",
    given: (setting) => [
      ...["3", "5"].map((max) => ({
        kind: "ConfigMap",
        ...named(`max-${max}`, { data: { max } }, { limit: "" }),
      })),
      ...boundPolicy(
        setting,
        {
          paramKind,
          matchConstraints: forDeployments,
          validations: [{ expression: "object.spec.replicas <= int(params.data.max)" }],
        },
        { paramRef: { selector: { matchLabels: { limit: "" } }, parameterNotFoundAction: "Deny" } },
      ),
    ],
    async run({ send }, setting) {
      await accepted(send("POST", deploymentsPath(setting), deployment("a", 3)));
      await refused(send("POST", deploymentsPath(setting), deployment("b", 4)), 422, /failed expression/);
    },
  },
  {
    name: "a missing parameter object denies",
    given: (setting) =>
      boundPolicy(
        setting,
        { paramKind, validations: [{ expression: "true" }] },
        { paramRef: { name: "missing", parameterNotFoundAction: "Deny" } },
      ),
    async run({ send }, setting) {
      const message =
        "failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction";
      await refused(send("POST", "configmaps", named("a")), 422, denial(setting, 'configmaps "a"', message));
    },
  },
  {
    name: "expressions can ask the authorizer",
    given: (setting) =>
      boundPolicy(setting, {
        validations: [
          { expression: "authorizer.requestResource.check('delete').allowed()", message: "user" },
          {
            expression: "authorizer.serviceAccount('a', 'b').path('/openid/v1/jwks').check('get').allowed()",
            message: "path",
          },
          {
            expression:
              "authorizer.serviceAccount('a', 'b').group('').resource('secrets').check('get').allowed()",
            message: "secrets",
          },
        ],
      }),
    async run({ send }, setting) {
      await refused(
        send("POST", "configmaps", named("a")),
        422,
        denial(setting, 'configmaps "a"', "secrets"),
      );
    },
  },
  {
    name: "a mutating policy merges configurations and applies JSON patches in order",
    given: (setting) => {
      const apply = (expression: string) => ({
        patchType: "ApplyConfiguration",
        applyConfiguration: { expression },
      });
      const patch = (expression: string) => ({ patchType: "JSONPatch", jsonPatch: { expression } });
      const template = "Object.spec.template";
      return boundPolicy(setting, {
        matchConstraints: forDeployments,
        matchConditions: [{ name: "a", expression: "object.metadata.name != 'skipped'" }],
        mutations: [
          apply("Object{spec: Object.spec{replicas: object.spec.replicas + 1}}"),
          apply(
            `Object{spec: Object.spec{template: ${template}{spec: ${template}.spec{containers: [${template}.spec.containers{name: 'sidecar', image: 'sidecar:1'}]}}}}`,
          ),
          patch(
            "[JSONPatch{op: 'add', path: '/spec/template/metadata/labels/' + jsonpatch.escapeKey('a.b/c'), value: string(object.spec.replicas)}]",
          ),
          patch(
            "[JSONPatch{op: 'test', path: '/spec/replicas', value: 9}, JSONPatch{op: 'replace', path: '/spec/replicas', value: 0}]",
          ),
        ],
      });
    },
    async run({ send }, setting) {
      const { spec } = await accepted(send("POST", deploymentsPath(setting), deployment("a", 1)));
      assert.deepEqual([spec.replicas, spec.template.metadata.labels["a.b/c"]], [2, "2"]);
      assert.deepEqual(
        spec.template.spec.containers.map(({ imagePullPolicy, name }: Loose) => `${name} ${imagePullPolicy}`),
        ["app IfNotPresent", "sidecar IfNotPresent"],
      );
      assert.equal(
        (await accepted(send("POST", deploymentsPath(setting), deployment("skipped", 1)))).spec.replicas,
        1,
      );
    },
  },
  {
    name: "a failing mutation denies",
    given: (setting) =>
      boundPolicy(setting, {
        mutations: [
          { patchType: "JSONPatch", jsonPatch: { expression: "[JSONPatch{op: 'remove', path: '/data/x'}]" } },
        ],
      }),
    async run({ send }) {
      await refused(
        send("POST", "configmaps", named("a")),
        403,
        /^policy '.*' with binding '.*' denied request: /,
      );
    },
  },
  {
    name: "expressions are compiled when a policy is written",
    given: () => [],
    async run({ send }, setting) {
      const path = `/apis/${configurationVersion}/validatingadmissionpolicies`;
      for (const expression of ["1 +", "params.x == 1", "variables.missing", "'text'"]) {
        const [policy] = boundPolicy(setting, { validations: [{ expression }] });
        await refused(
          send("POST", path, policy),
          422,
          /spec.validations\[0\].expression: Invalid value: .*(compilation failed|must evaluate to)/,
        );
      }
    },
  },
];
