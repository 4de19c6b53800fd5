import { RecordTree } from "../record-tree.ts";
import type { StoredRecord } from "../storage.ts";
import type { WatchCache } from "../watch-cache.ts";
import { keyOf } from "../watcher.ts";
import { type EtcdClient, hasCode } from "./etcd-client.ts";
import type { Keyspace } from "./keyspace.ts";

/** Pages start small and grow while they are below `pageBytes`, because etcd counts the remaining keys for each. */
const pageKeysMin = 100;
const pageBytes = 8 * 1_024 * 1_024;

/** Reads all records at an etcd revision. */
export async function loadTree(
  client: EtcdClient,
  keyspace: Keyspace,
  revision: number,
): Promise<RecordTree> {
  const records: StoredRecord[] = [];
  let { key } = keyspace.data;
  let limit = pageKeysMin;
  for (;;) {
    const { kvs, more } = await client.range({ ...keyspace.data, key, limit, revision });
    for (const stored of kvs) records.push(keyspace.record(stored));
    if (!more) return RecordTree.fromSorted(records);
    key = `${kvs.at(-1)!.key}\0`;
    const bytes = kvs.reduce((sum, { value }) => sum + value.length, 0);
    limit = bytes < pageBytes ? Math.min(limit * 2, 5_000) : Math.ceil(limit / 2);
  }
}

/** Finds the oldest etcd revision in a range that has not been compacted, by binary search. */
export async function oldestRevision(
  client: EtcdClient,
  { markerKey }: Keyspace,
  range: { readonly from: number; readonly to: number },
): Promise<number> {
  let { from, to } = range;
  while (from < to) {
    const revision = Math.floor((from + to) / 2);
    try {
      await client.range({ key: markerKey, revision, countOnly: true });
      to = revision;
    } catch (error) {
      if (!hasCode(error, "Compacted")) throw error;
      from = revision + 1;
    }
  }
  return from;
}

/**
 * Whether a watch can continue from the cache's revision: etcd still has that revision, with the same content.
 *
 * After a restore from a backup, etcd reuses revisions for other writes, and may already have passed the cache's. That
 * is detected by comparing the number of keys, the newest record and the key of the last event.
 */
export async function canResume(client: EtcdClient, keyspace: Keyspace, cache: WatchCache): Promise<boolean> {
  const { history, tree } = cache;
  const revision = keyspace.etcdRevision(history.newest);
  let newest: StoredRecord | undefined;
  for (const record of tree.slice(0, tree.size))
    if (newest === undefined || record.modRevision > newest.modRevision) newest = record;
  const lastChanged = history.length > 0 ? keyOf(history.at(history.length - 1)) : undefined;
  try {
    for (const key of new Set([newest?.key, lastChanged])) {
      if (key === undefined) continue;
      const [stored] = (await client.range({ key: keyspace.etcdKey(key), revision })).kvs;
      if (!sameRecord(stored && keyspace.record(stored), tree.get(key))) return false;
    }
    return (await client.range({ ...keyspace.data, revision, countOnly: true })).count === tree.size;
  } catch (error) {
    if (hasCode(error, "Compacted", "FutureRevision")) return false;
    throw error;
  }
}

function sameRecord(a: StoredRecord | undefined, b: StoredRecord | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.modRevision === b.modRevision && Buffer.compare(a.value, b.value) === 0;
}
