import type { KubeObject } from "@meridian/kube";
import {
  type Binding,
  isRole,
  rbacGroup,
  type Role,
  type RoleRef,
  type Subject,
} from "../resource/rbac-objects.ts";
import {
  type AuthorizationDecision,
  type Authorizer,
  isMaster,
  type RequestAttributes,
  serviceAccountUsername,
  type UserInfo,
} from "./identity.ts";
import { allowing, permissionNeededFor } from "./permission.ts";

/** The role of each of a user's bindings, and a message about those whose role does not exist. */
export interface ResolvedRoles {
  readonly roles: readonly Role[];
  readonly error: string | undefined;
}

/** Each denial repeats the message about missing roles, so their number and names are truncated. */
const missingRolesMax = 100;
const roleNameLengthMax = 512;

/** The roles and bindings of one namespace, or of the cluster, by name. */
interface Scope {
  readonly roles: Map<string, Role>;
  readonly bindings: Map<string, Binding>;
}

/** The RBAC authorizer, over the roles and bindings that have been added to it. */
export class Policy implements Authorizer {
  /** By namespace. ClusterRoles and ClusterRoleBindings have the empty namespace. */
  readonly #scopes = new Map<string, Scope>();

  set(object: KubeObject): void {
    const { namespace = "", name = "" } = object.metadata;
    const scope: Scope = this.#scopes.get(namespace) ?? { roles: new Map(), bindings: new Map() };
    this.#scopes.set(namespace, scope);
    (isRole(object) ? scope.roles : scope.bindings).set(name, object);
  }

  delete(object: KubeObject): void {
    const { namespace = "", name = "" } = object.metadata;
    const scope = this.#scopes.get(namespace);
    if (scope === undefined) return;
    (isRole(object) ? scope.roles : scope.bindings).delete(name);
    if (scope.roles.size === 0 && scope.bindings.size === 0) this.#scopes.delete(namespace);
  }

  clear(): void {
    this.#scopes.clear();
  }

  authorize(user: UserInfo, attributes: RequestAttributes): AuthorizationDecision {
    if (isMaster(user)) return { allowed: true };
    const allows = allowing(permissionNeededFor(attributes));
    const namespace = attributes.kind === "resource" ? (attributes.namespace ?? "") : "";
    const checked = new Set<Role>();
    for (const { binding, subject } of this.#bindingsOf(user, namespace)) {
      const role = this.roleOf(binding);
      if (role === undefined || checked.has(role)) continue;
      checked.add(role);
      if (role.rules?.some(allows) === true)
        return { allowed: true, reason: `RBAC: allowed by ${describeGrant(binding, subject)}` };
    }
    const { error } = this.rolesOf(user, namespace);
    return { allowed: false, ...(error !== undefined && { reason: `RBAC: ${error}` }) };
  }

  /** The roles that apply to `user` in `namespace`, including the cluster-wide ones. */
  rolesOf(user: UserInfo, namespace: string): ResolvedRoles {
    const bindings = this.#bindingsOf(user, namespace).map(({ binding }) => binding);
    const dangling = bindings.filter((binding) => this.roleOf(binding) === undefined);
    const errors = [...new Set(dangling.map(({ roleRef }) => describeMissingRole(roleRef)))].slice(
      0,
      missingRolesMax,
    );
    return {
      roles: bindings.flatMap((binding) => this.roleOf(binding) ?? []),
      error: errors.length > 1 ? `[${errors.join(", ")}]` : errors[0],
    };
  }

  roleOf({ metadata, roleRef }: Binding): Role | undefined {
    const { kind, name = "" } = roleRef ?? {};
    if (kind === "ClusterRole") return this.#scopes.get("")?.roles.get(name);
    if (kind === "Role" && metadata.namespace) return this.#scopes.get(metadata.namespace)?.roles.get(name);
    return undefined;
  }

  #bindingsOf(user: UserInfo, namespace: string): { binding: Binding; subject: Subject }[] {
    const found = [];
    const member = { username: user.username, groups: new Set(user.groups) };
    for (const scope of namespace === "" ? [""] : ["", namespace]) {
      for (const binding of this.#scopes.get(scope)?.bindings.values() ?? []) {
        const subject = binding.subjects?.find((candidate) => isSubject(member, candidate, scope));
        if (subject !== undefined) found.push({ binding, subject });
      }
    }
    return found;
  }
}

function isSubject(
  user: { readonly username: string; readonly groups: ReadonlySet<string> },
  subject: Subject,
  bindingNamespace: string,
): boolean {
  const { kind, name } = subject;
  if (!name) return false;
  if (kind === "User") return user.username === name;
  if (kind === "Group") return user.groups.has(name);
  const namespace = subject.namespace || bindingNamespace;
  return (
    kind === "ServiceAccount" && namespace !== "" && user.username === serviceAccountUsername(namespace, name)
  );
}

function describeGrant({ kind, metadata, roleRef }: Binding, subject: Subject): string {
  const quoted = (name = "", namespace = ""): string =>
    JSON.stringify(namespace === "" ? name : `${name}/${namespace}`);
  const accountNamespace = subject.kind === "ServiceAccount" ? subject.namespace || metadata.namespace : "";
  return (
    `${kind} ${quoted(metadata.name, metadata.namespace)} of ${roleRef?.kind} ${quoted(roleRef?.name)} ` +
    `to ${subject.kind} ${quoted(subject.name, accountNamespace)}`
  );
}

function describeMissingRole({ kind = "Role", name = "" }: RoleRef = {}): string {
  return `${kind.toLowerCase()}.${rbacGroup} ${JSON.stringify(name.slice(0, roleNameLengthMax))} not found`;
}
