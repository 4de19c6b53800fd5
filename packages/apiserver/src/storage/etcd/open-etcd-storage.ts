import type { Runtime } from "@meridian/runtime";
import type { Storage } from "../storage.ts";
import type { EtcdOptions, EtcdStorageOptions, MigrationResult } from "./options.ts";

// The implementations are imported on first use, so that other programs do not load gRPC.

/**
 * Opens storage in etcd, which several API servers can share. It connects with gRPC instead of `runtime.network`,
 * so it does not run in the simulator.
 * @throws StorageError `Unavailable`, `PrefixInUse`, `Corrupt`, `EtcdTooOld`.
 */
export async function openEtcdStorage(runtime: Runtime, options: EtcdStorageOptions): Promise<Storage> {
  return (await import("./connect.ts")).openStore(runtime, options);
}

/**
 * Copies the current records of `source`, which nothing may write to meanwhile, into an empty etcd prefix. Safe to
 * interrupt and repeat. The records get new revisions, all higher than any in `source`.
 * @throws StorageError `Unavailable`, `PrefixInUse`, `Corrupt`, `TooLarge`.
 */
export async function migrateToEtcd(
  runtime: Runtime,
  source: Storage,
  options: EtcdOptions,
): Promise<MigrationResult> {
  return (await import("./migrate.ts")).migrate(runtime, source, options);
}
