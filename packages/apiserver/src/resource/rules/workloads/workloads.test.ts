import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { applyMergePatch, type JsonObject, type Status } from "@meridian/kube";
import { TestApi, type TestResponse } from "../../../testdata/test-api.ts";
import { validateCronSchedule } from "./cron-schedule.ts";

// e2e/apiserver-differential.test.ts compares these rules with kube-apiserver's in more detail.

const container = { name: "web", image: "nginx" };
const template = { metadata: { labels: { app: "web" } }, spec: { containers: [container] } };
const selected = { selector: { matchLabels: { app: "web" } }, template };
const jobSpec = { template: { spec: { containers: [container], restartPolicy: "Never" } } };

const kinds = {
  pods: { group: "/api/v1", spec: template.spec },
  deployments: { group: "/apis/apps/v1", spec: selected },
  statefulsets: { group: "/apis/apps/v1", spec: selected },
  daemonsets: { group: "/apis/apps/v1", spec: selected },
  jobs: { group: "/apis/batch/v1", spec: jobSpec },
  cronjobs: { group: "/apis/batch/v1", spec: { schedule: "@daily", jobTemplate: { spec: jobSpec } } },
  horizontalpodautoscalers: {
    group: "/apis/autoscaling/v2",
    spec: { maxReplicas: 3, scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "web" } },
  },
  poddisruptionbudgets: { group: "/apis/policy/v1", spec: { minAvailable: 1 } },
};
type Plural = keyof typeof kinds;

const pathOf = (plural: Plural): string => `${kinds[plural].group}/namespaces/default/${plural}`;

function create(api: TestApi, plural: Plural, changes: JsonObject = {}): Promise<TestResponse> {
  const spec = applyMergePatch(kinds[plural].spec, changes);
  return api.post(pathOf(plural), { metadata: { name: "web" }, spec });
}

function refusedFields({ body, status }: TestResponse): readonly string[] {
  if (status < 300) return [];
  return (body as unknown as Status).details?.causes?.map(({ field = "" }) => field) ?? [];
}

const withContainer = (fields: JsonObject): JsonObject => ({ containers: [{ ...container, ...fields }] });

describe("workload defaults", () => {
  for (const [image, policy] of [
    ["nginx", "Always"],
    ["nginx:latest", "Always"],
    ["registry.example.com:5000/nginx", "Always"],
    ["nginx:1.27", "IfNotPresent"],
    [`nginx@sha256:${"0".repeat(64)}`, "IfNotPresent"],
  ] as const) {
    it(`${image} is pulled ${policy}`, async () => {
      await using api = await TestApi.start();
      const { body } = await create(api, "pods", withContainer({ image }));
      assert.equal(body["spec"]?.["containers"]?.[0]?.["imagePullPolicy"], policy);
    });
  }

  for (const [qosClass, resources] of [
    ["BestEffort", {}],
    ["Burstable", { limits: { cpu: "1" } }],
    ["Guaranteed", { limits: { cpu: "1", memory: "1Gi" } }],
  ] as const) {
    it(`a new Pod is Pending and ${qosClass}`, async () => {
      await using api = await TestApi.start();
      const { body } = await create(api, "pods", withContainer({ resources }));
      assert.deepEqual(body["status"], { phase: "Pending", qosClass });
    });
  }

  it("a Job selects its Pods by its UID", async () => {
    await using api = await TestApi.start();
    const { body } = await create(api, "jobs");
    const uid = body["metadata"]?.["uid"];
    assert.deepEqual(body["spec"]?.["selector"], {
      matchLabels: { "batch.kubernetes.io/controller-uid": uid },
    });
    assert.equal(body["spec"]?.["template"]?.["metadata"]?.["labels"]?.["job-name"], "web");
  });

  it("a ReplicationController selects the labels of its template", async () => {
    await using api = await TestApi.start();
    const path = "/api/v1/namespaces/default/replicationcontrollers";
    await api.given(path, { metadata: { name: "web" }, spec: { template } });
    assert.equal((await api.get(`${path}/web/scale`)).body["status"]?.["selector"], "app=web");
  });

  for (const plural of Object.keys(kinds) as Plural[]) {
    it(`replacing ${plural} with what was read writes nothing`, async () => {
      await using api = await TestApi.start();
      const { body } = await create(api, plural);
      assert.deepEqual((await api.put(`${pathOf(plural)}/web`, body)).body, body);
    });
  }
});

