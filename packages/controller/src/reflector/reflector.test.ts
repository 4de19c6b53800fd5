import assert from "node:assert/strict";
import { test } from "node:test";
import { NetworkError } from "@meridian/runtime";
import { KubeClient } from "../client/kube-client.ts";
import { configMaps } from "../testdata/informer-harness.ts";
import { json, scriptedHarness } from "../testdata/scripted-http.ts";
import type { ScriptedResponse, ScriptedHarness } from "../testdata/scripted-http.ts";
import { Reflector } from "./reflector.ts";

/** A reflector on a scripted server, with a map of names to versions as its cache. */
interface Followed extends ScriptedHarness {
  readonly cache: Map<string, string>;
  readonly reflector: Reflector;
  /** All requests, as `list` or `watch` with the requested version, or as `check` if only the latest version is read. */
  readonly requested: () => readonly string[];
  readonly pass: (ms: number) => Promise<void>;
}

/** Starts a reflector whose server sends these responses in order, and then a watch that stays open. */
function follow(
  answers: readonly (ScriptedResponse | Error)[],
  options: { readonly watchList?: boolean; readonly detectsRestores?: boolean } = {},
): Followed {
  const harness = scriptedHarness((_, count) => answers[count] ?? { open: true });
  const cache = new Map<string, string>();
  const collected = new Map<string, string>();
  const reflector = new Reflector(harness.runtime, {
    client: new KubeClient(harness.runtime, { origin: "https://h" }),
    type: configMaps,
    pageSize: 2,
    watchList: options.watchList ?? false,
    detectsRestores: options.detectsRestores,
    target: {
      collect: ({ key, version }) => void collected.set(key, String(version)),
      uncollect: (key) => void collected.delete(key),
      discard: () => collected.clear(),
      replace() {
        cache.clear();
        for (const [key, version] of collected) cache.set(key, version);
        collected.clear();
      },
      apply(type, { key, version }) {
        if (type === "DELETED") cache.delete(key);
        else cache.set(key, String(version));
      },
      versionOf: (key) => cache.get(key),
      progressed() {},
    },
  });
  void reflector.run(new AbortController().signal);
  return {
    ...harness,
    cache,
    reflector,
    requested: () =>
      harness.queries("configmaps").map((query) => {
        if (query["limit"] === "1") return "check";
        const version =
          query["continue"] === undefined ? (query["resourceVersion"] ?? '""') : query["continue"];
        return `${query["watch"] === undefined ? "list" : "watch"} ${version}`;
      }),
    pass: (ms) => harness.simulation.run({ untilMs: harness.simulation.nowMs + ms }),
  };
}

const object = (name: string, version: string): object => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name, resourceVersion: version, uid: name },
});
const list = (version: string, names: readonly string[], continueToken?: string): ScriptedResponse =>
  json({
    kind: "ConfigMapList",
    apiVersion: "v1",
    metadata: {
      resourceVersion: version,
      ...(continueToken === undefined ? {} : { continue: continueToken }),
    },
    items: names.map((name) => object(name, version)),
  });
const send = (type: string, name: string, version: string): { readonly send: object } => ({
  send: { type, object: object(name, version) },
});
const status = (code: number, reason: string): object => ({
  kind: "Status",
  apiVersion: "v1",
  metadata: {},
  status: "Failure",
  reason,
  code,
});
const errorEvent = (code: number, reason: string): { readonly send: object } => ({
  send: { type: "ERROR", object: status(code, reason) },
});
const later = { waitMs: 2000 };

test("later pages use only the continue token, and the watch has bookmarks and a timeout", async () => {
  const { pass, queries, cache } = follow([list("5", ["a", "b"], "t1"), list("5", ["c"]), { open: true }]);
  await pass(100);
  const [first, second, watch] = queries("configmaps");
  assert.deepEqual(first, { limit: "2", resourceVersion: "0" });
  assert.deepEqual(second, { limit: "2", continue: "t1" });
  const { timeoutSeconds, ...rest } = watch ?? {};
  assert.deepEqual(rest, { watch: "1", resourceVersion: "5", allowWatchBookmarks: "true" });
  assert.ok(Number(timeoutSeconds) >= 300 && Number(timeoutSeconds) <= 600);
  assert.deepEqual([...cache.keys()], ["a", "b", "c"]);
});

const truncated = { send: '{"type":"MODIFIED","object":{"kind":"Conf' };

