import assert from "node:assert/strict";
import { test } from "node:test";
import { unusedPageCache } from "./page-cache.ts";

const lists = "shmem 300\ninactive_file 400\nactive_file 200\n";
const v2 = `file 900\nfile_mapped 100\nfile_dirty 20\nfile_writeback 3\n${lists}`;
const v1 = `cache 900\nmapped_file 100\ndirty 20\nwriteback 3\n${lists}total_inactive_file 400\n`;

for (const [where, expected, files] of [
  ["cgroup v2", 477, { "memory.max": "1000\n", "memory.stat": v2 }],
  ["cgroup v1", 477, { "memory/memory.limit_in_bytes": "1000\n", "memory/memory.stat": v1 }],
  ["a cgroup that is not the container's", 0, { "memory.max": "max\n", "memory.stat": v2 }],
  ["a cgroup without statistics", 0, { "memory.max": "1000\n" }],
  [
    "a cgroup with mapped tmpfs files",
    0,
    { "memory.max": "1000\n", "memory.stat": `file_mapped 900\n${lists}` },
  ],
] as [string, number, Record<string, string>][])
  test(`the unused page cache of ${where} is ${expected} bytes`, () => {
    const read = (file: string) => files[file.replace("/sys/fs/cgroup/", "")] ?? "";
    assert.equal(unusedPageCache(1000, read)(), expected);
  });
