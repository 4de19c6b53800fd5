import { type StorageEvent, StorageError, type StoredRecord } from "../storage/storage.ts";
import type { ApiContext } from "./api-context.ts";

/** A full snapshot of a prefix, or the changes since the previous step. */
export type StoreStep =
  | { readonly kind: "state"; readonly records: readonly StoredRecord[] }
  | { readonly kind: "changes"; readonly events: readonly StorageEvent[] };

/**
 * Lists and then watches a prefix until the server closes, without gaps or duplicates. Resumes the watch if the
 * consumer falls behind, and relists if the history has been compacted.
 */
export async function* listAndWatch(
  context: Pick<ApiContext, "objects" | "closing">,
  prefix: string,
): AsyncGenerator<StoreStep> {
  const { storage } = context.objects;
  while (!context.closing.aborted) {
    const state = await storage.list({ prefix });
    yield { kind: "state", records: state.records };
    let after = state.revision;
    try {
      while (!context.closing.aborted) {
        for await (const batch of storage.watch({ prefix, after, signal: context.closing })) {
          if (batch.events.length > 0) yield { kind: "changes", events: batch.events };
          after = batch.progress;
        }
      }
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      if (error.code === "Closed") return;
      if (error.code !== "Compacted") throw error;
    }
  }
}
