import type { KubeObject } from "@meridian/kube";

const decoder = new TextDecoder();

/** An acknowledged write. `value` is `undefined` for a deletion. */
export interface LoggedWrite {
  readonly key: string;
  readonly revision: number;
  readonly value: Uint8Array | undefined;
  /** Virtual time of the acknowledgement. */
  readonly atMs: number;
}

/**
 * Every write that one cluster's store has acknowledged. The log is kept outside the cluster and survives crashes and
 * compactions, so informer caches and reopened stores can be compared with it.
 */
export class WriteLog {
  readonly #byKey = new Map<string, LoggedWrite[]>();
  readonly #decoded = new WeakMap<Uint8Array, KubeObject>();
  readonly #changed = new Set<string>();
  #newest = 0;

  /** The newest revision that was acknowledged. */
  get newest(): number {
    return this.#newest;
  }

  /** Records a write. Throws unless the key's revision increases. */
  record(event: LoggedWrite): void {
    const events = this.#byKey.get(event.key) ?? [];
    const last = events.at(-1);
    if (last !== undefined && last.revision >= event.revision) {
      throw new Error(`the store assigned revision ${event.revision} to ${event.key} after ${last.revision}`);
    }
    events.push(event);
    this.#byKey.set(event.key, events);
    this.#changed.add(event.key);
    this.#newest = Math.max(this.#newest, event.revision);
  }

  /** The keys that were written since the last call. */
  takeChanged(): readonly string[] {
    if (this.#changed.size === 0) return [];
    const keys = [...this.#changed];
    this.#changed.clear();
    return keys;
  }

  /** All writes to a key, oldest first. */
  history(key: string): readonly LoggedWrite[] {
    return this.#byKey.get(key) ?? [];
  }

  /** The last write to a key, or `undefined` if the key does not exist. */
  current(key: string): LoggedWrite | undefined {
    const last = this.#byKey.get(key)?.at(-1);
    return last?.value === undefined ? undefined : last;
  }

  /** Like `current`, but at the given revision. */
  keyAt(key: string, revision: number): LoggedWrite | undefined {
    const found = this.#byKey.get(key)?.findLast((event) => event.revision <= revision);
    return found?.value === undefined ? undefined : found;
  }

  /** The state of a prefix at a revision. */
  at(prefix: string, revision: number): ReadonlyMap<string, LoggedWrite> {
    const state = new Map<string, LoggedWrite>();
    for (const key of this.#byKey.keys()) {
      if (!key.startsWith(prefix)) continue;
      const event = this.keyAt(key, revision);
      if (event !== undefined) state.set(key, event);
    }
    return state;
  }

  /** The newest revision written under a prefix up to `untilMs`, or 0 if there is none. */
  newestOf(prefix: string, untilMs: number): number {
    let newest = 0;
    for (const [key, events] of this.#byKey) {
      if (!key.startsWith(prefix)) continue;
      const last = events.findLast((event) => event.atMs <= untilMs);
      newest = Math.max(newest, last?.revision ?? 0);
    }
    return newest;
  }

  /** The current object at a key, in its stored form, which has no resourceVersion. */
  object<T extends KubeObject>(key: string): T | undefined {
    const event = this.current(key);
    return event === undefined ? undefined : this.decode<T>(event);
  }

  decode<T extends KubeObject>(event: LoggedWrite): T | undefined {
    if (event.value === undefined) return undefined;
    const known = this.#decoded.get(event.value);
    if (known !== undefined) return known as T;
    const object = JSON.parse(decoder.decode(event.value)) as T;
    this.#decoded.set(event.value, object);
    return object;
  }
}
