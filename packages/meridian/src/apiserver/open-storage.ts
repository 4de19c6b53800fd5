import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { openEtcdStorage, openLmdbStorage, openMemoryStorage, type Storage } from "@meridian/apiserver";
import type { Runtime } from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";
import { readEtcdFiles } from "./etcd-files.ts";
import type { EtcdFlags } from "./etcd-options.ts";
import { memoryShares } from "./memory-shares.ts";

/** A storage backend. `ephemeral` is `memory` without the log on disk. */
export type StorageKind = "lmdb" | "memory" | "ephemeral";

export interface EtcdChoice {
  /** If set, the objects are in etcd instead of the data folder. */
  readonly etcd?: EtcdFlags | undefined;
  /** Cancels waiting for etcd. */
  readonly signal?: AbortSignal | undefined;
}

export async function openStorage(
  runtime: Runtime,
  wanted: EtcdChoice & { readonly kind: StorageKind; readonly folder: string },
): Promise<Storage> {
  const { etcd, folder, kind, signal } = wanted;
  const { retention } = memoryShares();
  if (etcd !== undefined) {
    const onEmptyPrefix = (prefix: string): void => requireMigration(folder, prefix);
    return openEtcdStorage(runtime, { ...(await readEtcdFiles(etcd)), signal, onEmptyPrefix, retention });
  }
  // The store may now get writes that etcd lacks.
  if (hasStore(folder, kind)) await rm(migratedFile(folder, kind), { force: true });
  switch (kind) {
    case "lmdb":
      return openLmdbStorage(runtime, { path: join(folder, "lmdb"), retention });
    case "memory":
      return openMemoryStorage(runtime, { persistent: true, retention });
    case "ephemeral":
      return openMemoryStorage(runtime, { persistent: false, retention });
  }
}

export function hasStore(folder: string, kind: StorageKind): boolean {
  const file = kind === "lmdb" ? "lmdb/data.mdb" : "storage/manifest.json";
  return kind !== "ephemeral" && existsSync(join(folder, file));
}

/** Records that a local store was copied to etcd, until the store is next opened. */
export function markMigrated(folder: string, kind: StorageKind): Promise<void> {
  return writeFile(migratedFile(folder, kind), "");
}

export function isMigrated(folder: string, kind: StorageKind): boolean {
  return existsSync(migratedFile(folder, kind));
}

function migratedFile(folder: string, kind: StorageKind): string {
  return join(folder, `${kind}.migrated`);
}

/** Once a server has initialized a prefix, nothing can be migrated into it. */
function requireMigration(folder: string, prefix: string): void {
  for (const kind of ["lmdb", "memory"] as const) {
    if (!hasStore(folder, kind) || isMigrated(folder, kind)) continue;
    throw new MeridianError(
      "NotMigrated",
      `the etcd prefix ${prefix}/ is empty, but ${folder} has objects in its ${kind} store; copy them first with ` +
        `"meridian apiserver migrate --storage ${kind}" and the same --data and etcd options, ` +
        "or use another --data to start an empty cluster",
    );
  }
}
