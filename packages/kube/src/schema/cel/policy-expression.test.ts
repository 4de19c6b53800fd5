import assert from "node:assert/strict";
import { test } from "node:test";
import type { PolicyAccessCheck } from "./libraries/authorizer.ts";
import { type PolicyExpression, PolicyScope, compilePolicyExpression } from "./policy-expression.ts";

const variables = ["object", "oldObject", "variables", "authorizer"];
const object = { metadata: { labels: { a: "b" } }, spec: { replicas: 3, ratio: 0.5, ports: [80, "http"] } };
const values = { object, oldObject: undefined };

function compiled(text: string): PolicyExpression {
  const result = compilePolicyExpression(text, { variables });
  return "problem" in result ? assert.fail(result.problem) : result;
}

for (const [text, outcome] of [
  ["object.spec.replicas * 2", { value: 6 }],
  ["oldObject == null && object != null && object.spec.ratio < 1", { value: true }],
  ["object.spec.ports.exists(p, p == 'http') && 'a' in object.metadata.labels", { value: true }],
  ["object.metadata.labels.transformList(k, v, k + '=' + v)", { value: ["a=b"] }],
  ["object.?spec.?paused.orValue(false)", { value: false }],
  [`[0]${".map(a, [a, a])".repeat(40)}`, { error: "operation cancelled: actual cost limit exceeded" }],
  ["object.spec.paused", { error: "no such key: paused" }],
  [
    "Object{spec: Object.spec{a: true ? 1 : 2, b: {'c': 'Object{'}}}",
    { value: { spec: { a: 1, b: { c: "Object{" } } } },
  ],
  [
    "[JSONPatch{op: 'remove', path: '/' + jsonpatch.escapeKey('a/b')}]",
    { value: [{ op: "remove", path: "/a~1b" }] },
  ],
] as const) {
  test(`evaluates ${text}`, () =>
    assert.deepEqual(new PolicyScope({ values }).evaluate(compiled(text)), outcome));
}

test("an undeclared variable or a result of the wrong type does not compile", () => {
  assert.deepEqual(compilePolicyExpression("params.x", { variables }), {
    problem: "compilation failed: undeclared reference to 'params'",
  });
  assert.deepEqual(compilePolicyExpression("1", { variables, type: "bool" }), {
    problem: "cel expression must evaluate to a bool",
  });
});

test("a variable is evaluated only if it is read, and can use other variables", () => {
  const texts = {
    n: "object.spec.replicas",
    twice: "variables.n * 2",
    broken: "object.x",
    loop: "variables.loop",
  };
  const composed = new Map(Object.entries(texts).map(([name, text]) => [name, compiled(text)]));
  const scope = new PolicyScope({ values, variables: composed });
  assert.deepEqual(scope.evaluate(compiled("variables.twice + variables.n")), { value: 9 });
  assert.deepEqual(scope.evaluate(compiled("variables.broken")), {
    error: 'composited variable "broken" fails to evaluate: no such key: x',
  });
  assert.ok("error" in scope.evaluate(compiled("variables.loop")));
});

test("the authorizer gets the attributes of each check, at most two per expression", () => {
  const checks: PolicyAccessCheck[] = [];
  const check = (access: PolicyAccessCheck) => ({ allowed: checks.push(access) > 0 });
  const scope = new PolicyScope({ values, authorizer: { requestResource: { resource: "pods" }, check } });
  const own = "authorizer.requestResource.subresource('log').check('get').allowed()";
  const other = "authorizer.serviceAccount('ns', 'sa').path('/healthz').check('get').allowed()";
  assert.deepEqual(scope.evaluate(compiled(`${own} && ${other}`)), { value: true });
  assert.deepEqual(checks, [
    { resource: "pods", subresource: "log", verb: "get" },
    { serviceAccount: { namespace: "ns", name: "sa" }, path: "/healthz", verb: "get" },
  ]);
  assert.deepEqual(scope.evaluate(compiled(`${own} && ${own} && ${own}`)), {
    error: "operation cancelled: actual cost limit exceeded",
  });
});

test("evaluations share the cost budget", () => {
  const scope = new PolicyScope({ values, costBudget: 1_000 });
  const expression = compiled("size(lists.range(600))");
  assert.deepEqual([scope.evaluate(expression), scope.exhausted], [{ value: 600 }, false]);
  assert.deepEqual(["error" in scope.evaluate(expression), scope.exhausted], [true, true]);
});
