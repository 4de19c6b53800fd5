import assert from "node:assert/strict";
import { test } from "node:test";
import {
  configMapType,
  secretType,
  type ConfigMap,
  type KubeObject,
  type ObjectLike,
  type ResourceType,
  type Secret,
} from "@meridian/kube";
import { NetworkError } from "@meridian/runtime";
import { json, scriptedHarness, type Script, type ScriptedHarness } from "../testdata/scripted-http.ts";
import { KubeClient } from "./kube-client.ts";
import { scaleTo } from "./scale.ts";
import type { KubeClientOptions } from "./client-options.ts";

const configMaps: ResourceType = {
  group: "",
  version: "v1",
  plural: "configmaps",
  kind: "ConfigMap",
  namespaced: true,
};
const gslbs: ResourceType = {
  group: "k8gb.io",
  version: "v1beta1",
  plural: "gslbs",
  kind: "Gslb",
  namespaced: true,
};
const web = { namespace: "default", name: "web" };
const webObject = { apiVersion: "v1", kind: "ConfigMap", metadata: { ...web, resourceVersion: "7" } };

function client(
  script: Script,
  options: Partial<KubeClientOptions> = {},
): ScriptedHarness & { client: KubeClient } {
  const harness = scriptedHarness(script);
  return {
    ...harness,
    client: new KubeClient(harness.runtime, { origin: "https://10.0.0.2:6443", ...options }),
  };
}

const status = (code: number, reason: string, more: object = {}): object => ({
  kind: "Status",
  apiVersion: "v1",
  metadata: {},
  status: "Failure",
  message: `this is ${reason}`,
  reason,
  code,
  ...more,
});

test("each verb sends the expected HTTP request", async () => {
  const { client: kube, requests } = client(() => json(webObject), {
    token: "secret",
    origin: "https://h:1/base/",
  });
  await kube.get(configMaps, web);
  await kube.create(configMaps, webObject, { fieldManager: "me", dryRun: true });
  await kube.update(configMaps, webObject);
  await kube.updateStatus(gslbs, webObject);
  await kube.patch(configMaps, web, { type: "merge", body: { data: { a: "1" } } });
  await kube.patch(configMaps, web, { type: "apply", body: webObject, force: true, fieldManager: "me" });
  await kube.patch(configMaps, web, { type: "json", body: [], subresource: "status" });
  await kube.delete(configMaps, web, { preconditions: { uid: "u1" }, propagationPolicy: "Background" });
  const base = "/base/api/v1/namespaces/default/configmaps";
  assert.deepEqual(
    requests.map(({ method, target, headers }) => [method, target, headers?.["content-type"]]),
    [
      ["GET", `${base}/web`, undefined],
      ["POST", `${base}?fieldManager=me&dryRun=All`, "application/json"],
      ["PUT", `${base}/web`, "application/json"],
      ["PUT", "/base/apis/k8gb.io/v1beta1/namespaces/default/gslbs/web/status", "application/json"],
      ["PATCH", `${base}/web`, "application/merge-patch+json"],
      ["PATCH", `${base}/web?fieldManager=me&force=true`, "application/apply-patch+yaml"],
      ["PATCH", `${base}/web/status`, "application/json-patch+json"],
      ["DELETE", `${base}/web`, "application/json"],
    ],
  );
  assert.ok(requests.every(({ headers }) => headers?.["authorization"] === "Bearer secret"));
  assert.deepEqual(JSON.parse(new TextDecoder().decode(requests[7]?.body)), {
    apiVersion: "v1",
    kind: "DeleteOptions",
    propagationPolicy: "Background",
    preconditions: { uid: "u1" },
  });
});

