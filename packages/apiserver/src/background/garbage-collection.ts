import { isConflict, parseApiVersion, type OwnerReference } from "@meridian/kube";
import { Wakeup } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import { listAndWatch, type StoreStep } from "../context/list-and-watch.ts";
import { objectKeyOf, type ObjectRef, rootKey } from "../objects/object-store.ts";
import type { ApiObject, ServedResource } from "../resource/definition.ts";
import { ignoreNotFound, updateByUid } from "../verbs/concurrent-writes.ts";
import type { PropagationPolicy } from "../verbs/delete-options.ts";
import { deleteObject, foregroundFinalizer, orphanFinalizer } from "../verbs/delete.ts";
import { type GraphNode, nodeOf, ObjectGraph } from "./object-graph.ts";

const retryMs = 1_000;

/**
 * Deletes objects whose owners are all gone, and completes foreground and orphan deletions. Runs until the server
 * closes.
 *
 * The graph mirrors the store and is only used to queue work. Before collecting an object, the collector rereads it and
 * its owners, and makes the deletion conditional on its UID and resource version.
 */
export async function runGarbageCollection(context: ApiContext): Promise<void> {
  const collector = new Collector(context);
  await Promise.all([collector.follow(), collector.work()]);
}

class Collector {
  readonly #context: ApiContext;
  readonly #graph = new ObjectGraph();
  /** The work queue of storage keys, in FIFO order. */
  readonly #queue = new Set<string>();
  /** Keys of objects whose owners could not be resolved. They are requeued when the served resources change. */
  readonly #unresolved = new Set<string>();
  /** Records of resources that are not served. With etcd, an object can arrive before its CRD is registered. */
  readonly #unserved = new Map<string, StepRecord>();
  /** Keys of objects that were created after their namespace was removed. */
  readonly #stranded = new Set<string>();
  readonly #wakeup = new Wakeup();

  constructor(context: ApiContext) {
    this.#context = context;
  }

