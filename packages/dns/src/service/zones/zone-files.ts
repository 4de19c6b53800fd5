import { access, constants, open, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { systemCodeOf, type Runtime } from "@meridian/runtime";
import type { ZoneFileSource } from "../../index.ts";

/** A few milliseconds of parsing, so that queries are answered while a large file is read. */
const chunkBytes = 1 << 15;
const progressIntervalMs = 1_000;

/** Reads a zone file and the files it includes from disk. */
export class ZoneFiles {
  hasIncludes = false;
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #zonePath: string;

  constructor(runtime: Pick<Runtime, "clock" | "log">, zonePath: string) {
    this.#runtime = runtime;
    this.#zonePath = zonePath;
  }

  async open(path: string): Promise<ZoneFileSource & { readonly isRegular: boolean }> {
    await access(path, constants.R_OK);
    const stats = await stat(path, { bigint: true });
    const size = Number(stats.size);
    return {
      path,
      size,
      id: `${stats.dev}:${stats.ino}`,
      isRegular: stats.isFile(),
      chunks: () => this.#chunks(path, size),
      include: (name) => this.#include(name, path),
    };
  }

  /** BIND resolves a relative name in its working directory, which is usually one of the three that are searched here. */
  async #include(name: string, from: string): Promise<ZoneFileSource | string> {
    this.hasIncludes = true;
    const paths = new Set(
      [dirname(from), dirname(this.#zonePath), "."].map((folder) => resolve(folder, name)),
    );
    const found: ZoneFileSource[] = [];
    for (const path of paths) {
      try {
        const source = await this.open(path);
        // A pipe or a device may never end.
        if (!source.isRegular) return `${path} is not a regular file`;
        if (!found.some(({ id }) => id === source.id)) found.push(source);
      } catch (error) {
        const code = systemCodeOf(error);
        // A later search directory may be inaccessible to this user; ignore that once the file has been found.
        const isSearched = found.length > 0 && code === "EACCES";
        if (code !== "ENOENT" && code !== "ENOTDIR" && !isSearched)
          return `cannot read ${path} (${code}); check its permissions`;
      }
    }
    if (found.length > 1) return `both ${found[0]!.path} and ${found[1]!.path} exist; use an absolute path`;
    return found[0] ?? `no such file (tried ${[...paths].join(", ")}); correct the path`;
  }

  async *#chunks(path: string, size: number): AsyncGenerator<Uint8Array> {
    const { clock, log } = this.#runtime;
    const chunk = new Uint8Array(chunkBytes);
    const handle = await open(path);
    try {
      let loggedMs = clock.monotonicMs();
      for (let bytes = 0; ;) {
        const { bytesRead } = await handle.read(chunk);
        if (bytesRead === 0) return;
        yield chunk.subarray(0, bytesRead);
        bytes += bytesRead;
        if (clock.monotonicMs() - loggedMs < progressIntervalMs) continue;
        loggedMs = clock.monotonicMs();
        log.info("reading a zone file", { path, percent: Math.floor((100 * bytes) / Math.max(size, bytes)) });
      }
    } finally {
      await handle.close();
    }
  }
}
