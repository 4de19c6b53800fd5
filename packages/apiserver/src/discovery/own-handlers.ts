import { serveReview } from "../auth/reviews.ts";
import { serveTokenRequest } from "../auth/service-accounts/token-request.ts";
import { serveBinding } from "../pods/binding.ts";
import { serveEviction } from "../pods/eviction.ts";
import type { ResourceDefinition } from "../resource/definition.ts";
import type { VerbHandler } from "../verbs/verb-handler.ts";

const handlers = new Map<string, VerbHandler>([
  ["Binding", serveBinding],
  ["Pod/binding", serveBinding],
  ["Pod/eviction", serveEviction],
  ["ServiceAccount/token", serveTokenRequest],
  ["LocalSubjectAccessReview", serveReview],
  ["SelfSubjectAccessReview", serveReview],
  ["SelfSubjectReview", serveReview],
  ["SelfSubjectRulesReview", serveReview],
  ["SubjectAccessReview", serveReview],
  ["TokenReview", serveReview],
]);

/** Returns the handler of a built-in resource or subresource whose objects are not stored, if there is one. */
export function ownHandler(
  { custom, kind }: ResourceDefinition,
  subresource: string | undefined,
): VerbHandler | undefined {
  return custom ? undefined : handlers.get(subresource === undefined ? kind : `${kind}/${subresource}`);
}
