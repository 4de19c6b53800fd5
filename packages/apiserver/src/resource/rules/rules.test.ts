/** The rules that e2e/apiserver-differential.test.ts cannot reach with one object, and the most common mistakes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TestApi, type TestResponse } from "../../testdata/test-api.ts";

const core = "/api/v1/namespaces/default";
const networking = "/apis/networking.k8s.io/v1";
const ingresses = `${networking}/namespaces/default/ingresses`;
const slices = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices";
const claims = `${core}/persistentvolumeclaims`;
const claimSpec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
const metadata = { name: "a" };
const base64 = (text: string): string => Buffer.from(text).toString("base64");

function causesOf({ text }: TestResponse): string[] {
  const { details } = JSON.parse(text) as { details?: { causes?: { field: string; reason: string }[] } };
  return (details?.causes ?? []).map(({ field, reason }) => `${reason.replace("FieldValue", "")} ${field}`);
}

test("common mistakes are refused with kube-apiserver's field paths and reasons", async () => {
  const mistakes: readonly (readonly [path: string, fields: object, ...causes: string[]])[] = [
    [`${core}/services`, { spec: {} }, "Required spec.ports"],
    [`${core}/services`, { spec: { clusterIP: "zz", ports: [{ port: 80 }] } }, "Invalid spec.clusterIPs[0]"],
    [
      `${core}/services`,
      { spec: { ports: [{ name: "a", port: 80 }, { port: 81 }] } },
      "Required spec.ports[1].name",
    ],
    [ingresses, { spec: { rules: [{ host: "Bad_Host" }] } }, "Invalid spec.rules[0].host"],
    [
      slices,
      { addressType: "IPv4", endpoints: [{ addresses: ["nope"] }] },
      "Invalid endpoints[0].addresses[0]",
    ],
    [
      slices,
      { addressType: "IPv4", endpoints: [{ addresses: ["127.0.0.1"] }] },
      "Invalid endpoints[0].addresses[0]",
    ],
    [
      slices,
      { addressType: "IPv4", endpoints: [{ addresses: ["fd00::1"] }] },
      "Invalid endpoints[0].addresses",
    ],
    [`${core}/secrets`, { type: "kubernetes.io/tls" }, "Required data[tls.crt]", "Required data[tls.key]"],
    [claims, { spec: { accessModes: ["ReadWriteOnce"] } }, "Required spec.resources[storage]"],
    [`${core}/resourcequotas`, { spec: { hard: { pods: "1.5" } } }, "Invalid spec.hard[pods]"],
    [
      `${networking}/namespaces/default/networkpolicies`,
      { spec: { egress: [{ to: [{ ipBlock: { cidr: "10.0.0.1/8" } }] }] } },
      "Invalid spec.egress[0].to[0].ipBlock.cidr",
    ],
  ];
  await using api = await TestApi.start();
  for (const [path, fields, ...causes] of mistakes) {
    assert.deepEqual(causesOf(await api.post(path, { metadata, ...fields })), causes);
  }
});

test("a namespace is labeled with its name, even a generated one", async () => {
  await using api = await TestApi.start();
  const { metadata: created } = await api.given("/api/v1/namespaces", {
    metadata: { generateName: "team-" },
  });
  assert.deepEqual(created?.["labels"], { "kubernetes.io/metadata.name": created?.["name"] });
});

test("an error about a Secret does not contain its value", async () => {
  await using api = await TestApi.start();
  const secret = {
    metadata,
    type: "kubernetes.io/dockerconfigjson",
    stringData: { ".dockerconfigjson": "hunter2" },
  };
  const response = await api.post(`${core}/secrets`, secret);
  assert.deepEqual(causesOf(response), ["Invalid data[.dockerconfigjson]"]);
  assert.ok(!response.text.includes("hunter2") && !response.text.includes(base64("hunter2")));
});

test("a claim or Ingress without a class gets the newest default class", async () => {
  await using api = await TestApi.start();
  for (const name of ["older", "newer"]) {
    const annotations = { "storageclass.kubernetes.io/is-default-class": "true" };
    await api.given("/apis/storage.k8s.io/v1/storageclasses", {
      metadata: { name, annotations },
      provisioner: "example.com/disk",
    });
    await api.advance(1_000);
  }
  const claim = await api.given(claims, { metadata, spec: claimSpec });
  assert.equal(claim["spec"]?.["storageClassName"], "newer");
  const classless = await api.given(claims, {
    metadata: { name: "b" },
    spec: { ...claimSpec, storageClassName: "" },
  });
  assert.equal(classless["spec"]?.["storageClassName"], "");

  const annotations = { "ingressclass.kubernetes.io/is-default-class": "true" };
  await api.given(`${networking}/ingressclasses`, {
    metadata: { name: "edge", annotations },
    spec: { controller: "example.com/edge" },
  });
  const ingress = await api.given(ingresses, { metadata, spec: { rules: [{ host: "example.com" }] } });
  assert.equal(ingress["spec"]?.["ingressClassName"], "edge");
});

test("a device taint records when it was added, unless the client does", async () => {
  await using api = await TestApi.start();
  const taint = { key: "example.com/broken", effect: "NoExecute" };
  const earlier = { ...taint, key: "example.com/old", timeAdded: "2020-01-02T03:04:05Z" };
  const pool = { name: "a", generation: 1, resourceSliceCount: 1 };
  const devices = [{ name: "gpu", taints: [taint, earlier] }];
  const slice = await api.given("/apis/resource.k8s.io/v1/resourceslices", {
    metadata,
    spec: { driver: "example.com", pool, allNodes: true, devices },
  });
  const timeAdded = slice["metadata"]?.["creationTimestamp"];
  assert.deepEqual(slice["spec"]?.["devices"]?.[0]?.["taints"], [{ ...taint, timeAdded }, earlier]);
});

test("a claim drops a dataSource that is neither a claim nor a snapshot, unless it has a dataSourceRef", async () => {
  await using api = await TestApi.start();
  const clone = { apiGroup: null, kind: "PersistentVolumeClaim", name: "b" };
  const backup = { apiGroup: "example.com", kind: "Backup", name: "b" };
  for (const [fields, expected] of [
    [{ dataSource: {} }, undefined],
    [{ dataSource: backup }, undefined],
    [{ dataSource: clone }, clone],
    [{ dataSource: backup, dataSourceRef: backup }, backup],
  ]) {
    const { spec } = await api.given(`${claims}?dryRun=All`, { metadata, spec: { ...claimSpec, ...fields } });
    assert.deepEqual([spec?.["dataSource"], spec?.["dataSourceRef"]], [expected, expected]);
  }
});

test("a claim can be bound once, and can grow only when it is bound", async () => {
  await using api = await TestApi.start();
  await api.given(claims, { metadata, spec: claimSpec });
  const resize = (storage: string) =>
    api.merge(`${claims}/a`, { spec: { resources: { requests: { storage } } } });
  assert.deepEqual(causesOf(await resize("2Gi")), ["Forbidden spec"]);
  assert.equal((await api.merge(`${claims}/a`, { spec: { volumeName: "disk" } })).status, 200);
  assert.deepEqual(causesOf(await api.merge(`${claims}/a`, { spec: { volumeName: "other" } })), [
    "Forbidden spec",
  ]);
  await api.merge(`${claims}/a/status`, { status: { phase: "Bound", capacity: { storage: "1Gi" } } });
  assert.equal((await resize("2Gi")).status, 200);
  assert.deepEqual(causesOf(await resize("500Mi")), ["Forbidden spec.resources.requests.storage"]);
});

test("a certificate request records its requester, and is approved only through its subresource and with permission", async () => {
  await using api = await TestApi.start();
  const path = "/apis/certificates.k8s.io/v1/certificatesigningrequests";
  const request = base64("-----BEGIN CERTIFICATE REQUEST-----\nAA==\n-----END CERTIFICATE REQUEST-----\n");
  const spec = {
    request,
    signerName: "example.com/signer",
    usages: ["client auth"],
    username: "someone-else",
  };
  assert.equal((await api.given(path, { metadata, spec }))["spec"]?.["username"], "admin");

  const approved = { status: { conditions: [{ type: "Approved", status: "True" }] } };
  assert.deepEqual(causesOf(await api.merge(`${path}/a/status`, approved)), ["Forbidden status.conditions"]);

  const rbac = "/apis/rbac.authorization.k8s.io/v1";
  const apiGroups = ["certificates.k8s.io"];
  const mayPatch = { apiGroups, resources: ["certificatesigningrequests/approval"], verbs: ["patch"] };
  const mayApprove = {
    apiGroups,
    resources: ["signers"],
    resourceNames: ["example.com/*"],
    verbs: ["approve"],
  };
  await api.given(`${rbac}/clusterroles`, { metadata, rules: [mayPatch] });
  await api.given(`${rbac}/clusterrolebindings`, {
    metadata,
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "a" },
    subjects: [{ apiGroup: "rbac.authorization.k8s.io", kind: "User", name: "guest" }],
  });
  const approveAsGuest = () =>
    api.request("PATCH", `${path}/a/approval`, {
      body: approved,
      contentType: "application/merge-patch+json",
      headers: { authorization: "Bearer guest-token" },
    });
  assert.match((await approveAsGuest()).text, /not permitted to approve/);
  await api.merge(`${rbac}/clusterroles/a`, { rules: [mayPatch, mayApprove] });
  assert.match((await approveAsGuest()).text, /"lastUpdateTime":"\d/);
  const withdrawn = await api.merge(`${path}/a/approval`, { status: { conditions: null } });
  assert.deepEqual(causesOf(withdrawn), ["Forbidden status.conditions"]);
});

test("a LimitRange without a name is named with a UUID", async () => {
  await using api = await TestApi.start();
  for (const unnamed of [{}, { name: "" }]) {
    const created = await api.given(`${core}/limitranges`, { metadata: unnamed, spec: { limits: [] } });
    assert.match(String(created["metadata"]?.["name"]), /^[\da-f-]{36}$/);
  }
});
