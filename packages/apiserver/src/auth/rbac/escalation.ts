import { deepEqual, forbidden, type KubeObject, notFound, type StatusError } from "@meridian/kube";
import type { AccessControl } from "../../access/access-control.ts";
import { isMaster, listText } from "../../access/identity.ts";
import { allowing, type Permission, permissionsGrantedBy } from "../../access/permission.ts";
import type { Policy } from "../../access/policy.ts";
import type { AdmissionPlugin, AdmissionRequest } from "../../context/admission-plugin.ts";
import { groupResourceOf } from "../../resource/definition.ts";
import {
  type Binding,
  isRole,
  pluralOf,
  type PolicyRule,
  rbacGroup,
  type Role,
} from "../../resource/rbac-objects.ts";

/** A rule grants the product of its lists, so a small role can stand for billions of permissions. */
const permissionsMax = 100_000;
/** Each permission is compared with the user's rules. This many steps take about a second. */
const stepsMax = 50_000_000;
/** The cost of describing a missing permission, per character. It limits the size of the message. */
const stepsPerCharacter = 50;

const everything: readonly PolicyRule[] = [
  { verbs: ["*"], apiGroups: ["*"], resources: ["*"] },
  { verbs: ["*"], nonResourceURLs: ["*"] },
];

/**
 * Prevents privilege escalation: users can put into a role, or bind, only permissions that they hold in that scope,
 * unless they have the verb `escalate` or `bind` on the role.
 */
export function preventEscalation(access: AccessControl): AdmissionPlugin {
  return (request) => {
    const { operation, resource, user, oldObject } = request;
    const { custom, group } = resource.definition;
    if (group !== rbacGroup || custom || operation === "DELETE" || isMaster(user)) return undefined;
    return {
      async validate(object) {
        // The garbage collector and finalizers' controllers hold none of the role's permissions.
        if (oldObject !== undefined && deepEqual(withoutGcFields(object), withoutGcFields(oldObject))) return;
        const policy = await access.policy?.();
        if (policy === undefined) return;
        const check = { policy, request, name: object.metadata.name ?? "" };
        if (isRole(object)) checkRole(check, object);
        else checkBinding(check, object);
      },
    };
  };
}

interface Check {
  readonly policy: Policy;
  readonly request: AdmissionRequest;
  /** The name of the object being written. */
  readonly name: string;
}

function checkRole(check: Check, role: Role): void {
  // As for any verb, `resourceNames` is matched against the URL, so it never allows a POST.
  if (mayUseVerb(check, "escalate", { kind: role.kind, name: check.request.urlName ?? "" })) return;
  requireHeld(check, role.rules ?? []);
  // A selector can match any ClusterRole.
  const aggregates = role.aggregationRule ?? check.request.oldObject?.["aggregationRule"];
  if (aggregates !== undefined && missingPermissions(check, everything).length > 0)
    throw refusal(check, "must have cluster-admin privileges to use the aggregationRule");
}

function checkBinding(check: Check, binding: Binding): void {
  const { kind = "", name = "" } = binding.roleRef ?? {};
  if (mayUseVerb(check, "bind", { kind, name })) return;
  const role = check.policy.roleOf(binding);
  if (role === undefined) throw notFound(groupResourceOf(check.request.resource.definition), name);
  requireHeld(check, role.rules ?? []);
}

function mayUseVerb(
  { policy, request: { user, namespace } }: Check,
  verb: "escalate" | "bind",
  { kind, name }: { readonly kind: string; readonly name: string },
): boolean {
  const role = { group: rbacGroup, version: "*", resource: pluralOf(kind), namespace, name };
  return policy.authorize(user, { kind: "resource", verb, ...role }).allowed;
}

function requireHeld(check: Check, rules: readonly PolicyRule[]): void {
  const missing = missingPermissions(check, rules);
  if (missing.length === 0) return;
  const { username, groups } = check.request.user;
  const who = `user ${JSON.stringify(username)} (groups=${listText(groups)})`;
  throw refusal(
    check,
    `${who} is attempting to grant RBAC permissions not currently held:\n${describe(missing)}`,
  );
}

/** Past the work limit, returns those found so far, or denies the request if there are none. */
function missingPermissions(check: Check, rules: readonly PolicyRule[]): readonly Permission[] {
  const { roles } = check.policy.rolesOf(check.request.user, check.request.namespace);
  const held = [...new Set(roles)].flatMap((role) => role.rules ?? []);
  const missing: Permission[] = [];
  const work = { steps: 0 };
  let count = 0;
  for (const rule of rules) {
    for (const permission of permissionsGrantedBy(rule)) {
      if (++count > permissionsMax)
        throw refusal(check, `the rules grant more than ${permissionsMax} permissions; split the role`);
      if (work.steps > stepsMax) {
        if (missing.length > 0) return missing;
        throw refusal(
          check,
          `the escalation check exceeds the limit of ${stepsMax} steps; split the role, or get the escalate or bind permission for it`,
        );
      }
      if (held.some(allowing(permission, work))) continue;
      missing.push(permission);
      work.steps += stepsPerCharacter * JSON.stringify(permission).length;
    }
  }
  return missing;
}

/** One line per resource with its verbs, and one per verb on a URL, as kube-apiserver prints them. */
function describe(permissions: readonly Permission[]): string {
  const lines = new Map<string, { readonly target: string; readonly verbs: Set<string> }>();
  for (const permission of permissions) {
    const target = targetText(permission);
    const key = "path" in permission ? `${target} ${permission.verb}` : target;
    lines.set(key, { target, verbs: (lines.get(key)?.verbs ?? new Set<string>()).add(permission.verb) });
  }
  return [...lines.values()]
    .map(({ target, verbs }) => `{${target}, Verbs:${listText([...verbs])}}`)
    .sort()
    .join("\n");
}

function targetText(permission: Permission): string {
  if ("path" in permission) return `NonResourceURLs:${listText([permission.path])}`;
  const { group, resource, name } = permission;
  const names = name === undefined ? "" : `, ResourceNames:${listText([name])}`;
  return `APIGroups:${listText([group])}, Resources:${listText([resource])}${names}`;
}

function refusal({ request, name }: Check, reason: string): StatusError {
  return forbidden(groupResourceOf(request.resource.definition), name, reason);
}

function withoutGcFields(object: KubeObject): unknown {
  const {
    ownerReferences: _owners,
    finalizers: _finalizers,
    managedFields: _,
    ...metadata
  } = object.metadata;
  return { ...object, metadata };
}
