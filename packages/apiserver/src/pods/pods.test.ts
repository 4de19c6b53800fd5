import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { TestApi, type TestResponse } from "../testdata/test-api.ts";

const pods = "/api/v1/namespaces/default/pods";
const budgets = "/apis/policy/v1/namespaces/default/poddisruptionbudgets";
const priorityClasses = "/apis/scheduling.k8s.io/v1/priorityclasses";
const container = { name: "web", image: "nginx", resources: { requests: { cpu: "1" } } };

function pod(name: string, spec: object = {}): object {
  return { metadata: { name, labels: { app: "web" } }, spec: { containers: [container], ...spec } };
}

function strategic(api: TestApi, path: string, spec: object): Promise<TestResponse> {
  return api.request("PATCH", path, {
    body: { spec },
    contentType: "application/strategic-merge-patch+json",
  });
}

it("a subresource that needs a kubelet says that it is not supported", async () => {
  await using api = await TestApi.start();
  await api.given(pods, pod("a"));
  for (const name of ["log", "exec", "attach", "portforward", "proxy"]) {
    const { status, body } = await api.get(`${pods}/a/${name}`);
    assert.equal(status, 404);
    assert.match(String(body["message"]), new RegExp(`^pods/${name} is not supported`));
  }
  assert.match(String((await api.get(`${pods}/a/other`)).body["message"]), /could not find/);
});

describe("binding", () => {
  const binding = { metadata: { name: "a" }, target: { name: "node-1" } };

  for (const path of [`${pods}/a/binding`, "/api/v1/namespaces/default/bindings"]) {
    it(`${path} assigns a node once`, async () => {
      await using api = await TestApi.start();
      await api.given(pods, pod("a"));
      await api.given(`${path}?dryRun=All`, binding);
      await api.given(path, binding);
      const { body } = await api.get(`${pods}/a`);
      assert.equal(body["spec"]?.["nodeName"], "node-1");
      assert.equal(body["status"]?.["conditions"]?.[0]?.["type"], "PodScheduled");
      assert.equal((await api.post(path, binding)).status, 409);
    });
  }

  it("refuses a gated Pod, another name and a missing target", async () => {
    await using api = await TestApi.start();
    await api.given(pods, pod("a", { schedulingGates: [{ name: "wait" }] }));
    assert.equal((await api.post(`${pods}/a/binding`, binding)).status, 409);
    assert.equal((await api.post(`${pods}/b/binding`, binding)).status, 400);
    assert.equal((await api.post(`${pods}/a/binding`, { metadata: { name: "a" } })).status, 422);
  });
});

describe("eviction", () => {
  const evict = (api: TestApi, name: string, deleteOptions?: object): Promise<TestResponse> =>
    api.post(`${pods}/${name}/eviction`, { metadata: { name }, deleteOptions });

  async function givenRunning(api: TestApi, name: string, ready = "True"): Promise<void> {
    await api.given(pods, pod(name, { nodeName: "node-1" }));
    await api.merge(`${pods}/${name}/status`, {
      status: { phase: "Running", conditions: [{ type: "Ready", status: ready }] },
    });
  }

  async function givenBudget(api: TestApi, status: object): Promise<void> {
    await api.given(budgets, {
      metadata: { name: "web" },
      spec: { selector: { matchLabels: { app: "web" } } },
    });
    await api.merge(`${budgets}/web/status`, { status: { observedGeneration: 1, ...status } });
  }

  it("deletes a Pod gracefully and records the disruption", async () => {
    await using api = await TestApi.start();
    await givenRunning(api, "a");
    assert.equal((await evict(api, "a", { preconditions: { uid: "other" } })).status, 409);
    assert.equal((await evict(api, "a", { gracePeriodSeconds: 7 })).status, 201);
    const { body } = await api.get(`${pods}/a`);
    assert.equal(body["metadata"]?.["deletionGracePeriodSeconds"], 7);
    assert.equal(body["status"]?.["conditions"]?.[1]?.["type"], "DisruptionTarget");
  });

  it("concurrent evictions stay within the budget, and a dry run uses none of it", async () => {
    await using api = await TestApi.start();
    const names = ["a", "b", "c", "d"];
    for (const name of names) await givenRunning(api, name);
    await givenBudget(api, { disruptionsAllowed: 2 });
    assert.equal((await evict(api, "a", { dryRun: ["All"] })).status, 201);
    const responses = await Promise.all(names.map((name) => evict(api, name)));
    assert.deepEqual(responses.map(({ status }) => status).sort(), [201, 201, 429, 429]);
    const { body } = await api.get(`${budgets}/web`);
    assert.equal(Object.keys(body["status"]?.["disruptedPods"] ?? {}).length, 2);
  });

  it("an exhausted budget protects only ready Pods while the application is healthy", async () => {
    await using api = await TestApi.start();
    await givenRunning(api, "ready");
    await givenRunning(api, "unready", "False");
    await api.given(pods, pod("pending"));
    await givenBudget(api, { currentHealthy: 1, desiredHealthy: 1 });
    assert.equal(
      (await evict(api, "ready")).body["details"]?.["causes"]?.[0]?.["reason"],
      "DisruptionBudget",
    );
    assert.equal((await evict(api, "unready")).status, 201);
    assert.equal((await evict(api, "pending")).status, 201);
  });

  it("waits for the controller to observe a changed budget", async () => {
    await using api = await TestApi.start();
    await givenRunning(api, "a");
    await givenBudget(api, { disruptionsAllowed: 1 });
    await api.merge(`${budgets}/web`, { spec: { minAvailable: 1 } });
    assert.equal((await evict(api, "a")).headers["retry-after"], "10");
  });
});

