import { join } from "node:path";
import { openEtcdStorage, openLmdbStorage, openMemoryStorage, type Storage } from "@meridian/apiserver";
import type { Runtime } from "@meridian/runtime";
import { readEtcdFiles } from "./etcd-files.ts";
import type { EtcdFlags } from "./etcd-options.ts";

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
  const { etcd, signal } = wanted;
  if (etcd !== undefined) return openEtcdStorage(runtime, { ...(await readEtcdFiles(etcd)), signal });
  switch (wanted.kind) {
    case "lmdb":
      return openLmdbStorage(runtime, { path: join(wanted.folder, "lmdb") });
    case "memory":
      return openMemoryStorage(runtime, { persistent: true });
    case "ephemeral":
      return openMemoryStorage(runtime, { persistent: false });
  }
}
