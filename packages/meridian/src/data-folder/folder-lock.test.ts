import assert from "node:assert/strict";
import { chmod, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { FolderLock, lockHolder } from "./folder-lock.ts";

const root = await mkdtemp(join(tmpdir(), "meridian-lock-"));
after(() => rm(root, { recursive: true, force: true }));

test("a locked folder rejects a second process, names the holder, and is free after release", async () => {
  const folder = join(root, "held", "deep");
  const lock = await FolderLock.acquire(folder, "meridian up");
  assert.equal((await lockHolder(folder))?.pid, process.pid);
  await assert.rejects(FolderLock.acquire(folder, "meridian up"), (error: Error & { code?: string }) => {
    assert.equal(error.code, "FolderLocked");
    assert.match(error.message, new RegExp(`process ${process.pid} \\(meridian up\\); stop it with`));
    return true;
  });
  await lock[Symbol.asyncDispose]();
  assert.deepEqual(await readdir(folder), []);
  await (await FolderLock.acquire(folder, "meridian up"))[Symbol.asyncDispose]();
});

const stale = [
  { name: "of a process that is gone", content: JSON.stringify({ pid: 2 ** 22 + 1, command: "x" }) },
  {
    name: "of an earlier process with our id",
    content: JSON.stringify({ pid: process.pid, startTime: "1", command: "x" }),
    linuxOnly: true,
  },
  { name: "that is corrupt", content: "{" },
  { name: "that is empty", content: "" },
];

for (const { name, content, linuxOnly } of stale) {
  test(
    `a lock ${name} is taken over`,
    { skip: linuxOnly === true && process.platform !== "linux" },
    async () => {
      const folder = await mkdtemp(join(root, "stale-"));
      await writeFile(join(folder, "lock"), content);
      assert.equal(await lockHolder(folder), undefined);
      const lock = await FolderLock.acquire(folder, "meridian up");
      assert.equal((await lockHolder(folder))?.pid, process.pid);
      await lock[Symbol.asyncDispose]();
      assert.deepEqual(await readdir(folder), []);
    },
  );
}

test("exactly one of many concurrent attempts gets the lock", async () => {
  for (let round = 0; round < 20; round++) {
    const folder = join(root, `many-${round}`);
    const attempts = await Promise.allSettled(
      Array.from({ length: 20 }, async (_, index) => {
        // Stagger the attempts by one step, to cover every interleaving of their steps.
        for (let step = 0; step < index; step++) await readdir(root);
        return FolderLock.acquire(folder, "meridian up");
      }),
    );
    const refusals = attempts.flatMap((attempt) =>
      attempt.status === "rejected" ? [(attempt.reason as { code?: string }).code] : [],
    );
    assert.deepEqual(
      refusals,
      Array.from({ length: 19 }, () => "FolderLocked"),
    );
  }
});

test("an unwritable folder is reported with the cause", async () => {
  const file = join(root, "file");
  await writeFile(file, "");
  await chmod(file, 0o600);
  await assert.rejects(
    FolderLock.acquire(join(file, "data"), "meridian up"),
    /cannot write to the data folder .*ENOTDIR/,
  );
});
