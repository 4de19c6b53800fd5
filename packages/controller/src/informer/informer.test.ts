import assert from "node:assert/strict";
import { test } from "node:test";
import { conflict, objectKey, type ConfigMap } from "@meridian/kube";
import { SlicedJsonParser } from "../client/sliced-json.ts";
import { informerHarness } from "../testdata/informer-harness.ts";
import { refusals } from "../testdata/config-map-server.ts";
import { enqueueKeys, type InformerHandler } from "./informer-handler.ts";
import { dropManagedFields } from "./managed-fields.ts";
import { Informer, type InformerObserver } from "./informer.ts";

/** A handler that records its calls. */
function recorder(): {
  readonly lines: string[];
  readonly handler: InformerHandler<ConfigMap>;
  readonly take: () => string[];
} {
  const lines: string[] = [];
  const text = ({ metadata, data }: ConfigMap): string => `${metadata.name}=${data?.["v"] ?? ""}`;
  return {
    lines,
    take: () => lines.splice(0),
    handler: {
      onAdd: (object, { initial }) => void lines.push(`add ${text(object)}${initial ? " initial" : ""}`),
      onUpdate: (old, object, { resync }) =>
        void lines.push(`update ${text(old)} ${text(object)}${resync ? " resync" : ""}`),
      onDelete: (object, { missed }) => void lines.push(`delete ${text(object)}${missed ? " missed" : ""}`),
    },
  };
}

test("lists, watches, and notifies handlers in order", async () => {
  const { apiServer, informer, start, pass, isEqual, stop } = await informerHarness({ pageSize: 2 });
  for (const name of ["a", "b", "c", "d", "e"]) apiServer.put(name, { v: "1" });
  const { handler, take } = recorder();
  const registration = informer.addHandler(handler);
  assert.deepEqual([informer.hasSynced, registration.hasSynced, informer.lagMs()], [false, false, Infinity]);
  start();
  await pass(1000);
  assert.equal(apiServer.lists, 3);
  assert.deepEqual([informer.hasSynced, registration.hasSynced, informer.connected], [true, true, true]);
  assert.deepEqual(
    take(),
    ["a", "b", "c", "d", "e"].map((name) => `add ${name}=1 initial`),
  );
  apiServer.put("a", { v: "2" });
  apiServer.remove("b");
  apiServer.put("f", { v: "1" });
  await pass(1000);
  assert.deepEqual(take(), ["update a=1 a=2", "delete b=1", "add f=1"]);
  assert.ok(isEqual());
  assert.equal(informer.version, String(apiServer.version));
  assert.ok(informer.lagMs() <= 1000);
  await stop();
  assert.equal(informer.connected, false);
});

test("items have apiVersion and kind and are deeply frozen", async () => {
  const { apiServer, informer, start, pass } = await informerHarness();
  apiServer.put("a", { v: "1" });
  start();
  await pass(1000);
  const a = informer.lister.get("n/a") as ConfigMap & { data: Record<string, string> };
  assert.deepEqual([a.apiVersion, a.kind], ["v1", "ConfigMap"]);
  assert.throws(() => (a.data["v"] = "2"), TypeError);
});

test("a late handler receives the existing objects and later changes, and can be removed", async () => {
  const { apiServer, informer, start, pass } = await informerHarness();
  apiServer.put("a", { v: "1" });
  start();
  await pass(1000);
  apiServer.put("a", { v: "2" });
  apiServer.put("b", { v: "1" });
  await pass(1000);
  const { handler, take } = recorder();
  const registration = informer.addHandler(handler);
  assert.deepEqual(take(), [], "not before addHandler has returned");
  apiServer.put("a", { v: "3" });
  await registration.synced;
  await pass(1000);
  assert.deepEqual(take(), ["add a=2 initial", "add b=1 initial", "update a=2 a=3"]);
  registration.remove();
  apiServer.put("a", { v: "4" });
  await pass(1000);
  assert.deepEqual(take(), []);
});

