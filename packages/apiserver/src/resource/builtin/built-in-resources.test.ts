import assert from "node:assert/strict";
import { test } from "node:test";
import { definitionsPath, TestApi, widgetDefinition } from "../../testdata/test-api.ts";
import { textsAt } from "./columns/column.ts";

const pods = "/api/v1/namespaces/default/pods";
const merge = "application/merge-patch+json";

function pod(container: object, name = "p"): object {
  return { metadata: { name }, spec: { containers: [{ name: "c", image: "i", ...container }] } };
}

test("a value that Go cannot decode is a bad request that names the field", async () => {
  await using api = await TestApi.start();
  const cases = {
    "resources.limits.cpu": { resources: { limits: { cpu: "lots" } } },
    "env[0].value": { env: [{ name: "A", value: 1 }] },
    "ports[0].containerPort": { ports: [{ containerPort: 2 ** 31 }] },
    "livenessProbe.tcpSocket.port": { livenessProbe: { tcpSocket: { port: 1.5 } } },
    command: { command: "sh" },
    securityContext: { securityContext: [] },
  };
  for (const [field, container] of Object.entries(cases)) {
    const { body, status } = await api.post(pods, pod(container));
    assert.equal(status, 400, field);
    assert.ok(String(body["message"]).includes(`spec.containers[0].${field}: `), body["message"]);
  }
  const secret = { metadata: { name: "s" }, stringData: { pin: 987_654 } };
  const { status, text } = await api.post("/api/v1/namespaces/default/secrets", secret);
  assert.equal(status, 400);
  assert.doesNotMatch(text, /987654/);
});

/** Encodes a body, with `integer` in place of each `"BIG"`. */
function withInteger(body: object, integer: string): string {
  return JSON.stringify(body).replaceAll('"BIG"', integer);
}

test("an int64 field keeps the largest value, and refuses one that Go clients could not read", async () => {
  await using api = await TestApi.start();
  const jobs = "/apis/batch/v1/namespaces/default/jobs";
  const containers = [{ name: "c", image: "i", resources: { limits: { memory: "BIG" } } }];
  const spec = { activeDeadlineSeconds: "BIG", template: { spec: { restartPolicy: "Never", containers } } };
  const job = { metadata: { name: "j" }, spec };
  assert.equal((await api.post(jobs, withInteger(job, "9223372036854775808"))).status, 400);
  const negative = await api.post(jobs, withInteger(job, "-9223372036854775807"));
  assert.match(negative.text, /spec\.activeDeadlineSeconds: Invalid value: -9223372036854775807/);
  await api.given(jobs, withInteger(job, "9223372036854775807"));
  const { text } = await api.get(`${jobs}/j`);
  assert.match(text, /"activeDeadlineSeconds":9223372036854775807/);
  assert.match(text, /"memory":"9223372036854775807"/);
});

test("a Pod with the largest grace period can be deleted, and its deletionTimestamp is valid", async () => {
  await using api = await TestApi.start();
  const spec = {
    nodeName: "n",
    terminationGracePeriodSeconds: "BIG",
    containers: [{ name: "c", image: "i" }],
  };
  await api.given(pods, withInteger({ metadata: { name: "p" }, spec }, "9223372036854775807"));
  const { text } = await api.delete(`${pods}/p`);
  assert.match(text, /"deletionTimestamp":"\d{4}-[^"]*:\d\d:\d\dZ"/);
});

test("a CRD may have 64-bit integers in its schema, and OpenAPI publishes them", async () => {
  await using api = await TestApi.start();
  const properties = { size: { type: "integer", maximum: "BIG", default: "BIG" } };
  const schema = { openAPIV3Schema: { type: "object", properties } };
  const spec = {
    group: "example.com",
    scope: "Cluster",
    names: { plural: "disks", kind: "Disk" },
    versions: [{ name: "v1", served: true, storage: true, schema }],
  };
  const crd = { metadata: { name: "disks.example.com" }, spec };
  await api.given(definitionsPath, withInteger(crd, "9223372036854775807"));
  await api.advance(100);
  for (const path of ["/openapi/v2", "/openapi/v3/apis/example.com/v1"]) {
    assert.match((await api.get(path)).text, /"default":9223372036854775807/, path);
  }
});

