import assert from "node:assert/strict";
import { test } from "node:test";
import type { ObservedInformer } from "@meridian/controller";
import { silentLogger, type Runtime } from "@meridian/runtime";
import { decodeSnapshot, fromPages } from "./snapshot-file.ts";
import { SnapshotWriter } from "./snapshot-writer.ts";

test("the writer yields to the event loop between pages, and the file has all objects", async () => {
  const objects = ["a", "b", "c"].map((name) => ({ name, text: name.repeat(300_000) }));
  const steps: string[] = [];
  let nowMs = 0;
  const informer = {
    id: "large",
    status: { hasSynced: true, connected: true, lagMs: 0, replaces: 1, events: 0 },
    *encoded() {
      for (const object of objects) {
        nowMs += 20;
        steps.push(object.name);
        yield Buffer.from(JSON.stringify(object));
      }
    },
  } as unknown as ObservedInformer;
  const stop = new AbortController();
  let file: Uint8Array = new Uint8Array();
  const runtime = {
    log: silentLogger,
    clock: {
      now: () => nowMs,
      monotonicMs: () => nowMs,
      sleep: async (ms: number) => (ms === 0 ? void steps.push("yield") : stop.abort()),
    },
    disk: { replace: async (_path: string, bytes: Uint8Array) => void (file = bytes) },
  } as unknown as Runtime;
  const writer = new SnapshotWriter(runtime, {
    path: "/snapshot",
    owner: {},
    informers: new Set([informer]),
  });
  await assert.rejects(writer.run(stop.signal), { name: "AbortError" });

  assert.deepEqual(steps, ["a", "yield", "b", "yield", "c", "yield"]);
  const snapshot = decodeSnapshot(file, { owner: {}, now: nowMs, maxAgeSeconds: 60 });
  assert.ok(typeof snapshot === "object");
  assert.deepEqual([...fromPages(snapshot.caches["large"]!)], objects);
});

test("informers share the size limit, and one that did not fit is packed again only when there is room", async () => {
  const steps: string[] = [];
  const [first, second] = ["first", "second"].map((id) => ({
    id,
    status: { hasSynced: true, connected: true, lagMs: 0, replaces: 1, events: 0 },
    *encoded() {
      steps.push(id);
      // The page has 16 bytes.
      if (this.status.events === 0) yield Buffer.from("{}");
    },
  }));
  const stop = new AbortController();
  const afterRounds = [() => {}, () => first!.status.events++, () => stop.abort()];
  const runtime = {
    log: silentLogger,
    clock: { now: () => 0, monotonicMs: () => 0, sleep: async () => afterRounds.shift()!() },
    disk: { replace: async () => steps.push("written"), remove: async () => steps.push("removed") },
  } as unknown as Runtime;
  const informers = new Set([first, second] as unknown as ObservedInformer[]);
  const writer = new SnapshotWriter(runtime, { path: "/snapshot", owner: {}, informers, bytesMax: 20 });
  await assert.rejects(writer.run(stop.signal), { name: "AbortError" });
  assert.deepEqual(steps, ["first", "second", "removed", "removed", "first", "second", "written"]);
});