test("missed deletes carry the last known state, and a recreated object is a delete and an add", async () => {
  const { apiServer, informer, start, pass, isEqual } = await informerHarness();
  for (const name of ["gone", "replaced", "changed", "same"]) apiServer.put(name, { v: "1" });
  const { handler, take } = recorder();
  informer.addHandler(handler);
  start();
  await pass(1000);
  take();
  apiServer.refusals.push(...Array.from({ length: 3 }, () => refusals["busy"]?.() as never));
  apiServer.endWatches();
  apiServer.remove("gone");
  apiServer.remove("replaced");
  apiServer.put("replaced", { v: "2" });
  apiServer.put("changed", { v: "2" });
  apiServer.put("new", { v: "1" });
  apiServer.compact();
  await pass(60_000);
  assert.deepEqual(take(), [
    "delete gone=1 missed",
    "update changed=1 changed=2",
    "add new=1",
    "delete replaced=1 missed",
    "add replaced=2",
  ]);
  assert.equal(informer.resyncs, 1);
  assert.ok(isEqual());
});

test("an unchanged relist calls no handler", async () => {
  const { apiServer, informer, start, pass } = await informerHarness();
  apiServer.put("a", { v: "1" });
  const { handler, take } = recorder();
  informer.addHandler(handler);
  start();
  await pass(1000);
  take();
  const before = informer.lister.get("n/a");
  apiServer.tick();
  apiServer.compact();
  apiServer.endWatches();
  await pass(60_000);
  assert.equal(informer.resyncs, 1);
  assert.deepEqual(take(), []);
  assert.equal(informer.lister.get("n/a"), before, "the cached object is reused");
});

test("bookmarks let an idle watch resume after a compaction", async () => {
  const { apiServer, informer, start, pass } = await informerHarness();
  apiServer.put("a", { v: "1" });
  start();
  await pass(1000);
  apiServer.tick();
  apiServer.compact();
  apiServer.bookmark();
  await pass(1000);
  apiServer.endWatches();
  await pass(60_000);
  assert.deepEqual([informer.resyncs, informer.version], [0, String(apiServer.version)]);
});

test("each handler is resynced at its own period", async () => {
  const { apiServer, informer, start, pass } = await informerHarness();
  apiServer.put("a", { v: "1" });
  const [often, never] = [recorder(), recorder()];
  informer.addHandler(often.handler, { resyncMs: 10_000 });
  informer.addHandler(never.handler);
  start();
  await pass(25_000);
  assert.deepEqual(often.lines, ["add a=1 initial", "update a=1 a=1 resync", "update a=1 a=1 resync"]);
  assert.deepEqual(never.lines, ["add a=1 initial"]);
});

test("a handler that throws or rejects is logged, and no handler misses an event", async () => {
  const { apiServer, informer, start, pass, logged } = await informerHarness();
  apiServer.put("a", { v: "1" });
  apiServer.put("b", { v: "1" });
  const { handler, take } = recorder();
  let calls = 0;
  informer.addHandler({
    onAdd: ({ metadata }) => {
      calls++;
      if (metadata.name === "a") throw new Error("no a");
      return Promise.reject(new Error("no b"));
    },
  });
  informer.addHandler(handler);
  start();
  await pass(1000);
  assert.equal(calls, 2);
  assert.equal(informer.status.handlerErrors, 2);
  assert.equal(
    logged.filter(({ message, level }) => message === "handler failed" && level === "error").length,
    2,
  );
  assert.deepEqual(take(), ["add a=1 initial", "add b=1 initial"]);
});

test("a slow handler is called sequentially, with its pending changes merged", async () => {
  const { apiServer, informer, start, pass, runtime } = await informerHarness();
  apiServer.put("a", { v: "1" });
  apiServer.put("b", { v: "1" });
  const lines: string[] = [];
  let running = 0;
  const slow = async (line: string): Promise<void> => {
    assert.equal(++running, 1);
    await runtime.clock.sleep(10_000);
    running--;
    lines.push(line);
  };
  const v = ({ data }: ConfigMap): string => data?.["v"] ?? "";
  informer.addHandler({
    onAdd: ({ metadata, data }) => slow(`add ${metadata.name}=${data?.["v"]}`),
    onUpdate: (old, object) => slow(`update ${object.metadata.name} ${v(old)} ${v(object)}`),
    onDelete: (object) => slow(`delete ${object.metadata.name} ${v(object)}`),
  });
  start();
  await pass(1000);
  apiServer.put("a", { v: "2" });
  apiServer.put("a", { v: "3" });
  apiServer.put("short", { v: "1" });
  apiServer.remove("short");
  apiServer.put("b", { v: "2" });
  apiServer.remove("b");
  apiServer.put("b", { v: "3" });
  await pass(100_000);
  assert.deepEqual(lines, ["add a=1", "add b=3", "update a 1 3"]);
});

