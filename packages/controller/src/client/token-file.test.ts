import assert from "node:assert/strict";
import { test } from "node:test";
import { configMapType } from "@meridian/kube";
import { fakeSystem, type FakeSystem } from "../testdata/fake-system.ts";
import { json, scriptedHarness, type ScriptedHarness } from "../testdata/scripted-http.ts";
import { KubeClient } from "./kube-client.ts";
import { TokenFile } from "./token-file.ts";

const path = "/var/run/secrets/token";
const status = (code: number, reason: string): object => ({
  kind: "Status",
  status: "Failure",
  reason,
  code,
});

interface Fixture extends ScriptedHarness {
  readonly system: FakeSystem;
  /** Tokens that the server accepts. */
  readonly good: Set<string>;
  readonly get: () => Promise<unknown>;
  /** The tokens of the requests so far. */
  readonly sent: () => readonly (string | undefined)[];
}

function setup(token: string): Fixture {
  const system = fakeSystem({ files: { [path]: token } });
  const good = new Set([token.trim()]);
  const tokenOf = (header: unknown): string => String(header).replace(/^Bearer /, "");
  const scripted = scriptedHarness(({ headers }) =>
    good.has(tokenOf(headers?.["authorization"]))
      ? json({ metadata: { name: "a" } })
      : json(status(401, "Unauthorized"), 401),
  );
  const client = new KubeClient(scripted.runtime, {
    origin: "https://10.0.0.2:6443",
    credentials: new TokenFile(scripted.runtime.clock, system, path),
  });
  return {
    ...scripted,
    system,
    good,
    get: () => scripted.simulation.complete(client.get(configMapType, { namespace: "n", name: "a" })),
    sent: () => scripted.requests.map(({ headers }) => tokenOf(headers?.["authorization"])),
  };
}

test("a token file is read at most once a minute while its token is good (kubernetes-client/javascript#1240)", async () => {
  const { system, simulation, get, sent } = setup("one\n");
  for (let second = 0; second < 120; second++) {
    await get();
    await simulation.run({ untilMs: simulation.nowMs + 1000 });
  }
  assert.equal(system.reads.get(path), 2);
  assert.equal(new Set(sent()).size, 1);
});

test("a rotated token is used within a minute, and no request fails (kubernetes-client/javascript#1240)", async () => {
  const { system, simulation, good, get, sent } = setup("one");
  await get();
  system.files.set(path, "two");
  good.add("two");
  for (let second = 0; second < 70; second++) {
    await get();
    await simulation.run({ untilMs: simulation.nowMs + 1000 });
  }
  assert.equal(sent()[59], "one");
  assert.equal(sent().at(-1), "two");
  assert.deepEqual([...new Set(sent())], ["one", "two"]);
});

test("a 401 reloads the file and retries with the new token", async () => {
  const { system, good, get, sent } = setup("one");
  await get();
  system.files.set(path, "two");
  good.clear();
  good.add("two");
  await get();
  assert.deepEqual(sent(), ["one", "one", "two"]);
});

test("a 401 is not retried if the token has not changed", async () => {
  const { good, get, sent } = setup("one");
  good.clear();
  await assert.rejects(get(), { name: "ApiError", code: 401, reason: "Unauthorized" });
  assert.deepEqual(sent(), ["one"]);
});

test("an empty, missing or half-written file is never sent: the last good token is", async () => {
  const { system, simulation, good, get, sent } = setup("one.two.three");
  await get();
  for (const content of ["", "  \n", undefined]) {
    if (content === undefined) system.files.delete(path);
    else system.files.set(path, content);
    await simulation.run({ untilMs: simulation.nowMs + 61_000 });
    await get();
  }
  // The file is still being written when it is reloaded.
  system.files.set(path, "four.fi");
  await simulation.run({ untilMs: simulation.nowMs + 61_000 });
  good.add("four.five.six");
  simulation.schedule(simulation.nowMs + 10, () => system.files.set(path, "four.five.six"));
  await get();
  assert.deepEqual([...new Set(sent())], ["one.two.three", "four.five.six"]);
});

test("requests use the cached token during a reload (kube-rs/kube#829)", async () => {
  const { system, simulation, runtime, get } = setup("one");
  await get();
  await simulation.run({ untilMs: 61_000 });
  let letGo = (): void => {};
  const hanging = new Promise<void>((resolve) => (letGo = resolve));
  const slow = { ...system, readFile: (file: string) => hanging.then(() => system.readFile(file)) };
  const source = new TokenFile(runtime.clock, slow, path);
  const first = source.current();
  letGo();
  await first;
  // From now on, every read of the file hangs.
  const stuck = { ...slow, readFile: () => new Promise<Uint8Array>(() => {}) };
  Object.assign(slow, stuck);
  await simulation.run({ untilMs: 130_000 });
  void source.current();
  for (let count = 0; count < 100; count++) {
    assert.equal((await source.current()).authorization, "Bearer one");
  }
});

test("the error for a missing token names the file", async () => {
  const { system, simulation, runtime } = setup("one");
  const source = new TokenFile(runtime.clock, system, "/nowhere");
  await assert.rejects(simulation.complete(source.current()), {
    code: "CredentialUnavailable",
    message: "cannot read a token from /nowhere; check that the file exists and is not empty",
  });
  const client = new KubeClient(runtime, { origin: "https://10.0.0.2:6443", credentials: source });
  await assert.rejects(simulation.complete(client.get(configMapType, { namespace: "n", name: "a" })), {
    name: "ApiError",
    reason: "CredentialUnavailable",
    code: 0,
  });
});
