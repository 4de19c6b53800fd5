/** What clients see when shared storage fails. e2e/etcd-cluster.test.ts has the same with a real etcd. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { StorageError } from "./storage/storage.ts";
import { TestApi } from "./testdata/test-api.ts";

const configMaps = "/api/v1/namespaces/default/configmaps";

test("while etcd is unavailable, requests and /readyz fail, but /livez passes", async () => {
  await using api = await TestApi.start();
  assert.doesNotMatch((await api.get("/readyz?verbose")).text, /etcd/);
  api.storage.sync = () => Promise.resolve();
  assert.match((await api.get("/readyz?verbose")).text, /\[\+\]etcd ok/);

  api.storage.sync = () =>
    Promise.reject(new StorageError("Unavailable", "etcd at https://10.1.1.1:2379: no leader"));
  const refused = await api.get(configMaps);
  assert.equal(refused.status, 503);
  assert.doesNotMatch(refused.text, /10\.1\.1\.1/);
  assert.match((await api.get("/readyz")).text, /\[-\]etcd failed/);
  assert.equal((await api.get("/readyz?exclude=etcd")).status, 200);
  assert.equal((await api.get("/livez")).status, 200);
});

test("a write with an unknown outcome gets 504 without Retry-After, and is sent once", async () => {
  await using api = await TestApi.start();
  const create = api.storage.create.bind(api.storage);
  api.storage.create = async (key, value) => {
    await create(key, value);
    throw new StorageError("Indeterminate", "the connection failed");
  };
  const response = await api.post(configMaps, { metadata: { generateName: "once-" } });
  assert.deepEqual([response.status, response.headers["retry-after"]], [504, undefined]);
  assert.match(response.text, /may or may not be stored/);
  assert.equal((await api.get(configMaps)).text.match(/"name":"once-/g)?.length, 1);
});

test("a quota is not checked against a cache that lacks the write's own reservation", async () => {
  await using api = await TestApi.start();
  const quota = { metadata: { name: "q" }, spec: { hard: { configmaps: "1" } } };
  await api.given("/api/v1/namespaces/default/resourcequotas", quota);
  const { storage } = api;
  const [create, list] = [storage.create.bind(storage), storage.list.bind(storage)];
  storage.create = async (key, value) => {
    // The cache stops here, and another server uses up the quota.
    const revision = storage.revision();
    storage.create = create;
    await api.given(configMaps, { metadata: { name: "first" } });
    storage.revision = () => revision;
    storage.list = (options) => list({ ...options, revision });
    storage.sync = () => Promise.reject(new StorageError("Unavailable", "the watch cache did not catch up"));
    return create(key, value);
  };
  assert.equal((await api.post(configMaps, { metadata: { name: "second" } })).status, 503);
  assert.deepEqual((await list({ prefix: "/meridian/quota-reservations/" })).records, []);
});
