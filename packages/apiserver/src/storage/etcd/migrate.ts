import { createHash } from "node:crypto";
import type { Runtime } from "@meridian/runtime";
import { type ListResult, type Storage, StorageError, type StoredRecord } from "../storage.ts";
import { withRetries } from "./connect.ts";
import { EtcdClient, hasCode } from "./etcd-client.ts";
import { encodeMarker, Keyspace } from "./keyspace.ts";
import type { EtcdOptions, MigrationResult } from "./options.ts";

/** Below etcd's default limits of 128 operations and 1.5 MiB per transaction. */
const batchKeysMax = 100;
const batchBytesMax = 512 * 1_024;

/**
 * Implements `migrateToEtcd`. The marker says that the migration is incomplete until the last step, so no server opens a
 * partial copy. Every write is conditional on that marker, so a delayed one cannot overwrite a server's later writes.
 */
export async function migrate(
  runtime: Runtime,
  source: Storage,
  options: EtcdOptions,
): Promise<MigrationResult> {
  const state = await source.list({ prefix: "" });
  const digest = digestOf(state);
  const markerOf = (complete: boolean): Parameters<typeof encodeMarker>[0] => ({
    revisionOffset: state.revision,
    migration: { source: digest, complete },
  });
  using client = new EtcdClient(runtime.clock, options);
  const retry = <T>(step: () => Promise<T>): Promise<T> => withRetries(runtime, { client, options }, step);

  const keyspace = await retry(() => Keyspace.claim(client, () => markerOf(false)));
  const { migration } = keyspace.marker;
  if (migration?.source !== digest) throw prefixInUse(keyspace);
  const result = { records: state.records.length, alreadyComplete: migration.complete };
  if (migration.complete) return result;

  const unchanged = { key: keyspace.markerKey, modRevision: keyspace.markerRevision };
  for (const batch of batchesOf(state.records)) {
    const puts = batch.map(({ key, value }) => ({ put: { key: keyspace.etcdKey(key), value } }));
    const { succeeded } = await retry(() => client.txn(unchanged, puts)).catch((error: unknown) => {
      throw hasCode(error, "TooLarge") ? tooLarge(batch[0]!) : error;
    });
    if (!succeeded) break;
  }
  const complete = { put: { key: keyspace.markerKey, value: encodeMarker(markerOf(true)) } };
  const { succeeded } = await retry(() => client.txn(unchanged, [complete]));
  // The marker has changed: an earlier attempt or another run completed the migration, or the prefix was deleted.
  return succeeded ? result : { ...(await migrate(runtime, source, options)), alreadyComplete: false };
}

function digestOf({ records, revision }: ListResult): string {
  const hash = createHash("sha256").update(String(revision));
  for (const { key, value } of records) hash.update(JSON.stringify([key, value.length])).update(value);
  return hash.digest("hex");
}

function* batchesOf(records: readonly StoredRecord[]): Generator<readonly StoredRecord[]> {
  let batch: StoredRecord[] = [];
  let bytes = 0;
  for (const record of records) {
    if (batch.length === batchKeysMax || (batch.length > 0 && bytes + record.value.length > batchBytesMax)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(record);
    bytes += record.value.length;
  }
  if (batch.length > 0) yield batch;
}

function prefixInUse({ marker, prefix }: Keyspace): StorageError {
  const content =
    marker.migration?.complete === false
      ? "an unfinished migration of other data, or of this data before it changed"
      : "other data, or this data as it was at an earlier migration";
  return new StorageError(
    "PrefixInUse",
    `the etcd prefix ${prefix}/ already holds ${content}; nothing was written: ` +
      `use another --etcd-prefix, or discard that data with "etcdctl del --prefix ${prefix}/"`,
  );
}

function tooLarge({ key, value }: StoredRecord): StorageError {
  return new StorageError(
    "TooLarge",
    `cannot migrate ${key} (${value.length} bytes): it exceeds etcd's request size limit; ` +
      "raise etcd's --max-request-bytes and run the migration again",
  );
}