test("subresources, server-side apply and deleteCollection send the expected requests", async () => {
  const { client: kube, requests } = client(() => json(webObject));
  const pods: ResourceType = { ...configMaps, plural: "pods", kind: "Pod" };
  const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: web };
  await kube.get(gslbs, web, { subresource: "scale", resourceVersion: "0" });
  await kube.create(pods, eviction, { subresource: "eviction", dryRun: true });
  await kube.apply(gslbs, webObject, { fieldManager: "me", force: true, subresource: "status" });
  await scaleTo(kube, gslbs, { ...web, replicas: 3, fieldManager: "me" });
  await kube.deleteCollection(configMaps, { namespace: "default", labelSelector: "a=b", dryRun: true });
  const base = "/api/v1/namespaces/default";
  const gslbPath = "/apis/k8gb.io/v1beta1/namespaces/default/gslbs/web";
  assert.deepEqual(
    requests.map(({ method, target, headers }) => [method, target, headers?.["content-type"]]),
    [
      ["GET", `${gslbPath}/scale?resourceVersion=0`, undefined],
      ["POST", `${base}/pods/web/eviction?dryRun=All`, "application/json"],
      ["PATCH", `${gslbPath}/status?fieldManager=me&force=true`, "application/apply-patch+yaml"],
      ["PATCH", `${gslbPath}/scale?fieldManager=me`, "application/merge-patch+json"],
      ["DELETE", `${base}/configmaps?labelSelector=a%3Db`, "application/json"],
    ],
  );
  const bodies = requests.map(({ body }) => (body === undefined ? "" : new TextDecoder().decode(body)));
  assert.deepEqual(JSON.parse(bodies[3] ?? ""), { spec: { replicas: 3 } });
  assert.deepEqual(JSON.parse(bodies[4] ?? ""), { apiVersion: "v1", kind: "DeleteOptions", dryRun: ["All"] });
});

test("a review is created without a name", async () => {
  const { client: kube, requests } = client(() => json({ kind: "SelfSubjectReview", metadata: {} }));
  const group = { group: "authentication.k8s.io", version: "v1" };
  const reviews: ResourceType = {
    ...group,
    plural: "selfsubjectreviews",
    kind: "SelfSubjectReview",
    namespaced: false,
  };
  await kube.create(reviews, {
    apiVersion: "authentication.k8s.io/v1",
    kind: "SelfSubjectReview",
    metadata: {},
  });
  assert.equal(requests[0]?.target, "/apis/authentication.k8s.io/v1/selfsubjectreviews");
});

test("an apply conflict names the managers of the conflicting fields", async () => {
  const causes = [
    { reason: "FieldManagerConflict", message: 'conflict with "kubectl"', field: ".spec.replicas" },
  ];
  const { client: kube } = client(() => json(status(409, "Conflict", { details: { causes } }), 409));
  await assert.rejects(kube.apply(gslbs, webObject, { fieldManager: "me", subresource: "status" }), {
    verb: "apply",
    subresource: "status",
    reason: "Conflict",
    details: { causes },
    message: "cannot apply gslbs.k8gb.io/status default/web: this is Conflict (409 Conflict)",
  });
});

test("the resource type determines the object type at compile time", async () => {
  const { client: kube } = client(() => json({ ...webObject, data: { a: "1" }, items: [] }));
  const { data } = await kube.get(configMapType, web);
  assert.equal(data?.["a"], "1");
  const secret: Secret = { apiVersion: "v1", kind: "Secret", metadata: web, stringData: {} };
  await kube.update(secretType, secret);
  const created = await kube.create(configMapType, { apiVersion: "v1", kind: "ConfigMap", metadata: web });
  assert.equal(created.data?.["a"], "1", "the result has the resource type's type, not the argument's");
  // @ts-expect-error -- a Service is not a ConfigMap
  await kube.update(configMapType, { apiVersion: "v1", kind: "Service", metadata: web, data: 7 });
});