test("strict field validation reaches every field", async () => {
  await using api = await TestApi.start();
  const { body } = await api.post(
    `${pods}?fieldValidation=Strict`,
    pod({ lifecycle: { preStop: { slep: {} } } }),
  );
  assert.match(String(body["message"]), /unknown field "spec\.containers\[0\]\.lifecycle\.preStop\.slep"/);
});

test("quantities are canonical, and only pointers keep a zero value", async () => {
  await using api = await TestApi.start();
  const resources = { limits: { cpu: 0.5, memory: "1024Mi" } };
  const given = { resources, tty: false, args: [], workingDir: "", securityContext: { runAsUser: 0 } };
  const created = await api.given(pods, pod(given));
  const container = created["spec"]?.["containers"]?.[0];
  assert.deepEqual(container?.["resources"]?.["limits"], { cpu: "500m", memory: "1Gi" });
  assert.deepEqual(container?.["securityContext"], { runAsUser: 0 });
  for (const field of ["tty", "args", "workingDir"]) assert.equal(container?.[field], undefined, field);
});

test("a stored object with mistyped and unknown fields can be read, finalized, corrected and deleted", async () => {
  await using api = await TestApi.start();
  const stored = {
    apiVersion: "v1",
    kind: "Pod",
    ...pod({ resources: { limits: { cpu: "lots" } }, imag: "x" }),
  };
  const metadata = { name: "p", namespace: "default", uid: "u", finalizers: ["example.com/hold"] };
  await api.storage.create(
    "/registry/core/pods/default/p",
    new TextEncoder().encode(JSON.stringify({ ...stored, metadata })),
  );
  const cpu = "spec.containers.*.resources.limits.cpu";
  const { body } = await api.get(`${pods}/p`);
  assert.deepEqual(textsAt(body, cpu), ["lots"]);
  assert.deepEqual(textsAt(body, "spec.containers.*.imag"), ["x"]);
  const label = { body: { metadata: { labels: { a: "b" } } }, contentType: merge };
  const labelled = await api.request("PATCH", `${pods}/p?fieldValidation=Strict&dryRun=All`, label);
  assert.equal(labelled.status, 200, labelled.text);
  assert.equal((await api.get(pods, { accept: "application/json;as=Table;v=v1;g=meta.k8s.io" })).status, 200);

  const finalized = await api.put(`${pods}/p`, { ...body, metadata: { name: "p" } });
  assert.equal(finalized.status, 200, finalized.text);
  const patch = (limits: object) =>
    api.request("PATCH", `${pods}/p?fieldValidation=Strict`, {
      body: { spec: { containers: [{ name: "c", resources: { limits, requests: limits } }] } },
      contentType: "application/strategic-merge-patch+json",
    });
  assert.equal((await patch({ memory: "much" })).status, 422);
  assert.deepEqual(textsAt((await patch({ cpu: "1" })).body, cpu), ["1"]);
  assert.equal((await api.delete(`${pods}/p`)).status, 200);
});

test("a stored Job with a mistyped label and no selector can be corrected", async () => {
  await using api = await TestApi.start();
  const template = (version: unknown) => ({ ...pod({}), metadata: { labels: { version } } });
  const metadata = { name: "j", namespace: "default", uid: "u" };
  const stored = JSON.stringify({
    apiVersion: "batch/v1",
    kind: "Job",
    metadata,
    spec: { template: template(1) },
  });
  await api.storage.create("/registry/batch/jobs/default/j", new TextEncoder().encode(stored));
  const { status, text } = await api.request("PATCH", "/apis/batch/v1/namespaces/default/jobs/j", {
    body: { spec: { template: template("1") } },
    contentType: merge,
  });
  assert.equal(status, 200, text);
});

