import assert from "node:assert/strict";
import { createPublicKey, verify, type webcrypto } from "node:crypto";
import { test } from "node:test";
import { createApiServer } from "../../api-server.ts";
import { TestApi, type TestJson } from "../../testdata/test-api.ts";

const core = "/api/v1/namespaces/default";
const bot = `${core}/serviceaccounts/bot`;
const username = "system:serviceaccount:default:bot";

async function start(options: Parameters<typeof TestApi.start>[0] = {}): Promise<TestApi> {
  const api = await TestApi.start(options);
  await api.given(`${core}/serviceaccounts`, {
    metadata: { name: "bot" },
    imagePullSecrets: [{ name: "pull" }],
  });
  return api;
}

async function tokenFor(api: TestApi, spec: object = {}): Promise<string> {
  return (await api.given(`${bot}/token`, { spec }))["status"]!["token"];
}

async function review(api: TestApi, token: string, audiences?: string[]): Promise<TestJson> {
  return (await api.given("/apis/authentication.k8s.io/v1/tokenreviews", { spec: { token, audiences } }))[
    "status"
  ]!;
}

async function works(api: TestApi, token: string): Promise<boolean> {
  return (await api.get("/api", { authorization: `Bearer ${token}` })).status === 200;
}

function pod(spec: object = {}, name = "a"): object {
  return { metadata: { name }, spec: { containers: [{ name: "c", image: "i" }], ...spec } };
}

test("a token authenticates its ServiceAccount until it expires", async () => {
  await using api = await start();
  const token = await tokenFor(api, { expirationSeconds: 600 });
  assert.equal((await review(api, token))["user"]?.["username"], username);
  await api.advance(599_000);
  assert.equal(await works(api, token), true);
  await api.advance(1_000);
  assert.equal(await works(api, token), false);
  assert.match((await review(api, token))["error"]!, /has expired/);
});

test("a token is valid only for its audiences", async () => {
  await using api = await start();
  const token = await tokenFor(api, { audiences: ["vault", "other"] });
  assert.equal(await works(api, token), false);
  assert.deepEqual((await review(api, token, ["vault", "third"]))["audiences"], ["vault"]);
  assert.equal((await review(api, "admin-token", ["vault"]))["authenticated"], undefined);
});

test("a token with altered claims or without a signature is rejected", async () => {
  await using api = await start();
  const [header, payload, signature] = (await tokenFor(api)).split(".");
  const [, longer] = (await tokenFor(api, { expirationSeconds: 7200 })).split(".");
  const none = Buffer.from('{"alg":"none"}').toString("base64url");
  for (const token of [`${header}.${longer}.${signature}`, `${none}.${payload}.`, `${header}.${payload}.AA`])
    assert.equal(await works(api, token), false);
});

const owners = [
  [undefined, `${core}/serviceaccounts`, { metadata: { name: "bot" } }],
  ["Pod", `${core}/pods`, pod({ serviceAccountName: "bot" }, "bot")],
  ["Secret", `${core}/secrets`, { metadata: { name: "bot" } }],
  ["Node", "/api/v1/nodes", { metadata: { name: "bot" } }],
] as const;
for (const [kind, path, object] of owners) {
  test(`a token dies with its ${kind ?? "ServiceAccount"}, even if that is recreated`, async () => {
    await using api = await start();
    if (kind !== undefined) await api.given(path, object);
    const token = await tokenFor(api, kind && { boundObjectRef: { apiVersion: "v1", kind, name: "bot" } });
    assert.equal(await works(api, token), true);
    await api.delete(`${path}/bot`);
    assert.equal(await works(api, token), false);
    await api.given(path, object);
    assert.equal(await works(api, token), false);
  });
}

test("invalid token requests are rejected", async () => {
  await using api = await start();
  await api.given(`${core}/pods`, pod());
  const bound = (kind: string, name: string, uid?: string): object => ({
    boundObjectRef: { apiVersion: "v1", kind, name, uid },
  });
  for (const [spec, status] of [
    [{ expirationSeconds: 599 }, 422],
    [{ expirationSeconds: 2 ** 33 }, 422],
    [{ audiences: "a" }, 400],
    [bound("ConfigMap", "a"), 400],
    [bound("Pod", "a"), 400],
    [bound("Pod", "a", "other-uid"), 409],
    [bound("Secret", "a"), 404],
  ] as const)
    assert.equal((await api.post(`${bot}/token`, { spec })).status, status, JSON.stringify(spec));
  assert.equal((await api.post(`${core}/serviceaccounts/absent/token`, {})).status, 404);
});

