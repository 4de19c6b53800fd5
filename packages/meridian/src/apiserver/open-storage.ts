import { join } from "node:path";
import { openLmdbStorage, openMemoryStorage, type Storage } from "@meridian/apiserver";
import type { Runtime } from "@meridian/runtime";

/** A storage backend. `ephemeral` is `memory` without the log on disk. */
export type StorageKind = "lmdb" | "memory" | "ephemeral";

export async function openStorage(
  runtime: Runtime,
  wanted: { readonly kind: StorageKind; readonly folder: string },
): Promise<Storage> {
  switch (wanted.kind) {
    case "lmdb":
      return openLmdbStorage(runtime, { path: join(wanted.folder, "lmdb") });
    case "memory":
      return openMemoryStorage(runtime, { persistent: true });
    case "ephemeral":
      return openMemoryStorage(runtime, { persistent: false });
  }
}
