import assert from "node:assert/strict";
import { test } from "node:test";
import type { Json } from "../../json.ts";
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

function evaluate(text: string, object: Json = null): Json {
  const result = new PolicyScope({ values: { object } }).evaluate(compiled(text));
  return "error" in result ? result.error : result.value;
}
const tooCostly = "operation cancelled: actual cost limit exceeded";

function problemOf(text: string): string {
  const result = compilePolicyExpression(text, { variables });
  return "problem" in result ? result.problem : "";
}

test("a regular expression costs by its compiled size, to compile and to match", () => {
  const patterns = Array.from({ length: 100 }, (_, index) => `${index}${"[a-z]{1000}".repeat(9)}`);
  assert.equal(evaluate("object.all(p, !'b'.matches(p))", patterns.slice(0, 2)), true);
  assert.equal(evaluate("object.all(p, !'b'.matches(p))", patterns), tooCostly);
  assert.equal(evaluate("object.matches('[a-z]{1000}0')", "a".repeat(1_000)), false);
  assert.equal(evaluate("object.matches('[a-z]{1000}0')", "a".repeat(250_000)), tooCostly);
});

test("ordinary patterns with counted repetition or many matches fit the cost limit", () => {
  const hosts = Array.from({ length: 2_000 }, (_, at) => `host-${at}.cloud.example.com`);
  assert.equal(evaluate("object.all(h, h.matches('^[a-z0-9.-]{1,253}$'))", hosts), true);
  assert.equal(evaluate("object.matches('password=.{8,256}')", "x".repeat(200_000)), false);
  assert.equal(evaluate("object.findAll('[a-z]+').size()", "word ".repeat(3_000)), 3_000);
  const either = String.raw`object.matches(r'^[\p{L},]{1,1000}$') || object.matches(r'^[\p{L}\p{N} ]{0,1000}$')`;
  assert.equal(evaluate(either, "tag 1"), true);
});

test("the day of the year does not depend on the server's time zone", (t) => {
  const { TZ } = process.env;
  t.after(() => (TZ === undefined ? delete process.env["TZ"] : (process.env["TZ"] = TZ)));
  process.env["TZ"] = "Europe/Berlin";
  const days = "[timestamp(object).getDayOfYear(), timestamp(object).getDayOfYear('Asia/Tokyo')]";
  assert.deepEqual(evaluate(days, "2024-07-01T20:00:00Z"), [182, 183]);
});

test("findAll pays for each search", () => {
  assert.equal(evaluate("object.findAll('a*b|a').size()", "a".repeat(500)), 500);
  assert.equal(evaluate("object.findAll('a*b|a').size()", "a".repeat(20_000)), tooCostly);
});

for (const [call, result] of [
  ["contains(object.needle)", true],
  ["indexOf(object.needle)", 1],
  ["lastIndexOf(object.needle, 2)", 1],
  ["replace(object.needle, object.text.split(object.needle)[0])", "aaa-"],
  ["split(object.needle)", ["a", "a-"]],
] as const) {
  test(`${call} costs the product of both lengths`, () => {
    const text = `object.text.${call}`;
    assert.deepEqual(evaluate(text, { text: "a-ba-", needle: "-b" }), result);
    assert.equal(evaluate(text, { text: "a".repeat(500_000), needle: "b".repeat(10_000) }), tooCostly);
  });
}

test("a type cannot double through map keys, even if dyn hides them from the checker", () => {
  const problem = /a map key must not be a list, a map or an optional/;
  for (const step of [
    "{x: x}",
    "{[x]: x}",
    "{?optional.of(x): optional.of(x)}",
    "{x: 1}.transformMap(k, v, k)",
  ]) {
    assert.match(problemOf(`[1]${`.map(x, ${step})`.repeat(22)}`), problem, step);
  }
  assert.match(evaluate(`[1]${".map(x, dyn({x: x}))".repeat(22)}.size()`) as string, problem);
});

test("variables cannot add up to a deeply nested type", () => {
  const wrapped = `${"[".repeat(40)}x${"]".repeat(40)}`;
  assert.equal(problemOf(`[1].map(x, ${wrapped})`), "");
  assert.match(problemOf(`[1]${`.map(x, ${wrapped})`.repeat(3)}`), /over 100 levels deep/);
  assert.match(
    problemOf(`cel.bind(x, 1, ${`cel.bind(x, ${wrapped}, `.repeat(3)}x))))`),
    /over 100 levels deep/,
  );
});

test("timestamp accessors apply a time zone, and pay once for loading it", () => {
  const fields = "FullYear Month Date DayOfMonth DayOfWeek DayOfYear Hours Minutes Seconds".split(" ");
  const read = (time: string, zone: string): Json =>
    evaluate(`[${fields.map((field) => `timestamp('${time}').get${field}(object)`).join()}]`, zone);
  assert.deepEqual(read("2020-12-31T23:30:05Z", "Europe/Paris"), [2021, 0, 1, 0, 5, 0, 0, 30, 5]);
  assert.deepEqual(read("2020-07-01T01:00:00Z", "America/St_Johns"), [2020, 5, 30, 29, 2, 181, 22, 30, 0]);
  assert.deepEqual(read("2020-01-01T00:00:00Z", "UTC"), [2020, 0, 1, 0, 3, 0, 0, 0, 0]);
  assert.equal(read("2020-01-01T00:00:00Z", "Mars"), 'unknown time zone "Mars"');

  const inAll = "object.all(zone, timestamp(0).getHours(zone) >= 0)";
  assert.equal(evaluate(inAll, Array(1_000).fill("+01:00")), true);
  assert.equal(evaluate(inAll, Intl.supportedValuesOf("timeZone")), tooCostly);
});