test("a field selector matches the zero value of an unset field", async () => {
  await using api = await TestApi.start();
  await api.given("/api/v1/nodes", { metadata: { name: "open" } });
  await api.given("/api/v1/nodes", { metadata: { name: "cordoned" }, spec: { unschedulable: true } });
  const events = "/api/v1/namespaces/default/events";
  const involvedObject = { namespace: "default" };
  await api.given(events, { metadata: { name: "old" }, involvedObject, source: { component: "kubelet" } });
  await api.given(events, { metadata: { name: "new" }, involvedObject, reportingComponent: "kubelet" });
  const names = async (url: string) => textsAt((await api.get(url)).body, "items.*.metadata.name");
  assert.deepEqual(await names("/api/v1/nodes?fieldSelector=spec.unschedulable=false"), ["open"]);
  assert.deepEqual(await names(`${events}?fieldSelector=source=kubelet`), ["new", "old"]);
});

test("an update through autoscaling/v1 keeps the fields that only v2 has", async () => {
  await using api = await TestApi.start();
  const [v1 = "", v2 = ""] = ["v1", "v2"].map(
    (version) => `/apis/autoscaling/${version}/namespaces/default/horizontalpodautoscalers`,
  );
  const describedObject = { apiVersion: "v1", kind: "Service", name: "web" };
  const metric = { name: "rate", selector: { matchLabels: { a: "b" } } };
  const metrics = (averageUtilization: number) => [
    { type: "Pods", pods: { metric, target: { type: "AverageValue", averageValue: "1k" } } },
    { type: "Object", object: { describedObject, metric, target: { type: "Value", value: "2" } } },
    { type: "External", external: { metric, target: { type: "AverageValue", averageValue: "3" } } },
    { type: "Resource", resource: { name: "cpu", target: { type: "Utilization", averageUtilization } } },
  ];
  const scaleTargetRef = { apiVersion: "apps/v1", kind: "Deployment", name: "web" };
  const behavior = { scaleDown: { policies: [{ type: "Pods", value: 1, periodSeconds: 60 }] } };
  const created = await api.given(v2, {
    metadata: { name: "h" },
    spec: { scaleTargetRef, maxReplicas: 5, metrics: metrics(60), behavior },
  });
  assert.equal((await api.get(`${v1}/h`)).body["spec"]?.["targetCPUUtilizationPercentage"], 60);

  const body = { spec: { targetCPUUtilizationPercentage: 70 } };
  assert.equal((await api.request("PATCH", `${v1}/h`, { body, contentType: merge })).status, 200);
  const { body: updated } = await api.get(`${v2}/h`);
  assert.deepEqual(updated["spec"], { ...(created["spec"] as unknown as object), metrics: metrics(70) });
  assert.equal(updated["metadata"]?.["annotations"], undefined);
});

test("an annotation increases a Deployment's generation, and a label does not", async () => {
  await using api = await TestApi.start();
  const deployments = "/apis/apps/v1/namespaces/default/deployments";
  const labels = { app: "web" };
  const template = { ...pod({}), metadata: { labels } };
  await api.given(deployments, {
    metadata: { name: "d" },
    spec: { selector: { matchLabels: labels }, template },
  });
  const generationAfter = async (metadata: object) =>
    (await api.request("PATCH", `${deployments}/d`, { body: { metadata }, contentType: merge })).body[
      "metadata"
    ]?.["generation"];
  assert.equal(await generationAfter({ labels }), 1);
  assert.equal(await generationAfter({ annotations: labels }), 2);
});

test("a verb that discovery does not list is not allowed", async () => {
  await using api = await TestApi.start();
  assert.equal((await api.post("/api/v1/componentstatuses", { metadata: { name: "etcd" } })).status, 405);
  assert.equal((await api.delete("/api/v1/namespaces")).status, 405);
});

test("custom groups are discovered by name, whichever CRD came first", async () => {
  await using api = await TestApi.start();
  for (const group of ["k8gb.example.org", "k8gb.example.com"]) {
    const definition = widgetDefinition() as { readonly spec: object };
    await api.given(definitionsPath, {
      ...definition,
      metadata: { name: `widgets.${group}` },
      spec: { ...definition.spec, group },
    });
    await api.advance(10);
  }
  const groups = textsAt((await api.get("/apis")).body, "groups.*.name");
  assert.deepEqual(groups.slice(-2), ["k8gb.example.com", "k8gb.example.org"]);
});