test("indexes stay consistent for objects cached before and after addIndex", async () => {
  const { apiServer, informer, start, pass, logged } = await informerHarness();
  apiServer.put("a", { v: "x" });
  apiServer.put("b", { v: "x" });
  informer.addIndex("v", ({ data }) => (data?.["v"] === "bad" ? fail() : [data?.["v"] ?? "", "all"]));
  const names = (objects: readonly ConfigMap[]): string =>
    objects
      .map(({ metadata }) => metadata.name)
      .sort()
      .join();
  const seen: string[] = [];
  informer.addHandler({
    onUpdate: (_, object) => void seen.push(names(informer.lister.byIndex("v", object.data?.["v"] ?? ""))),
    onDelete: () => void seen.push(names(informer.lister.byIndex("v", "all"))),
  });
  start();
  await pass(1000);
  assert.equal(names(informer.lister.byIndex("v", "x")), "a,b");
  apiServer.put("a", { v: "y" });
  await pass(1000);
  apiServer.remove("b");
  await pass(1000);
  assert.deepEqual(seen, ["a", "a"]);
  assert.equal(names(informer.lister.byIndex("v", "x")), "");
  informer.addIndex("late", ({ metadata }) => [metadata.name ?? ""]);
  assert.equal(names(informer.lister.byIndex("late", "a")), "a");
  assert.equal(names(informer.lister.list("n")), "a");
  assert.equal(names(informer.lister.list("other")), "");
  apiServer.put("a", { v: "bad" });
  await pass(1000);
  assert.equal(names(informer.lister.byIndex("v", "all")), "");
  assert.equal(logged.filter(({ message }) => message === "index function failed").length, 1);
  assert.throws(() => informer.addIndex("v", () => []), { code: "IndexConflict" });
  assert.throws(() => informer.lister.byIndex("nope", ""), {
    code: "UnknownIndex",
    message: /available: v, late/,
  });
});

function fail(): never {
  throw new Error("cannot index");
}

test("a transform is applied, and its failure is only logged", async () => {
  const transform = (object: ConfigMap): ConfigMap => {
    if (object.metadata.name === "b") fail();
    return { ...object, data: { v: "short" } };
  };
  const { apiServer, informer, start, pass } = await informerHarness({ transform });
  apiServer.put("a", { v: "long" });
  apiServer.put("b", { v: "long" });
  start();
  await pass(1000);
  assert.deepEqual(
    [informer.lister.get("n/a")?.data, informer.lister.get("n/b")?.data],
    [{ v: "short" }, { v: "long" }],
  );
  assert.equal(informer.status.handlerErrors, 1);
});

test("transformLarge gets only large objects, and one that it keeps or fails on is cached whole", async () => {
  const long = "x".repeat(2_000);
  const transform = (object: ConfigMap): ConfigMap => {
    if (object.metadata.name === "failed") fail();
    return object.metadata.name === "kept" ? object : { ...object, data: { v: "short" } };
  };
  const { apiServer, informer, start, pass } = await informerHarness({
    transformLarge: { aboveBytes: 1_000, transform },
  });
  for (const name of ["listed", "kept", "failed"]) apiServer.put(name, { v: long });
  apiServer.put("small", { v: "small" });
  start();
  await pass(1000);
  apiServer.put("watched", { v: long });
  await pass(1000);
  assert.deepEqual(
    ["listed", "watched", "small", "kept", "failed"].map(
      (name) => informer.lister.get(`n/${name}`)?.data?.["v"],
    ),
    ["short", "short", "small", long, long],
  );
  assert.equal(informer.status.handlerErrors, 1);
});

test("a stopped informer calls no handler, stays readable, and resumes from its cache", async () => {
  const { apiServer, informer, start, stop, pass, isEqual, simulation } = await informerHarness();
  apiServer.put("a", { v: "1" });
  const { handler, take } = recorder();
  informer.addHandler(handler);
  start();
  await assert.rejects(informer.run(new AbortController().signal), { code: "AlreadyRunning" });
  await pass(1000);
  await stop();
  take();
  apiServer.put("b", { v: "1" });
  await pass(60_000);
  assert.deepEqual(take(), []);
  assert.equal(informer.lister.size, 1);
  const again = new AbortController();
  const running = informer.run(again.signal);
  await pass(1000);
  assert.deepEqual(take(), ["add b=1"]);
  assert.ok(isEqual());
  again.abort();
  await simulation.complete(running);
});