describe("updates through a subresource", () => {
  it("ephemeral containers can only be added, and only there", async () => {
    await using api = await TestApi.start();
    await api.given(pods, pod("a"));
    const debug = { ephemeralContainers: [{ name: "debug", image: "busybox" }] };
    assert.equal((await strategic(api, `${pods}/a`, debug)).status, 422);
    const { body } = await strategic(api, `${pods}/a/ephemeralcontainers`, { ...debug, hostname: "ignored" });
    assert.equal(body["spec"]?.["ephemeralContainers"]?.[0]?.["imagePullPolicy"], "Always");
    assert.equal(body["spec"]?.["hostname"], undefined);
    assert.equal(
      (await api.merge(`${pods}/a/ephemeralcontainers`, { spec: { ephemeralContainers: null } })).status,
      422,
    );
  });

  it("resize changes only CPU and memory, within the QoS class", async () => {
    await using api = await TestApi.start();
    await api.given(pods, pod("a"));
    const resize = (path: string, resources: object) =>
      strategic(api, path, { containers: [{ name: "web", resources }] });
    assert.equal((await resize(`${pods}/a`, { requests: { cpu: "2" } })).status, 422);
    const { body } = await resize(`${pods}/a/resize`, { requests: { cpu: "2" } });
    assert.deepEqual(body["spec"]?.["containers"]?.[0]?.["resources"], { requests: { cpu: "2" } });
    assert.equal(body["metadata"]?.["generation"], 2);
    assert.match(
      (await resize(`${pods}/a/resize`, { limits: { "example.com/gpu": "1" } })).text,
      /only cpu and memory/,
    );
    assert.match(
      (await resize(`${pods}/a/resize`, { limits: { cpu: "2", memory: "1Gi" } })).text,
      /QOS Class/,
    );
  });
});

describe("Pod admission", () => {
  it("resolves the named or the default PriorityClass", async () => {
    await using api = await TestApi.start();
    await api.given(priorityClasses, { metadata: { name: "usual" }, value: 5, globalDefault: true });
    assert.equal(
      (await api.post(priorityClasses, { metadata: { name: "second" }, globalDefault: true })).status,
      403,
    );
    const { spec } = await api.given(pods, pod("a"));
    assert.deepEqual([spec?.["priorityClassName"], spec?.["priority"]], ["usual", 5]);
    assert.equal((await api.post(pods, pod("b", { priorityClassName: "missing" }))).status, 403);
    assert.equal((await api.post(pods, pod("b", { priority: 6 }))).status, 403);
  });

  it("adds the default tolerations that a Pod lacks", async () => {
    await using api = await TestApi.start();
    const own = { key: "node.kubernetes.io/not-ready", operator: "Exists" };
    const { spec } = await api.given(pods, pod("a", { tolerations: [own] }));
    const added = {
      key: "node.kubernetes.io/unreachable",
      operator: "Exists",
      effect: "NoExecute",
      tolerationSeconds: 300,
    };
    assert.deepEqual(spec?.["tolerations"], [own, added]);
  });

  it("applies a RuntimeClass", async () => {
    await using api = await TestApi.start();
    const sandboxed = { runtimeClassName: "sandbox" };
    assert.equal((await api.post(pods, pod("a", sandboxed))).status, 403);
    await api.given("/apis/node.k8s.io/v1/runtimeclasses", {
      metadata: { name: "sandbox" },
      handler: "runsc",
      overhead: { podFixed: { cpu: "100m" } },
      scheduling: { nodeSelector: { sandbox: "yes" } },
    });
    const { spec } = await api.given(pods, pod("a", sandboxed));
    assert.deepEqual([spec?.["overhead"], spec?.["nodeSelector"]], [{ cpu: "100m" }, { sandbox: "yes" }]);
    assert.equal(
      (await api.post(pods, pod("b", { ...sandboxed, nodeSelector: { sandbox: "no" } }))).status,
      403,
    );
    assert.equal((await api.post(pods, pod("b", { overhead: { cpu: "1" } }))).status, 403);
  });
});
