import type { ObjectLike, ResourceType } from "@meridian/kube";
import { ApiError } from "./api-error.ts";
import type { RequestSubject } from "./request-subject.ts";
import type { ObjectRef } from "./resource-path.ts";
import { isFullyDecoded, unknownFieldsOf } from "./unknown-fields.ts";

/**
 * Rejects names that would change the request path. With an empty name, `delete` would delete the whole collection.
 *
 * @throws ApiError `InvalidRequest`
 */
export function checkReference(type: ResourceType, ref: ObjectRef, subject: RequestSubject): void {
  if (ref.name === "" || ref.name === "." || ref.name === "..") {
    const message = `${JSON.stringify(ref.name)} is not a valid object name`;
    throw new ApiError({ subject, reason: "InvalidRequest", message });
  }
  checkNamespace(type, ref, subject);
}

/** @throws ApiError `InvalidRequest` if a namespaced type has no namespace */
export function checkNamespace(
  type: ResourceType,
  { namespace = "" }: { readonly namespace?: string | undefined },
  subject: RequestSubject,
): void {
  if (!type.namespaced || namespace !== "") return;
  const message = `${type.kind} is namespaced; specify a namespace`;
  throw new ApiError({ subject, reason: "InvalidRequest", message });
}

/**
 * Rejects an object with `unknownFields`, because an update would delete those fields on the server.
 *
 * @throws ApiError `InvalidRequest`
 */
export function checkNoUnknownFields(object: ObjectLike, subject: RequestSubject): void {
  if (isFullyDecoded(object)) return;
  const message = `the cached object omits ${unknownFieldsOf(object) || "some"} of its fields, which an update would delete; read it with get first, or use patch`;
  throw new ApiError({ subject, reason: "InvalidRequest", message });
}
