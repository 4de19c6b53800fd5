import { accessDenied, badRequest } from "@meridian/kube";
import type { HttpHeaders } from "@meridian/runtime";
import type { Authorizer, UserInfo } from "./identity.ts";

/**
 * Returns the effective user of a request: the impersonated user (`kubectl --as`) if there is one, or else the sender.
 *
 * @throws StatusError 400, or 403 if the sender may not impersonate that user or group.
 */
export function impersonate(user: UserInfo, headers: HttpHeaders, authorizer: Authorizer): UserInfo {
  const username = headers["impersonate-user"];
  const groups = (headers["impersonate-group"] ?? "")
    .split(",")
    .map((group) => group.trim())
    .filter(Boolean);
  if (username === undefined || username === "") {
    const requested = Object.keys(headers).find((name) => name.startsWith("impersonate-"));
    if (requested === undefined) return user;
    throw badRequest(`the ${requested} header requires an Impersonate-User header`);
  }
  mayImpersonate(user, authorizer, { resource: "users", name: username });
  for (const name of groups) mayImpersonate(user, authorizer, { resource: "groups", name });
  return { username, groups: [...new Set([...groups, "system:authenticated"])] };
}

function mayImpersonate(
  user: UserInfo,
  authorizer: Authorizer,
  { name, resource }: { readonly resource: string; readonly name: string },
): void {
  const verb = "impersonate";
  const { allowed, reason } = authorizer.authorize(user, {
    kind: "resource",
    verb,
    group: "",
    version: "v1",
    resource,
    name,
  });
  if (allowed) return;
  throw accessDenied({
    user: user.username,
    verb,
    resource: { group: "", plural: resource },
    name,
    reason,
  });
}
