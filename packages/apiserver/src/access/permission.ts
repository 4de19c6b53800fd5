import type { PolicyRule } from "../resource/rbac-objects.ts";
import type { RequestAttributes } from "./identity.ts";

/** One verb on one resource or non-resource URL: what a request needs, and what a rule grants one or more of. */
export type Permission =
  | {
      readonly verb: string;
      readonly group: string;
      /** The plural name, followed by `/subresource` if there is one. */
      readonly resource: string;
      /** `undefined` stands for all names. A request without a name has the empty name. */
      readonly name: string | undefined;
    }
  | { readonly verb: string; readonly path: string };

export function permissionNeededFor(request: RequestAttributes): Permission {
  if (request.kind === "path") return request;
  const { verb, group, resource, subresource, name = "" } = request;
  return { verb, group, resource: subresource ? `${resource}/${subresource}` : resource, name };
}

/** Lists the permissions that a rule grants. A wildcard stays a wildcard, which only another wildcard allows. */
export function* permissionsGrantedBy(rule: PolicyRule): Generator<Permission> {
  const { verbs, apiGroups = [], resources = [], resourceNames = [], nonResourceURLs = [] } = rule;
  const names = resourceNames.length > 0 ? resourceNames : [undefined];
  for (const verb of verbs ?? []) {
    for (const path of nonResourceURLs) yield { verb, path };
    for (const group of apiGroups)
      for (const resource of resources) for (const name of names) yield { verb, group, resource, name };
  }
}

export function allows(rule: PolicyRule, permission: Permission): boolean {
  const { verbs, apiGroups = [], resources = [], resourceNames = [], nonResourceURLs = [] } = rule;
  if (!verbs?.includes(permission.verb) && !verbs?.includes("*")) return false;
  if ("path" in permission) return nonResourceURLs.some((url) => matchesPath(url, permission.path));
  const { group, resource, name } = permission;
  return (
    (apiGroups.includes(group) || apiGroups.includes("*")) &&
    resources.some((pattern) => matchesResource(pattern, resource)) &&
    (resourceNames.length === 0 || (name !== undefined && resourceNames.includes(name)))
  );
}

function matchesPath(pattern: string, path: string): boolean {
  let end = pattern.length;
  while (pattern[end - 1] === "*") end--;
  return end === pattern.length ? pattern === path : path.startsWith(pattern.slice(0, end));
}

/** The wildcard stands for everything, or for the resource in front of a subresource. It never stands for the latter. */
function matchesResource(pattern: string, resource: string): boolean {
  if (pattern === resource || pattern === "*") return true;
  const slash = resource.indexOf("/");
  return slash >= 0 && pattern === `*${resource.slice(slash)}`;
}
