import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { configMap, configMapsPath, TestApi, type TestResponse } from "../../testdata/test-api.ts";

async function givenWebhooks(
  t: TestContext,
  api: TestApi,
  { plural, count, respond }: { plural: string; count: number; respond: () => AsyncGenerator<Uint8Array> },
): Promise<void> {
  t.mock.method(api.runtime.network, "httpClient", () => ({
    request: async () => ({ status: 200, headers: {}, body: respond() }),
    [Symbol.asyncDispose]: async () => {},
  }));
  await api.given(`/apis/admissionregistration.k8s.io/v1/${plural}`, {
    metadata: { name: "a" },
    webhooks: Array.from({ length: count }, (_, index) => ({
      name: `w${index}.example.com`,
      clientConfig: { url: "https://webhook.test" },
      sideEffects: "None",
      admissionReviewVersions: ["v1beta1"],
      rules: [{ operations: ["CREATE"], apiGroups: [""], apiVersions: ["v1"], resources: ["configmaps"] }],
    })),
  });
}

/** Creates a ConfigMap, to which each of the webhooks adds a value of the given size. */
async function createWith(t: TestContext, sizesMiB: readonly number[]): Promise<TestResponse> {
  await using api = await TestApi.start();
  let calls = 0;
  async function* respond(): AsyncGenerator<Uint8Array> {
    const operation = { op: "add", path: `/data/k${calls}`, value: "x".repeat(sizesMiB[calls++]! * 2 ** 20) };
    const patch = Buffer.from(JSON.stringify([operation])).toString("base64");
    yield Buffer.from(JSON.stringify({ response: { allowed: true, patch } }));
  }
  await givenWebhooks(t, api, { plural: "mutatingwebhookconfigurations", count: sizesMiB.length, respond });
  return await api.post(configMapsPath, { ...configMap("a"), data: { a: "" } });
}

test("a webhook's patch has the size limit of a request body", async (t) => {
  assert.equal((await createWith(t, [0.5])).status, 201);
  const { body } = await createWith(t, [3]);
  assert.match(body["message"]!, /"w0.example.com".* response.patch exceeds the limit of 3145728 bytes/);
});

test("the first webhook that makes an object too large to store ends the write", async (t) => {
  const { body } = await createWith(t, [2.5, 2.5, 2.5]);
  assert.match(body["message"]!, /"w1.example.com".* limit is 4194304 bytes/);
});

for (const [size, expected] of [
  [1, 20],
  [1_000_000, 8],
] as const)
  test(`an object of ${size} bytes goes to ${expected} of 20 validating webhooks at a time`, async (t) => {
    await using api = await TestApi.start();
    const calls = { total: 0, open: 0, openMax: 0 };
    async function* respond(): AsyncGenerator<Uint8Array> {
      calls.total++;
      calls.openMax = Math.max(calls.openMax, ++calls.open);
      await api.runtime.clock.sleep(10);
      calls.open--;
      yield Buffer.from(JSON.stringify({ response: { allowed: true } }));
    }
    await givenWebhooks(t, api, { plural: "validatingwebhookconfigurations", count: 20, respond });
    const created = api.post(configMapsPath, { ...configMap("a"), data: { a: "x".repeat(size) } });
    await api.advance(100);
    assert.deepEqual([(await created).status, calls], [201, { total: 20, open: 0, openMax: expected }]);
  });
