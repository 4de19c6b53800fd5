import assert from "node:assert/strict";
import { test } from "node:test";
import { createApiServer } from "../api-server.ts";
import { StorageError } from "../storage/index.ts";
import { namesOf, TestApi, type TestResponse } from "../testdata/test-api.ts";

const path = "/api/v1/namespaces/default/services";
const addressesPath = "/apis/networking.k8s.io/v1/ipaddresses";
const small = { serviceCidrs: ["10.0.0.0/29"], nodePortRange: { min: 30_000, max: 30_004 } };
const fixed = { type: "NodePort", clusterIP: "10.96.0.9", ports: [{ port: 80, nodePort: 30_009 }] };

function service(name: string, spec: object = {}, metadata: object = {}): object {
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name, ...metadata },
    spec: { ports: [{ port: 80 }], ...spec },
  };
}

interface Spec {
  readonly clusterIP?: string;
  readonly clusterIPs?: readonly string[];
  readonly ipFamilies?: readonly string[];
  readonly ipFamilyPolicy?: string;
  readonly healthCheckNodePort?: number;
  readonly ports: readonly { readonly nodePort?: number }[];
}

function specOf(response: TestResponse): Spec {
  assert.ok(response.status < 300, response.text);
  return response.body["spec"] as unknown as Spec;
}

async function claimsOf(api: TestApi): Promise<string[]> {
  const { records } = await api.storage.list({ prefix: "/registry/ranges/nodeports/" });
  const addresses = namesOf((await api.get(addressesPath)).body).filter((name) => name !== "10.96.0.1");
  return [...addresses, ...records.map(({ key }) => key.split("/").at(-1) ?? "")];
}

test("a Service gets a cluster IP, node ports and a health check port, and releases them when deleted", async () => {
  await using api = await TestApi.start();
  const ports = ["TCP", "UDP"].map((protocol) => ({ name: protocol.toLowerCase(), port: 53, protocol }));
  const spec = specOf(
    await api.post(path, service("a", { type: "LoadBalancer", externalTrafficPolicy: "Local", ports })),
  );
  assert.match(spec.clusterIP ?? "", /^10\.96\./);
  assert.deepEqual(
    [spec.clusterIPs, spec.ipFamilies, spec.ipFamilyPolicy],
    [[spec.clusterIP], ["IPv4"], "SingleStack"],
  );
  assert.equal(spec.ports[0]?.nodePort, spec.ports[1]?.nodePort);
  assert.deepEqual(await claimsOf(api), [
    spec.clusterIP,
    ...[spec.ports[0]?.nodePort, spec.healthCheckNodePort].map(String).sort(),
  ]);
  await api.delete(`${path}/a`);
  assert.deepEqual(await claimsOf(api), []);
});

test("headless and ExternalName Services, dry runs and refused writes claim nothing", async () => {
  await using api = await TestApi.start();
  await api.given(path, service("headless", { clusterIP: "None" }));
  const alias = specOf(
    await api.post(path, service("alias", { type: "ExternalName", externalName: "example.com" })),
  );
  assert.equal(alias.clusterIP, undefined);
  assert.ok(
    specOf(await api.post(`${path}?dryRun=All`, service("dry", { type: "NodePort" }))).ports[0]?.nodePort,
  );
  assert.equal((await api.post(path, service("headless", fixed))).status, 409);
  assert.equal(
    (await api.post(path, service("invalid", { ...fixed, sessionAffinity: "Sticky" }))).status,
    422,
  );
  assert.deepEqual(await claimsOf(api), []);
});

for (const [spec, message] of [
  [{ clusterIP: "10.96.0.9" }, /spec.clusterIPs: .*provided IP is already allocated/],
  [{ clusterIP: "10.96.0.0" }, /spec.clusterIPs: .*The range of valid IPs is 10.96.0.0\/16/],
  [{ clusterIP: "fd00::1" }, /spec.clusterIPs\[0\]: .*IPv6 is not configured/],
  [{ ipFamilyPolicy: "RequireDualStack" }, /spec.ipFamilyPolicy: .*not configured for dual-stack/],
  [
    { type: "NodePort", ports: fixed.ports },
    /spec.ports\[0\].nodePort: .*provided port is already allocated/,
  ],
  [{ type: "NodePort", ports: [{ port: 80, nodePort: 80 }] }, /The range of valid ports is 30000-32767/],
] as const) {
  test(`the request for ${JSON.stringify(spec)} is refused`, async () => {
    await using api = await TestApi.start();
    await api.given(path, service("first", fixed));
    const response = await api.post(path, service("second", spec));
    assert.equal(response.status, 422);
    assert.match(String(response.body["message"]), message);
    assert.deepEqual(await claimsOf(api), ["10.96.0.9", "30009"]);
  });
}

