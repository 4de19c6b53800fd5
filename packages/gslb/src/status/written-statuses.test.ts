import assert from "node:assert/strict";
import { test } from "node:test";
import type { KubeObject } from "@meridian/kube";
import { WrittenStatuses } from "./written-statuses.ts";

interface Status {
  readonly shown?: string;
  readonly pruned?: string;
}

function object(uid: string, status?: Status): KubeObject & { readonly status?: Status } {
  return { apiVersion: "v1", kind: "Thing", metadata: { name: "a", uid }, ...(status && { status }) };
}

test("a pruned status is restored as long as the stored part is unchanged", () => {
  const statuses = new WrittenStatuses<Status>();
  const wanted = { shown: "1", pruned: "2" };
  statuses.set("a", wanted, object("1", { shown: "1" }));
  assert.equal(statuses.of("a", object("1", { shown: "1" })), wanted);
  assert.deepEqual(statuses.of("a", object("1", { shown: "somebody else's" })), { shown: "somebody else's" });
});

test("a recreated or forgotten object keeps its own status", () => {
  const statuses = new WrittenStatuses<Status>();
  statuses.set("a", { pruned: "2" }, object("1"));
  assert.equal(statuses.of("a", object("2")), undefined);
  statuses.forget("a");
  assert.equal(statuses.of("a", object("1")), undefined);
});
