import { deepEqual, setCondition, type Condition } from "@meridian/kube";
import type { ApiContext } from "../context/api-context.ts";
import { listAndWatch } from "../context/list-and-watch.ts";
import { collectionPrefix, objectKeyOf } from "../objects/object-store.ts";
import { type ApiObject, asObject, type ServedResource, storedResource } from "../resource/definition.ts";
import { finalizersOf, namespaceFinalizer, withFinalizers } from "../resource/rules/namespace.ts";
import type { Revision } from "../storage/storage.ts";
import { ignoreNotFound, updateByUid } from "../verbs/concurrent-writes.ts";
import { deleteObject } from "../verbs/delete.ts";
import { retryUntilDone } from "./retrying.ts";

/** The polling interval while a namespace's contents are waiting for their finalizers. */
const retryMs = 250;

/** Deletes the contents of terminating namespaces, then finalizes them. Runs until the server closes. */
export async function runNamespaceDeletion(context: ApiContext): Promise<void> {
  const namespaces = context.registry.builtIn("", "namespaces");
  const emptying = new Map<string, Promise<void>>();
  for await (const step of listAndWatch(context, collectionPrefix(namespaces.definition))) {
    const records =
      step.kind === "state"
        ? step.records
        : step.events.flatMap((event) => (event.type === "put" ? [event.record] : []));
    for (const record of records) {
      const { metadata } = context.objects.decode(namespaces, record);
      const { deletionTimestamp, name = "" } = metadata;
      if (deletionTimestamp === undefined || emptying.has(name)) continue;
      const subject = { action: "delete namespace contents", namespace: name };
      const empty = (): Promise<void> => emptyNamespace(context, namespaces, name);
      const task = retryUntilDone(context, subject, empty).finally(() => emptying.delete(name));
      emptying.set(name, task);
    }
  }
  await Promise.all(emptying.values());
}

/**
 * Repeats until the namespace is empty, because objects may be waiting for finalizers or may have been created late.
 */
async function emptyNamespace(context: ApiContext, namespaces: ServedResource, name: string): Promise<void> {
  let finalized = false;
  let reported: readonly NewCondition[] = [];
  for (;;) {
    const revisions = await revisionsOf(context, name);
    const namespace = (await context.objects.read(namespaces, { name }))?.object;
    // Another server may have finished the deletion, and a user may have reused the name.
    if (namespace === undefined ? !finalized : namespace.metadata.deletionTimestamp === undefined) return;
    const left = await deleteContent(context, name, namespace?.metadata.uid);
    // The last sweep finds creates that were admitted before the deletion began. The garbage collector finds later ones.
    if (finalized) return;
    const update = (target: "status" | "finalize", change: (current: ApiObject) => ApiObject) =>
      updateByUid(context, namespaces, { ref: { name }, uid: namespace?.metadata.uid, target, change });
    const conditions = conditionsOf(left);
    // kube-controller-manager writes other values, so restoring ours on every poll would be a write loop.
    if (!deepEqual(conditions, reported))
      await update("status", (current) => withConditions(current, conditions, context.runtime.clock.now()));
    reported = conditions;
    if (left.length > 0) {
      // Wait for a change, because a retry decodes every object and a finalizer can stay for months.
      do await context.runtime.clock.sleep(retryMs, context.closing);
      while (deepEqual(await revisionsOf(context, name), revisions));
    } else if ((await contentOf(context, name, namespacedResources(context))).length === 0) {
      await update("finalize", (current) =>
        withFinalizers(
          current,
          finalizersOf(current).filter((finalizer) => finalizer !== namespaceFinalizer),
        ),
      );
      finalized = true;
    }
  }
}

/** Deletes all objects in a namespace, pods first. Returns the objects that remain. */
async function deleteContent(
  context: ApiContext,
  namespace: string,
  namespaceUid: string | undefined,
): Promise<readonly Content[]> {
  const namespaces = context.registry.builtIn("", "namespaces");
  const all = namespacedResources(context);
  const pods = all.filter(({ definition }) => definition.group === "" && definition.plural === "pods");
  for (const resources of [pods, all]) {
    const content = await contentOf(context, namespace, resources);
    // The objects are listed before the namespace is read, so that none of a recreated namespace are deleted.
    const current = await context.objects.read(namespaces, { name: namespace });
    if (current?.object.metadata.uid !== namespaceUid) return [];
    for (const { resource, name, uid } of content) {
      const options = { dryRun: false, propagationPolicy: "Background", preconditions: { uid } } as const;
      await ignoreNotFound(deleteObject(context, resource, { ref: { namespace, name }, options }));
    }
    const left = await contentOf(context, namespace, resources);
    if (left.length > 0) return left;
  }
  return [];
}

