import { badRequest, conflict, formatTime, isAlreadyExists, isNotFound } from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import { readCore } from "../admission/stored-objects.ts";
import { applyConfiguration, type ApplyRequest } from "../apply/apply-configuration.ts";
import type { ApiContext } from "../context/api-context.ts";
import { duplicateProblems, objectOfBody, unknownPaths } from "../decoding/decode-object.ts";
import type { WriteOptions } from "../decoding/write-options.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { bodyText, decodeYamlText } from "../http/body.ts";
import type { DecodedJson } from "../json/json-text.ts";
import { type ApiObject, groupResourceOf } from "../resource/definition.ts";
import { createObject } from "./create.ts";
import { respondObject } from "./respond-object.ts";
import { updateObject } from "./update-object.ts";
import { refOfPath, writeTargetOf } from "./update.ts";

/** The retry limit for when the object is created or deleted between the read and the write. */
const attemptsMax = 5;

/** Handles a server-side apply `PATCH`. Creates the object if it does not exist. */
export async function serveApply(
  context: ApiContext,
  request: ApiRequest,
  options: WriteOptions,
): Promise<HttpResponse> {
  const { resource } = request;
  const decoded = decodeYamlText(bodyText(request.http));
  const configuration = configurationOf(request, decoded.value);
  checkDuplicates(request, decoded, options);
  const target = writeTargetOf(request);
  const application: ApplyRequest = {
    configuration,
    manager: options.fieldManager,
    force: options.force,
    time: formatTime(context.runtime.clock.now()),
    subresource: target === "object" ? "" : target,
  };

  for (let attempt = 0; ; attempt++) {
    try {
      if ((await context.objects.read(resource, refOfPath(request))) !== undefined || target !== "object") {
        const object = await updateObject(context, resource, {
          ref: refOfPath(request),
          target,
          change: (current) => applyConfiguration(resource, current, application),
          isApply: true,
          dryRun: options.dryRun,
          warnings: request.warnings,
        });
        return respondObject(context, request, { status: 200, object });
      }
      request.requireVerb("create");
      const object = await createApplied(context, request, { application, options });
      return respondObject(context, request, { status: 201, object });
    } catch (error) {
      const raced = isAlreadyExists(error) || isNotFound(error);
      if (!raced || attempt >= attemptsMax || target !== "object") throw error;
      if (isNotFound(error) && (await isNamespaceMissing(context, request))) throw error;
    }
  }
}

async function createApplied(
  context: ApiContext,
  request: ApiRequest,
  { application, options }: { readonly application: ApplyRequest; readonly options: WriteOptions },
): Promise<ApiObject> {
  const { resource } = request;
  const { configuration } = application;
  const { resourceVersion = "", uid } = configuration.metadata;
  if (uid !== undefined || resourceVersion !== "") {
    const name = configuration.metadata.name ?? "";
    throw conflict(
      groupResourceOf(resource.definition),
      name,
      "uid mismatch: the provided object specified uid or resourceVersion, and no existing object was found",
    );
  }
  const nothing: ApiObject = {
    apiVersion: configuration.apiVersion,
    kind: configuration.kind,
    metadata: {
      ...(configuration.metadata.namespace !== undefined && { namespace: configuration.metadata.namespace }),
    },
  };
  return createObject(context, resource, {
    object: applyConfiguration(resource, nothing, application),
    dryRun: options.dryRun,
    warnings: request.warnings,
  });
}

/** Validates the request body as an applied configuration. @throws StatusError 400. */
function configurationOf(request: ApiRequest, value: unknown): ApiObject {
  const object = objectOfBody(request, value);
  const given = value as { readonly apiVersion?: unknown; readonly kind?: unknown };
  if (typeof given.apiVersion !== "string" || typeof given.kind !== "string") {
    throw badRequest("apiVersion and kind are required in an apply patch");
  }
  if (object.metadata.managedFields !== undefined && object.metadata.managedFields.length > 0) {
    throw badRequest("metadata.managedFields must be nil");
  }
  // A manager cannot own a field that would be pruned, so `fieldValidation` does not apply.
  const unknown = unknownPaths(request.resource, value);
  if (unknown.length > 0) {
    const problems = unknown.map((path) => `.${path}: field not declared in schema`);
    throw badRequest(`failed to create typed patch object (${object.metadata.name}): ${problems.join(", ")}`);
  }
  return object;
}

function checkDuplicates(request: ApiRequest, decoded: DecodedJson, { fieldValidation }: WriteOptions): void {
  const problems = fieldValidation === "Ignore" ? [] : duplicateProblems(decoded);
  if (problems.length > 0 && fieldValidation === "Strict") {
    throw badRequest(`error strict decoding YAML: ${problems.join(", ")}`);
  }
  for (const problem of problems) request.warnings.add(problem);
}

async function isNamespaceMissing(context: ApiContext, request: ApiRequest): Promise<boolean> {
  const { namespace: name } = request.path;
  return name !== undefined && (await readCore(context, "namespaces", { name })) === undefined;
}
