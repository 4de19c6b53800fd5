import { charge } from "../cost-meter.ts";
import type { CelLibrary } from "./library.ts";

/** An authorization check that a CEL expression makes. It has either `path` or `resource`. */
export interface PolicyAccessCheck {
  readonly verb: string;
  /** The ServiceAccount to check, instead of the user who made the request. */
  readonly serviceAccount?: { readonly namespace: string; readonly name: string };
  readonly path?: string;
  readonly group?: string;
  readonly resource?: string;
  readonly subresource?: string;
  readonly namespace?: string;
  readonly name?: string;
  readonly fieldSelector?: string;
  readonly labelSelector?: string;
}

/** Implements the CEL variable `authorizer`. */
export interface PolicyAuthorizer {
  /** The resource of the request under admission, for `authorizer.requestResource`. */
  readonly requestResource: Omit<PolicyAccessCheck, "verb">;
  check(access: PolicyAccessCheck): { readonly allowed: boolean; readonly reason?: string | undefined };
}

/** A check under construction. Each subclass is a CEL type with its own methods. */
class Check {
  readonly authorizer: PolicyAuthorizer;
  readonly access: Omit<PolicyAccessCheck, "verb">;
  constructor({ authorizer, access }: Check, more: Check["access"]) {
    this.authorizer = authorizer;
    this.access = { ...access, ...more };
  }
}
class Authorizer extends Check {}
class PathCheck extends Check {}
class GroupCheck extends Check {}
class ResourceCheck extends Check {}

class Decision {
  readonly result: ReturnType<PolicyAuthorizer["check"]>;
  constructor({ authorizer, access }: Check, verb: string) {
    // As in kube-apiserver, this allows two checks per expression.
    charge(350_000);
    this.result = authorizer.check({ ...access, verb });
  }
}

export function celAuthorizer(authorizer: PolicyAuthorizer): unknown {
  return new Authorizer({ authorizer, access: {} }, {});
}

/** Kubernetes' authorizer library. */
export const authorizerLibrary: CelLibrary = {
  types: { Authorizer, PathCheck, GroupCheck, ResourceCheck, Decision },
  functions: {
    "Authorizer.__requestResource(): ResourceCheck": (check: Check) =>
      new ResourceCheck(check, check.authorizer.requestResource),
    "Authorizer.serviceAccount(string, string): Authorizer": (
      check: Check,
      namespace: string,
      name: string,
    ) => new Authorizer(check, { serviceAccount: { namespace, name } }),
    "Authorizer.path(string): PathCheck": (check: Check, path: string) => new PathCheck(check, { path }),
    "Authorizer.group(string): GroupCheck": (check: Check, group: string) => new GroupCheck(check, { group }),
    "GroupCheck.resource(string): ResourceCheck": (check: Check, resource: string) =>
      new ResourceCheck(check, { resource }),
    ...Object.fromEntries(
      ["subresource", "namespace", "name", "fieldSelector", "labelSelector"].map((field) => [
        `ResourceCheck.${field}(string): ResourceCheck`,
        (check: Check, value: string) => new ResourceCheck(check, { [field]: value }),
      ]),
    ),
    "PathCheck.check(string): Decision": (check: Check, verb: string) => new Decision(check, verb),
    "ResourceCheck.check(string): Decision": (check: Check, verb: string) => new Decision(check, verb),
    "Decision.allowed(): bool": ({ result }: Decision) => result.allowed,
    "Decision.reason(): string": ({ result }: Decision) => result.reason ?? "",
    "Decision.errored(): bool": () => false,
    "Decision.error(): string": () => "",
  },
};
