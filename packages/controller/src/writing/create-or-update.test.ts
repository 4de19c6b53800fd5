import assert from "node:assert/strict";
import { test } from "node:test";
import { alreadyExists, conflict, freeze, notFound, type ConfigMap, type KubeObject } from "@meridian/kube";
import { Simulation } from "@meridian/runtime/sim";
import type { KubeClient } from "../client/kube-client.ts";
import { configMaps } from "../testdata/informer-harness.ts";
import { createOrUpdate, withDesired } from "./create-or-update.ts";
import { retryOnConflict } from "./retry-on-conflict.ts";

/** A fake server with one object, which records its requests. */
class OneObject {
  stored: ConfigMap | undefined;
  readonly sent: string[] = [];
  /** Called before each write to simulate a concurrent writer. */
  otherWriter: () => void = () => {};
  #version = 1;

  readonly client = {
    get: async () => {
      this.sent.push("get");
      if (this.stored === undefined) throw notFound(configMaps, "a");
      return this.stored;
    },
    create: async (_: unknown, object: ConfigMap) => {
      this.sent.push("create");
      this.otherWriter();
      if (this.stored !== undefined) throw alreadyExists(configMaps, "a");
      return this.store(object);
    },
    update: async (_: unknown, object: ConfigMap) => {
      this.sent.push("update");
      this.otherWriter();
      if (this.stored === undefined) throw notFound(configMaps, "a");
      if (object.metadata.resourceVersion !== this.stored.metadata.resourceVersion)
        throw conflict(configMaps, "a");
      return this.store(object);
    },
  } as unknown as Pick<KubeClient, "get" | "create" | "update">;

  store(object: ConfigMap): ConfigMap {
    this.stored = freeze({
      ...object,
      metadata: { ...object.metadata, uid: "u", resourceVersion: String(++this.#version) },
    });
    return this.stored;
  }
}

const desired = (data: Record<string, string>): ConfigMap => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "a", namespace: "n", labels: { app: "x" } },
  data,
});

test("creates a missing object, updates a differing one, and skips an unchanged one", async () => {
  const server = new OneObject();
  const outcomes: string[] = [];
  for (const data of [{ v: "1" }, { v: "1" }, { v: "2" }]) {
    outcomes.push((await createOrUpdate(server.client, configMaps, { desired: desired(data) })).outcome);
  }
  assert.deepEqual(outcomes, ["created", "unchanged", "updated"]);
  assert.deepEqual(server.sent, ["get", "create", "get", "get", "update"]);
});

test("sends no request if the cached object is up to date", async () => {
  const server = new OneObject();
  const current = server.store(desired({ v: "1" }));
  await createOrUpdate(server.client, configMaps, { desired: desired({ v: "1" }), current });
  assert.deepEqual(server.sent, []);
  server.store(desired({ v: "2" }));
  const { object } = await createOrUpdate(server.client, configMaps, {
    desired: desired({ v: "3" }),
    current,
  });
  assert.deepEqual(server.sent, ["update", "get", "update"], "a stale cache costs one more attempt");
  assert.deepEqual(object.data, { v: "3" });
});

test("creates an uncached object without a get, and reads it if it already exists", async () => {
  const server = new OneObject();
  for (const outcome of ["created", "unchanged"]) {
    const result = await createOrUpdate(server.client, configMaps, {
      desired: desired({ v: "1" }),
      current: undefined,
    });
    assert.equal(result.outcome, outcome);
  }
  assert.deepEqual(server.sent, ["create", "create", "get"]);
});

test("retries from the current state after a concurrent create, update or delete", async () => {
  const server = new OneObject();
  const act = (otherWriter: () => void): void => {
    server.otherWriter = () => {
      server.otherWriter = () => {};
      otherWriter();
    };
  };
  act(() => server.store(desired({ otherWriter: "1" })));
  const mutate = (current: ConfigMap): ConfigMap => ({ ...current, data: { ...current.data, v: "1" } });
  const options = { desired: desired({ v: "1" }), mutate };
  assert.deepEqual((await createOrUpdate(server.client, configMaps, options)).object.data, {
    otherWriter: "1",
    v: "1",
  });
  server.store(desired({ otherWriter: "2" }));
  act(() => server.store(desired({ otherWriter: "3" })));
  assert.deepEqual((await createOrUpdate(server.client, configMaps, options)).object.data, {
    otherWriter: "3",
    v: "1",
  });
  server.store(desired({}));
  act(() => (server.stored = undefined));
  assert.equal((await createOrUpdate(server.client, configMaps, options)).outcome, "created");
});

test("throws the conflict if a concurrent writer always wins", async () => {
  const server = new OneObject();
  server.store(desired({}));
  let round = 0;
  server.otherWriter = () => server.store(desired({ otherWriter: String(round++) }));
  await assert.rejects(createOrUpdate(server.client, configMaps, { desired: desired({ v: "1" }) }), {
    code: 409,
  });
  assert.equal(round, 5);
});

test("a missing namespace is thrown without retrying", async () => {
  const server = new OneObject();
  server.otherWriter = () => {
    throw notFound({ group: "", plural: "namespaces" }, "n");
  };
  await assert.rejects(createOrUpdate(server.client, configMaps, { desired: desired({}) }), { code: 404 });
  assert.deepEqual(server.sent, ["get", "create"]);
});

test("keeps other writers' labels, annotations, ordered owners, status and finalizers", () => {
  const owner = (uid: string): object => ({ apiVersion: "v1", kind: "K", name: uid, uid });
  const object = (metadata: object, more: object = {}): KubeObject => ({
    apiVersion: "v1",
    kind: "K",
    metadata,
    ...more,
  });
  const current = object(
    {
      name: "a",
      resourceVersion: "5",
      labels: { a: "1", b: "1" },
      ownerReferences: [owner("x"), owner("y")],
      finalizers: ["f"],
    },
    { spec: { old: true }, status: { ready: true } },
  );
  const wanted = object(
    {
      name: "a",
      labels: { b: "2" },
      annotations: { n: "1" },
      ownerReferences: [owner("x"), owner("z")],
      finalizers: ["g", "f"],
    },
    { spec: { new: true }, status: { ready: false } },
  );
  assert.deepEqual(
    withDesired(current, wanted),
    object(
      {
        name: "a",
        resourceVersion: "5",
        labels: { a: "1", b: "2" },
        annotations: { n: "1" },
        ownerReferences: [owner("x"), owner("y"), owner("z")],
        finalizers: ["f", "g"],
      },
      { spec: { new: true }, status: { ready: true } },
    ),
  );
  assert.deepEqual(withDesired(withDesired(current, wanted), wanted), withDesired(current, wanted));
});

test("retryOnConflict makes five attempts and retries only conflicts", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "a", addresses: ["10.0.0.1"] });
  let attempts = 0;
  const attempt = (error: Error, succeedAt: number) => async (): Promise<number> => {
    if (++attempts < succeedAt) throw error;
    return attempts;
  };
  assert.equal(await simulation.complete(retryOnConflict(runtime, attempt(conflict(configMaps, "a"), 3))), 3);
  for (const [error, expected] of [
    [conflict(configMaps, "a"), 5],
    [alreadyExists(configMaps, "a"), 1],
    [new Error("x"), 1],
  ] as const) {
    attempts = 0;
    await assert.rejects(simulation.complete(retryOnConflict(runtime, attempt(error, 99))), error);
    assert.equal(attempts, expected);
  }
});