/** Failures of a watch that started at version 5 and reached 6, with the requests that must follow. */
const faults: Readonly<
  Record<
    string,
    { readonly answers: readonly (ScriptedResponse | Error)[]; readonly requested: readonly string[] }
  >
> = {
  "a clean end": { answers: [{ steps: [send("ADDED", "b", "6"), later] }], requested: ["watch 6"] },
  "an end after a bookmark": {
    answers: [{ steps: [send("BOOKMARK", "", "9"), later] }],
    requested: ["watch 9"],
  },
  "a connection that breaks": {
    answers: [{ steps: [send("ADDED", "b", "6"), later, { fail: new NetworkError("Broken", "reset") }] }],
    requested: ["watch 6"],
  },
  "an end inside a document": {
    answers: [{ steps: [send("ADDED", "b", "6"), later, truncated] }],
    requested: ["watch 6"],
  },
  "an Expired event on a stream that stays open": {
    answers: [
      { steps: [send("ADDED", "b", "6"), later, errorEvent(410, "Expired")], open: true },
      list("9", ["c"]),
    ],
    requested: ["list 6", "watch 9"],
  },
  "a Gone event without a code": {
    answers: [{ steps: [later, errorEvent(0, "Gone")] }, list("9", ["c"])],
    requested: ["list 5", "watch 9"],
  },
  "410 as the HTTP status of the next watch": {
    answers: [{ steps: [later] }, json(status(410, "Expired"), 410), list("9", ["c"])],
    requested: ["watch 5", "list 5", "watch 9"],
  },
  "a list that is Expired as well": {
    answers: [
      { steps: [later, errorEvent(410, "Expired")] },
      json(status(410, "Expired"), 410),
      list("9", ["c"]),
    ],
    requested: ["list 5", 'list ""', "watch 9"],
  },
  "a server that is behind": {
    answers: [
      { steps: [later, errorEvent(500, "InternalError")] },
      json({ ...status(504, "Timeout"), details: { causes: [{ reason: "ResourceVersionTooLarge" }] } }, 504),
      list("9", ["c"]),
    ],
    requested: ["list 5", 'list ""', "watch 9"],
  },
  "429 when opening": {
    answers: [{ steps: [later] }, json(status(429, "TooManyRequests"), 429), { open: true }],
    requested: ["watch 5", "watch 5"],
  },
  "429 as an event": {
    answers: [{ steps: [later, errorEvent(429, "TooManyRequests")] }],
    requested: ["watch 5"],
  },
  "500 when opening": {
    answers: [{ steps: [later] }, json(status(500, "InternalError"), 500), list("9", ["c"])],
    requested: ["watch 5", "list 5", "watch 9"],
  },
  "refused connections, again and again": {
    answers: [{ steps: [later] }, ...Array.from({ length: 5 }, () => new NetworkError("Refused", "refused"))],
    requested: ["watch 5", "watch 5", "watch 5", "watch 5", "watch 5", "watch 5"],
  },
  "a stream that fails, and then a request that fails": {
    answers: [{ steps: [later, { fail: new Error("fetch failed") }] }, new Error("fetch failed")],
    requested: ["watch 5", "watch 5"],
  },
  "headers that never come": {
    answers: [{ steps: [later] }, { delayMs: 10 ** 9 }],
    requested: ["watch 5", "watch 5"],
  },
  "watches that end at once": {
    answers: [{}, list("5", ["a"]), {}, list("5", ["a"])],
    requested: ["list 5", "watch 5", "list 5", "watch 5"],
  },
  "a document that is not JSON": {
    answers: [{ steps: [later, { send: "oops" }] }, list("9", ["c"])],
    requested: ["list 5", "watch 9"],
  },
  "an event that comes twice": {
    answers: [{ steps: [send("ADDED", "b", "6"), send("ADDED", "b", "6"), later] }],
    requested: ["watch 6"],
  },
  "a stream that goes back in time": {
    answers: [{ steps: [send("ADDED", "b", "6"), send("ADDED", "old", "2")], open: true }, list("7", ["x"])],
    requested: ['list ""', "watch 7"],
  },
};
for (const [name, { answers, requested }] of Object.entries(faults)) {
  test(`after ${name}, it requests ${requested.join(", ")}`, async () => {
    const followed = follow([list("5", ["a"]), ...answers]);
    await followed.pass(120_000);
    assert.deepEqual(followed.requested(), ["list 0", "watch 5", ...requested]);
    assert.equal(followed.reflector.connected, true);
    assert.equal(followed.openBodies(), 1, "the abandoned watch is closed");
    assert.equal(followed.reflector.version, requested.at(-1)?.split(" ")[1]);
  });
}

