import {
  alreadyExists,
  badRequest,
  formatTime,
  generatedName,
  generateNameConflict,
  invalid,
  methodNotAllowed,
  namespaceTerminating,
  notFound,
  type ObjectMeta,
  type OwnerReference,
  required,
} from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import { type Admission, admit } from "../admission/admit.ts";
import { readCore } from "../admission/stored-objects.ts";
import { recordUpdate } from "../apply/record-update.ts";
import type { ApiContext } from "../context/api-context.ts";
import { checkFields, objectOfBody } from "../decoding/decode-object.ts";
import {
  checkTypes,
  completeObject,
  defaultWithinLimit,
  validateObject,
} from "../decoding/prepare-object.ts";
import { parseWriteOptions } from "../decoding/write-options.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { decodeBody } from "../http/body.ts";
import type { Warnings } from "../http/warnings.ts";
import { refOf } from "../objects/object-store.ts";
import { type ApiObject, asObject, groupResourceOf, type ServedResource } from "../resource/definition.ts";
import { warnAboutFinalizers } from "./finalizer-warnings.ts";
import { respondObject } from "./respond-object.ts";
import { withManagedFieldsOf } from "./update-object.ts";

/** `POST` on a collection. */
export async function serveCreate(context: ApiContext, request: ApiRequest): Promise<HttpResponse> {
  const options = parseWriteOptions(request, "create");
  const decoded = decodeBody(request.http);
  checkFields(request, decoded, options);
  const object = objectOfBody(request, decoded.value);
  const owners = withoutDuplicateOwners(object);
  if (owners !== object)
    request.warnings.add(
      "metadata.ownerReferences contains duplicate entries; API server dedups owner references in 1.20+, and may reject such requests as early as 1.24; please fix your requests",
    );
  const created = await createObject(context, request.resource, {
    object: owners,
    dryRun: options.dryRun,
    fieldManager: options.fieldManager,
    warnings: request.warnings,
  });
  return respondObject(context, request, { status: 201, object: created });
}

export interface CreateStep {
  /** The object, with its namespace set. Server-owned metadata is overwritten. */
  readonly object: ApiObject;
  readonly dryRun?: boolean;
  /** The manager to record in `managedFields`. If unset, none is recorded. */
  readonly fieldManager?: string;
  readonly warnings?: Warnings;
}

/**
 * Creates an object. With `generateName`, tries up to eight names.
 *
 * @throws StatusError 400, 403, 404 (namespace), 405, 409, 422.
 */
export async function createObject(
  context: ApiContext,
  resource: ServedResource,
  step: CreateStep,
): Promise<ApiObject> {
  const { definition } = resource;
  if (definition.terminating === true) throw methodNotAllowed(groupResourceOf(definition), "create");
  if ((step.object.metadata.resourceVersion ?? "") !== "") {
    throw badRequest("resourceVersion should not be set on objects to be created");
  }
  checkTypes(resource, step.object);
  await checkNamespace(context, resource, step.object);

  const { name = "", namespace = "" } = step.object.metadata;
  const { dryRun = false, fieldManager } = step;
  const attributes = {
    operation: "CREATE",
    resource,
    subresource: "",
    namespace,
    name,
    oldObject: undefined,
    dryRun,
    options: fieldManager === undefined ? {} : { fieldManager },
  } as const;
  let lastName = "";
  let generated = false;
  for (let attempt = 0; attempt < (generated ? generateAttemptsMax : 1); attempt++) {
    const created = await admit(context, attributes, async (admission) => {
      const mutated = await admission.mutate(step.object, (given) => defaultWithinLimit(resource, given));
      generated = mutated.metadata.name === undefined;
      lastName = nameOf(context, resource, mutated);
      const object = await newObject(context, resource, { admission, mutated, name: lastName, ...step });
      if (step.warnings !== undefined)
        warnAboutFinalizers(resource, { object, old: undefined }, step.warnings);
      if (!dryRun) return context.objects.create(resource, object);
      await context.objects.dryRun(resource, object);
      return (await context.objects.read(resource, refOf(object))) === undefined ? object : undefined;
    });
    if (created !== undefined) return created;
  }

  if (generated) throw generateNameConflict(groupResourceOf(definition), lastName);
  const existing = await context.objects.read(resource, { ...refOf(step.object), name: lastName });
  const deleting = existing?.object.metadata.deletionTimestamp !== undefined;
  throw alreadyExists(groupResourceOf(definition), lastName, { deleting });
}

