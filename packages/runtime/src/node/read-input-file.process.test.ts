import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import test from "node:test";
import { fileURLToPath } from "node:url";
import { readInputFile } from "./read-input-file.ts";

test("reads a file whole, and keeps the system's error codes", async () => {
  const path = fileURLToPath(import.meta.url);
  assert.deepEqual(await readInputFile(path), new Uint8Array(await readFile(path)));
  await assert.rejects(readInputFile(`${path}.absent`), { code: "ENOENT" });
});

test("refuses a device that never ends", async () => {
  await assert.rejects(readInputFile("/dev/zero"), /the file exceeds the limit of 32 MiB/);
});
