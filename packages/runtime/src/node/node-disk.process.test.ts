import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";

import { toBytes, toText } from "../testdata/contracts/contract-subject.ts";
import { NodeDisk } from "./node-disk.ts";

const noFullDevice = existsSync("/dev/full") ? false : "there is no /dev/full on this system";

describe("NodeDisk", () => {
  it("hides and overwrites the temporary file of an interrupted replace", () =>
    inFolder(async (folder) => {
      const disk = new NodeDisk(folder);
      await disk.replace("state", toBytes("old"));
      await writeFile(join(folder, "state.unfinished"), "ne");
      assert.deepEqual(await disk.list(""), ["state"]);
      assert.equal(toText((await disk.read("state")) ?? toBytes("")), "old");
      await disk.replace("state", toBytes("new"));
      assert.deepEqual(await readdir(folder), ["state"]);
    }));

  it("leaves no partial file after a failed replace", () =>
    inFolder(async (folder) => {
      async function* chunks(): AsyncGenerator<Uint8Array> {
        yield toBytes("ne");
        throw new Error("failed");
      }
      await assert.rejects(new NodeDisk(folder).replaceInChunks("state", chunks()), /failed/);
      assert.deepEqual(await readdir(folder), []);
    }));

  it("creates its root and other folders on demand", () =>
    inFolder(async (folder) => {
      const disk = new NodeDisk(join(folder, "not", "there", "yet"));
      assert.deepEqual(await disk.list(""), []);
      await disk.replace("a/b/c", toBytes("deep"));
      assert.deepEqual(await readdir(join(folder, "not/there/yet/a/b")), ["c"]);
    }));

  it("refuses to read a FIFO, a device or a folder, and never waits for a FIFO", () =>
    inFolder(async (folder) => {
      execFileSync("mkfifo", [join(folder, "fifo"), join(folder, "state.unfinished")]);
      await symlink("/dev/null", join(folder, "device"));
      await mkdir(join(folder, "folder"));
      const disk = new NodeDisk(folder);
      for (const path of ["device", "folder", "fifo"]) {
        const message = `${join(folder, path)} is not a regular file; remove it or use another path`;
        await assert.rejects(disk.read(path), { message });
        await assert.rejects(disk.openReader(path), { message });
      }
      await assert.rejects(disk.openLog("fifo"), { code: "ENXIO" });
      await assert.rejects(disk.replace("state", toBytes("new")), { code: "ENXIO" });
    }));

  it("lets many appends share one sync", () =>
    inFolder(async (folder) => {
      const disk = new NodeDisk(folder);
      const log = await disk.openLog("log");
      const writes = Array.from({ length: 50 }, async (_, i) => {
        await log.append(toBytes(`${i} `));
        await log.sync();
      });
      await Promise.all(writes);
      const text = toText((await disk.read("log")) ?? toBytes(""));
      assert.equal(text, Array.from({ length: 50 }, (_, i) => `${i} `).join(""));
      await log.close();
    }));

  for (const durableAppends of [false, true]) {
    const what = durableAppends ? "a log with durable appends" : "a log";
    it(`stops writing to ${what} after a failed write`, { skip: noFullDevice }, () =>
      inFolder(async (folder) => {
        await symlink("/dev/full", join(folder, "log"));
        const log = await new NodeDisk(folder).openLog("log", { durableAppends });
        await assert.rejects(log.append(toBytes("x")), { code: "ENOSPC" });
        await assert.rejects(log.append(toBytes("x")), /an earlier write failed/);
        await assert.rejects(log.sync(), /an earlier write failed/);
        await log.close();
      }),
    );
  }
});

async function inFolder(body: (folder: string) => Promise<void>): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "meridian-disk-"));
  try {
    await body(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
