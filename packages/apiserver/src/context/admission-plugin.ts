import type { JsonObject } from "@meridian/kube";
import type { UserInfo } from "../access/identity.ts";
import type { ApiObject, ServedResource } from "../resource/definition.ts";

/** Describes a write to admission plugins. A patch or apply is a `CREATE` or an `UPDATE`. */
export interface AdmissionAttributes {
  readonly operation: "CREATE" | "UPDATE" | "DELETE";
  readonly resource: ServedResource;
  /** Empty for the object itself. Some subresources have their own kind, such as Scale or Eviction. */
  readonly subresource: string;
  /** Empty for a cluster-scoped object. */
  readonly namespace: string;
  /** Empty for a create with `generateName`. */
  readonly name: string;
  /** The stored object. Undefined on create. */
  readonly oldObject: ApiObject | undefined;
  readonly dryRun: boolean;
  /** The fields of the request's CreateOptions, UpdateOptions or DeleteOptions, other than `dryRun`. */
  readonly options?: JsonObject;
}

export interface AdmissionRequest extends AdmissionAttributes {
  /** `system:apiserver` for the server's own writes. */
  readonly user: UserInfo;
  /** Whether this is one of the server's own writes. */
  readonly internal: boolean;
  /** The object name in the request's URL. A `POST` to a collection has none. */
  readonly urlName: string | undefined;
  /** Adds a warning to the response. */
  readonly warn: (text: string) => void;
  /** Registers a function that releases a reservation. It runs if this attempt is rejected or loses a write conflict. */
  readonly onFailure: (undo: () => Promise<unknown>) => void;
  /** Registers a function that runs if this attempt succeeds, even as a dry run, before the response is sent. */
  readonly onSuccess: (finish: () => Promise<unknown>) => void;
}

/**
 * A plugin's part in one attempt to write, in the order of the calls. A hook rejects the write by throwing a
 * `StatusError`. On `DELETE`, the hooks receive the stored object, and changes to it are ignored.
 */
export interface AdmissionHooks {
  /**
   * Receives the defaulted object before the server sets its UID and generated name. It is not validated yet. Returns the
   * same reference if nothing changes. Must be idempotent, because it runs again after a webhook changes the object.
   */
  readonly mutate?: (object: ApiObject) => ApiObject | Promise<ApiObject>;
  /** Whether all `mutate` hooks must run a second time. */
  readonly needsReinvocation?: () => boolean;
  /** Assigns values such as a cluster IP. Receives the object with its final name and UID, before it is validated. */
  readonly allocate?: (object: ApiObject) => ApiObject | Promise<ApiObject>;
  /** Receives the valid object that is about to be written. */
  readonly validate?: (object: ApiObject) => void | Promise<void>;
}

/** Called for each attempt to write. Returns `undefined` if the write does not concern the plugin. */
export type AdmissionPlugin = (
  request: AdmissionRequest,
) => AdmissionHooks | undefined | Promise<AdmissionHooks | undefined>;

/** Whether the request is for a resource, such as `pods`, or for a subresource, such as `pods/resize`. */
export function isFor(request: AdmissionAttributes, group: string, resource: string): boolean {
  const { plural, group: requested } = request.resource.definition;
  return (
    requested === group &&
    resource === (request.subresource === "" ? plural : `${plural}/${request.subresource}`)
  );
}