test("onWarning receives server warnings with the request's subject", async () => {
  const warned: string[] = [];
  const { client: kube } = client(
    () => json(webObject, 200, { warning: '299 - "v1beta1 is deprecated", 299 - "unknown field \\"x\\""' }),
    { onWarning: (text, { verb, resource }) => warned.push(`${verb} ${resource}: ${text}`) },
  );
  await kube.get(configMaps, web);
  assert.deepEqual(warned, ["get configmaps: v1beta1 is deprecated", 'get configmaps: unknown field "x"']);
});

test("a closed client rejects without sending a request", async () => {
  const { client: kube, requests } = client(() => json(webObject));
  await kube[Symbol.asyncDispose]();
  await assert.rejects(kube.get(configMaps, web), { name: "ApiError", reason: "Closed" });
  await assert.rejects(kube.watch(configMaps), { name: "ApiError", reason: "Closed" });
  assert.equal(requests.length, 0);
});

test("list fills in apiVersion and kind, and treats null items as empty", async () => {
  const items = [{ metadata: { name: "a" } }, { apiVersion: "v9", kind: "Other", metadata: { name: "b" } }];
  const answers = [
    { kind: "ConfigMapList", apiVersion: "v1", metadata: { resourceVersion: "5" }, items },
    { metadata: {}, items: null },
  ];
  const { client: kube, queries } = client((_, count) => json(answers[count]));
  const list = await kube.list<ConfigMap>(configMaps, {
    namespace: "default",
    limit: 2,
    labelSelector: "a in (b,c)",
    continueToken: "t=",
  });
  assert.deepEqual(
    list.items.map(({ apiVersion, kind }) => [apiVersion, kind]),
    [
      ["v1", "ConfigMap"],
      ["v9", "Other"],
    ],
  );
  assert.deepEqual(queries("configmaps")[0], { limit: "2", labelSelector: "a in (b,c)", continue: "t=" });
  assert.deepEqual((await kube.list(configMaps)).items, []);
});

test("an error includes the verb, resource, namespace, name and server message", async () => {
  const { client: kube } = client(() => json(status(404, "NotFound", { details: { name: "web" } }), 404));
  await assert.rejects(kube.get(configMaps, web), {
    name: "ApiError",
    verb: "get",
    resource: "configmaps",
    namespace: "default",
    objectName: "web",
    code: 404,
    reason: "NotFound",
    details: { name: "web" },
    message: "cannot get configmaps default/web: this is NotFound (404 NotFound)",
  });
});

test("a non-Status error response is converted to a Status", async () => {
  const { client: kube } = client(() => ({ status: 502, steps: [{ send: "<h1>Bad\n gateway</h1>" }] }));
  await assert.rejects(kube.get(gslbs, web), {
    code: 502,
    message: "cannot get gslbs.k8gb.io default/web: the server returned HTTP 502: <h1>Bad gateway</h1> (502)",
  });
});

test("a huge error response is not read to its end, and keeps its reason", async () => {
  const steps = [{ send: `{"kind":"Status","message":"${"x".repeat(5 * 2 ** 20)}` }, { send: '"}' }];
  const { client: kube } = client(() => ({ status: 422, steps }));
  await assert.rejects(kube.get(gslbs, web), { code: 422, reason: "Invalid", message: /returned HTTP 422/ });
});

test("a response that is not a Kubernetes object is rejected", async () => {
  for (const body of ["pong", "[]", "null", "{}"]) {
    const { client: kube } = client(() => ({ steps: [{ send: body }] }));
    await assert.rejects(kube.get(configMaps, web), { reason: "MalformedResponse", code: 0 });
  }
});

