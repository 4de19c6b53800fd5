import {
  conflict,
  forbidden,
  formatTime,
  notFound,
  parseTime,
  serverTimeout,
  type Status,
  successStatus,
} from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import { admit } from "../admission/admit.ts";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { respond } from "../http/respond.ts";
import type { ObjectRef, StoredObject } from "../objects/object-store.ts";
import { type ApiObject, groupResourceOf, type ServedResource } from "../resource/definition.ts";
import { type DeleteOptions, parseDeleteOptions } from "./delete-options.ts";
import { respondObject } from "./respond-object.ts";
import { attemptsMax, canBeRemoved } from "./update-object.ts";
import { refOfPath } from "./update.ts";

/** `DELETE` of an object. */
export async function serveDelete(context: ApiContext, request: ApiRequest): Promise<HttpResponse> {
  const options = parseDeleteOptions(request);
  const { resource } = request;
  const { object, gone } = await deleteObject(context, resource, { ref: refOfPath(request), options });
  if (!gone || resource.definition.rules.returnsDeleted) {
    const status = !gone && options.acceptedWhilePending === true ? 202 : 200;
    return respondObject(context, request, { status, object });
  }
  return respond(200, deletedStatus(resource, object), { warnings: request.warnings });
}

/** Includes the UID, which kubectl uses to wait for the deletion. */
function deletedStatus(resource: ServedResource, object: ApiObject): Status {
  const { group, plural } = resource.definition;
  const { name = "", uid } = object.metadata;
  return successStatus({
    name,
    ...(group !== "" && { group }),
    kind: plural,
    ...(uid !== undefined && { uid }),
  });
}

export interface Deletion {
  readonly object: ApiObject;
  /** Whether the object was removed, rather than marked as terminating. */
  readonly gone: boolean;
}

export interface DeleteStep {
  readonly ref: ObjectRef;
  readonly options: DeleteOptions;
}

/**
 * Deletes an object immediately if it has no finalizers or grace period, and otherwise sets `deletionTimestamp`.
 * Deleting a terminating object again can only shorten its grace period.
 *
 * @throws StatusError 403, 404, 409.
 */
export async function deleteObject(
  context: ApiContext,
  resource: ServedResource,
  step: DeleteStep,
): Promise<Deletion> {
  const { definition } = resource;
  const groupResource = groupResourceOf(definition);
  const refusal = definition.rules.refuseDeletion?.(step.ref.name);
  if (refusal !== undefined) throw forbidden(groupResource, step.ref.name, refusal);

  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const stored = await context.objects.read(resource, step.ref);
    if (stored === undefined) throw notFound(groupResource, step.ref.name);
    checkPreconditions(resource, stored.object, step.options.preconditions);
    const { dryRun, gracePeriodSeconds, propagationPolicy } = step.options;
    const attributes = {
      operation: "DELETE",
      resource,
      subresource: "",
      namespace: step.ref.namespace ?? "",
      name: step.ref.name,
      oldObject: stored.object,
      dryRun,
      options: {
        ...(gracePeriodSeconds !== undefined && { gracePeriodSeconds }),
        ...(propagationPolicy && { propagationPolicy }),
      },
    } as const;
    const deletion = await admit(context, attributes, async (admission) => {
      await admission.mutate(stored.object);
      await admission.validate(stored.object);
      return attemptDelete(context, resource, { stored, options: step.options });
    });
    if (deletion !== undefined) return deletion;
    // Retry after a write conflict. A `resourceVersion` precondition will fail on the next attempt.
  }
  throw serverTimeout(groupResource, "delete");
}

