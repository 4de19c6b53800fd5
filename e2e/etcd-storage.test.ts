/** The etcd backend against a real etcd member: the storage contract, faults that need exact timing, and migration. */
import assert from "node:assert/strict";
import { cp, mkdtemp, readFile, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import {
  createApiServer,
  type EtcdStorageOptions,
  migrateToEtcd,
  openEtcdStorage,
  openLmdbStorage,
  openMemoryStorage,
  type Storage,
} from "@meridian/apiserver";
import { type Clock, silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { ChildServer, meridianCommand } from "../test/support/child-server.ts";
import { freePort } from "../test/support/free-port.ts";
import { TcpProxy } from "../test/support/tcp-proxy.ts";
import { output, run } from "../test/support/command.ts";
import { type EtcdCluster, type EtcdMember, startEtcdCluster } from "../test/support/etcd-cluster.ts";
import { eventually, throughout } from "../test/support/eventually.ts";
import { peerAbsence } from "../test/support/peer-programs.ts";

// The package does not export its test helpers.
type TestData = typeof import("../packages/apiserver/src/storage/testdata/storage-contract.ts");
const { describeStorage, SteppedClock, bytes, createMany, follow, rejectsWith, stateOf, written } =
  (await import(
    new URL("storage/testdata/storage-contract.js", import.meta.resolve("@meridian/apiserver")).href
  )) as TestData;

const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
let etcd: EtcdCluster;
let member: EtcdMember;
let prefixes = 0;
const newPrefix = (): string => `/test-${prefixes++}`;

function open(
  prefix: string,
  options: Partial<EtcdStorageOptions> & { clock?: Clock } = {},
): Promise<Storage> {
  const { clock = runtime.clock } = options;
  return openEtcdStorage({ ...runtime, clock }, { servers: [member.url], prefix, ...options });
}

const through = (proxy: TcpProxy): { servers: string[] } => ({ servers: [`http://127.0.0.1:${proxy.port}`] });

/** Steps only the store's 5 s housekeeping timer. Timeouts and retries stay on real time, as etcd does. */
function housekeepingClock(): Clock & { advance(ms: number): Promise<void> } {
  const stepped = new SteppedClock();
  const real = runtime.clock;
  return {
    now: () => real.now(),
    monotonicMs: () => real.monotonicMs() + stepped.monotonicMs(),
    sleep: (ms, signal) => real.sleep(ms, signal),
    after: (ms, callback) => (ms === 5_000 ? stepped : real).after(ms, callback),
    advance: (ms) => stepped.advance(ms),
  };
}

/** Calls etcd's JSON gateway, as another program would. */
async function callEtcd(method: string, request: Record<string, string>): Promise<string> {
  const encoded = Object.entries(request).map(([name, text]) => [
    name,
    name === "revision" ? text : btoa(text),
  ]);
  const body = JSON.stringify(Object.fromEntries(encoded));
  return (await fetch(`${member.url}/v3/kv/${method}`, { method: "POST", body })).text();
}

/** Starts an API server on a prefix, for requests as an administrator. */
async function startApi(prefix: string) {
  const storage = await open(prefix);
  const tokens = [{ token: "t", username: "admin", groups: ["system:masters"] }];
  const server = createApiServer(runtime, { storage, tokens });
  await server.ready;
  return {
    /** Sends `"METHOD path"`, asserts the status code, and returns the response's text. */
    async expect(status: number, request: string, body?: object): Promise<string> {
      const [method = "", target = ""] = request.split(" ");
      const response = await server.handler({
        method,
        target,
        headers: { authorization: "Bearer t", "content-type": "application/json" },
        body: Buffer.from(body === undefined ? "" : JSON.stringify(body)),
        client: { address: "127.0.0.1", port: 1 },
        signal: new AbortController().signal,
      });
      const text = Buffer.from(response.body as Uint8Array).toString();
      assert.equal(response.status, status, `${request}: ${text}`);
      return text;
    },
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]();
      await storage[Symbol.asyncDispose]();
    },
  };
}

