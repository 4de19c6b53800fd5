import assert from "node:assert/strict";
import { test } from "node:test";
import { configMapType, type ConfigMap } from "@meridian/kube";
import { KubeClient } from "../client/kube-client.ts";
import { json, scriptedHarness } from "../testdata/scripted-http.ts";
import type { BodyStep, ScriptedResponse, ScriptedHarness } from "../testdata/scripted-http.ts";
import { waitFor } from "./wait-for.ts";

const ref = { namespace: "n", name: "a" };
const object = (version: string, phase: string): ConfigMap => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { ...ref, uid: "u", resourceVersion: version },
  data: { phase },
});
const isDone = (found: ConfigMap | undefined): boolean => found?.data?.["phase"] === "done";
const notFound = json({ kind: "Status", code: 404, reason: "NotFound" }, 404);
const list = (version: string, ...items: ConfigMap[]): ScriptedResponse =>
  json({ kind: "ConfigMapList", apiVersion: "v1", metadata: { resourceVersion: version }, items });

/** A server that returns `first` for the get, `listed` for the list, and then the given watch events. */
function setup(answers: {
  readonly first: ScriptedResponse;
  readonly listed?: ScriptedResponse;
  readonly watches?: readonly (readonly BodyStep[])[];
}): ScriptedHarness & { wait: (until?: typeof isDone) => Promise<ConfigMap | undefined> } {
  let watches = 0;
  const scripted = scriptedHarness(({ target }) => {
    if (!target.includes("?")) return answers.first;
    if (!target.includes("watch=")) return answers.listed ?? list("1");
    const steps = answers.watches?.[watches++];
    return { steps: steps ?? [], open: steps === undefined || watches === answers.watches?.length };
  });
  const client = new KubeClient(scripted.runtime, { origin: "https://h" });
  const wait = (until = isDone): Promise<ConfigMap | undefined> =>
    scripted.simulation.complete(
      waitFor<ConfigMap>(scripted.runtime, client, { ...ref, type: configMapType, until }),
    );
  return { ...scripted, wait };
}

/** Asserts that no watch or timer is left. */
async function assertClean({ simulation, openBodies }: ScriptedHarness): Promise<void> {
  await simulation.run({ untilMs: simulation.nowMs + 1 });
  assert.deepEqual([openBodies(), simulation.pendingTimers], [0, 0]);
}

test("a condition that already holds takes one request", async () => {
  const made = setup({ first: json(object("1", "done")) });
  assert.equal((await made.wait())?.metadata.resourceVersion, "1");
  assert.equal(made.requests.length, 1);
  await assertClean(made);
});

test("waits with a single-object watch and closes it afterwards", async () => {
  const made = setup({
    first: json(object("1", "new")),
    listed: list("1", object("1", "new")),
    watches: [[{ waitMs: 5_000 }, { send: { type: "MODIFIED", object: object("2", "done") } }]],
  });
  assert.equal((await made.wait())?.metadata.resourceVersion, "2");
  assert.equal(made.simulation.nowMs, 5_000);
  assert.equal(made.queries("configmaps?")[0]?.["fieldSelector"], "metadata.name=a");
  await assertClean(made);
});

test("sees a change between the get and the list", async () => {
  const made = setup({ first: json(object("1", "new")), listed: list("2", object("2", "done")) });
  assert.equal((await made.wait())?.metadata.resourceVersion, "2");
  await assertClean(made);
});

test("an object deleted before the first list is undefined (kube-rs/kube#1577)", async () => {
  const made = setup({ first: json(object("1", "new")), listed: list("2") });
  assert.equal(await made.wait((found) => found === undefined), undefined);
  await assertClean(made);
});

test("waits for a missing object across watch reconnects", async () => {
  const made = setup({
    first: notFound,
    watches: [
      [{ waitMs: 2_000 }],
      [{ waitMs: 2_000 }, { send: { type: "ADDED", object: object("5", "done") } }],
    ],
  });
  assert.equal((await made.wait())?.metadata.resourceVersion, "5");
  await assertClean(made);
});

test("times out and cleans up", async () => {
  const made = setup({ first: notFound });
  await assert.rejects(made.wait(), {
    code: "DeadlineExceeded",
    message: "timed out after 60000 ms waiting for the condition on configmaps n/a",
  });
  assert.equal(made.simulation.nowMs, 60_000);
  await assertClean(made);
});

test("rejects with the error that the condition throws", async () => {
  const reason = new Error("cannot judge");
  const made = setup({ first: notFound, listed: list("1", object("1", "new")) });
  const until = (found: ConfigMap | undefined): boolean => {
    if (found === undefined) return false;
    throw reason;
  };
  await assert.rejects(made.wait(until), reason);
  await assertClean(made);
});
