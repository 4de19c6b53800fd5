import {
  applyJsonPatch,
  applyMergePatch,
  applyStrategicMergePatch,
  badRequest,
  invalid,
  invalidValue,
  isJsonObject,
  type Json,
  type JsonObject,
  unsupportedMediaType,
  jsonText,
} from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import { fieldProblems, objectOfBody, strictErrorText } from "../decoding/decode-object.ts";
import { parseWriteOptions, type WriteOptions } from "../decoding/write-options.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { bodyText, decodeJsonText, decodeYamlText } from "../http/body.ts";
import { parseMediaType } from "../http/media-type.ts";
import type { DecodedJson } from "../json/json-text.ts";
import { withinDepthLimit } from "../json/patch-depth.ts";
import { type ApiObject, asJson, type ServedResource } from "../resource/definition.ts";
import { respondObject } from "./respond-object.ts";
import { serveApply } from "./serve-apply.ts";
import { updateObject } from "./update-object.ts";
import { refOfPath, writeTargetOf } from "./update.ts";

export type PatchType = "json" | "merge" | "strategic" | "apply";

const patchTypes = new Map<string, PatchType>([
  ["application/json-patch+json", "json"],
  ["application/merge-patch+json", "merge"],
  ["application/strategic-merge-patch+json", "strategic"],
  ["application/apply-patch+yaml", "apply"],
]);

/** `PATCH` of an object or its status, with any of the four patch types. */
export async function servePatch(context: ApiContext, request: ApiRequest): Promise<HttpResponse> {
  const type = patchTypeOf(request);
  if (type === "apply") return serveApply(context, request, parseWriteOptions(request, "apply"));

  const options = parseWriteOptions(request, "patch");
  const patch = decodeJsonText(bodyText(request.http));
  if (type !== "json" && !isJsonObject(patch.value)) throw badRequest("the patch must be a JSON object");
  const patched = await updateObject(context, request.resource, {
    ref: refOfPath(request),
    target: writeTargetOf(request),
    change: (current) => patchObject(request, { current, patch, type, options }),
    dryRun: options.dryRun,
    fieldManager: options.fieldManager,
    warnings: request.warnings,
  });
  return respondObject(context, request, { status: 200, object: patched });
}

/** @throws StatusError 415, listing the patch types that the resource supports. */
export function patchTypeOf(request: ApiRequest): PatchType {
  const type = patchTypes.get(parseMediaType(request.http.headers["content-type"] ?? "").type);
  const { custom } = request.resource.definition;
  if (type === undefined || (type === "strategic" && custom)) {
    throw unsupportedMediaType(
      [...patchTypes].filter(([, known]) => !(known === "strategic" && custom)).map(([text]) => text),
    );
  }
  return type;
}

/** Applies the request's patch to a `Scale`, which is not a stored object. */
export function applyPatchBody(request: ApiRequest, target: JsonObject): Json {
  const type = patchTypeOf(request);
  const patch = (type === "apply" ? decodeYamlText : decodeJsonText)(bodyText(request.http)).value as Json;
  // A Scale has no lists, so the other patch types are a plain merge.
  return type === "json" ? applyJsonPatch(target, patch) : applyMergePatch(target, patch);
}

interface PatchStep {
  readonly current: ApiObject;
  readonly patch: DecodedJson;
  readonly type: Exclude<PatchType, "apply">;
  readonly options: WriteOptions;
}

function patchObject(request: ApiRequest, step: PatchStep): ApiObject {
  const { resource } = request;
  const result = applyPatch(resource, step);
  if (!isJsonObject(result)) throw badRequest("the result of the patch must be a JSON object");
  checkPatchedFields(request, step, result);
  return objectOfBody(request, result);
}

function applyPatch(resource: ServedResource, { current, patch, type }: PatchStep): Json {
  const target = asJson(current);
  const change = patch.value as Json;
  switch (type) {
    case "json":
      return withinDepthLimit(applyJsonPatch(target, change), target);
    case "merge":
      return applyMergePatch(target, change);
    case "strategic":
      return applyStrategicMergePatch(target, change, resource.version.schema.schema);
  }
}

/** Applies `fieldValidation`: finds unknown fields in the patched object and duplicate fields in the patch. */
function checkPatchedFields(request: ApiRequest, step: PatchStep, result: JsonObject): void {
  if (step.options.fieldValidation === "Ignore") return;
  const { definition } = request.resource;
  const decoded = { value: result, duplicates: step.patch.duplicates };
  const problems = fieldProblems(request.resource, decoded, step.current);
  if (problems.length === 0) return;
  if (step.options.fieldValidation === "Strict") {
    throw invalid({ group: definition.group, kind: definition.kind }, step.current.metadata.name ?? "", [
      invalidValue("patch", jsonText(step.patch.value), strictErrorText(problems)),
    ]);
  }
  for (const problem of problems) request.warnings.add(problem);
}