test("an empty name is rejected, since it would address the whole collection", async () => {
  const { client: kube, requests } = client(() => json(webObject));
  await assert.rejects(kube.delete(configMaps, { namespace: "default", name: "" }), {
    reason: "InvalidRequest",
  });
  await assert.rejects(kube.delete(configMaps, { namespace: "default", name: ".." }), {
    reason: "InvalidRequest",
  });
  await assert.rejects(kube.get(configMaps, { name: "web" }), { reason: "InvalidRequest" });
  const nameless = { apiVersion: "v1", kind: "ConfigMap", metadata: { namespace: "default" } };
  await assert.rejects(kube.update(configMaps, nameless), { reason: "InvalidRequest" });
  await assert.rejects(kube.create(configMaps, nameless, { subresource: "x" }), { reason: "InvalidRequest" });
  await assert.rejects(kube.deleteCollection(configMaps), { reason: "InvalidRequest" });
  await assert.rejects(kube.deleteCollection(configMaps, { namespace: "" }), { reason: "InvalidRequest" });
  assert.equal(requests.length, 0);
});

test("any verb is retried after a 429, honouring Retry-After", async () => {
  const { client: kube, simulation } = client((_, count) =>
    count < 2 ? json(status(429, "TooManyRequests"), 429, { "retry-after": "3" }) : json(webObject),
  );
  await simulation.complete(kube.create(configMaps, webObject));
  assert.equal(simulation.nowMs, 6000);
});

const once = (code: number, reason: string): Script => {
  const refusal = json(status(code, reason, { details: { retryAfterSeconds: 1 } }), code);
  return (_, count) => (count === 0 ? refusal : json(webObject));
};

test("a 5xx with Retry-After is retried for reads, and for writes only on 503", async () => {
  const attempts: readonly (readonly [number, string, "get" | "update", number])[] = [
    [503, "ServiceUnavailable", "get", 2],
    [503, "ServiceUnavailable", "update", 2],
    [500, "InternalError", "get", 2],
    [500, "InternalError", "update", 1],
    [504, "Timeout", "update", 1],
  ];
  for (const [code, reason, verb, sent] of attempts) {
    const { client: kube, simulation, requests } = client(once(code, reason));
    const asking = verb === "get" ? kube.get(configMaps, web) : kube.update(configMaps, webObject);
    if (sent === 2) await simulation.complete(asking);
    else await assert.rejects(simulation.complete(asking), { code, reason });
    assert.equal(requests.length, sent, `${verb} after ${code}`);
  }
});

test("a persistent 429 is attempted ten times", async () => {
  const busy = json(status(429, "TooManyRequests"), 429, { "retry-after": "1" });
  const { client: kube, simulation, requests } = client(() => busy);
  await assert.rejects(simulation.complete(kube.get(configMaps, web)), { code: 429 });
  assert.equal(requests.length, 10);
});

test("does not wait for a retry that would be past the deadline", async () => {
  const { client: kube, simulation } = client(() =>
    json(status(429, "TooManyRequests"), 429, { "retry-after": "60" }),
  );
  await assert.rejects(simulation.complete(kube.get(configMaps, web)), { code: 429 });
  assert.equal(simulation.nowMs, 0);
});

test("a too large resource version error is not retried", async () => {
  const causes = [{ reason: "ResourceVersionTooLarge" }];
  const { client: kube, requests } = client(() =>
    json(status(504, "Timeout", { details: { causes, retryAfterSeconds: 1 } }), 504),
  );
  await assert.rejects(kube.list(configMaps, { resourceVersion: "99" }), { code: 504 });
  assert.equal(requests.length, 1);
});

test("the deadline covers both slow headers and slow bodies", async () => {
  for (const script of [
    (): object => ({ delayMs: 10 ** 9 }),
    (): object => ({ steps: [{ send: "{" }], open: true }),
  ]) {
    const { client: kube, simulation, openBodies } = client(script, { deadlineMs: 2000 });
    await assert.rejects(simulation.complete(kube.get(configMaps, web)), {
      reason: "DeadlineExceeded",
      message: "cannot get configmaps default/web: request timed out after 2000 ms (DeadlineExceeded)",
    });
    assert.equal(simulation.nowMs, 2000);
    assert.equal(openBodies(), 0);
  }
});

