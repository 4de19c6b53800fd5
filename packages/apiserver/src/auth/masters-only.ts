import type { Authorizer } from "./identity.ts";

/**
 * The default authorizer. Members of `system:masters` may do anything. Other users may use discovery and self-reviews,
 * and members of `meridian:history` may also use the paths under `/meridian/`.
 */
export const mastersOnly: Authorizer = {
  authorize(user, attributes) {
    if (user.groups.includes("system:masters")) return { allowed: true };
    if (
      attributes.kind === "resource" &&
      attributes.verb === "create" &&
      selfReviews.has(attributes.resource)
    ) {
      return { allowed: true };
    }
    if (attributes.kind === "path" && attributes.verb === "get" && isDiscovery(attributes.path))
      return { allowed: true };
    if (attributes.kind === "path" && attributes.path.startsWith("/meridian/")) {
      return { allowed: user.groups.includes(historyGroup) };
    }
    return { allowed: false };
  },
};

/** Grants access to the history, request count and compaction endpoints, but not to any object. */
export const historyGroup = "meridian:history";

const selfReviews = new Set(["selfsubjectaccessreviews", "selfsubjectrulesreviews", "selfsubjectreviews"]);

function isDiscovery(path: string): boolean {
  return /^\/(?:api|apis|openapi|version|healthz|livez|readyz)(?:\/|$)/.test(path);
}
