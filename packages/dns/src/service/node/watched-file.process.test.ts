import assert from "node:assert/strict";
import { mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { watchedFile } from "./watched-file.ts";

test("the stamp changes with the file, and is undefined if the file is missing", async () => {
  const folder = await mkdtemp(join(tmpdir(), "meridian-watched-"));
  try {
    const file = watchedFile(join(folder, "geo.yaml"));
    assert.equal(await file.stamp(), undefined);
    await writeFile(file.path, "one");
    const first = await file.stamp();
    assert.equal(await file.stamp(), first);
    // Same size and renamed into place, which is how a mounted volume is updated.
    await writeFile(join(folder, "next"), "two");
    await rename(join(folder, "next"), file.path);
    assert.notEqual(await file.stamp(), first);
    assert.equal(new TextDecoder().decode(await file.read()), "two");
    await rm(file.path);
    assert.equal(await file.stamp(), undefined);
  } finally {
    await rm(folder, { recursive: true });
  }
});

test("a database must fit into the memory limit, and twice for a reload", async (context) => {
  const folder = await mkdtemp(join(tmpdir(), "meridian-watched-"));
  context.after(() => rm(folder, { recursive: true }));
  const file = watchedFile(join(folder, "geo.mmdb"));
  await writeFile(file.path, new Uint8Array(2 ** 20));
  let limitMiB = 64;
  context.mock.method(process, "constrainedMemory", () => limitMiB * 2 ** 20);
  await assert.rejects(file.read({ isText: false }), /at least 65 MiB/);
  limitMiB = 65;
  assert.equal((await file.read({ isText: false })).length, 2 ** 20);
  await assert.rejects(file.read({ isText: false }), /needs a memory limit of at least 66 MiB/);
  for (limitMiB of [66, 0]) assert.equal((await file.read({ isText: false })).length, 2 ** 20);
});