  async follow(): Promise<void> {
    for await (const step of listAndWatch(this.#context, rootKey)) this.#apply(step);
    this.#wakeup.wake();
  }

  async work(): Promise<void> {
    const { closing, registry } = this.#context;
    registry.onChange(() => {
      for (const key of this.#unresolved) this.#add(key);
      this.#unresolved.clear();
      for (const [key, record] of [...this.#unserved]) this.#put(key, record);
    });
    while (!closing.aborted) {
      const key = this.#queue.values().next().value;
      if (key === undefined) {
        await this.#wakeup.wait(closing);
        continue;
      }
      this.#queue.delete(key);
      try {
        await this.#reconcile(key);
      } catch (error) {
        if (closing.aborted) return;
        if (!isConflict(error))
          this.#context.runtime.log.warn("failed to garbage-collect object; retrying", { key, error });
        this.#context.runtime.clock.after(retryMs, () => this.#add(key));
      }
    }
  }

  #apply(step: StoreStep): void {
    if (step.kind === "changes") {
      for (const event of step.events) {
        if (event.type === "put") this.#put(event.record.key, event.record);
        else this.#delete(event.key);
        if (event.type === "put" && event.previous === undefined) this.#checkNamespace(event.record.key);
      }
      return;
    }
    const present = new Set(step.records.map(({ key }) => key));
    for (const key of [...this.#graph.keys(), ...this.#unserved.keys()])
      if (!present.has(key)) this.#delete(key);
    for (const record of step.records) this.#put(record.key, record);
  }

  #put(key: string, record: StepRecord): void {
    const folder = folderOf(key);
    const resource = this.#resourceOf(folder);
    if (resource === undefined) return void this.#unserved.set(key, record);
    this.#unserved.delete(key);
    const node = nodeOf(record, folder);
    const replaced = this.#graph.at(key);
    if (replaced !== undefined && replaced.uid !== node.uid) this.#delete(key);
    this.#graph.put(node);

    if (node.owners.length > 0 || node.deleting === "foreground" || node.deleting === "orphaning")
      this.#add(key);
    // Requeue the dependents when a foreground deletion starts, and the owners when a dependent may have stopped
    // blocking it.
    if (node.deleting === "foreground")
      for (const dependent of this.#graph.dependentsOf(node.uid)) this.#add(dependent.key);
    this.#wakeOwners(replaced);
  }

  #checkNamespace(key: string): void {
    const namespace = this.#graph.at(key)?.namespace;
    if (namespace === undefined || this.#graph.at(`${rootKey}core/namespaces/${namespace}`) !== undefined)
      return;
    this.#stranded.add(key);
    this.#add(key);
  }

  #delete(key: string): void {
    this.#unserved.delete(key);
    this.#stranded.delete(key);
    const node = this.#graph.delete(key);
    this.#queue.delete(key);
    this.#unresolved.delete(key);
    if (node === undefined) return;
    for (const dependent of this.#graph.dependentsOf(node.uid)) this.#add(dependent.key);
    this.#wakeOwners(node);
  }

  #wakeOwners(dependent: GraphNode | undefined): void {
    for (const { uid } of dependent?.owners ?? []) {
      const owner = this.#graph.get(uid);
      if (owner?.deleting === "foreground") this.#add(owner.key);
    }
  }

  #add(key: string): void {
    this.#queue.add(key);
    this.#wakeup.wake();
  }

  async #reconcile(key: string): Promise<void> {
    const node = this.#graph.at(key);
    const resource = node && this.#resourceOf(node.folder);
    if (node === undefined || resource === undefined) return;
    if (this.#stranded.has(key)) {
      const options = {
        dryRun: false,
        propagationPolicy: "Background",
        preconditions: { uid: node.uid },
      } as const;
      await ignoreNotFound(deleteObject(this.#context, resource, { ref: refOf(node), options }));
      this.#stranded.delete(key);
      return;
    }
    switch (node.deleting) {
      case "foreground":
        if (!this.#graph.dependentsOf(node.uid).some((dependent) => blocks(dependent, node.uid))) {
          await this.#removeFinalizer(resource, node, foregroundFinalizer);
        }
        return;
      case "orphaning":
        for (const dependent of this.#graph.dependentsOf(node.uid))
          await this.#dropOwners(dependent, this.#orphaningOwners(dependent).add(node.uid));
        await this.#removeFinalizer(resource, node, orphanFinalizer);
        return;
      case "background":
        return;
      case "no":
        if (node.owners.length > 0) await this.#collect(resource, node);
    }
  }

  /** The owners that are being deleted with orphan propagation, so that one write removes all their references. */
  #orphaningOwners({ owners }: GraphNode): Set<string> {
    const uids = owners.map(({ uid }) => uid);
    return new Set(uids.filter((uid) => this.#graph.get(uid)?.deleting === "orphaning"));
  }

  /**
   * Deletes a dependent that has no live owner. If it still has one, only removes the references to the other owners.
   */
  async #collect(resource: ServedResource, node: GraphNode): Promise<void> {
    const stored = await this.#context.objects.read(resource, refOf(node));
    const { metadata } = stored?.object ?? { metadata: undefined };
    if (metadata === undefined || metadata.uid !== node.uid || metadata.deletionTimestamp !== undefined)
      return;

    const owners = metadata.ownerReferences ?? [];
    const states = await Array.fromAsync(owners, (owner) => this.#stateOf(owner, node));
    if (states.includes("unknown")) this.#unresolved.add(node.key);
    if (owners.length === 0 || states.includes("unknown")) return;
    const gone = new Set(owners.filter((_, index) => states[index] !== "live").map(({ uid }) => uid));
    if (states.includes("live")) {
      if (gone.size > 0) await this.#dropOwners(node, gone);
      return;
    }

    const dependents = this.#graph.dependentsOf(node.uid);
    const waiting = states.includes("waiting");
    if (waiting && dependents.some(({ deleting }) => deleting === "foreground")) {
      // Break a possible cycle of foreground deletions by no longer blocking this object's owners.
      await this.#changeOwners(node, (all) => all.map((owner) => ({ ...owner, blockOwnerDeletion: false })));
    }
    const policy: PropagationPolicy =
      waiting && dependents.length > 0 ? "Foreground" : policyOf(metadata.finalizers ?? []);
    const current = await this.#context.objects.read(resource, refOf(node));
    const { resourceVersion } = current?.object.metadata ?? {};
    if (resourceVersion === undefined) return;
    await ignoreNotFound(
      deleteObject(this.#context, resource, {
        ref: refOf(node),
        options: {
          dryRun: false,
          propagationPolicy: policy,
          preconditions: { uid: node.uid, resourceVersion },
        },
      }),
    );
  }

  /**
   * Classifies an owner reference. `live`: the owner exists. `gone`: it does not. `waiting`: it is in foreground
   * deletion. `unknown`: its kind is not served, or a cluster-scoped object refers to a namespaced owner.
   */
  async #stateOf(
    owner: OwnerReference,
    dependent: GraphNode,
  ): Promise<"live" | "gone" | "waiting" | "unknown"> {
    const { group, version } = parseApiVersion(owner.apiVersion);
    const resource = this.#context.registry.ofKind({ group, version, kind: owner.kind });
    if (resource === undefined) return "unknown";
    const { namespaced } = resource.definition;
    if (namespaced && dependent.namespace === undefined) return "unknown";
    const key = objectKeyOf(resource.definition, { name: owner.name, namespace: dependent.namespace });
    const record = await this.#context.objects.storage.get(key);
    if (record === undefined) return "gone";
    // A large owner can have thousands of references, so it is only parsed if the graph is behind.
    const known = this.#graph.at(key);
    const current = known?.revision === record.modRevision ? known : nodeOf(record, folderOf(key));
    if (current.uid !== owner.uid) return "gone";
    return current.deleting === "foreground" ? "waiting" : "live";
  }

  async #dropOwners(node: GraphNode, gone: ReadonlySet<string>): Promise<void> {
    await this.#changeOwners(node, (owners) => owners.filter(({ uid }) => !gone.has(uid)));
  }

  async #changeOwners(
    node: GraphNode,
    change: (owners: readonly OwnerReference[]) => readonly OwnerReference[],
  ): Promise<void> {
    const resource = this.#resourceOf(node.folder);
    if (resource === undefined) return;
    await this.#changeMetadata(resource, node, (object) => {
      const { ownerReferences = [], ...metadata } = object.metadata;
      const left = change(ownerReferences);
      return { ...object, metadata: { ...metadata, ...(left.length > 0 && { ownerReferences: left }) } };
    });
  }

  async #removeFinalizer(resource: ServedResource, node: GraphNode, finalizer: string): Promise<void> {
    await this.#changeMetadata(resource, node, (object) => {
      const { finalizers = [], ...metadata } = object.metadata;
      const left = finalizers.filter((other) => other !== finalizer);
      return { ...object, metadata: { ...metadata, ...(left.length > 0 && { finalizers: left }) } };
    });
  }

  async #changeMetadata(
    resource: ServedResource,
    node: GraphNode,
    change: (object: ApiObject) => ApiObject,
  ): Promise<void> {
    await updateByUid(this.#context, resource, { ref: refOf(node), uid: node.uid, target: "object", change });
  }

  #resourceOf(folder: string): ServedResource | undefined {
    return this.#context.registry.ofFolder(folder);
  }
}

type StepRecord = Extract<StoreStep, { kind: "state" }>["records"][number];

function folderOf(key: string): string {
  return key.slice(rootKey.length).split("/").slice(0, 2).join("/");
}

function refOf({ name, namespace }: GraphNode): ObjectRef {
  return { name, namespace };
}

function blocks(dependent: GraphNode, ownerUid: string): boolean {
  return dependent.owners.some(
    ({ blockOwnerDeletion, uid }) => uid === ownerUid && blockOwnerDeletion === true,
  );
}

/** Derives the propagation policy from an object's existing finalizers. */
function policyOf(finalizers: readonly string[]): PropagationPolicy {
  if (finalizers.includes(orphanFinalizer)) return "Orphan";
  return finalizers.includes(foregroundFinalizer) ? "Foreground" : "Background";
}
