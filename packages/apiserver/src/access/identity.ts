/** An authenticated user. */
export interface UserInfo {
  readonly username: string;
  readonly uid?: string;
  readonly groups: readonly string[];
  /** Further attributes from the authenticator or from impersonation, such as the Pod that a token is bound to. */
  readonly extra?: Readonly<Record<string, readonly string[]>>;
}

/** A bearer token and the user that it authenticates. */
export interface TokenIdentity {
  readonly token: string;
  readonly username: string;
  readonly groups?: readonly string[];
}

/** The action to authorize: a request for a resource, or for a non-resource URL (`path`). */
export type RequestAttributes =
  | {
      readonly kind: "resource";
      readonly verb: string;
      readonly group: string;
      readonly version: string;
      readonly resource: string;
      readonly subresource?: string;
      readonly namespace?: string;
      readonly name?: string;
    }
  | { readonly kind: "path"; readonly verb: string; readonly path: string };

/** The result of authorization. `reason` is included in the error that the user receives. */
export interface AuthorizationDecision {
  readonly allowed: boolean;
  readonly reason?: string;
}

/** Decides whether a user may perform an action. */
export interface Authorizer {
  authorize(user: UserInfo, attributes: RequestAttributes): AuthorizationDecision;
}

export const authenticatedGroup = "system:authenticated";

/** Members of `system:masters` bypass RBAC. */
export function isMaster(user: UserInfo): boolean {
  return user.groups.includes("system:masters");
}

export function serviceAccountUsername(namespace: string, name: string): string {
  return `system:serviceaccount:${namespace}:${name}`;
}

/** The groups of every ServiceAccount in `namespace`. */
export function serviceAccountGroups(namespace: string): readonly string[] {
  return ["system:serviceaccounts", `system:serviceaccounts:${namespace}`];
}

export function serviceAccountUser({
  name,
  namespace,
}: {
  readonly namespace: string;
  readonly name: string;
}): UserInfo {
  return {
    username: serviceAccountUsername(namespace, name),
    groups: serviceAccountGroups(namespace),
  };
}

/** Formats a list as kube-apiserver's messages do: `["a" "b"]`. */
export function listText(values: readonly string[]): string {
  return `[${values.map((value) => JSON.stringify(value)).join(" ")}]`;
}
