import type { Storage } from "@meridian/apiserver";
import type { WriteLog } from "./write-log.ts";

type WriteResult = Awaited<ReturnType<Storage["create"]>>;
type Revision = ReturnType<Storage["revision"]>;

/** Wraps a store so that every acknowledged write is recorded in `log`. */
export function recordedStorage(storage: Storage, log: WriteLog, nowMs: () => number): Storage {
  const note = async (
    write: Promise<WriteResult>,
    key: string,
    value: Uint8Array | undefined,
  ): Promise<WriteResult> => {
    const result = await write;
    if (result.outcome === "written") log.record({ key, value, revision: result.revision, atMs: nowMs() });
    return result;
  };
  return {
    revision: () => storage.revision(),
    compactedRevision: () => storage.compactedRevision(),
    get: (key) => storage.get(key),
    list: (options) => storage.list(options),
    watch: (options) => storage.watch(options),
    compact: (revision) => storage.compact(revision),
    create: (key, value) => note(storage.create(key, value), key, value),
    update: (key, value, expected) => note(storage.update(key, value, expected), key, value),
    delete: (key, expected) => note(storage.delete(key, expected), key, undefined),
    [Symbol.asyncDispose]: () => storage[Symbol.asyncDispose](),
  };
}

/**
 * Compares a reopened store with the writes that it acknowledged earlier, and records the writes that became durable
 * but were never acknowledged. Call it before anything else uses the store.
 *
 * @returns a message for each discrepancy
 */
export async function compareReopened(
  storage: Storage,
  log: WriteLog,
  nowMs: number,
): Promise<readonly string[]> {
  const problems: string[] = [];
  const newest = storage.revision();
  if (newest < log.newest) {
    problems.push(`revision ${log.newest} was acknowledged, but the store recovered at revision ${newest}`);
    return problems;
  }
  const readable = Math.max(log.newest, storage.compactedRevision());
  for (let revision = readable; revision <= newest; revision++) {
    problems.push(...(await compareAt(storage, log, { revision: revision as Revision, nowMs })));
  }
  return problems;
}

async function compareAt(
  storage: Storage,
  log: WriteLog,
  at: { readonly revision: Revision; readonly nowMs: number },
): Promise<readonly string[]> {
  const acknowledged = log.newest;
  const { records } = await storage.list({ prefix: "", revision: at.revision });
  const found = new Map(records.map((record) => [record.key, record]));
  const problems: string[] = [];
  for (const [key, event] of log.at("", acknowledged)) {
    const record = found.get(key);
    if (record === undefined && at.revision === acknowledged) {
      problems.push(`${key} was acknowledged at revision ${event.revision}, but is missing`);
    } else if (record === undefined) {
      log.record({ key, value: undefined, revision: at.revision, atMs: at.nowMs });
    } else if (record.modRevision === event.revision && !sameBytes(record.value, event.value)) {
      problems.push(`${key} at revision ${event.revision} differs from the acknowledged value`);
    } else if (record.modRevision < event.revision) {
      problems.push(
        `${key} was acknowledged at revision ${event.revision}, but was recovered at ${record.modRevision}`,
      );
    }
  }
  for (const record of records) {
    const known = log.current(record.key);
    if (known?.revision === record.modRevision) continue;
    if (record.modRevision <= acknowledged) {
      problems.push(
        `${record.key} was recovered at revision ${record.modRevision}, which was never acknowledged for it`,
      );
    } else log.record({ key: record.key, value: record.value, revision: record.modRevision, atMs: at.nowMs });
  }
  return problems;
}

function sameBytes(a: Uint8Array, b: Uint8Array | undefined): boolean {
  return b !== undefined && Buffer.compare(a, b) === 0;
}
