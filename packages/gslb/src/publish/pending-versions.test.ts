import assert from "node:assert/strict";
import { test } from "node:test";
import { PendingVersions } from "./pending-versions.ts";

const take = (pending: PendingVersions<string>, digest: string) =>
  pending.takeUpTo(digest)?.flatMap((changes) => [...changes.values()]);

test("a digest that returns does not discard the pinned version", () => {
  const pending = new PendingVersions<string>("start");
  for (const digest of ["a", "b"]) pending.add("app", digest, digest);
  pending.pin();
  pending.add("app", "a", "a");
  assert.deepEqual(
    ["a", "b", "start", "a"].map((digest) => take(pending, digest)),
    [["a"], ["b"], undefined, ["a"]],
  );
});

test("failing writes do not add versions without limit, and the pinned one stays exact", () => {
  const pending = new PendingVersions<string>("start");
  for (let count = 1; count <= 2_000; count++) {
    pending.add("app", `v${count}`, `v${count}`);
    if (count <= 1_000) pending.pin();
  }
  const pinned = take(pending, "v1000")!;
  assert.deepEqual([pinned.length, pinned.at(-1), take(pending, "v2000")], [256, "v1000", ["v2000"]]);
});
