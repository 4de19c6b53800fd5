import type { Storage } from "@meridian/apiserver";

/** One change to a ConfigMap, as the store reported it. */
export interface RecordedChange {
  readonly version: number;
  readonly name: string;
  /** `undefined` for a deletion. */
  readonly object: RecordedObject | undefined;
}

export interface RecordedObject {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly labels?: Readonly<Record<string, string>>;
  };
  readonly data?: Readonly<Record<string, string>>;
}

const prefix = "/registry/core/configmaps/default/";

/**
 * Records every change to the ConfigMaps in `default`, across API server restarts. It runs in the server's process, so
 * it sees each change before any network client does.
 */
export class StoreRecorder {
  readonly changes: RecordedChange[] = [];
  #progress: number | undefined;

  /** Watches one opened store until the signal aborts or its process ends. The next call resumes without a gap. */
  async follow(storage: Storage, signal: AbortSignal): Promise<void> {
    const start = storage.revision();
    const after = (this.#progress ?? start) as typeof start;
    // Watch the whole store, so that compaction after unrelated writes cannot overtake this watch.
    for await (const batch of storage.watch({ prefix: "", after, signal })) {
      for (const event of batch.events) this.#note(event);
      this.#progress = Math.max(this.#progress ?? 0, batch.progress);
    }
  }

  /** Returns the state of every object at a version, as sorted `name uid@version data` lines. */
  stateAt(version: number, selects: (object: RecordedObject) => boolean): string {
    const state = new Map<string, string>();
    for (const change of this.changes) {
      if (change.version > version) break;
      if (change.object === undefined || !selects(change.object)) state.delete(change.name);
      else state.set(change.name, stateText(change.object, change.version));
    }
    return [...state.values()].sort().join("\n");
  }

  #note(event: RecordedEvent): void {
    const key = event.type === "put" ? event.record.key : event.key;
    if (!key.startsWith(prefix)) return;
    const name = key.slice(prefix.length);
    const object =
      event.type === "put"
        ? (JSON.parse(new TextDecoder().decode(event.record.value)) as RecordedObject)
        : undefined;
    const last = this.changes.at(-1);
    if (last !== undefined && event.revision <= last.version) {
      throw new Error(`the store reported revision ${event.revision} after ${last.version}`);
    }
    this.changes.push({ version: event.revision, name, object });
  }
}

type RecordedEvent =
  ReturnType<Storage["watch"]> extends AsyncIterable<infer Batch>
    ? Batch extends { readonly events: readonly (infer Event)[] }
      ? Event
      : never
    : never;

/** Formats the fields of an object that must match between the store and a cache. */
export function stateText(object: RecordedObject, version: number | string | undefined): string {
  const { name, uid, labels } = object.metadata;
  const sorted = (map: Readonly<Record<string, string>> = {}): string =>
    JSON.stringify(Object.entries(map).sort());
  return `${name} ${uid}@${version} ${sorted(labels)} ${sorted(object.data)}`;
}
