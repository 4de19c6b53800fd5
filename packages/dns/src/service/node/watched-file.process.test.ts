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
