import { readFile, stat } from "node:fs/promises";
import { systemCodeOf } from "@meridian/runtime";
import { readInputFile } from "@meridian/runtime/node";
import type { WatchedFile } from "../../index.ts";

/**
 * A `WatchedFile` on the local file system. Its stamp includes the inode, so a file that is renamed into place counts
 * as changed whatever its timestamps. Mounted ConfigMaps and Secrets are updated that way.
 */
export function watchedFile(path: string): WatchedFile {
  return {
    path,
    async stamp() {
      try {
        const { ino, size, mtimeMs, ctimeMs } = await stat(path);
        return [ino, size, mtimeMs, ctimeMs].join(" ");
      } catch (error) {
        if (systemCodeOf(error) === "ENOENT") return undefined;
        throw error;
      }
    },
    // A GeoIP database may exceed the limit for input files, but a device may never end.
    read: async (options) =>
      options?.isText !== true && (await stat(path)).isFile() ? readFile(path) : readInputFile(path),
  };
}