test("a stopped informer leaves no timer or open request", async () => {
  const { apiServer, informer, start, stop, pass, simulation, client } = await informerHarness({
    resyncMs: 1000,
  });
  apiServer.put("a", { v: "1" });
  informer.addHandler({});
  start();
  await pass(5000);
  await stop();
  await simulation.complete(client[Symbol.asyncDispose]());
  await pass(60_000);
  assert.equal(simulation.pendingTimers, 0);
});

test("a streaming list gives the same cache as a regular list", async () => {
  const { apiServer, informer, start, pass, isEqual } = await informerHarness({ watchList: true });
  for (const name of ["a", "b", "c"]) apiServer.put(name, { v: "1" });
  const { handler, take } = recorder();
  informer.addHandler(handler);
  start();
  await pass(1000);
  assert.deepEqual([apiServer.lists, apiServer.watchesOpened, informer.hasSynced], [0, 1, true]);
  assert.deepEqual(take(), ["add a=1 initial", "add b=1 initial", "add c=1 initial"]);
  apiServer.put("a", { v: "2" });
  await pass(1000);
  assert.deepEqual(take(), ["update a=1 a=2"]);
  assert.ok(isEqual());
});

test("watches and other requests do not wait for each other", async () => {
  const { apiServer, informer, start, pass, client, simulation } = await informerHarness();
  start();
  await pass(1000);
  apiServer.refusals.push(conflict({ group: "", plural: "configmaps" }, "x"));
  await assert.rejects(simulation.complete(client.get(informer.type, { namespace: "n", name: "x" })), {
    code: 409,
  });
  apiServer.put("a", { v: "1" });
  await pass(1000);
  assert.equal(informer.lister.size, 1);
});

test("keys of the old and the new state are enqueued", () => {
  const keys: string[] = [];
  const handler = enqueueKeys<ConfigMap>({ enqueue: (key) => void keys.push(key) }, ({ metadata, data }) => [
    objectKey(metadata),
    ...Object.keys(data ?? {}),
  ]);
  const object = (data: Record<string, string>): ConfigMap => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "a" },
    data,
  });
  void handler.onUpdate?.(object({ x: "" }), object({ y: "" }), { resync: false });
  assert.deepEqual(keys, ["a", "x", "y"]);
});

test("with decodeAhead, a large object arrives in order, frozen and transformed, and is never parsed whole", async (context) => {
  const { apiServer, informer, start, pass, isEqual } = await informerHarness({
    decodeAhead: true,
    transform: dropManagedFields,
  });
  const { handler, take } = recorder();
  informer.addHandler(handler);
  start();
  await pass(1000);
  const padding = Object.fromEntries(
    Array.from({ length: 6_000 }, (_, index) => [`key-${index}`, "x".repeat(100)]),
  );
  const parse = context.mock.method(JSON, "parse");
  apiServer.put("large", { v: "1", ...padding });
  apiServer.put("small", { v: "1" });
  await pass(1000);
  const longest = Math.max(...parse.mock.calls.map((call) => call.arguments[0].length));
  assert.ok(longest < 300_000, `${longest} characters were parsed at once`);
  assert.deepEqual(take(), ["add large=1", "add small=1"]);
  const large = informer.lister.get("n/large")!;
  assert.ok([large, large.metadata, large.data].every((part) => Object.isFrozen(part)) && isEqual());
  assert.equal(large.metadata.managedFields, undefined);
});

for (const logsBacklog of [true, false])
  test(`a backlog of large objects is ${logsBacklog ? "logged with logsBacklog" : "not logged by default"}`, async (context) => {
    const { apiServer, informer, runtime, logged, start, pass, isEqual } = await informerHarness({
      decodeAhead: true,
      ...(logsBacklog && { logsBacklog }),
    });
    start();
    await pass(1000);
    context.mock.method(SlicedJsonParser.prototype, "parse", async (bytes: Buffer) => {
      await runtime.clock.sleep(500);
      return JSON.parse(bytes.toString());
    });
    for (let round = 0; round < 50; round++)
      apiServer.put(`large-${round % 2}`, { v: String(round), padding: "x".repeat(600_000) });
    await pass(20_000);
    const warnings = logged.filter((line) => /falling behind.*n\/large-/.test(JSON.stringify(line))).length;
    assert.deepEqual([warnings, isEqual()], [logsBacklog ? 3 : 0, false]);
    assert.equal(informer.status.lateChecks, warnings);
    await pass(10_000);
    assert.ok(isEqual());
  });