const core = "/api/v1/namespaces/default";

const contentOf = async (store: Storage): Promise<unknown> =>
  (await store.list({ prefix: "" })).records.map(({ key, value }) => [key, Buffer.from(value).toString()]);

describe("storage in etcd", { skip: (await peerAbsence("etcd")) ?? false }, () => {
  before(async () => {
    etcd = await startEtcdCluster({ size: 1, tls: false });
    member = etcd.members[0]!;
  });
  after(() => etcd[Symbol.asyncDispose]());

  describeStorage({
    name: "etcd",
    persistent: true,
    ordered: false,
    async run(body) {
      const prefix = newPrefix();
      const clock = housekeepingClock();
      const opened: Storage[] = [];
      try {
        await body({
          async open(retention = {}) {
            opened.push(await open(prefix, { clock, retention, compactionIntervalMs: 0 }));
            return opened.at(-1)!;
          },
          advance: (ms) => clock.advance(ms),
        });
      } finally {
        for (const store of opened) await store[Symbol.asyncDispose]();
      }
    },
  });

  test("after sync, a store has another's writes, while a third prefix uses the revisions in between", async () => {
    const prefix = newPrefix();
    await using writer = await open(prefix);
    await using reader = await open(prefix);
    await using other = await open(`${prefix}-other`);
    const start = reader.revision();
    const states = new Map<typeof start, string>();
    const expected: string[] = [];
    for (let i = 0; i < 30; i++) {
      const revision = written(await writer.create(`a/${i}`, bytes("v")));
      expected.push(`put ${revision} a/${i}=v, was nothing`);
      const unrelated = written(await other.create(`a/${i}`, bytes("other")));
      await reader.sync!();
      assert.equal(reader.revision(), unrelated);
      assert.equal(await stateOf(reader), await stateOf(writer));
      states.set(unrelated, await stateOf(writer));
    }
    // A store that opens later can continue the lists and watches of the others.
    await using late = await open(prefix);
    for (const [revision, state] of states) assert.equal(await stateOf(late, revision), state);
    assert.deepEqual(await follow(late, { prefix: "a/", after: start }).take(30), expected);
  });

  test("a store opens with a history that etcd sends in fragments", async () => {
    const prefix = newPrefix();
    await using writer = await open(prefix);
    const start = writer.revision();
    for (let index = 0; index < 12; index++)
      written(await writer.create(`a/${index}`, new Uint8Array(700_000)));
    await using reader = await open(prefix);
    const watch = follow(reader, { prefix: "a/", after: start });
    await watch.until(writer.revision());
    await watch.stop();
    assert.equal(watch.events.length, 12);
  });

  test("two API servers start at once on an empty prefix, and then stop writing", async () => {
    const prefix = newPrefix();
    const stores = await Promise.all([open(prefix), open(prefix)]);
    await using first = stores[0];
    await using second = stores[1];
    await using one = createApiServer(runtime, { storage: first, tokens: [] });
    await using other = createApiServer(runtime, { storage: second, tokens: [] });
    await Promise.all([one.ready, other.ready]);
    await eventually("the controllers are done", async () => {
      const revision = first.revision();
      await throughout("nothing is written", () => assert.equal(first.revision(), revision), { forMs: 500 });
    });
  });

  test("a write whose response is lost is indeterminate, and is not repeated", async () => {
    await using proxy = await TcpProxy.start(member.port);
    await using store = await open(newPrefix(), through(proxy));
    proxy.stall();
    const write = store.create("a/1", bytes("v"));
    await runtime.clock.sleep(0);
    proxy.cut();
    await rejectsWith(write, "Indeterminate");
    await store.sync!();
    assert.equal(await store.get("a/1"), undefined);
  });

  test("a watch continues across a lost connection, and fails if a compaction has passed it", async () => {
    const prefix = newPrefix();
    await using proxy = await TcpProxy.start(member.port);
    await using store = await open(prefix, through(proxy));
    await using other = await open(prefix);
    const watch = follow(store, { prefix: "", after: store.revision() });
    proxy.refuse();
    await createMany(other, { prefix: "a/", count: 3 });
    proxy.restore();
    await watch.take(3);

    proxy.refuse();
    await createMany(other, { prefix: "b/", count: 3 });
    await other.compact(other.revision());
    proxy.restore();
    await watch.ended;
    assert.deepEqual([watch.events.length, (watch.failure as { code: string }).code], [3, "Compacted"]);
    await store.sync!();
    assert.equal(await stateOf(store), await stateOf(other));
  });

  test("a restore is detected, whether or not etcd has reached the cache's revision again", async () => {
    const prefix = newPrefix();
    const backup = `${member.dataFolder}.backup`;
    const restart = async (whileStopped: () => Promise<void>): Promise<void> => {
      await member.kill();
      await whileStopped();
      member.start();
      await etcd.healthy();
    };
    await using firstProxy = await TcpProxy.start(member.port);
    await using secondProxy = await TcpProxy.start(member.port);
    await using first = await open(prefix, through(firstProxy));
    await using second = await open(prefix, through(secondProxy));
    const created = written(await first.create("a", bytes("backed up")));
    await restart(() => cp(member.dataFolder, backup, { recursive: true }));
    const lost = written(await first.update("a", bytes("lost"), created));
    await second.sync!();
    const watch = follow(second, { prefix: "", after: lost });

    secondProxy.refuse();
    await restart(() =>
      rm(member.dataFolder, { recursive: true }).then(() => rename(backup, member.dataFolder)),
    );
    await first.sync!();
    assert.equal(await stateOf(first), "a=backed up");
    assert.equal(written(await first.update("a", bytes("rewritten"), created)), lost);
    secondProxy.restore();
    await second.sync!();
    assert.equal(await stateOf(second), "a=rewritten");
    await watch.ended;
    assert.equal((watch.failure as { code: string }).code, "Compacted");
  });

  test("deleting several keys with another program makes watchers list again", async () => {
    const prefix = newPrefix();
    await using store = await open(prefix);
    await createMany(store, { prefix: "a/", count: 3 });
    written(await store.create("b", bytes("v")));
    const watch = follow(store, { prefix: "", after: store.revision() });
    await callEtcd("deleterange", { key: `${prefix}/dataa/`, range_end: `${prefix}/dataa0` });
    await watch.ended;
    assert.equal((watch.failure as { code: string }).code, "Compacted");
    assert.equal(await stateOf(store), "b=v");
  });

  test("etcd is compacted up to the revision of one interval ago", async () => {
    const clock = housekeepingClock();
    await using store = await open(newPrefix(), { clock, compactionIntervalMs: 10_000 });
    const readAt = (revision: number): Promise<string> =>
      callEtcd("range", { key: "a", revision: `${revision}` });
    const old = written(await store.create("a", bytes("v")));
    const kept = written(await store.create("b", bytes("v")));
    for (let step = 0; step < 4; step++) {
      await clock.advance(5_000);
      await store.sync!();
      if (step === 2) written(await store.create("c", bytes("v")));
    }
    await eventually("the compaction", async () => assert.match(await readAt(old), /compacted/));
    assert.doesNotMatch(await readAt(kept), /compacted/);
  });

  test("a Kubernetes cluster's prefix is refused and left unchanged", async () => {
    await callEtcd("put", { key: "/registry/namespaces/default", value: "k8s\0" });
    const read = (): Promise<string> => callEtcd("range", { key: "/registry/", range_end: "/registry0" });
    const stored = await read();
    const refusal = {
      code: "PrefixInUse",
      message: /namespaces\/default.*Kubernetes cluster.*--etcd-prefix/,
    };
    await assert.rejects(openEtcdStorage(runtime, { servers: [member.url] }), refusal);
    await using source = await openMemoryStorage(runtime, { persistent: false });
    await assert.rejects(migrateToEtcd(runtime, source, { servers: [member.url] }), refusal);
    assert.equal(await read(), stored);
  });

  test("opening skips an unreachable member, and names each one if none answers", async () => {
    await using proxy = await TcpProxy.start(member.port);
    proxy.refuse();
    const { servers } = through(proxy);
    await using _store = await open(newPrefix(), { servers: [...servers, member.url] });
    await assert.rejects(open(newPrefix(), { servers, connectTimeoutMs: 200 }), {
      code: "Unavailable",
      message: new RegExp(`${servers[0]}.*--etcd-servers`),
    });
  });

  test("a migration that stops halfway is not served, and continues only with the same data", async () => {
    const target = { servers: [member.url], prefix: newPrefix() };
    await using source = await openMemoryStorage(runtime, { persistent: false });
    await createMany(source, { prefix: "a/", count: 1_000 });
    const interrupt = new AbortController();
    let requests = 0;
    const clock = housekeepingClock();
    // Each request to etcd starts one timer.
    const counting: Clock = {
      ...clock,
      after: (ms, callback) => (
        ++requests === 12 && interrupt.abort(new Error("stop")),
        clock.after(ms, callback)
      ),
    };
    const interrupted = migrateToEtcd({ ...runtime, clock: counting }, source, {
      ...target,
      signal: interrupt.signal,
    });
    await assert.rejects(interrupted, /stop/);
    assert.match(await callEtcd("range", { key: `${target.prefix}/dataa/00000` }), /kvs/);
    await assert.rejects(open(target.prefix), { code: "PrefixInUse", message: /unfinished/ });

    await using other = await openMemoryStorage(runtime, { persistent: false });
    written(await other.create("a/huge", new Uint8Array(2_000_000)));
    await rejectsWith(migrateToEtcd(runtime, other, target), "PrefixInUse");
    await assert.rejects(migrateToEtcd(runtime, other, { ...target, prefix: newPrefix() }), {
      code: "TooLarge",
      message: /a\/huge.*--max-request-bytes/,
    });

    assert.deepEqual(await migrateToEtcd(runtime, source, target), {
      records: 1_000,
      alreadyComplete: false,
    });
    await using store = await open(target.prefix);
    assert.deepEqual(await contentOf(store), await contentOf(source));
    const record = (await store.get("a/00000"))!;
    written(await store.delete(record.key, record.modRevision));
    assert.deepEqual(await migrateToEtcd(runtime, source, target), { records: 1_000, alreadyComplete: true });
    await store.sync!();
    assert.equal(await store.get(record.key), undefined);
  });

  for (const { fixture, data, storage } of [
    { fixture: "apiserver", data: "data", storage: "memory" },
    { fixture: "playground", data: "data/eu", storage: "lmdb" },
  ]) {
    test(`"apiserver migrate" moves the released version's ${storage} store`, async () => {
      const unpacked = await mkdtemp(join(etcd.folder, "fixture-"));
      const archive = new URL(`../../test/fixtures/format-v1/${fixture}.tar.gz`, import.meta.url);
      await output("tar", ["-xzf", fileURLToPath(archive), "-C", unpacked]);
      const folder = join(unpacked, data);
      const prefix = newPrefix();
      const flags = ["--data", folder, "--etcd-servers", member.url, "--etcd-prefix", prefix];
      const [node = "", command = ""] = meridianCommand;
      const migrate = [command, "apiserver", "migrate", ...flags, "--storage"];
      const wrong = await run(node, [...migrate, storage === "lmdb" ? "memory" : "lmdb"]);
      assert.match(wrong.stderr, /has no \w+ store/);
      const early = await run(node, [command, "apiserver", ...flags]);
      assert.match(early.stderr, new RegExp(`is empty.*migrate --storage ${storage}`));
      assert.match(await output(node, [...migrate, storage]), /copied \d+ objects/);

      await using source = await (storage === "lmdb"
        ? openLmdbStorage(runtime, { path: join(folder, "lmdb") })
        : openMemoryStorage(nodeRuntime({ dataFolder: folder, log: silentLogger }), { persistent: true }));
      await using store = await open(prefix);
      assert.deepEqual(await contentOf(store), await contentOf(source));
      for (const record of (await store.list({ prefix: "" })).records)
        assert.ok(record.modRevision > source.revision());
      const [old] = (await source.list({ prefix: "", limit: 1 })).records;
      assert.equal((await store.delete(old!.key, old!.modRevision)).outcome, "conflict");
      assert.throws(() => follow(store, { prefix: "", after: source.revision() }), { code: "Compacted" });

      const port = `--port=${await freePort()}`;
      // A migrated store does not keep a server from initializing another prefix either.
      if (storage === "lmdb") {
        const elsewhere = [node, command, "apiserver", ...flags.with(-1, newPrefix()), port];
        await using _empty = await ChildServer.start(elsewhere, /ready at/);
      }
      await using server = await ChildServer.start(
        [node, command, "apiserver", ...flags, port],
        /ready at (\S+)/,
      );
      await using client = runtime.network.httpClient({
        origin: server.match[1]!,
        tls: { caPem: await readFile(join(folder, "ca.crt"), "utf8") },
      });
      const authorization = `Bearer ${(await readFile(join(folder, "token"), "utf8")).trim()}`;
      const response = await client.request({
        method: "GET",
        target: "/api/v1/namespaces/default",
        headers: { authorization },
      });
      assert.equal(response.status, 200);

      await server[Symbol.asyncDispose]();
      const local = [node, command, "apiserver", "--data", folder, "--storage", storage, port];
      await using _stale = await ChildServer.start(local, /was migrated to etcd.*add --etcd-servers/);
    });
  }

  test("a server opens the keys in test/fixtures/etcd-1", async () => {
    const prefix = newPrefix();
    const file = new URL("../../test/fixtures/etcd-1/keys.json", import.meta.url);
    const stored = JSON.parse(await readFile(file, "utf8")) as Record<string, string>;
    for (const [key, value] of Object.entries(stored))
      await callEtcd("put", { key: key.replace("/registry", prefix), value });
    await using api = await startApi(prefix);

    assert.match(await api.expect(200, `GET ${core}`), /"uid":"df6dd05f-/);
    assert.match(await api.expect(200, "GET /apis/example.com/v1/widgets/one"), /"size":3/);
    assert.match(await api.expect(200, "GET /openid/v1/jwks"), /"x":"ex5g8cjzd62A5i8F1EBPmwEM/);
    const secret = await api.expect(200, `GET ${core}/secrets/greeting`);
    assert.match(secret, /"text":"aGVsbG8="/);
    assert.match(secret, /"resourceVersion":"1798277966\d{6}"/, "includes the marker's offset");

    const claims = ["networking.k8s.io/ipaddresses/10.96.0.50", "ranges/nodeports/30080"];
    await api.expect(200, `DELETE ${core}/services/web`);
    for (const claim of claims)
      assert.doesNotMatch(await callEtcd("range", { key: `${prefix}/data/registry/${claim}` }), /kvs/);
  });

  // Last, because etcd stays out of space.
  test("when etcd is out of space, writes give the reason, and a server can start, read and delete", async () => {
    const prefix = newPrefix();
    {
      await using api = await startApi(prefix);
      await api.expect(201, `POST ${core}/services`, {
        metadata: { name: "a" },
        spec: { ports: [{ port: 80 }] },
      });
    }
    await member.kill();
    process.env["ETCD_QUOTA_BACKEND_BYTES"] = "1";
    member.start();
    await using api = await startApi(prefix);
    // The first write raises the alarm, and the second meets it.
    for (const name of ["b", "c"]) {
      const refusal = await api.expect(500, `POST ${core}/configmaps`, { metadata: { name } });
      assert.match(refusal, /database space is exceeded.*disarm/);
    }
    await api.expect(200, `GET ${core}/services/a`);
    await api.expect(200, `DELETE ${core}/services/a`);
    await api.expect(404, `GET ${core}/services/a`);
  });
});
