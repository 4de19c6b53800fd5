import {
  badRequest,
  formatLabelSelector,
  formatTime,
  invalid,
  invalidValue,
  isJsonObject,
  type Json,
  type JsonObject,
  labelSelectorFromSpec,
  methodNotAllowed,
  ownField,
} from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import { applyConfiguration } from "../apply/apply-configuration.ts";
import type { ApiContext } from "../context/api-context.ts";
import { parseMetadata } from "../decoding/decode-object.ts";
import { parseWriteOptions } from "../decoding/write-options.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { decodeBody } from "../http/body.ts";
import { respond } from "../http/respond.ts";
import { at, numberAt } from "../resource/builtin/cells.ts";
import {
  type ApiObject,
  asJson,
  asObject,
  groupResourceOf,
  type ScalePaths,
} from "../resource/definition.ts";
import { serveGet } from "./get.ts";
import { applyPatchBody, patchTypeOf } from "./patch.ts";
import { updateObject, withManagedFieldsOf } from "./update-object.ts";
import { refOfPath } from "./update.ts";

/** Serves the `scale` subresource, which exposes any scalable kind's replica count as an autoscaling/v1 Scale. */
export async function serveScale(
  context: ApiContext,
  request: ApiRequest,
  verb: string,
): Promise<HttpResponse> {
  const { resource } = request;
  const paths = resource.version.scale;
  if (paths === undefined || (verb !== "get" && verb !== "update" && verb !== "patch")) {
    throw methodNotAllowed(groupResourceOf(resource.definition), verb);
  }
  if (verb === "get") {
    const stored = await context.objects.read(resource, refOfPath(request));
    if (stored === undefined) return serveGet(context, request);
    return respond(200, scaleOf(stored.object, paths), { form: request.form });
  }

  const isApply = verb === "patch" && patchTypeOf(request) === "apply";
  const options = parseWriteOptions(request, isApply ? "apply" : verb);
  const applyTo = (object: ApiObject, scale: ApiObject): ApiObject => {
    const scaled = withScale(object, scale, paths);
    if (!isApply) return scaled;
    const replicas = numberAt(scaled, ...paths.specReplicas);
    const applied = applyConfiguration(resource, object, {
      configuration: asObject(withValueAt({ metadata: {} }, paths.specReplicas, replicas)),
      manager: options.fieldManager,
      force: options.force,
      time: formatTime(context.runtime.clock.now()),
      subresource: "scale",
    });
    return withManagedFieldsOf(scaled, applied);
  };
  const changed = await updateObject(context, resource, {
    ref: refOfPath(request),
    target: "object",
    view: {
      subresource: "scale",
      of: (object) => asObject(scaleOf(object, paths)),
      applyTo,
    },
    change: (scale) => {
      const sent =
        verb === "update" ? decodeBody(request.http).value : applyPatchBody(request, asJson(scale));
      if (!isJsonObject(sent)) throw badRequest("the body of the request must be a Scale");
      const ref = refOfPath(request);
      const metadata = { ...ref, ...parseMetadata(sent["metadata"]) };
      // Admission policies and webhooks identify the object by these fields.
      for (const field of ["name", "namespace"] as const) {
        if (ref[field] !== undefined && metadata[field] !== ref[field])
          throw badRequest(
            `the ${field} of the object (${metadata[field]}) does not match the ${field} on the URL (${ref[field]})`,
          );
      }
      return { ...sent, apiVersion: scale.apiVersion, kind: scale.kind, metadata };
    },
    needsVersion: false,
    dryRun: options.dryRun,
    ...(!isApply && { fieldManager: options.fieldManager }),
  });
  return respond(200, scaleOf(changed, paths), { form: request.form, warnings: request.warnings });
}

function scaleOf(object: ApiObject, paths: ScalePaths): JsonObject {
  const { creationTimestamp, name, namespace, resourceVersion, uid } = object.metadata;
  const selector = paths.labelSelector === undefined ? undefined : at(object, ...paths.labelSelector);
  return {
    kind: "Scale",
    apiVersion: "autoscaling/v1",
    metadata: {
      ...(name !== undefined && { name }),
      ...(namespace !== undefined && { namespace }),
      ...(uid !== undefined && { uid }),
      ...(resourceVersion !== undefined && { resourceVersion }),
      ...(creationTimestamp !== undefined && { creationTimestamp }),
    },
    spec: { replicas: numberAt(object, ...paths.specReplicas) },
    status: {
      replicas: numberAt(object, ...paths.statusReplicas),
      ...(selector !== undefined && { selector: selectorText(selector) }),
    },
  };
}

/** The selector is a string in custom resources, a label map in a ReplicationController, and otherwise a LabelSelector. */
function selectorText(selector: Json): string {
  if (typeof selector === "string") return selector;
  if (!isJsonObject(selector)) return "";
  const isMap = Object.values(selector).every((value) => typeof value === "string");
  const spec = isMap ? { matchLabels: selector as Record<string, string> } : selector;
  return formatLabelSelector(labelSelectorFromSpec(spec));
}

function withScale(current: ApiObject, scale: ApiObject, paths: ScalePaths): ApiObject {
  const spec = scale["spec"] ?? {};
  const replicas = (isJsonObject(spec) ? ownField(spec, "replicas") : undefined) ?? 0;
  if (typeof replicas !== "number" || !Number.isInteger(replicas)) {
    throw badRequest("spec.replicas of a Scale must be an integer");
  }
  if (replicas < 0) {
    const cause = invalidValue("spec.replicas", replicas, "must be greater than or equal to 0");
    throw invalid({ group: "autoscaling", kind: "Scale" }, current.metadata.name ?? "", [cause]);
  }
  const { resourceVersion, uid } = scale.metadata;
  const object = withValueAt(asJson(current), paths.specReplicas, replicas) as unknown as ApiObject;
  const { resourceVersion: _, ...rest } = object.metadata;
  return {
    ...object,
    metadata: {
      ...rest,
      ...(resourceVersion && { resourceVersion }),
      ...(uid && { uid }),
    },
  };
}

function withValueAt(value: Json | undefined, path: readonly string[], content: Json): Json {
  const [field, ...rest] = path;
  if (field === undefined) return content;
  const object = isJsonObject(value) ? value : {};
  return { ...object, [field]: withValueAt(ownField(object, field), rest, content) };
}