test("an update keeps the allocations that it omits, and a new type takes or releases them", async () => {
  await using api = await TestApi.start();
  await api.given(path, service("a", fixed));
  await api.put(`${path}/a`, service("a", { type: "LoadBalancer", selector: { app: "a" } }));
  assert.deepEqual(await claimsOf(api), ["10.96.0.9", "30009"]);
  assert.match(
    (await api.merge(`${path}/a`, { spec: { clusterIP: "10.96.0.8" } })).text,
    /may not change once set/,
  );

  specOf(await api.merge(`${path}/a`, { spec: { type: "ClusterIP" } }));
  assert.deepEqual(await claimsOf(api), ["10.96.0.9"]);
  specOf(await api.merge(`${path}/a`, { spec: { type: "ExternalName", externalName: "example.com" } }));
  assert.deepEqual(await claimsOf(api), []);
  const spec = specOf(await api.merge(`${path}/a`, { spec: { type: "NodePort", externalName: null } }));
  assert.deepEqual(await claimsOf(api), [spec.clusterIP, String(spec.ports[0]?.nodePort)]);
});

test("applying the same manifest again writes nothing", async () => {
  await using api = await TestApi.start();
  const apply = () => api.apply(`${path}/a?fieldManager=test`, service("a", { type: "NodePort" }));
  const first = await apply();
  const revision = api.storage.revision();
  assert.deepEqual((await apply()).body, first.body);
  assert.equal(api.storage.revision(), revision);
});

test("a terminating Service keeps its allocations until its last finalizer is removed", async () => {
  await using api = await TestApi.start();
  await api.given(path, service("a", fixed, { finalizers: ["example.com/hold"] }));
  await api.delete(`${path}/a`);
  assert.deepEqual(await claimsOf(api), ["10.96.0.9", "30009"]);
  await api.merge(`${path}/a`, { metadata: { finalizers: null } });
  await api.given(path, service("b", fixed));
});

test("a dual-stack Service gains and releases its secondary address with its policy", async () => {
  await using api = await TestApi.start({ serviceCidrs: ["10.96.0.0/16", "fd00::/108"] });
  await api.given(path, service("a", { clusterIP: "10.96.0.9" }));
  const dual = specOf(await api.merge(`${path}/a`, { spec: { ipFamilyPolicy: "PreferDualStack" } }));
  assert.match(dual.clusterIPs?.join() ?? "", /^10\.96\.0\.9,fd00::/);
  assert.deepEqual(specOf(await api.put(`${path}/a`, service("a", { clusterIP: "10.96.0.9" }))), dual);
  assert.deepEqual(
    specOf(await api.merge(`${path}/a`, { spec: { ipFamilyPolicy: "SingleStack" } })).ipFamilies,
    ["IPv4"],
  );
  assert.deepEqual(await claimsOf(api), ["10.96.0.9"]);
});

test("two servers on one store hand out each value once, and a ServiceCIDR extends a full range", async () => {
  await using api = await TestApi.start(small);
  const tokens = [{ token: "admin-token", username: "admin", groups: ["system:masters"] }];
  await using second = createApiServer(api.runtime, { storage: api.storage, tokens, ...small });
  const other = api.through(second);
  const created = await Promise.all(
    [api, other, api, other, api].map((each, index) =>
      each.post(path, service(`s${index}`, { type: "NodePort" })),
    ),
  );
  assert.deepEqual(
    created.map((each) => specOf(each).clusterIP).sort(),
    [2, 3, 4, 5, 6].map((host) => `10.0.0.${host}`),
  );
  assert.equal(new Set(created.map((each) => specOf(each).ports[0]?.nodePort)).size, 5);
  assert.match((await other.post(path, service("more"))).text, /range is full/);

  await api.given("/apis/networking.k8s.io/v1/servicecidrs", {
    metadata: { name: "extra" },
    spec: { cidrs: ["10.1.0.0/24"] },
  });
  assert.match(specOf(await other.post(path, service("more"))).clusterIP ?? "", /^10\.1\.0\./);
});

test("claims that a crash leaves behind do not block a retry, and expire for other Services", async (t) => {
  await using api = await TestApi.start();
  const create = api.storage.create.bind(api.storage);
  async function crashWhileCreating(name: string): Promise<void> {
    const fail = () => Promise.reject(new StorageError("Closed", "killed"));
    t.mock.method(api.storage, "delete", fail);
    t.mock.method(api.storage, "create", (key: string, value: Uint8Array) =>
      key.endsWith(`/${name}`) ? fail() : create(key, value),
    );
    assert.equal((await api.post(path, service(name, fixed))).status, 503);
    t.mock.restoreAll();
  }

  await crashWhileCreating("a");
  assert.equal((await api.post(path, service("b", fixed))).status, 422);
  await api.given(path, service("a", fixed));
  await api.delete(`${path}/a`);

  await crashWhileCreating("a");
  await api.advance(4 * 60_000);
  await api.given(path, service("b", fixed));
  await api.delete(`${path}/b`);

  await crashWhileCreating("a");
  await api.advance(10 * 60_000);
  assert.deepEqual(await claimsOf(api), []);
});
