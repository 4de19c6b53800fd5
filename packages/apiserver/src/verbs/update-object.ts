import {
  conflict,
  deepEqual,
  formatTime,
  invalid,
  invalidValue,
  notFound,
  type ObjectMeta,
  serverTimeout,
  unknownPath,
} from "@meridian/kube";
import { type Admission, admit } from "../admission/admit.ts";
import { recordUpdate } from "../apply/record-update.ts";
import type { ApiContext } from "../context/api-context.ts";
import {
  checkTypes,
  completeObject,
  defaultWithinLimit,
  validateObject,
} from "../decoding/prepare-object.ts";
import type { Warnings } from "../http/warnings.ts";
import { needsMigration } from "../objects/conversion.ts";
import type { ObjectRef, StoredObject } from "../objects/object-store.ts";
import { type ApiObject, groupResourceOf, type ServedResource } from "../resource/definition.ts";
import { warnAboutFinalizers } from "./finalizer-warnings.ts";

/** Which part of an object a write may change: `object`, `status`, or one of the kind's own subresources. */
export type WriteTarget = string;

/** Maps between a stored object and a subresource that has its own kind, such as Scale. */
export interface SubresourceView {
  readonly subresource: string;
  readonly of: (object: ApiObject) => ApiObject;
  readonly applyTo: (object: ApiObject, view: ApiObject) => ApiObject;
}

export interface UpdateStep {
  readonly ref: ObjectRef;
  readonly target: WriteTarget;
  /**
   * Computes the desired object from the current one. A `resourceVersion` or `uid` in the result is a precondition.
   * Called again after a write conflict. May throw.
   */
  readonly change: (current: ApiObject) => ApiObject;
  /** Set for a subresource that has its own kind. `change` and admission then work on objects of that kind. */
  readonly view?: SubresourceView;
  /**
   * Whether the result must have a `resourceVersion`, unless the resource allows unconditional updates. True for PUT.
   */
  readonly needsVersion?: boolean;
  readonly dryRun?: boolean;
  /** The manager to record in `managedFields`. If unset, they are not updated. */
  readonly fieldManager?: string;
  /** Whether `change` computes `managedFields`, so that a result without any clears them. */
  readonly isApply?: boolean;
  readonly warnings?: Warnings;
}

/**
 * Updates an object by read-modify-write, like `GuaranteedUpdate` in kube-apiserver. Retries on a write conflict unless
 * the client specified a `resourceVersion`. Skips no-op updates. Removing the last finalizer of a terminating object
 * deletes it.
 *
 * @returns the updated object, even if the update deleted it.
 * @throws StatusError 404, 409, 422.
 */
export async function updateObject(
  context: ApiContext,
  resource: ServedResource,
  step: UpdateStep,
): Promise<ApiObject> {
  const groupResource = groupResourceOf(resource.definition);
  const { dryRun = false, fieldManager, ref, target, view } = step;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const stored = await context.objects.read(resource, ref);
    if (stored === undefined) throw notFound(groupResource, ref.name);
    const attributes = {
      operation: "UPDATE",
      resource,
      subresource: view?.subresource ?? (target === "object" ? "" : target),
      namespace: ref.namespace ?? "",
      name: ref.name,
      oldObject: view?.of(stored.object) ?? stored.object,
      dryRun,
      options: fieldManager === undefined ? {} : { fieldManager },
    } as const;
    const written = await admit(context, attributes, (admission) =>
      attemptUpdate(context, resource, { admission, stored, ...step }),
    );
    if (written !== undefined) return written;
  }
  throw serverTimeout(groupResource, "update");
}

