import { readFile, stat } from "node:fs/promises";
import { systemCodeOf } from "@meridian/runtime";
import { readCredentialFile, readInputFile } from "@meridian/runtime/node";
import { DnsError } from "../../dns-error.ts";
import type { WatchedFile } from "../../index.ts";
import { hasRoom, processMemory } from "./process-memory.ts";

/** The memory of a process that has no data. */
const processMiB = 64;
/** The least that a database takes while it is compiled, as a multiple of its size. */
const loadFactor = 1.5;

/**
 * A `WatchedFile` on the local file system. Its stamp includes the inode, so a file that is renamed into place counts
 * as changed whatever its timestamps. Mounted ConfigMaps and Secrets are updated that way.
 */
export function watchedFile(path: string): WatchedFile {
  return {
    path,
    checkMemory,
    // Deferred, because the caller still refers to the memory.
    release: (bytes) => void setImmediate(collectIfNearLimit, bytes),
    async stamp() {
      try {
        const { ino, size, mtimeMs, ctimeMs } = await stat(path);
        return [ino, size, mtimeMs, ctimeMs].join(" ");
      } catch (error) {
        if (systemCodeOf(error) === "ENOENT") return undefined;
        throw error;
      }
    },
    async read(options) {
      // Without options, the file is a key or certificate, whose renewal must not fail near the memory limit.
      if (options === undefined) return readCredentialFile(path);
      const stats = await stat(path);
      // A GeoIP database may exceed the limit for input files, but a device may never end.
      if (options.isText || !stats.isFile()) return readInputFile(path);
      const neededMiB =
        processMiB + Math.floor(((options.heldBytes ?? 0) + loadFactor * stats.size) / 2 ** 20);
      if (neededMiB > Math.max(processMiB, (process.constrainedMemory() || Infinity) / 2 ** 20))
        throw new RangeError(`a file of this size needs a memory limit of at least ${neededMiB} MiB`);
      checkMemory(stats.size);
      return readFile(path);
    },
  };
}

function checkMemory(nextBytes: number): void {
  const memory = processMemory();
  if (hasRoom(memory, nextBytes)) return;
  throw new DnsError(
    "TooLarge",
    `too little of the memory limit of ${Math.round(memory.limitBytes / 2 ** 20)} MiB is free; raise it by up to three times the database's size plus 0.5 kB per distinct value of the configured fields, or use a smaller database or fields with fewer values`,
  );
}

function collectIfNearLimit(distanceBytes: number): void {
  const { limitBytes, neededBytes, collector } = processMemory();
  if (neededBytes() + distanceBytes > limitBytes) collector.collect();
}