test("with omitSpecAboveBytes, only the lister decodes the spec of a large object", async (context) => {
  const seen: string[] = [];
  const see = (by: string, ...objects: object[]): true => {
    seen.push(`${by} ${objects.map((object) => ("spec" in object ? "whole" : "without spec")).join()}`);
    return true;
  };
  const { apiServer, informer, start, pass } = await informerHarness({
    omitSpecAboveBytes: 1_000,
    filter: { admits: (object) => see("filter", object), onDelete() {}, onListed() {} },
  });
  informer.addSummaries("summary", (object) => see("index", object));
  informer.addHandler({
    onAdd: (object) => void see("add", object),
    onUpdate: (old, object) => void see("update", old, object),
    onDelete: (object) => void see("delete", object),
  });
  const put = async (length: number): Promise<string[]> => {
    const object = { apiVersion: "v1", kind: "ConfigMap", metadata: { namespace: "n", name: "a" } };
    apiServer.api.put({ ...object, spec: { text: "x".repeat(length) } } as ConfigMap);
    await pass(1000);
    return seen.splice(0);
  };
  const parse = context.mock.method(JSON, "parse");
  await put(5_000);
  start();
  await pass(1000);
  assert.deepEqual(seen.splice(0), ["filter without spec", "index without spec", "add without spec"]);
  assert.deepEqual(await put(10), ["filter whole", "index whole", "update without spec,whole"]);
  assert.deepEqual(await put(6_000), [
    "filter without spec",
    "index without spec",
    "update whole,without spec",
  ]);
  const longest = Math.max(...parse.mock.calls.map((call) => call.arguments[0].length));
  assert.ok(longest < 1_000, `${longest} characters were parsed`);

  const whole = informer.lister.get("n/a");
  apiServer.remove("a");
  await pass(1000);
  assert.deepEqual(seen, ["delete without spec"]);
  assert.deepEqual(Reflect.get(whole!, "spec"), { text: "x".repeat(6_000) });
});

test("a paused iteration of the encoded objects returns them as they were when it began", async () => {
  const { apiServer, informer, start, pass } = await informerHarness();
  for (const name of ["a", "b", "c"]) apiServer.put(name, { v: "1" });
  start();
  await pass(1000);
  const seen: string[] = [];
  for (const bytes of informer.encoded()) {
    const { metadata, data } = JSON.parse(Buffer.from(bytes).toString());
    if (seen.push(`${metadata.name}=${data.v}`) > 1) continue;
    apiServer.put("b", { v: "2" });
    apiServer.remove("c");
    apiServer.put("d", { v: "1" });
    await pass(1000);
  }
  assert.deepEqual(seen, ["a=1", "b=1", "c=1"]);
  assert.deepEqual([...informer.lister.keys()], ["n/a", "n/b", "n/d"]);
});

test("restored objects sync the cache until the first list replaces them", async () => {
  const { apiServer, informer: saved, runtime, client, start, pass } = await informerHarness();
  for (const name of ["same", "changed", "deleted"]) apiServer.put(name, { v: "1" });
  start();
  await pass(1000);
  const objects = Array.from(saved.encoded(), (bytes): unknown => JSON.parse(Buffer.from(bytes).toString()));
  apiServer.put("changed", { v: "2" });
  apiServer.remove("deleted");

  const informerObserver: InformerObserver = {
    onRun: (running) => running.restore(objects),
    onStop: ({ id }) => void stopped.push(id),
  };
  const stopped: string[] = [];
  const informer = new Informer<ConfigMap>({ ...runtime, informerObserver }, { client, type: saved.type });
  const { handler, take } = recorder();
  informer.addHandler(handler);
  const stopping = new AbortController();
  void informer.run(stopping.signal);
  assert.deepEqual([informer.hasSynced, informer.lister.size, informer.version], [true, 3, ""]);
  await pass(1000);
  assert.deepEqual(take().slice(3).sort(), ["delete deleted=1 missed", "update changed=1 changed=2"]);
  informer.restore(objects);
  assert.equal(informer.lister.size, 2);
  stopping.abort();
  await pass(1000);
  assert.deepEqual(stopped, [saved.id]);
});