/** Returns `undefined` after a write conflict. */
async function attemptUpdate(
  context: ApiContext,
  resource: ServedResource,
  step: UpdateStep & { readonly admission: Admission; readonly stored: StoredObject },
): Promise<ApiObject | undefined> {
  const { objects, runtime } = context;
  const { admission, fieldManager: manager, stored, target, view } = step;
  const old = stored.object;
  const prepare = (given: ApiObject): ApiObject => {
    const wanted = view?.applyTo(old, given) ?? given;
    checkPreconditions(resource, wanted, { old, needsVersion: step.needsVersion === true });
    return defaultWithinLimit(resource, combine(resource, wanted, { old, target }), old);
  };

  const wanted = step.change(view?.of(old) ?? old);
  if (view === undefined) checkTypes(resource, wanted, { old, patched: step.needsVersion !== true });
  const sent = prepare(wanted);
  const mutated = await admission.mutate(wanted, (given) =>
    view ? given : defaultWithinLimit(resource, given, old),
  );
  const completed = completeObject(resource, mutated === wanted ? sent : prepare(mutated), old);
  const allocated = await admission.allocate(completed);
  let next = withGeneration(resource, allocated, old);
  if (step.isApply === true) next = withManagedFieldsOf(next, wanted);
  else if (manager !== undefined) {
    // The manager does not own the fields that admission plugins or the server set.
    const time = formatTime(runtime.clock.now());
    const subresource = view?.subresource ?? (target === "object" ? "" : target);
    next = withManagedFieldsOf(next, recordUpdate(resource, sent, { old, manager, time, subresource }));
  }

  const unchanged = sameObject(next, old);
  if (!unchanged) {
    validateObject(withValidationOf(resource, target), next, {
      old,
      statusOnly: target === "status" && resource.definition.custom,
    });
  }
  await admission.validate(view?.of(next) ?? next);
  // Rewriting an unchanged object is how clients migrate it to a new storage version.
  if (unchanged && !needsMigration(resource.definition, stored.record)) return old;
  if (step.warnings !== undefined) warnAboutFinalizers(resource, { object: next, old }, step.warnings);
  const { dryRun = false } = step;
  if (canBeRemoved(resource, next))
    return dryRun || (await objects.remove(resource, stored)) ? next : undefined;
  return dryRun ? objects.dryRun(resource, next) : objects.update(resource, next, stored);
}

export function withManagedFieldsOf(object: ApiObject, source: ApiObject): ApiObject {
  const { managedFields: _, ...metadata } = object.metadata;
  const { managedFields } = source.metadata;
  return {
    ...object,
    metadata: managedFields === undefined ? metadata : { ...metadata, managedFields },
  };
}

/** Each conflict means that another writer succeeded, so this many in a row indicates overload. */
export const attemptsMax = 1_000;

/** True if the object is being deleted and no finalizer or grace period remains. */
export function canBeRemoved(resource: ServedResource, object: ApiObject): boolean {
  const { deletionTimestamp, deletionGracePeriodSeconds = 0, finalizers = [] } = object.metadata;
  return (
    deletionTimestamp !== undefined &&
    finalizers.length === 0 &&
    deletionGracePeriodSeconds === 0 &&
    resource.definition.rules.blocksDeletion?.(object) !== true
  );
}

/** Checks the `uid` and `resourceVersion` preconditions of an update. */
function checkPreconditions(
  resource: ServedResource,
  wanted: ApiObject,
  options: { readonly old: ApiObject; readonly needsVersion: boolean },
): void {
  const { definition } = resource;
  const { old } = options;
  const name = old.metadata.name ?? "";
  const { resourceVersion = "", uid } = wanted.metadata;
  if (uid !== undefined && uid !== old.metadata.uid) {
    throw conflict(
      groupResourceOf(definition),
      name,
      `Precondition failed: UID in precondition: ${uid}, UID in object meta: ${old.metadata.uid ?? ""}`,
    );
  }
  if (resourceVersion === "" || resourceVersion === "0") {
    if (!options.needsVersion || definition.rules.allowsUnconditionalUpdate) return;
    throw invalid({ group: definition.group, kind: definition.kind }, name, [
      invalidValue("metadata.resourceVersion", 0, "must be specified for an update"),
    ]);
  }
  if (resourceVersion !== old.metadata.resourceVersion) throw conflict(groupResourceOf(definition), name);
}

