import type { OwnerReference } from "@meridian/kube";
import { storedMetadata } from "../objects/object-codec.ts";
import type { Revision, StoredRecord } from "../storage/storage.ts";
import { foregroundFinalizer, orphanFinalizer } from "../verbs/delete.ts";

/** The garbage collector's view of an object. */
export interface GraphNode {
  readonly key: string;
  readonly revision: Revision;
  readonly uid: string;
  /** The storage folder of its resource, as `group/plural`. */
  readonly folder: string;
  readonly name: string;
  readonly namespace: string | undefined;
  readonly owners: readonly OwnerReference[];
  /** Whether it is being deleted, and whether the garbage collector must handle its dependents first. */
  readonly deleting: "no" | "background" | "foreground" | "orphaning";
}

/** The ownership graph. Owners are referenced by UID and need not exist. */
export class ObjectGraph {
  readonly #byKey = new Map<string, GraphNode>();
  readonly #byUid = new Map<string, GraphNode>();
  readonly #dependents = new Map<string, Set<string>>();

  get(uid: string): GraphNode | undefined {
    return this.#byUid.get(uid);
  }

  at(key: string): GraphNode | undefined {
    return this.#byKey.get(key);
  }

  keys(): IterableIterator<string> {
    return this.#byKey.keys();
  }

  /** Returns the objects that have an owner reference to `uid`. */
  dependentsOf(uid: string): readonly GraphNode[] {
    return [...(this.#dependents.get(uid) ?? [])].flatMap((key) => this.#byKey.get(key) ?? []);
  }

  put(node: GraphNode): void {
    this.delete(node.key);
    this.#byKey.set(node.key, node);
    this.#byUid.set(node.uid, node);
    for (const { uid } of node.owners) {
      const keys = this.#dependents.get(uid) ?? new Set<string>();
      this.#dependents.set(uid, keys.add(node.key));
    }
  }

  delete(key: string): GraphNode | undefined {
    const node = this.#byKey.get(key);
    if (node === undefined) return undefined;
    this.#byKey.delete(key);
    if (this.#byUid.get(node.uid) === node) this.#byUid.delete(node.uid);
    for (const { uid } of node.owners) {
      const keys = this.#dependents.get(uid);
      keys?.delete(key);
      if (keys?.size === 0) this.#dependents.delete(uid);
    }
    return node;
  }
}

export function nodeOf(record: StoredRecord, folder: string): GraphNode {
  const {
    deletionTimestamp,
    finalizers = [],
    name = "",
    namespace,
    ownerReferences = [],
    uid = "",
  } = storedMetadata(record);
  return {
    key: record.key,
    revision: record.modRevision,
    folder,
    uid,
    name,
    namespace,
    owners: ownerReferences,
    deleting:
      deletionTimestamp === undefined
        ? "no"
        : finalizers.includes(foregroundFinalizer)
          ? "foreground"
          : finalizers.includes(orphanFinalizer)
            ? "orphaning"
            : "background",
  };
}
