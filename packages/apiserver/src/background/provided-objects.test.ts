import assert from "node:assert/strict";
import { test } from "node:test";
import { type ApiServerOptions, createApiServer } from "../api-server.ts";
import { namesOf, TestApi } from "../testdata/test-api.ts";

const pem = (text: string): string => `-----BEGIN CERTIFICATE-----\n${text}\n-----END CERTIFICATE-----\n`;
const first = { rootCaPem: pem("first"), advertise: { address: "127.0.0.1", port: 6443 } };
const slicePath = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes";
const rootCaPath = "/api/v1/namespaces/default/configmaps/kube-root-ca.crt";
const providedPaths = [
  "/api/v1/namespaces/kube-node-lease",
  "/api/v1/namespaces/default/services/kubernetes",
  "/api/v1/namespaces/default/endpoints/kubernetes",
  slicePath,
  "/apis/networking.k8s.io/v1/servicecidrs/kubernetes",
  "/api/v1/namespaces/default/serviceaccounts/default",
  rootCaPath,
];

async function startAnother(api: TestApi, options: Partial<ApiServerOptions>): Promise<AsyncDisposable> {
  const server = createApiServer(api.runtime, { storage: api.storage, tokens: [], ...options });
  await server.ready;
  await api.advance(100);
  return server;
}

async function addressesOf(api: TestApi): Promise<string[]> {
  const { endpoints } = JSON.parse((await api.get(slicePath)).text) as {
    endpoints: { addresses: string[] }[];
  };
  return endpoints.flatMap(({ addresses }) => addresses).sort();
}

test("the provided objects exist when the server is ready, and are recreated after deletion", async () => {
  await using api = await TestApi.start(first);
  for (const path of providedPaths) {
    assert.equal((await api.delete(path)).status, 200, path);
    await api.advance(1_000);
    const { body, status } = await api.get(path);
    assert.deepEqual([status, body["metadata"]?.["deletionTimestamp"]], [200, undefined], path);
  }
  const service = await api.get("/api/v1/namespaces/default/services/kubernetes");
  assert.equal(service.body["spec"]?.["clusterIP"], "10.96.0.1");
  const classes = await api.get("/apis/scheduling.k8s.io/v1/priorityclasses");
  assert.deepEqual(namesOf(classes.body), ["system-cluster-critical", "system-node-critical"]);
});

test("disabled controllers provide nothing", async () => {
  await using api = await TestApi.start({
    ...first,
    disabledControllers: ["system-objects", "serviceaccount", "root-ca"],
  });
  await api.advance(1_000);
  for (const path of providedPaths) assert.equal((await api.get(path)).status, 404, path);
});

test("a new namespace gets its objects, which do not delay its deletion", async () => {
  await using api = await TestApi.start(first);
  await api.given("/api/v1/namespaces", { metadata: { name: "team" } });
  await api.advance(100);
  assert.deepEqual(namesOf((await api.get("/api/v1/namespaces/team/serviceaccounts")).body), ["default"]);
  assert.deepEqual(namesOf((await api.get("/api/v1/namespaces/team/configmaps")).body), ["kube-root-ca.crt"]);
  await api.delete("/api/v1/namespaces/team");
  await api.advance(1_000);
  assert.equal((await api.get("/api/v1/namespaces/team")).status, 404);
  assert.deepEqual(namesOf((await api.get("/api/v1/namespaces/team/serviceaccounts")).body), []);
});

test("an emptied CA bundle is restored, and another publisher's is left alone", async () => {
  await using api = await TestApi.start(first);
  for (const [written, expected] of [
    ["", pem("first")],
    [pem("other"), pem("other")],
  ]) {
    await api.merge(rootCaPath, { data: { "ca.crt": written } });
    await api.advance(100);
    assert.deepEqual((await api.get(rootCaPath)).body["data"], { "ca.crt": expected });
  }
});

test("servers on one store list each other and stop writing, and a new one removes those that stopped", async () => {
  await using api = await TestApi.start(first);
  {
    await using _second = await startAnother(api, {
      rootCaPem: pem("second"),
      advertise: { address: "127.0.0.2", port: 6443 },
    });
    assert.deepEqual(await addressesOf(api), ["127.0.0.1", "127.0.0.2"]);
    const revision = api.storage.revision();
    await api.advance(20 * 60_000);
    assert.equal(api.storage.revision(), revision);
  }
  await using _third = await startAnother(api, { advertise: { address: "127.0.0.3", port: 6443 } });
  assert.deepEqual(await addressesOf(api), ["127.0.0.1", "127.0.0.3"]);
});

test("a deleted claim stays while a scheduled Pod uses it", async () => {
  await using api = await TestApi.start();
  const claims = "/api/v1/namespaces/default/persistentvolumeclaims";
  await api.given(claims, {
    metadata: { name: "data" },
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
  });
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
  await api.given("/api/v1/namespaces/default/pods", {
    metadata: { name: "user" },
    spec: { nodeName: "node", containers: [{ name: "app", image: "app" }], volumes },
  });
  await api.delete(`${claims}/data`);
  await api.advance(5_000);
  assert.deepEqual((await api.get(`${claims}/data`)).body["metadata"]?.["finalizers"], [
    "kubernetes.io/pvc-protection",
  ]);
  await api.delete("/api/v1/namespaces/default/pods/user?gracePeriodSeconds=0");
  await api.advance(2_000);
  assert.equal((await api.get(`${claims}/data`)).status, 404);
});
