import { badRequest, validateDns1123Label, validateDns1123Subdomain } from "@meridian/kube";
import type { HttpHeaders } from "@meridian/runtime";
import { type AccessControl, requireAccess } from "../access/access-control.ts";
import { authenticatedGroup, serviceAccountGroups, type UserInfo } from "../access/identity.ts";

const extraPrefix = "impersonate-extra-";
const unauthenticatedGroup = "system:unauthenticated";

/**
 * Returns the effective user of a request: the impersonated user (`kubectl --as`) if there is one, or else the sender.
 *
 * @throws StatusError 400, or 403 if the sender may not impersonate that user, group, UID or extra.
 */
export async function impersonate(
  sender: UserInfo,
  headers: HttpHeaders,
  access: AccessControl,
): Promise<UserInfo> {
  const names = Object.keys(headers).filter((name) => name.startsWith("impersonate-"));
  if (names.length === 0) return sender;
  const { "impersonate-user": username, "impersonate-uid": uid } = headers;
  if (!username) throw badRequest(`the ${names[0]} header requires an Impersonate-User header`);
  const groups = valuesOf(headers["impersonate-group"]);
  const extra = names
    .filter((name) => name.startsWith(extraPrefix))
    .map((name) => [unescaped(name.slice(extraPrefix.length)), valuesOf(headers[name])] as const)
    .filter(([, values]) => values.length > 0);
  const account = serviceAccountOf(username);

  const group = "authentication.k8s.io";
  const targets = [
    account === undefined
      ? { resource: "users", name: username }
      : { resource: "serviceaccounts", ...account },
    ...groups.map((name) => ({ resource: "groups", name })),
    ...extra.flatMap(([subresource, values]) =>
      values.map((name) => ({ group, resource: "userextras", subresource, name })),
    ),
    ...(uid ? [{ group, resource: "uids", name: uid }] : []),
  ];
  const authorizer = await access.authorizerFor(sender);
  const action = { kind: "resource", verb: "impersonate", group: "", version: "v1" } as const;
  for (const target of targets) requireAccess(authorizer, sender, { ...action, ...target });

  const given =
    groups.length === 0 && account !== undefined ? serviceAccountGroups(account.namespace) : groups;
  const anonymous = username === "system:anonymous" || given.includes(unauthenticatedGroup);
  return {
    username,
    ...(uid && { uid }),
    groups: [...new Set([...given, anonymous ? unauthenticatedGroup : authenticatedGroup])],
    ...(extra.length > 0 && { extra: Object.fromEntries(extra) }),
  };
}

/** Repeated headers arrive joined by a comma and a space. A bare comma is part of a value, as in an LDAP name. */
function valuesOf(header = ""): readonly string[] {
  return header.split(", ").filter((value) => value !== "");
}

/** Clients percent-encode the characters of an extra's key that a header name cannot contain. */
function unescaped(key: string): string {
  try {
    return decodeURIComponent(key);
  } catch {
    return key;
  }
}

function serviceAccountOf(
  username: string,
): { readonly namespace: string; readonly name: string } | undefined {
  const [, namespace = "", name = ""] = /^system:serviceaccount:([^:]+):([^:]+)$/.exec(username) ?? [];
  const valid = validateDns1123Label(namespace).length === 0 && validateDns1123Subdomain(name).length === 0;
  return valid ? { namespace, name } : undefined;
}
