import { hash } from "node:crypto";
import {
  deepEqual,
  objectKey,
  type KubeObject,
  type ObjectLike,
  type ObjectMeta,
  type ResourceType,
} from "@meridian/kube";

/** The desired and the stored state of an object after a write. */
interface CachedWrite {
  readonly wanted: unknown;
  readonly stored: unknown;
}

/** Entries per client. Evicting the oldest costs one redundant write. */
const writesMax = 4096;

/**
 * Remembers writes that the server stored differently, because of defaulting, pruning or mutating webhooks. Such an
 * object never equals its desired state. But if neither the desired nor the stored state has changed since the last
 * write, writing again is known to be a no-op.
 */
export class WriteCache {
  /** Hashes, because an entry outlives its object, which can be large. */
  readonly #kept = new Map<string, string>();

  /** Returns the client's cache, which lives as long as the client. */
  static of(client: object): WriteCache {
    return byClient.getOrInsertComputed(client, () => new WriteCache());
  }

  /** Whether writing `wanted` over `current` would change nothing. */
  isSettled(
    key: string,
    { wanted, current }: { readonly wanted: unknown; readonly current: unknown },
  ): boolean {
    if (deepEqual(wanted, current)) return true;
    const kept = this.#kept.get(key);
    return kept !== undefined && kept === hashOf({ wanted, stored: current });
  }

  /** Records a write. `stored` is the server's response, and `wanted` is the desired state computed from it. */
  keep(key: string, { wanted, stored }: CachedWrite): void {
    this.#kept.delete(key);
    if (deepEqual(wanted, stored)) return;
    this.#kept.set(key, hashOf({ wanted, stored }));
    if (this.#kept.size > writesMax) this.#kept.delete(this.#kept.keys().next().value as string);
  }
}

/** Like `deepEqual`, this ignores key order and `undefined` fields. */
function hashOf(write: CachedWrite): string {
  const text = JSON.stringify(write, (_name, value: unknown) => {
    if (typeof value === "bigint") return { bigint: String(value) };
    if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
    return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
  return hash("sha256", text, "binary");
}

const byClient = new WeakMap<object, WriteCache>();

/** An object without its status, resource version, generation and managed fields. */
export function contentOf(object: ObjectLike): object {
  const { status: _status, metadata, ...fields } = object as KubeObject & { readonly status?: unknown };
  const {
    resourceVersion: _resourceVersion,
    generation: _generation,
    managedFields: _managedFields,
    ...kept
  } = metadata;
  return { ...fields, metadata: kept };
}

/** The cache key for an object's content or status. */
export function writeKey(type: ResourceType, metadata: ObjectMeta, part: "content" | "status"): string {
  return `${part} ${type.plural}.${type.group} ${objectKey(metadata)}`;
}
