import { setCondition, type Condition } from "@meridian/kube";
import { collectionPrefix, refOf, type StoredObject } from "../objects/object-store.ts";
import { type ApiObject, asObject, type ServedResource, storedResource } from "../resource/definition.ts";
import type { ApiContext } from "../verbs/api-context.ts";
import { updateObject } from "../verbs/update-object.ts";
import { deleteObject } from "../verbs/delete.ts";
import { listAndWatch } from "./list-and-watch.ts";
import { ignoreNotFound } from "./ignore-not-found.ts";

/** The namespace controller's own finalizer, in `spec.finalizers`. */
const namespaceFinalizer = "kubernetes";
/** The polling interval while a namespace's contents are waiting for their finalizers. */
const retryMs = 250;
const failureRetryMs = 1_000;

/** Deletes the contents of terminating namespaces, then finalizes them. Runs until the server closes. */
export async function runNamespaceDeletion(context: ApiContext): Promise<void> {
  const namespaces = context.registry.served({ group: "", version: "v1", plural: "namespaces" });
  if (namespaces === undefined) return;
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
      const task = deleteContentsWithRetry(context, namespaces, name).finally(() => emptying.delete(name));
      emptying.set(name, task);
    }
  }
  await Promise.all(emptying.values());
}

/**
 * Retries until done and never rejects, so that a transient storage error cannot leave a namespace stuck terminating.
 */
async function deleteContentsWithRetry(
  context: ApiContext,
  namespaces: ServedResource,
  name: string,
): Promise<void> {
  const { closing, runtime } = context;
  while (!closing.aborted) {
    try {
      return await emptyNamespace(context, namespaces, name);
    } catch (error) {
      if (closing.aborted) return;
      runtime.log.warn("failed to delete namespace contents; retrying", { namespace: name, error });
      await runtime.clock.sleep(failureRetryMs, closing).catch(() => {});
    }
  }
}

/**
 * Repeats until the namespace is empty, because objects may be waiting for finalizers or may have been created late.
 */
async function emptyNamespace(context: ApiContext, namespaces: ServedResource, name: string): Promise<void> {
  let barrier = false;
  for (;;) {
    const namespace = await context.objects.read(namespaces, { name });
    if (namespace?.object.metadata.deletionTimestamp === undefined) return;
    const left = await deleteContent(context, name);
    await ignoreNotFound(
      updateObject(context, namespaces, {
        ref: { name },
        target: "status",
        change: (current) => withConditions(current, left, context.runtime.clock.now()),
      }),
    );
    // A create that was admitted before the namespace began terminating may not have been durable yet. The status write
    // above was queued after it, so one more iteration is sure to see it.
    if (left.length === 0 && barrier) break;
    barrier = true;
    if (left.length > 0) await context.runtime.clock.sleep(retryMs, context.closing);
  }
  await ignoreNotFound(
    updateObject(context, namespaces, {
      ref: { name },
      target: "finalize",
      change: (current) => {
        const spec = current["spec"] as { readonly finalizers?: readonly string[] } | undefined;
        const finalizers = (spec?.finalizers ?? []).filter((finalizer) => finalizer !== namespaceFinalizer);
        return { ...current, spec: { ...spec, finalizers } };
      },
    }),
  );
}

/** Deletes all objects in a namespace, pods first. Returns the objects that remain. */
async function deleteContent(context: ApiContext, namespace: string): Promise<readonly StoredObject[]> {
  const resources = namespacedResources(context);
  const pods = resources.filter(({ definition }) => definition.group === "" && definition.plural === "pods");
  const podsLeft = await deleteAll(context, namespace, pods);
  if (podsLeft.length > 0) return podsLeft;
  return deleteAll(context, namespace, resources);
}

async function deleteAll(
  context: ApiContext,
  namespace: string,
  resources: readonly ServedResource[],
): Promise<readonly StoredObject[]> {
  const left: StoredObject[] = [];
  for (const resource of resources) {
    const prefix = collectionPrefix(resource.definition, namespace);
    for (const { object } of (await context.objects.list(resource, { prefix })).objects) {
      await ignoreNotFound(
        deleteObject(context, resource, {
          ref: refOf(object),
          options: { dryRun: false, propagationPolicy: "Background", preconditions: {} },
        }),
      );
    }
    left.push(...(await context.objects.list(resource, { prefix })).objects);
  }
  return left;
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

function withConditions(namespace: ApiObject, left: readonly StoredObject[], now: number): ApiObject {
  const status = (namespace["status"] ?? {}) as { readonly conditions?: readonly Condition[] };
  const waiting = left.filter(({ object }) => (object.metadata.finalizers ?? []).length > 0);
  const wanted: readonly NewCondition[] = [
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
          `Some resources are remaining: ${counted(left.map(({ object }) => object.kind))}`,
        ]),
    waiting.length === 0
      ? condition("NamespaceFinalizersRemaining", "False", [
          "ContentHasNoFinalizers",
          "All content-preserving finalizers finished",
        ])
      : condition("NamespaceFinalizersRemaining", "True", [
          "SomeFinalizersRemain",
          `Some content in the namespace has finalizers remaining: ${counted(waiting.flatMap(({ object }) => object.metadata.finalizers ?? []))}`,
        ]),
  ];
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