interface Content {
  readonly resource: ServedResource;
  readonly name: string;
  readonly uid: string;
  readonly finalizers: readonly string[];
}

async function contentOf(
  context: ApiContext,
  namespace: string,
  resources: readonly ServedResource[],
): Promise<Content[]> {
  const content: Content[] = [];
  for (const resource of resources)
    for (const { metadata } of await context.objects.all(resource, namespace)) {
      const { name = "", uid = "", finalizers = [] } = metadata;
      content.push({ resource, name, uid, finalizers });
    }
  return content;
}

/** The revisions of a namespace and of its objects. They differ after any write to one of them. */
async function revisionsOf(context: ApiContext, name: string): Promise<readonly (Revision | undefined)[]> {
  const { objects, registry } = context;
  const key = objectKeyOf(registry.builtIn("", "namespaces").definition, { name });
  const revisions = [(await objects.storage.get(key))?.modRevision];
  for (const { definition } of namespacedResources(context)) {
    const { records } = await objects.storage.list({ prefix: collectionPrefix(definition, name) });
    for (const { modRevision } of records) revisions.push(modRevision);
  }
  return revisions;
}

/** Returns one resource per storage folder, because two API groups can serve the same objects. */
function namespacedResources(context: ApiContext): readonly ServedResource[] {
  const byFolder = new Map<string, ServedResource>();
  for (const definition of context.registry.all()) {
    if (!definition.namespaced || byFolder.has(definition.stored.folder)) continue;
    if (definition.rules.verbs.includes("list"))
      byFolder.set(definition.stored.folder, storedResource(definition));
  }
  return [...byFolder.values()];
}

function conditionsOf(left: readonly Content[]): readonly NewCondition[] {
  const waiting = left.filter(({ finalizers }) => finalizers.length > 0);
  return [
    condition("NamespaceDeletionDiscoveryFailure", "False", [
      "ResourcesDiscovered",
      "All resources successfully discovered",
    ]),
    condition("NamespaceDeletionGroupVersionParsingFailure", "False", [
      "ParsedGroupVersions",
      "All legacy kube types successfully parsed",
    ]),
    condition("NamespaceDeletionContentFailure", "False", [
      "ContentDeleted",
      "All content successfully deleted, may be waiting on finalization",
    ]),
    left.length === 0
      ? condition("NamespaceContentRemaining", "False", [
          "ContentRemoved",
          "All content successfully removed",
        ])
      : condition("NamespaceContentRemaining", "True", [
          "SomeResourcesRemain",
          `Some resources are remaining: ${counted(left.map(({ resource }) => resource.definition.kind))}`,
        ]),
    waiting.length === 0
      ? condition("NamespaceFinalizersRemaining", "False", [
          "ContentHasNoFinalizers",
          "All content-preserving finalizers finished",
        ])
      : condition("NamespaceFinalizersRemaining", "True", [
          "SomeFinalizersRemain",
          `Some content in the namespace has finalizers remaining: ${counted(waiting.flatMap(({ finalizers }) => finalizers))}`,
        ]),
  ];
}

function withConditions(namespace: ApiObject, wanted: readonly NewCondition[], now: number): ApiObject {
  const status = (namespace["status"] ?? {}) as { readonly conditions?: readonly Condition[] };
  const conditions = wanted.reduce((all, next) => setCondition(all, next, now), status.conditions ?? []);
  return asObject({ ...namespace, status: { ...status, conditions } });
}

type NewCondition = Omit<Condition, "lastTransitionTime">;

function condition(
  type: string,
  status: "True" | "False",
  [reason, message]: readonly [string, string],
): NewCondition {
  return { type, status, reason, message };
}

function counted(words: readonly string[]): string {
  const counts = new Map<string, number>();
  for (const word of words) counts.set(word, (counts.get(word) ?? 0) + 1);
  return [...counts].map(([word, count]) => `${word} has ${count} resource instances`).join(", ");
}