const ended = { steps: [later] };
const restored = [{ open: true }, list("3", ["x"]), list("4", ["x"])];
for (const [name, answers, requested] of [
  [
    "each resumed watch is checked once",
    [ended, list("5", ["a"]), { open: true }, list("5", ["a"])],
    ["watch 5", "check", "watch 5", "check"],
  ],
  [
    "a failed check is repeated",
    [{ open: true }, json(status(403, "Forbidden"), 403), list("5", ["a"])],
    ["watch 5", "check", "check"],
  ],
  [
    "a restore during an outage causes a relist",
    [new NetworkError("Refused", "refused"), ...restored],
    ["watch 5", "watch 5", "check", 'list ""', "watch 4"],
  ],
  ["a restore between two watches causes a relist", restored, ["watch 5", "check", 'list ""', "watch 4"]],
] as const)
  test(`with detectsRestores, ${name}`, async () => {
    const followed = follow([list("5", ["a"]), ended, ...answers], { detectsRestores: true });
    await followed.pass(120_000);
    assert.deepEqual(followed.requested(), ["list 0", "watch 5", ...requested]);
    assert.equal(followed.openBodies(), 1);
  });

test("a stalled watch is closed after its timeout and resumed", async () => {
  const { pass, requested, reflector } = follow([
    list("5", ["a"]),
    { steps: [send("ADDED", "b", "6")], open: true },
  ]);
  await pass(299_000);
  assert.equal(requested().length, 2);
  await pass(320_000);
  assert.deepEqual(requested(), ["list 0", "watch 5", "watch 6"]);
  assert.equal(reflector.counts.replaces, 1);
});

test("honours Retry-After", async () => {
  const busy = json(status(429, "TooManyRequests"), 429, { "retry-after": "20" });
  const { pass, requested } = follow([list("5", ["a"]), { steps: [later] }, busy]);
  await pass(21_900);
  assert.equal(requested().length, 3);
  await pass(200);
  assert.equal(requested().length, 4);
});

test("retries at least twice a minute throughout a one-hour outage", async () => {
  const { pass, requests, reflector } = follow(
    Array.from({ length: 10_000 }, () => new NetworkError("Refused", "refused")),
  );
  await pass(3_600_000);
  assert.ok(requests.length >= 120 && requests.length < 250, String(requests.length));
  assert.equal(reflector.counts.failures, requests.length);
});

test("events of other kinds and of new types are skipped", async () => {
  const table = {
    send: {
      type: "ADDED",
      object: { kind: "Table", apiVersion: "meta.k8s.io/v1", metadata: { resourceVersion: "99" } },
    },
  };
  const { pass, cache, reflector } = follow([
    list("5", ["a"]),
    { steps: [table, { send: { type: "PING", object: {} } }, send("ADDED", "b", "6")], open: true },
  ]);
  await pass(100);
  assert.deepEqual([[...cache.keys()], reflector.version, reflector.counts.skipped], [["a", "b"], "6", 2]);
});

test("a streaming list without an end bookmark falls back to regular lists permanently", async () => {
  const { pass, requested, cache, reflector } = follow(
    [
      { steps: [send("ADDED", "a", "4"), send("BOOKMARK", "", "5")], open: true },
      list("7", ["b"]),
      { steps: [later, errorEvent(410, "Expired")] },
      list("9", ["c"]),
    ],
    { watchList: true },
  );
  await pass(9000);
  assert.equal(cache.size, 0, "nothing of an incomplete state is shown");
  await pass(10_000);
  assert.deepEqual(requested(), ['watch ""', "list 0", "watch 7", "list 7", "watch 9"]);
  assert.deepEqual([[...cache.keys()], reflector.connected], [["c"], true]);
});

test("falls back to a regular list if the server rejects streaming lists", async () => {
  const { pass, requested, queries } = follow([json(status(422, "Invalid"), 422), list("7", ["b"])], {
    watchList: true,
  });
  await pass(1000);
  assert.deepEqual(requested(), ['watch ""', "list 0", "watch 7"]);
  assert.deepEqual(
    [queries("configmaps")[0]?.["sendInitialEvents"], queries("configmaps")[0]?.["resourceVersionMatch"]],
    ["true", "NotOlderThan"],
  );
});
