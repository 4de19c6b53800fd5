import type { AccessControl } from "../access/access-control.ts";
import { type Authorizer, isMaster } from "../access/identity.ts";
import { Policy } from "../access/policy.ts";
import { PolicyCache, type StoreContext } from "./rbac/policy-cache.ts";

export function createAccessControl(context: StoreContext, custom: Authorizer | undefined): AccessControl {
  if (custom !== undefined) return { authorizerFor: async () => custom };
  const cache = new PolicyCache(context);
  // Members of system:masters need no roles, so their requests do not wait for the cache.
  const empty = new Policy();
  return {
    authorizerFor: async (user) => (isMaster(user) ? empty : cache.current()),
    policy: () => cache.current(),
  };
}