const generateAttemptsMax = 8;

/** Returns the object's name, or generates one. @throws StatusError 422. */
function nameOf(context: ApiContext, resource: ServedResource, object: ApiObject): string {
  const { name, generateName } = object.metadata;
  if (name !== undefined) return name;
  if (generateName !== undefined) return generatedName(generateName, () => context.runtime.random.float());
  const { group, kind, rules } = resource.definition;
  if (rules.defaultsNameToUuid === true) return context.runtime.random.uuid();
  throw invalid({ group, kind }, "", [required("metadata.name", "name or generateName is required")]);
}

/** Turns the mutated object into the one to store, and validates it. */
async function newObject(
  context: ApiContext,
  resource: ServedResource,
  step: CreateStep & { readonly admission: Admission; readonly mutated: ApiObject; readonly name: string },
): Promise<ApiObject> {
  const { admission, fieldManager: manager, mutated, name } = step;
  const time = formatTime(context.runtime.clock.now());
  const identity = { name, uid: context.runtime.random.uuid(), creationTimestamp: time };
  const prepared = prepareNew(resource, mutated, identity);
  let object = await admission.allocate(completeObject(resource, prepared, undefined));
  validateObject(resource, object, { old: undefined });
  if (manager !== undefined) {
    // The manager does not own the fields that admission plugins or the server set.
    const sent = mutated === step.object ? prepared : prepareNew(resource, step.object, identity);
    object = withManagedFieldsOf(object, recordUpdate(resource, sent, { old: undefined, manager, time }));
  }
  await admission.validate(object);
  return object;
}

/** Replaces the server-owned metadata, and drops the status if it has its own subresource. */
function prepareNew(resource: ServedResource, object: ApiObject, identity: ObjectMeta): ApiObject {
  const { definition, version } = resource;
  const {
    resourceVersion: _rv,
    deletionTimestamp: _dt,
    deletionGracePeriodSeconds: _dg,
    generation: _g,
    creationTimestamp: _ct,
    uid: _uid,
    ...given
  } = object.metadata;
  const { status, ...specified } = object;
  const metadata = {
    ...given,
    ...(definition.rules.tracksGeneration ? { ...identity, generation: 1 } : identity),
  };
  const keepsStatus =
    status !== undefined && (!version.hasStatus || definition.rules.createsWithStatus === true);
  return defaultWithinLimit(resource, asObject({ ...(keepsStatus ? object : specified), metadata }));
}

/** Checks that the namespace exists and is not terminating (API concepts, "Namespaces"). */
async function checkNamespace(
  context: ApiContext,
  resource: ServedResource,
  object: ApiObject,
): Promise<void> {
  const { definition } = resource;
  if (!definition.namespaced) return;
  const { namespace = "", name = "" } = object.metadata;
  const found = namespace === "" ? undefined : await readCore(context, "namespaces", { name: namespace });
  if (found === undefined) throw notFound({ group: "", plural: "namespaces" }, namespace);
  if (found.metadata.deletionTimestamp !== undefined) {
    throw namespaceTerminating(groupResourceOf(definition), name, namespace);
  }
}

function ownerText(owner: OwnerReference): string {
  const { apiVersion, kind, name, uid, controller, blockOwnerDeletion } = owner;
  return JSON.stringify([apiVersion, kind, name, uid, controller, blockOwnerDeletion]);
}

function withoutDuplicateOwners(object: ApiObject): ApiObject {
  const owners = object.metadata.ownerReferences ?? [];
  const kept = [...new Map(owners.map((owner) => [ownerText(owner), owner])).values()];
  return kept.length === owners.length
    ? object
    : { ...object, metadata: { ...object.metadata, ownerReferences: kept } };
}
