import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { Controller, createOrUpdate, watchObjects } from "@meridian/controller";
import { configMapType, isNotFound, type KubeObject, type ResourceType } from "@meridian/kube";
import { testCrd } from "../testdata/test-crd.ts";
import { startTestCluster, type TestCluster } from "./index.ts";

const widgetType: ResourceType = {
  group: "example.com",
  version: "v1",
  plural: "widgets",
  kind: "Widget",
  namespaced: true,
};
const ref = { namespace: "default", name: "one" };
const widget: KubeObject = { apiVersion: "example.com/v1", kind: "Widget", metadata: ref };

function runReconciler(cluster: TestCluster, reconcile: () => Promise<void>): ReturnType<TestCluster["run"]> {
  return cluster.run((runtime, { informers }) => {
    const sources = [watchObjects(informers.informer(widgetType))];
    return new Controller(runtime, { name: "widget", sources, reconcile });
  });
}

test("clusters run in parallel, serve their CRDs at once, and share nothing", async () => {
  const clusters = await Promise.all([1, 2, 3, 4].map(() => startTestCluster({ crds: [testCrd()] })));
  for (const { client } of clusters) {
    await assert.rejects(client.get(widgetType, ref), isNotFound);
    await client.create(widgetType, widget);
  }
  for (const { stop, kubeconfig, client } of clusters) {
    await Promise.all([stop(), stop()]);
    assert.equal(existsSync(dirname(kubeconfig)), false);
    await assert.rejects(client.get(widgetType, ref), { reason: "Closed" });
  }
});

test("a controller runs until it is stopped, and can be started again", async () => {
  await using cluster = await startTestCluster({ crds: testCrd() });
  await cluster.client.create(widgetType, widget);
  for (const run of ["first", "second"]) {
    await using _running = runReconciler(cluster, async () => {
      const desired = { apiVersion: "v1", kind: "ConfigMap", metadata: ref, data: { run } };
      await createOrUpdate(cluster.client, configMapType, { desired });
    });
    const found = await cluster.waitFor(configMapType, {
      ...ref,
      until: ({ data }) => data?.["run"] === run,
    });
    assert.deepEqual(found.data, { run });
  }
});

test("a timeout shows the object's state and why the controller failed", async () => {
  await using cluster = await startTestCluster({ crds: [testCrd()] });
  await cluster.client.create(widgetType, widget);
  await new Promise<void>((resolve) =>
    runReconciler(cluster, () => {
      resolve();
      throw new Error("out of paint");
    }),
  );
  await assert.rejects(
    cluster.waitFor(configMapType, { name: "one", deadlineMs: 50 }),
    /configmaps default\/one\nIt does not exist.\n.*reconcile failed.*out of paint/,
  );
});

test("an invalid CRD is reported with its origin and field", async () => {
  const { spec, ...rest } = testCrd();
  const rejects = (crds: object[], message: RegExp): Promise<void> =>
    assert.rejects(startTestCluster({ crds }), { code: "BadFile", message });
  await rejects([{ ...rest, spec: { ...spec, scope: "Global" } }], /^crds\[0\]: CRD widgets.*spec.scope/);
  await rejects([{ ...rest, spec: { ...spec, scoped: true } }], /unknown field "spec.scoped"/);
  const sameKind = {
    ...rest,
    metadata: { name: "others.example.com" },
    spec: { ...spec, names: { kind: "Widget", plural: "others" } },
  };
  await rejects([testCrd(), sameKind], /conflicts with another CRD in spec.names/);
});

const hasKubectl = process.env["CI"] === "true" || spawnSync("kubectl", ["help"]).status === 0;

test("kubectl can use the kubeconfig while the test blocks", { skip: !hasKubectl }, async () => {
  await using cluster = await startTestCluster({ crds: [testCrd()] });
  await cluster.client.create(widgetType, widget);
  const flags = [`--kubeconfig=${cluster.kubeconfig}`, `--cache-dir=${dirname(cluster.kubeconfig)}`];
  const names = execFileSync("kubectl", [...flags, "get", "widgets", "-o=name"], { encoding: "utf8" });
  assert.equal(names, "widget.example.com/one\n");
});

test("a process that does not stop its cluster exits, prints nothing and leaves no files", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "test-cluster-"));
  t.after(() => rm(folder, { recursive: true }));
  const program = `
    import { startTestCluster } from ${JSON.stringify(new URL("index.js", import.meta.url))};
    const { client } = await startTestCluster({ crds: ${JSON.stringify(testCrd())} });
    console.log(await client.getRaw("/readyz"));`;
  const { status, stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], {
    env: { TMPDIR: folder },
    encoding: "utf8",
    timeout: 60_000,
  });
  assert.deepEqual({ status, stdout, stderr }, { status: 0, stdout: "ok\n", stderr: "" });
  assert.deepEqual(await readdir(folder), []);
});
