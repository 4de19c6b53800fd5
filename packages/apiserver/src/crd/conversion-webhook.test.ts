import assert from "node:assert/strict";
import { test } from "node:test";
import type { HttpClientRequest } from "@meridian/runtime";
import { definitionsPath, namesOf, TestApi } from "../testdata/test-api.ts";

const pathOf = (plural: string, version: string): string => `/apis/example.com/${version}/${plural}`;

/** Creates a CRD with a conversion webhook, and a small and a large object in the stored version. */
async function givenKind(api: TestApi, plural: string, kind: string): Promise<void> {
  const schema = { openAPIV3Schema: { type: "object", properties: { data: { type: "string" } } } };
  await api.given(definitionsPath, {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.example.com` },
    spec: {
      group: "example.com",
      scope: "Cluster",
      names: { plural, kind },
      versions: ["v1", "v2"].map((name) => ({ name, served: true, storage: name === "v1", schema })),
      conversion: {
        strategy: "Webhook",
        webhook: { clientConfig: { url: "https://webhook.test" }, conversionReviewVersions: ["v1beta1"] },
      },
    },
  });
  await api.advance(10);
  for (const [name, data] of Object.entries({ small: "", large: "x".repeat(300_000) }))
    await api.given(pathOf(plural, "v1"), { apiVersion: "example.com/v1", kind, metadata: { name }, data });
}

for (const [name, suffix, limit, otherSuffix] of [
  ["large", "", 2, "/small"],
  ["small", "/small", 64, ""],
] as const)
  test(`a CRD has at most ${limit} ${name} conversions at a time, which delay nothing else`, async (t) => {
    await using api = await TestApi.start();
    const held: (() => void)[] = [];
    let isHanging = true;
    async function* respond({ body }: HttpClientRequest): AsyncGenerator<Uint8Array> {
      const { request } = JSON.parse(new TextDecoder().decode(body)) as { request: { objects: object[] } };
      if (isHanging) await new Promise<void>((resolve) => held.push(resolve));
      const convertedObjects = request.objects.map((object) =>
        Object.assign(object, { apiVersion: "example.com/v2" }),
      );
      yield Buffer.from(JSON.stringify({ response: { result: { status: "Success" }, convertedObjects } }));
    }
    t.mock.method(api.runtime.network, "httpClient", () => ({
      request: async (request: HttpClientRequest) => ({ status: 200, headers: {}, body: respond(request) }),
      [Symbol.asyncDispose]: async () => {},
    }));
    await givenKind(api, "widgets", "Widget");
    await givenKind(api, "gadgets", "Gadget");
    const target = pathOf("widgets", "v2") + suffix;
    const reads = Array.from({ length: limit + 2 }, () => api.get(target));
    await api.advance(10);
    assert.equal(held.length, limit);

    held[0]!();
    await api.advance(10);
    assert.equal(held.length, limit + 1);

    isHanging = false;
    for (const other of [
      pathOf("widgets", "v2") + otherSuffix,
      pathOf("widgets", "v1") + suffix,
      pathOf("gadgets", "v2") + suffix,
    ])
      assert.equal((await api.get(other)).status, 200);

    // The mock ignores the calls' own timeouts, so the last read waits for the whole 30 s.
    await api.advance(30_000);
    for (const release of held) release();
    const responses = await Promise.all(reads);
    assert.deepEqual(
      responses.map(({ status }) => status),
      [...held.map(() => 200), 429],
    );
    assert.equal(responses.at(-1)!.headers["retry-after"], "1");

    isHanging = true;
    held.length = 0;
    for (let index = 0; index <= limit; index++) void api.get(target);
    await api.advance(10);
    assert.equal(held.length, limit);
  });

test("a large list is converted in batches, and keeps its order", async (t) => {
  await using api = await TestApi.start();
  const batches: number[] = [];
  async function* respond({ body }: HttpClientRequest): AsyncGenerator<Uint8Array> {
    const { objects } = JSON.parse(new TextDecoder().decode(body)).request as { objects: object[] };
    batches.push(objects.length);
    const convertedObjects = objects.map((object) => Object.assign(object, { apiVersion: "example.com/v2" }));
    yield Buffer.from(JSON.stringify({ response: { result: { status: "Success" }, convertedObjects } }));
  }
  t.mock.method(api.runtime.network, "httpClient", () => ({
    request: async (request: HttpClientRequest) => ({ status: 200, headers: {}, body: respond(request) }),
    [Symbol.asyncDispose]: async () => {},
  }));
  await givenKind(api, "widgets", "Widget");
  const huge = {
    apiVersion: "example.com/v1",
    kind: "Widget",
    metadata: { name: "huge" },
    data: "x".repeat(600_000),
  };
  await api.given(pathOf("widgets", "v1"), huge);
  assert.deepEqual(namesOf((await api.get(pathOf("widgets", "v2"))).body), ["huge", "large", "small"]);
  assert.deepEqual(batches, [1, 2]);
});
