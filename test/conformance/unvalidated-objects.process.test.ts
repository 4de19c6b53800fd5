/** Objects that commit 2276403 stored without validation or defaults must remain usable. */
import assert from "node:assert/strict";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { createApiServer, openMemoryStorage } from "@meridian/apiserver";
import type { KubeObject } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { output } from "../support/command.ts";

const root = await mkdtemp(join(tmpdir(), "meridian-unvalidated-"));
after(() => rm(root, { recursive: true, force: true }));

const core = "/api/v1/namespaces/default";
const apps = "/apis/apps/v1/namespaces/default";
const contentTypes: Readonly<Record<string, string>> = {
  PATCH: "application/merge-patch+json",
  APPLY: "application/apply-patch+yaml",
};

async function openFixture() {
  const folder = await mkdtemp(join(root, "data-"));
  const archive = new URL("../../../test/fixtures/format-v1/unvalidated.tar.gz", import.meta.url);
  await output("tar", ["-xzf", fileURLToPath(archive), "-C", folder]);
  const lists = JSON.parse(await readFile(join(folder, "objects.json"), "utf8")) as Record<
    string,
    { items: KubeObject[] }
  >;
  const runtime = nodeRuntime({ dataFolder: join(folder, "data"), log: silentLogger });
  const storage = await openMemoryStorage(runtime, { persistent: true });
  const server = createApiServer(runtime, {
    storage,
    tokens: [{ token: "t", username: "admin", groups: ["system:masters"] }],
  });

  /** Sends `"METHOD path"`, asserts the status code, and returns the response's text. */
  async function expect(status: number, request: string, body?: unknown): Promise<string> {
    const [method = "", target = ""] = request.split(" ");
    const response = await server.handler({
      method: method === "APPLY" ? "PATCH" : method,
      target,
      headers: { authorization: "Bearer t", "content-type": contentTypes[method] ?? "application/json" },
      body: Buffer.from(body === undefined ? "" : JSON.stringify(body)),
      client: { address: "127.0.0.1", port: 1 },
      signal: new AbortController().signal,
    });
    const text = Buffer.from(response.body as Uint8Array).toString();
    assert.equal(response.status, status, `${request}: ${text}`);
    return text;
  }

  return {
    expect,
    paths: Object.entries(lists).flatMap(([path, { items }]) =>
      items
        .filter(({ metadata }) => metadata.namespace === "default")
        .map(({ metadata }) => `${path.replace(/[^/]+$/, "namespaces/default/$&")}/${metadata.name}`),
    ),
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]();
      await storage[Symbol.asyncDispose]();
    },
  };
}

test("every object can be labeled, replaced, given a status, deleted and finalized", async () => {
  await using api = await openFixture();
  assert.equal(api.paths.length, 14);
  for (const path of api.paths) {
    const before = JSON.parse(await api.expect(200, `GET ${path}`)) as KubeObject;
    const { apiVersion, kind, metadata } = before;
    const patched = JSON.parse(
      await api.expect(200, `PATCH ${path}`, { metadata: { labels: { a: "1" } } }),
    ) as KubeObject;
    await api.expect(200, `PUT ${path}`, {
      ...patched,
      metadata: { ...patched.metadata, labels: { a: "2" } },
    });
    await api.expect(200, `APPLY ${path}?fieldManager=test`, {
      apiVersion,
      kind,
      metadata: { name: metadata.name, labels: { b: "1" } },
    });
    if (!["Secret", "EndpointSlice"].includes(kind)) {
      await api.expect(200, `PATCH ${path}/status`, {
        metadata: { annotations: { seen: "true" } },
        status: {},
      });
    }
    await api.expect(200, `DELETE ${path}?propagationPolicy=Background`);
    await api.expect(200, `PATCH ${path}`, { metadata: { finalizers: null } });
    await api.expect(404, `GET ${path}`);
  }
});

test("an invalid object can be corrected, even in an immutable field, but cannot gain errors", async () => {
  await using api = await openFixture();
  const container = { name: "app", image: "app", resources: { limits: { cpu: "1" } } };
  const corrections = {
    [`${core}/pods/mistyped`]: { spec: { containers: [container] } },
    [`${apps}/deployments/no-selector`]: { spec: { selector: { matchLabels: { app: "web" } } } },
    [`${core}/services/bad-ip`]: { spec: { clusterIP: "10.96.0.77" } },
    [`${core}/services/no-ports`]: { spec: { ports: [{ port: 80 }] } },
    [`${core}/secrets/no-keys`]: { type: "Opaque" },
    [`${core}/persistentvolumeclaims/no-size`]: { spec: { resources: { requests: { storage: "1Gi" } } } },
  };
  await api.expect(422, `PATCH ${core}/services/no-ports`, { spec: { sessionAffinity: "Sticky" } });
  for (const [path, patch] of Object.entries(corrections)) await api.expect(200, `PATCH ${path}`, patch);
  await api.expect(422, `PATCH ${core}/services/bad-ip`, { spec: { clusterIP: "10.96.0.78" } });
});

test("objects are read with their defaults, which do not count as a change", async () => {
  await using api = await openFixture();
  const path = `${apps}/statefulsets/minimal`;
  assert.match(await api.expect(200, `GET ${path}`), /"revisionHistoryLimit":10/);
  assert.match(
    await api.expect(200, `PATCH ${path}`, { metadata: { labels: { a: "1" } } }),
    /"generation":1\b/,
  );
  await api.expect(200, `PATCH ${path}`, { spec: { replicas: 3 } });
  const job = await api.expect(200, "GET /apis/batch/v1/namespaces/default/jobs/minimal");
  assert.match(job, /"matchLabels":\{"batch.kubernetes.io\/controller-uid"/);
});

test("the cluster IPs and node ports of stored Services stay theirs", async () => {
  await using api = await openFixture();
  for (const spec of [
    { clusterIP: "10.96.0.50", ports: [{ port: 80 }] },
    { type: "NodePort", ports: [{ port: 80, nodePort: 30_080 }] },
  ]) {
    assert.match(
      await api.expect(422, `POST ${core}/services`, { metadata: { name: "new" }, spec }),
      /already allocated/,
    );
  }
  for (const name of ["fixed", "fixed-twin", "out-of-range", "bad-ip"]) {
    await api.expect(200, `PATCH ${core}/services/${name}`, { spec: { selector: { app: "web" } } });
  }
});