test("aborting rejects with the signal's reason and leaves no timer", async () => {
  const { client: kube, simulation } = client(() => ({ open: true }));
  const stop = new AbortController();
  const reason = new Error("enough");
  simulation.schedule(100, () => stop.abort(reason));
  await assert.rejects(simulation.complete(kube.get(configMaps, web, { signal: stop.signal })), reason);
  await simulation.run({ untilMs: 200 });
  assert.equal(simulation.pendingTimers, 0);
});

test("a network error becomes Unreachable, with the request and the cause", async () => {
  const refused = new NetworkError("Refused", "connection refused by 10.0.0.2:6443");
  const { client: kube } = client(() => refused);
  await assert.rejects(kube.update(configMaps, webObject), {
    reason: "Unreachable",
    message: "cannot update configmaps default/web: connection refused by 10.0.0.2:6443 (Unreachable)",
    cause: refused,
  });
});

test("a read is retried after a stale keep-alive connection breaks", async () => {
  const { client: kube } = client((_, count) =>
    count === 0 ? new NetworkError("Broken", "reset") : json(webObject),
  );
  assert.deepEqual(await kube.get(configMaps, web), webObject);
});

test("a token never appears in an error", async () => {
  const { client: kube } = client(() => json(status(401, "Unauthorized"), 401), { token: "s3cr3t" });
  await assert.rejects(
    kube.get(configMaps, web),
    (error: Error) => !JSON.stringify([error.message, error.stack, error]).includes("s3cr3t"),
  );
});

test("getRaw reads any path as JSON or text", async () => {
  const { client: kube } = client(({ target }) =>
    target === "/version" ? json({ major: "1" }) : { steps: [{ send: "ok" }] },
  );
  assert.deepEqual([await kube.getRaw("/version"), await kube.getRaw("/readyz")], [{ major: "1" }, "ok"]);
});

test("a write fills in a missing apiVersion and kind, except for a subresource of another kind", async () => {
  const { client: kube, requests } = client(() => json(webObject));
  const type: ResourceType<ObjectLike> = gslbs;
  await kube.create(type, { metadata: web });
  await kube.updateStatus(type, { metadata: web });
  await kube.apply(type, { metadata: web }, { fieldManager: "test" });
  await kube.update(type, { metadata: web }, { subresource: "scale" });
  const complete = { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: web };
  assert.deepEqual(
    requests.map(({ body }) => JSON.parse(new TextDecoder().decode(body)) as unknown),
    [complete, complete, complete, { metadata: web }],
  );
});

test("a fake client receives KubeObjects, whether it declares or infers its parameter types", async () => {
  const fake: Pick<KubeClient, "create" | "update" | "apply"> = {
    create: async <T extends KubeObject>(_type: ResourceType<T>, object: T) => object,
    update: async (_type, object) => ({ ...object, kind: object.metadata.name }),
    apply: (_type, object) => Promise.reject(new Error(object.metadata.name)),
  };
  assert.equal((await fake.update<ObjectLike>(gslbs, { metadata: web })).kind, web.name);
});

test("the watches that ask for a second connection share one, and no other request uses it", async () => {
  const harness = client(() => ({ open: true }));
  for (const secondConnection of [false, true, true, false])
    (await harness.simulation.complete(harness.client.watch(configMaps, { secondConnection }))).close();
  assert.deepEqual(harness.requestClients, [0, 1, 1, 0]);
});

test("a large response to a write is decoded whole, and may be changed", async () => {
  const data = Object.fromEntries(
    Array.from({ length: 6_000 }, (_, index) => [`key-${index}`, "é".repeat(50)]),
  );
  const harness = client(() => json({ ...webObject, data }));
  const written = await harness.simulation.complete(harness.client.update(configMaps, webObject));
  assert.deepEqual(written, { ...webObject, data });
  assert.ok(!Object.isFrozen(written.metadata));
});
