import { accessDenied } from "@meridian/kube";
import { type Authorizer, isMaster, type RequestAttributes, type UserInfo } from "./identity.ts";
import { Policy } from "./rbac/policy.ts";
import { PolicyCache, type StoreContext } from "./rbac/policy-cache.ts";

/** The server's authorizer: RBAC, unless the `authorizer` option replaces it. */
export interface AccessControl {
  /** Returns an authorizer whose decisions about `user` reflect every write acknowledged so far. */
  authorizerFor(user: UserInfo): Promise<Authorizer>;
  /** Returns the current roles and bindings. Absent if a custom authorizer replaces RBAC. */
  readonly policy?: () => Promise<Policy>;
}

export function accessControl(context: StoreContext, custom: Authorizer | undefined): AccessControl {
  if (custom !== undefined) return { authorizerFor: async () => custom };
  const cache = new PolicyCache(context);
  // Members of system:masters need no roles, so their requests do not wait for the cache.
  const empty = new Policy();
  return {
    authorizerFor: async (user) => (isMaster(user) ? empty : cache.current()),
    policy: () => cache.current(),
  };
}

/** @throws StatusError 403 unless `user` may perform the action. */
export function requireAccess(authorizer: Authorizer, user: UserInfo, attributes: RequestAttributes): void {
  const { allowed, reason } = authorizer.authorize(user, attributes);
  if (allowed) return;
  const denial = { user: user.username, reason };
  if (attributes.kind === "path") throw accessDenied({ ...attributes, ...denial });
  const resource = { group: attributes.group, plural: attributes.resource };
  throw accessDenied({ ...attributes, ...denial, resource });
}