for (const tokenAlgorithm of ["EdDSA", "RS256"] as const) {
  test(`the published key verifies ${tokenAlgorithm} tokens`, async () => {
    await using api = await start({ tokenAlgorithm });
    const token = await tokenFor(api);
    const headers = { authorization: `Bearer ${token}`, host: "api.test" };
    const { body } = await api.get("/.well-known/openid-configuration", headers);
    assert.deepEqual(body["id_token_signing_alg_values_supported"], [tokenAlgorithm]);
    assert.equal(body["jwks_uri"], "https://api.test/openid/v1/jwks");
    const { keys } = JSON.parse((await api.get("/openid/v1/jwks", headers)).text) as {
      keys: [webcrypto.JsonWebKey & { kid: string }];
    };
    assert.equal(keys[0].d, undefined);
    const end = token.lastIndexOf(".");
    const key = createPublicKey({ key: keys[0], format: "jwk" });
    assert.ok(
      verify(null, Buffer.from(token.slice(0, end)), key, Buffer.from(token.slice(end + 1), "base64url")),
    );
  });
}

test("servers on one store agree on one key, and the same seed gives the same token", async () => {
  await using api = await start();
  await using other = createApiServer(api.runtime, {
    storage: api.storage,
    tokens: [{ token: "t", username: "t", groups: ["system:masters"] }],
  });
  await other.ready;
  const [own, { body }] = await Promise.all([
    api.get("/openid/v1/jwks"),
    other.handler({
      method: "GET",
      target: "/openid/v1/jwks",
      headers: { authorization: "Bearer t" },
      body: new Uint8Array(),
      client: { address: "10.0.0.9", port: 1 },
      signal: new AbortController().signal,
    }),
  ]);
  assert.equal(new TextDecoder().decode(body as Uint8Array), own.text);
  assert.doesNotMatch((await api.get("/meridian/history")).text, /service-account-key/);

  await using first = await start();
  await using second = await start();
  assert.equal(await tokenFor(first), await tokenFor(second));
});

test("a token Secret is filled in, and is revoked by deleting it or its ServiceAccount", async () => {
  await using api = await start();
  async function create(name: string, data: object = {}): Promise<string> {
    const metadata = { name, annotations: { "kubernetes.io/service-account.name": "bot" } };
    await api.given(`${core}/secrets`, { metadata, type: "kubernetes.io/service-account-token", data });
    await api.advance(1);
    return atob((await api.get(`${core}/secrets/${name}`)).body["data"]!["token"]);
  }
  const [a, b] = [await create("a"), await create("b")];
  assert.equal(await create("foreign", { token: btoa("kept") }), "kept");
  await api.delete(`${core}/secrets/a`);
  assert.deepEqual([await works(api, a), await works(api, b)], [false, true]);
  await api.delete(bot);
  await api.advance(1);
  assert.equal((await api.get(`${core}/secrets/b`)).status, 404);
  assert.equal((await api.get(`${core}/secrets/foreign`)).status, 200);
});

test("a Pod gets its ServiceAccount's pull secrets and a token volume", async () => {
  await using api = await start();
  const { spec } = await api.given(`${core}/pods`, pod({ serviceAccountName: "bot" }));
  assert.deepEqual(spec?.["imagePullSecrets"], [{ name: "pull" }]);
  const name = String(spec?.["volumes"]?.[0]?.["name"]);
  assert.match(name, /^kube-api-access-\w{5}$/);
  assert.deepEqual(spec?.["containers"]?.[0]?.["volumeMounts"], [
    { name, readOnly: true, mountPath: "/var/run/secrets/kubernetes.io/serviceaccount" },
  ]);
});

test("a Pod's automountServiceAccountToken overrides its ServiceAccount's", async () => {
  await using api = await start();
  await api.merge(bot, { automountServiceAccountToken: false });
  for (const [automountServiceAccountToken, volumes] of [
    [undefined, false],
    [true, true],
  ] as const) {
    const object = pod({ serviceAccountName: "bot", automountServiceAccountToken });
    assert.equal(
      (await api.given(`${core}/pods?dryRun=All`, object))["spec"]?.["volumes"] !== undefined,
      volumes,
    );
  }
});

test("a Pod needs its named ServiceAccount to exist, but not the default one", async () => {
  await using api = await start();
  await api.given("/api/v1/namespaces", { metadata: { name: "new" } });
  const path = "/api/v1/namespaces/new/pods";
  assert.equal((await api.given(path, pod()))["spec"]?.["serviceAccountName"], "default");
  const { status, body } = await api.post(path, pod({ serviceAccountName: "absent" }, "b"));
  assert.equal(status, 403);
  assert.match(String(body["message"]), /error looking up service account new\/absent/);
});
