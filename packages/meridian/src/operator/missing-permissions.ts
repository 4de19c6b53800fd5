import type { ApiError, RequestSubject } from "@meridian/controller";
import type { Clock, Logger } from "@meridian/runtime";

/** Denied requests are retried within a minute, so one that is not repeated for this long is no longer needed. */
const expiryMs = 90_000;

interface Denial {
  readonly permission: string;
  /** Monotonic milliseconds. */
  readonly atMs: number;
}

/** Tracks the RBAC permissions that the API server denies, for the log and `/readyz`. */
export class MissingPermissions {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #log: Pick<Logger, "error">;
  readonly #denials = new Map<string, Denial>();

  constructor(runtime: { readonly clock: Pick<Clock, "monotonicMs">; readonly log: Pick<Logger, "error"> }) {
    this.#clock = runtime.clock;
    this.#log = runtime.log;
  }

  /** Records the outcome of a request. Each permission is logged when it is first found missing. */
  observe(subject: RequestSubject, error?: ApiError): void {
    const permission = error?.code === 403 ? deniedPermission(subject, error) : undefined;
    if (permission === undefined) {
      // 404 and 409 come after authorization; other errors may come before it.
      const isAuthorized = error === undefined || error.code === 404 || error.code === 409;
      if (isAuthorized) this.#denials.delete(requestKey(subject));
      return;
    }
    const oldestMs = this.#clock.monotonicMs() - expiryMs;
    // Stops at the first match, because there can be a denial for each of thousands of Gslbs.
    if (!this.#denials.values().some((each) => each.permission === permission && each.atMs >= oldestMs)) {
      const remedy = "grant it to the operator's ServiceAccount";
      this.#log.error("missing RBAC permission", {
        permission,
        namespace: subject.namespace ?? "(all)",
        remedy,
      });
    }
    this.#denials.set(requestKey(subject), { permission, atMs: this.#clock.monotonicMs() });
  }

  /** The permissions that are missing now, as `verb resource`, sorted. */
  list(): readonly string[] {
    const oldestMs = this.#clock.monotonicMs() - expiryMs;
    for (const [key, { atMs }] of this.#denials) if (atMs < oldestMs) this.#denials.delete(key);
    return [...new Set([...this.#denials.values()].map(({ permission }) => permission))].sort();
  }
}

/** Includes the object's name, because a rule with `resourceNames` can allow one object and deny another, except on create. */
function requestKey({ verb, resource, subresource, namespace, name }: RequestSubject): string {
  return [verb, resource, subresource, namespace, verb === "create" ? "" : name].join("/");
}

/** The permission that a 403 is about; `undefined` if it has another cause, such as a quota or an admission webhook. */
function deniedPermission(
  { verb, resource, subresource }: RequestSubject,
  error: ApiError,
): string | undefined {
  // The operator checks its own namespace only in order to create it, which it never has to in a Pod.
  if (resource === "namespaces") return undefined;
  const message = error.status?.message ?? "";
  // These two come from the OwnerReferencesPermissionEnforcement admission plugin.
  if (message.includes("cannot set blockOwnerDeletion"))
    return `update ${resource.startsWith("gslbs.") ? "ingresses" : "gslbs"}/finalizers`;
  if (message.includes("cannot set an ownerRef")) return `delete ${resource}`;
  const isRead = verb === "get" || verb === "list" || verb === "watch";
  if (!isRead && !/cannot \w+ resource/.test(message)) return undefined;
  return `${verb === "apply" ? "patch" : verb} ${resource}${subresource === undefined ? "" : `/${subresource}`}`;
}
