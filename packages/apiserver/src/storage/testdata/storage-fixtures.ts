import assert from "node:assert/strict";
import type { Revision, Storage, StorageErrorCode, WriteResult } from "../storage.ts";

/** Waits until earlier writes are durable, relying on groups being committed in order. */
export async function settled(store: Storage): Promise<void> {
  written(await store.create(`settled/${store.revision()}`, bytes("v")));
}

/** Concurrently creates numbered keys under a prefix. */
export async function createMany(store: Storage, options: { prefix: string; count: number }): Promise<void> {
  const names = Array.from(
    { length: options.count },
    (_, i) => `${options.prefix}${String(i).padStart(5, "0")}`,
  );
  await Promise.all(names.map((name) => store.create(name, bytes("v"))));
}

/** Formats all records at a revision, by default the latest. */
export async function stateOf(store: Storage, revision?: Revision): Promise<string> {
  const list = await store.list({ prefix: "", revision });
  return list.records.map((record) => `${record.key}=${text(record.value)}`).join(" ");
}

export function keys(list: { readonly records: readonly { readonly key: string }[] }): string[] {
  return list.records.map((record) => record.key);
}

/** Asserts that a write succeeded and returns its revision. */
export function written(result: WriteResult): Revision {
  assert.equal(result.outcome, "written");
  return (result as WriteResult & { outcome: "written" }).revision;
}

/** Asserts that a promise rejects with a StorageError of this code. */
export async function rejectsWith(promise: Promise<unknown>, code: StorageErrorCode): Promise<void> {
  await assert.rejects(promise, { name: "StorageError", code });
}

/** Returns the fields of a record that tests compare. */
export function shown(
  record: { key: string; value: Uint8Array; modRevision: number; createRevision: number } | undefined,
): unknown {
  return record && [record.key, text(record.value), record.modRevision, record.createRevision];
}

export function bytes(value: string): Uint8Array {
  return new TextEncoder().encode(value);
}

/** Decodes one character per byte. */
export function text(value: Uint8Array | undefined): string {
  return Buffer.from(value ?? []).toString("latin1");
}

/** Returns a byte pattern that depends on the size. */
export function patterned(size: number): Uint8Array {
  return Uint8Array.from({ length: size }, (_, i) => (i * 31 + size) & 0xff);
}
