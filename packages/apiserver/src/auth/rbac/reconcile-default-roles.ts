import { deepEqual, formatTime } from "@meridian/kube";
import type { ApiContext } from "../../context/api-context.ts";
import { refOf } from "../../objects/object-store.ts";
import { asObject } from "../../resource/definition.ts";
import { type Binding, rbacResource, type Role, ruleKey, type Subject } from "../../resource/rbac-objects.ts";
import { StorageError } from "../../storage/storage.ts";
import { autoUpdateAnnotation, defaultRolesAndBindings } from "./default-roles.ts";

type RbacObject = Role & Binding;

/**
 * Creates the default roles and bindings, and restores what was removed from them. Additions are kept, and an object
 * that lacks nothing is not written. Does nothing if a custom authorizer replaces RBAC.
 */
export async function reconcileDefaultRoles(context: ApiContext): Promise<void> {
  if (context.access.policy === undefined) return;
  try {
    // Concurrently, so that the writes share a disk sync.
    await Promise.all(defaultRolesAndBindings().map((wanted) => reconcile(context, wanted)));
  } catch (error) {
    // The server must start on a full store, so that an administrator can delete objects.
    if (!(error instanceof StorageError) || error.code !== "Full") throw error;
    context.runtime.log.error("cannot store the default RBAC roles; free some storage, then restart", {
      error,
    });
  }
}

/** Writes to the store directly: the objects are valid, and an admission webhook must not block start-up. */
async function reconcile({ objects, registry, runtime }: ApiContext, wanted: RbacObject): Promise<void> {
  const resource = rbacResource(registry, wanted.kind);
  // A write fails only if another server has just written the object.
  for (;;) {
    const stored = await objects.read(resource, refOf(asObject(wanted)));
    if (stored === undefined) {
      const identity = { uid: runtime.random.uuid(), creationTimestamp: formatTime(runtime.clock.now()) };
      const object = { ...wanted, metadata: { ...wanted.metadata, ...identity } };
      if ((await objects.create(resource, object)) !== undefined) return;
    } else {
      const object = asObject(restored(stored.object, wanted));
      if (deepEqual(object, stored.object)) return;
      if ((await objects.update(resource, object, stored)) !== undefined) return;
    }
  }
}

function restored(stored: RbacObject, wanted: RbacObject): RbacObject {
  if (stored.metadata.annotations?.[autoUpdateAnnotation] === "false") return stored;
  const metadata = {
    ...stored.metadata,
    labels: { ...wanted.metadata.labels, ...stored.metadata.labels },
    annotations: { ...wanted.metadata.annotations, ...stored.metadata.annotations },
  };
  if (wanted.roleRef !== undefined) {
    // The subjects of a binding to another role must not gain the default role.
    if (stored.roleRef?.kind !== wanted.roleRef.kind || stored.roleRef?.name !== wanted.roleRef.name)
      return { ...wanted, metadata };
    const subjects = union(stored.subjects, wanted.subjects, subjectKey);
    return { ...stored, metadata, ...(subjects.length > 0 && { subjects }) };
  }
  if (wanted.aggregationRule !== undefined) {
    const selectors = stored.aggregationRule?.clusterRoleSelectors;
    const clusterRoleSelectors = union(
      Array.isArray(selectors) ? selectors : [],
      wanted.aggregationRule.clusterRoleSelectors,
      (selector) => JSON.stringify(selector),
    );
    return { ...stored, metadata, aggregationRule: { clusterRoleSelectors } };
  }
  const { aggregationRule: _, ...plain } = stored;
  return { ...plain, metadata, rules: union(stored.rules ?? [], wanted.rules ?? [], ruleKey) };
}

function subjectKey({ kind, namespace = "", name }: Subject): string {
  return JSON.stringify([kind, namespace, name]);
}

function union<T>(stored: readonly T[] = [], wanted: readonly T[] = [], keyOf: (item: T) => string): T[] {
  const present = new Set(stored.map(keyOf));
  return [...stored, ...wanted.filter((item) => !present.has(keyOf(item)))];
}