/** Returns `undefined` after a write conflict. */
async function attemptDelete(
  { objects, runtime }: ApiContext,
  resource: ServedResource,
  { stored, options }: { readonly stored: StoredObject; readonly options: DeleteOptions },
): Promise<Deletion | undefined> {
  const marked = markDeleted(resource, stored.object, { options, now: runtime.clock.now() });
  const gone = canBeRemoved(resource, marked);
  // A kind with a grace period is reported as terminating even if that period is 0.
  const object = gone && resource.definition.rules.gracePeriodSeconds === undefined ? stored.object : marked;
  if (gone) return options.dryRun || (await objects.remove(resource, stored)) ? { object, gone } : undefined;
  if (marked === stored.object) return { object: marked, gone };
  const written = await (options.dryRun
    ? objects.dryRun(resource, marked)
    : objects.update(resource, marked, stored));
  return written === undefined ? undefined : { object: written, gone };
}

/** @throws StatusError 409. */
export function checkPreconditions(
  resource: ServedResource,
  object: ApiObject,
  { uid, resourceVersion }: DeleteOptions["preconditions"],
): void {
  const { metadata } = object;
  const problem =
    uid !== undefined && uid !== metadata.uid
      ? `the UID in the precondition (${uid}) does not match the UID in record (${metadata.uid ?? ""}). The object might have been deleted and then recreated`
      : resourceVersion !== undefined && resourceVersion !== metadata.resourceVersion
        ? `the ResourceVersion in the precondition (${resourceVersion}) does not match the ResourceVersion in record (${metadata.resourceVersion ?? ""}). The object might have been modified`
        : undefined;
  if (problem !== undefined)
    throw conflict(groupResourceOf(resource.definition), metadata.name ?? "", problem);
}

/** Sets the deletion metadata. Returns the same object if it is already terminating and nothing changes. Pure. */
function markDeleted(
  resource: ServedResource,
  object: ApiObject,
  request: { readonly options: DeleteOptions; readonly now: number },
): ApiObject {
  const { rules } = resource.definition;
  const { metadata } = object;
  const grace = Math.max(
    0,
    rules.gracePeriodSeconds === undefined ? 0 : rules.gracePeriodSeconds(object, graceOf(request.options)),
  );

  if (metadata.deletionTimestamp !== undefined) {
    const oldGrace = metadata.deletionGracePeriodSeconds ?? 0;
    if (grace >= oldGrace) return object;
    const requested = (parseTime(metadata.deletionTimestamp) ?? request.now) - oldGrace * 1_000;
    return {
      ...object,
      metadata: {
        ...metadata,
        deletionTimestamp: formatTime(requested + grace * 1_000),
        deletionGracePeriodSeconds: grace,
      },
    };
  }

  const finalizers = finalizersFor(metadata.finalizers ?? [], request.options);
  const { finalizers: _, ...rest } = metadata;
  const marked: ApiObject = {
    ...object,
    metadata: {
      ...rest,
      ...(finalizers.length > 0 && { finalizers }),
      deletionTimestamp: formatTime(request.now + grace * 1_000),
      deletionGracePeriodSeconds: grace,
      ...(metadata.generation !== undefined &&
        metadata.generation > 0 && { generation: metadata.generation + 1 }),
    },
  };
  return rules.beginDeletion?.(marked) ?? marked;
}

/** A negative grace period counts as one second. */
function graceOf(options: DeleteOptions): number | undefined {
  const { gracePeriodSeconds } = options;
  return gracePeriodSeconds !== undefined && gracePeriodSeconds < 0 ? 1 : gracePeriodSeconds;
}

/** Records the propagation policy as a finalizer, which the garbage collector removes after handling the dependents. */
function finalizersFor(finalizers: readonly string[], options: DeleteOptions): readonly string[] {
  const others = finalizers.filter(
    (finalizer) => finalizer !== foregroundFinalizer && finalizer !== orphanFinalizer,
  );
  const policy = options.propagationPolicy;
  if (policy === undefined) return finalizers;
  switch (policy) {
    case "Background":
      return others;
    case "Foreground":
      return [...others, foregroundFinalizer];
    case "Orphan":
      return [...others, orphanFinalizer];
  }
}

export const foregroundFinalizer = "foregroundDeletion";
export const orphanFinalizer = "orphan";
