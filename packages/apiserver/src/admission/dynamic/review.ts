import {
  badRequest,
  deepEqual,
  isJsonObject,
  type Json,
  type JsonObject,
  parseApiVersion,
} from "@meridian/kube";
import type { AdmissionRequest } from "../../context/admission-plugin.ts";
import type { ApiContext } from "../../context/api-context.ts";
import { parseMetadata } from "../../decoding/decode-object.ts";
import { checkTypes, defaultWithinLimit } from "../../decoding/prepare-object.ts";
import { withinDepthLimit } from "../../json/patch-depth.ts";
import { type ApiObject, asJson, asObject, type ServedResource } from "../../resource/definition.ts";
import type { MatchResources } from "./configuration.ts";
import { matchesSelectors, matchRules } from "./matching.ts";

/** A write as one webhook or policy sees it, in the API version that its rules name. */
export interface Review {
  readonly resource: ServedResource;
  /** Null on delete. */
  readonly object: JsonObject | null;
  /** Null on create. */
  readonly oldObject: JsonObject | null;
  /** The other fields of an admission.k8s.io AdmissionRequest, except `uid`. */
  readonly request: JsonObject;
}

/** Presents one attempt to write to the webhooks and policies that match it. */
export class Reviewer {
  readonly context: ApiContext;
  readonly request: AdmissionRequest;
  /** The Namespace of a namespaced object. */
  readonly namespace: ApiObject | undefined;

  constructor(context: ApiContext, request: AdmissionRequest, namespace: ApiObject | undefined) {
    this.context = context;
    this.request = request;
    this.namespace = namespace;
  }

  /** Returns the resource under which the rules and selectors match `object`, if they do. */
  match(match: MatchResources, object: ApiObject): ServedResource | undefined {
    const { request } = this;
    const resource = matchRules(this.context.registry, request, match);
    if (resource === undefined) return undefined;
    const namespace = isNamespace(request) ? object : this.namespace;
    return matchesSelectors(match, { namespace, objects: [object, request.oldObject] })
      ? resource
      : undefined;
  }

  async review(resource: ServedResource, object: ApiObject): Promise<Review> {
    const { dryRun, oldObject, operation, options, subresource, user } = this.request;
    const versions = { from: this.request.resource, to: resource };
    const converted = await this.#convert(object, versions);
    const name = object.metadata.name ?? this.request.name;
    // kube-apiserver reports a Namespace as being in itself.
    const namespace = isNamespace(this.request) ? name : this.request.namespace;
    return {
      resource,
      object: operation === "DELETE" ? null : asJson(converted),
      oldObject: oldObject === undefined ? null : asJson(await this.#convert(oldObject, versions)),
      request: {
        kind: groupVersionKind(converted),
        resource: groupVersionResource(resource),
        requestKind: groupVersionKind(object),
        requestResource: groupVersionResource(this.request.resource),
        ...(subresource !== "" && { subResource: subresource, requestSubResource: subresource }),
        ...(name !== "" && { name }),
        ...(namespace !== "" && { namespace }),
        operation,
        userInfo: { ...user },
        dryRun,
        options: {
          kind: optionsKinds[operation],
          apiVersion: "meta.k8s.io/v1",
          ...options,
          ...(dryRun && { dryRun: ["All"] }),
        },
      },
    };
  }

  /**
   * Decodes and defaults a patched `review.object`, and converts it back to the version of the request. Returns `object`
   * itself if the patch changed nothing.
   *
   * @throws StatusError 400 if the result is malformed or is another object, 413 if it is too large to store.
   */
  async adopt(patched: Json, review: Review, object: ApiObject): Promise<ApiObject> {
    if (deepEqual(withinDepthLimit(patched, review.object), review.object)) return object;
    if (!isJsonObject(patched)) throw badRequest("the result of the patch must be a JSON object");
    let result = asObject({ ...patched, metadata: parseMetadata(patched["metadata"]) });
    const before = asObject(review.object);
    const identities = [before, result].map(({ apiVersion, kind, metadata }) => [
      apiVersion,
      kind,
      metadata.namespace,
      // A webhook may name an object that has only `generateName`.
      this.request.name === "" || metadata.name,
    ]);
    if (!deepEqual(identities[0], identities[1]))
      throw badRequest("a patch must not change apiVersion, kind, metadata.namespace or metadata.name");
    if (result.kind === review.resource.definition.kind) {
      checkTypes(review.resource, result, { old: before });
      result = defaultWithinLimit(review.resource, result, before);
    }
    return this.#convert(result, { from: review.resource, to: this.request.resource });
  }

  /** The name for error messages. Before a name is generated, that is `generateName`. */
  nameOf({ metadata }: ApiObject): string {
    return metadata.name ?? metadata.generateName ?? this.request.name;
  }

  /** Subresources with their own kind, such as Scale, are the same in every version. */
  async #convert(
    object: ApiObject,
    { from, to }: { readonly from: ServedResource; readonly to: ServedResource },
  ): Promise<ApiObject> {
    if (from.version === to.version || object.kind !== from.definition.kind) return object;
    return this.context.objects.convert(object, { from, to });
  }
}

function isNamespace({ resource: { definition } }: AdmissionRequest): boolean {
  return definition.group === "" && definition.plural === "namespaces";
}

const optionsKinds = { CREATE: "CreateOptions", UPDATE: "UpdateOptions", DELETE: "DeleteOptions" } as const;

function groupVersionKind({ apiVersion, kind }: ApiObject): JsonObject {
  return { ...parseApiVersion(apiVersion), kind };
}

function groupVersionResource({ definition, version }: ServedResource): JsonObject {
  return { group: definition.group, version: version.name, resource: definition.plural };
}