/** Takes the fields that the write may change from `wanted`, and the rest from `old`. */
function combine(
  resource: ServedResource,
  wanted: ApiObject,
  options: { readonly old: ApiObject; readonly target: WriteTarget },
): ApiObject {
  const { definition, version } = resource;
  const { old, target } = options;
  const metadata = keepServerFields(wanted.metadata, old.metadata);
  switch (target) {
    case "object": {
      const object = { ...wanted, apiVersion: old.apiVersion, kind: old.kind, metadata };
      const kept = version.hasStatus ? withField(object, "status", old["status"]) : object;
      return definition.rules.keepOnUpdate?.(kept, old) ?? kept;
    }
    case "status": {
      const { statusTakesMetadata, statusKeepsMetadata } = definition.rules;
      const kept = statusTakesMetadata
        ? {
            ...metadata,
            ...pick(old.metadata, "name"),
            ...(statusKeepsMetadata && pick(old.metadata, statusKeepsMetadata)),
          }
        : { ...old.metadata, ...pick(metadata, "managedFields") };
      return withField({ ...old, metadata: kept }, "status", wanted["status"]);
    }
    default: {
      const subresource = definition.rules.subresources?.[target];
      if (subresource === undefined) throw unknownPath();
      return withManagedFieldsOf(subresource.merge({ ...wanted, metadata }, old), { ...wanted, metadata });
    }
  }
}

/** Replaces the kind's validation if the subresource has its own. */
function withValidationOf(resource: ServedResource, target: WriteTarget): ServedResource {
  const { definition } = resource;
  const own = definition.rules.subresources?.[target]?.validate;
  if (own === undefined) return resource;
  const validate = (object: ApiObject, old: ApiObject | undefined) => own(object, old ?? object);
  return { ...resource, definition: { ...definition, rules: { ...definition.rules, validate } } };
}

function keepServerFields(wanted: ObjectMeta, old: ObjectMeta): ObjectMeta {
  const kept: { -readonly [Field in keyof ObjectMeta]: ObjectMeta[Field] } = { ...wanted };
  for (const field of [
    "uid",
    "creationTimestamp",
    "deletionTimestamp",
    "deletionGracePeriodSeconds",
    "managedFields",
  ] as const) {
    if (kept[field] === undefined && old[field] !== undefined) Object.assign(kept, { [field]: old[field] });
  }
  delete kept.generation;
  if (old.generation !== undefined) kept.generation = old.generation;
  delete kept.resourceVersion;
  if (old.resourceVersion !== undefined) kept.resourceVersion = old.resourceVersion;
  return kept;
}

/** Increments the generation if anything outside metadata and status changed (API conventions, "Metadata"). */
function withGeneration(resource: ServedResource, object: ApiObject, old: ApiObject): ApiObject {
  const { tracksGeneration, generationFields = tracksGeneration ? specified : undefined } =
    resource.definition.rules;
  if (generationFields === undefined || deepEqual(generationFields(object), generationFields(old)))
    return object;
  return { ...object, metadata: { ...object.metadata, generation: (old.metadata.generation ?? 0) + 1 } };
}

function specified(object: ApiObject): unknown {
  const { apiVersion: _, kind: __, metadata: ___, status: ____, ...rest } = object;
  return rest;
}

/** Compares objects, ignoring the timestamps in `managedFields`. */
function sameObject(a: ApiObject, b: ApiObject): boolean {
  return deepEqual(withoutTimes(a), withoutTimes(b));
}

function withoutTimes(object: ApiObject): unknown {
  const { managedFields } = object.metadata;
  if (managedFields === undefined) return object;
  const timeless = managedFields.map((entry) => ({ ...(entry as object), time: undefined }));
  return { ...object, metadata: { ...object.metadata, managedFields: timeless } };
}

function withField(object: ApiObject, field: string, value: unknown): ApiObject {
  const { [field]: _, ...rest } = object;
  return value === undefined || value === null
    ? (rest as ApiObject)
    : { ...(rest as ApiObject), [field]: value };
}

function pick(metadata: ObjectMeta, field: keyof ObjectMeta): Partial<ObjectMeta> {
  return { [field]: metadata[field] };
}
