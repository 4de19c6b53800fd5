import { accessDenied } from "@meridian/kube";
import type { Authorizer, RequestAttributes, UserInfo } from "./identity.ts";
import type { Policy } from "./policy.ts";

/** The server's authorizer: RBAC, unless the `authorizer` option replaces it. */
export interface AccessControl {
  /** Returns an authorizer whose decisions about `user` reflect every write acknowledged so far. */
  authorizerFor(user: UserInfo): Promise<Authorizer>;
  /** Returns the current roles and bindings. Absent if a custom authorizer replaces RBAC. */
  readonly policy?: () => Promise<Policy>;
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
