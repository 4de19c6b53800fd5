import { readFileSync } from "node:fs";

/** Where a container sees its own cgroup, in versions 2 and 1, and the counters of pages that cannot be dropped for free. */
const layouts = [
  { folder: "/sys/fs/cgroup", limit: "memory.max", inUse: ["file_mapped", "file_dirty", "file_writeback"] },
  {
    folder: "/sys/fs/cgroup/memory",
    limit: "memory.limit_in_bytes",
    inUse: ["mapped_file", "dirty", "writeback"],
  },
];

/**
 * Returns a function that reads the size of the container's unused page cache, in bytes. It counts as used memory, although the
 * kernel drops it on demand. Read-ahead of the Node executable alone can leave tens of MiB.
 *
 * @param limitBytes the process's memory limit. A cgroup with another limit is not the container's, and counts as 0.
 */
export function unusedPageCache(
  limitBytes: number,
  read: (file: string) => string = readOrEmpty,
): () => number {
  const layout = layouts.find(({ folder, limit }) => Number(read(`${folder}/${limit}`)) === limitBytes);
  if (layout === undefined) return () => 0;
  return () => {
    const stat = read(`${layout.folder}/memory.stat`);
    // Unlike `file` and `cache`, these two exclude tmpfs, which cannot be dropped.
    return Math.max(0, sumOf(stat, ["active_file", "inactive_file"]) - sumOf(stat, layout.inUse));
  };
}

function sumOf(stat: string, counters: readonly string[]): number {
  return counters.reduce(
    (sum, name) => sum + Number(new RegExp(`^${name} (\\d+)$`, "m").exec(stat)?.[1] ?? 0),
    0,
  );
}

function readOrEmpty(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