describe("objects that were stored without validation", () => {
  const cases: readonly (readonly [Plural, string, JsonObject, JsonObject])[] = [
    ["pods", "core", withContainer({ resources: { limits: { cpu: "lots" } } }), template.spec],
    ["pods", "core", {}, template.spec],
    ["deployments", "apps", { template }, selected],
    ["jobs", "batch", { template }, { ...selected, manualSelector: true, template: jobSpec.template }],
  ];
  for (const [plural, group, spec, correction] of cases) {
    it(`${plural} with ${JSON.stringify(spec)} can be labeled, corrected and deleted`, async () => {
      await using api = await TestApi.start();
      const metadata = { name: "web", namespace: "default", uid: "1", generation: 1 };
      const { apiVersion, kind } = (
        await api.post(`${pathOf(plural)}?dryRun=All`, { metadata, spec: kinds[plural].spec })
      ).body;
      const stored = new TextEncoder().encode(JSON.stringify({ apiVersion, kind, metadata, spec }));
      await api.storage.create(`/registry/${group}/${plural}/default/web`, stored);
      const path = `${pathOf(plural)}/web`;
      for (const patch of [{ metadata: { labels: { seen: "yes" } } }, { spec: correction }]) {
        const { status, text } = await api.merge(path, patch);
        assert.equal(status, 200, text);
      }
      assert.equal((await api.delete(path)).status, 200);
    });
  }
});

describe("workload validation", () => {
  const creates: readonly (readonly [Plural, JsonObject, string])[] = [
    ["pods", { containers: [] }, "spec.containers"],
    ["pods", { containers: [container, container] }, "spec.containers[1].name"],
    [
      "pods",
      withContainer({ volumeMounts: [{ name: "none", mountPath: "/data" }] }),
      "spec.containers[0].volumeMounts[0].name",
    ],
    [
      "pods",
      withContainer({ resources: { requests: { cpu: "2" }, limits: { cpu: "1" } } }),
      "spec.containers[0].resources.requests",
    ],
    ["pods", withContainer({ livenessProbe: {} }), "spec.containers[0].livenessProbe"],
    ["deployments", { replicas: -1 }, "spec.replicas"],
    ["deployments", { selector: { matchLabels: { app: "other" } } }, "spec.template.metadata.labels"],
    ["deployments", { strategy: { type: "Recreate", rollingUpdate: {} } }, "spec.strategy.rollingUpdate"],
    ["jobs", { template: { spec: { restartPolicy: null } } }, "spec.template.spec.restartPolicy"],
    ["cronjobs", { schedule: "every day" }, "spec.schedule"],
    ["cronjobs", { timeZone: "Europe/Nowhere" }, "spec.timeZone"],
    ["horizontalpodautoscalers", { minReplicas: 4 }, "spec.maxReplicas"],
    ["poddisruptionbudgets", { maxUnavailable: 1 }, "spec"],
  ];
  for (const [plural, changes, field] of creates) {
    it(`refuses ${plural} with ${JSON.stringify(changes)}`, async () => {
      await using api = await TestApi.start();
      assert.deepEqual(refusedFields(await create(api, plural, changes)), [field]);
    });
  }

  const updates: readonly (readonly [Plural, object, readonly string[]])[] = [
    ["pods", { activeDeadlineSeconds: 60 }, []],
    ["pods", { nodeName: "node-1" }, ["spec"]],
    [
      "deployments",
      { selector: { matchExpressions: [{ key: "app", operator: "Exists" }] } },
      ["spec.selector"],
    ],
    ["statefulsets", { replicas: 3 }, []],
    ["statefulsets", { serviceName: "other" }, ["spec"]],
    ["jobs", { parallelism: 2 }, []],
    ["jobs", { template: { spec: { nodeSelector: { disk: "ssd" } } } }, ["spec.template"]],
  ];
  for (const [plural, spec, fields] of updates) {
    it(`${fields.length > 0 ? "refuses" : "allows"} changing ${plural} to ${JSON.stringify(spec)}`, async () => {
      await using api = await TestApi.start();
      await create(api, plural);
      assert.deepEqual(refusedFields(await api.merge(`${pathOf(plural)}/web`, { spec })), fields);
    });
  }

  it("reads cron schedules", () => {
    for (const valid of [
      "* * * * *",
      "*/15 9-17 ? JAN,jul mon-fri",
      "5/10 0 1 1 0",
      "@hourly",
      "@every 1h30m",
    ]) {
      assert.deepEqual(validateCronSchedule(valid), [], valid);
    }
    for (const invalid of [
      "* * * * * *",
      "60 * * * *",
      "* * * * 7",
      "*/0 * * * *",
      "5-1 * * * *",
      "@often",
      "TZ=UTC @daily",
    ]) {
      assert.equal(validateCronSchedule(invalid).length, 1, invalid);
    }
  });
});
