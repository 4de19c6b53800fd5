import { migrateToEtcd } from "@meridian/apiserver";
import { nodeRuntime } from "@meridian/runtime/node";
import type { Terminal } from "../cli/terminal.ts";
import { FolderLock } from "../data-folder/folder-lock.ts";
import { MeridianError } from "../meridian-error.ts";
import { pinoLogger } from "../pino-logger.ts";
import { readEtcdFiles } from "./etcd-files.ts";
import type { EtcdFlags } from "./etcd-options.ts";
import { hasStore, markMigrated, openStorage, type StorageKind } from "./open-storage.ts";

/** Copies a data folder's objects to etcd. @throws MeridianError, StorageError */
export async function migrateFolder(
  terminal: Terminal,
  { folder, kind, etcd }: { readonly folder: string; readonly kind: StorageKind; readonly etcd: EtcdFlags },
): Promise<void> {
  // Opening a store that does not exist would create an empty one.
  if (!hasStore(folder, kind)) {
    throw new MeridianError(
      "BadFile",
      `${folder} has no ${kind} store; specify the --data and --storage that the API server ran with`,
    );
  }
  const options = { ...(await readEtcdFiles(etcd)), signal: terminal.stopping };
  await using _lock = await FolderLock.acquire(folder, "meridian apiserver migrate");
  const log = pinoLogger({ format: terminal.interactive ? "pretty" : "json", level: "info" });
  const runtime = nodeRuntime({ dataFolder: folder, log });
  await using source = await openStorage(runtime, { kind, folder });
  terminal.print(`copying ${folder} to etcd`);
  const { records, alreadyComplete } = await migrateToEtcd(runtime, source, options).catch(
    (error: unknown) => {
      if (!terminal.stopping.aborted) throw error;
      throw new MeridianError("RequestFailed", "the migration was interrupted; run it again to finish it");
    },
  );
  await markMigrated(folder, kind);
  terminal.print(
    alreadyComplete ? "this data has already been copied; nothing was written" : `copied ${records} objects`,
  );
  terminal.print('now start "meridian apiserver" with the same --data and etcd options');
}
