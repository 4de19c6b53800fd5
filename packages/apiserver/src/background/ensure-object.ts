import { deepEqual, isAlreadyExists, parseApiVersion } from "@meridian/kube";
import type { ApiContext } from "../context/api-context.ts";
import { objectKeyOf, refOf } from "../objects/object-store.ts";
import type { ApiObject, ServedResource } from "../resource/definition.ts";
import { serviceAllocation } from "../service-allocation/service-allocation.ts";
import { ignoreNotFound } from "../verbs/concurrent-writes.ts";
import { createObject } from "../verbs/create.ts";
import { updateObject } from "../verbs/update-object.ts";

/** An object that the server provides. */
export interface ProvidedObject {
  /** What to create if the object is missing. */
  readonly object: ApiObject;
  /** Corrects the existing object. Other servers and controllers must have no reason to undo the change. */
  readonly repair?: (current: ApiObject, atStart: boolean) => ApiObject;
}

/** Returns the resource of a built-in kind. */
export function resourceOf(
  context: ApiContext,
  type: Pick<ApiObject, "apiVersion" | "kind">,
): ServedResource {
  const resource = context.registry.ofKind({ ...parseApiVersion(type.apiVersion), kind: type.kind });
  if (resource === undefined) throw new Error(`${type.kind} is not a built-in kind`);
  return resource;
}

export function storageKeyOf(context: ApiContext, object: ApiObject): string {
  return objectKeyOf(resourceOf(context, object).definition, refOf(object));
}

/** Creates or repairs an object. Webhooks and quotas do not apply, so that they cannot delay or prevent startup. */
export async function ensureObject(
  context: ApiContext,
  provided: ProvidedObject,
  atStart: boolean,
): Promise<void> {
  const { object, repair } = provided;
  const resource = resourceOf(context, object);
  const ref = refOf(object);
  const writer = { ...context, admission: [serviceAllocation(context)] };
  const stored = await context.objects.read(resource, ref);
  if (stored === undefined) {
    await createObject(writer, resource, { object }).catch((error: unknown) => {
      if (!isAlreadyExists(error)) throw error;
    });
  } else if (repair !== undefined && !deepEqual(repair(stored.object, atStart), stored.object)) {
    await ignoreNotFound(
      updateObject(writer, resource, {
        ref,
        target: "object",
        change: (current) => repair(current, atStart),
      }),
    );
  }
}
