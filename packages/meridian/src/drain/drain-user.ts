import { userInfo } from "node:os";
import type { KubeClient } from "@meridian/controller";
import type { KubeObject, ResourceType } from "@meridian/kube";

interface SelfSubjectReview extends KubeObject {
  readonly status?: { readonly userInfo?: { readonly username?: string } };
}

const reviewType: ResourceType<SelfSubjectReview> = {
  group: "authentication.k8s.io",
  version: "v1",
  plural: "selfsubjectreviews",
  kind: "SelfSubjectReview",
  namespaced: false,
};

/** The user that the API server sees, as with `kubectl auth whoami`, or else the local one. */
export async function userOf(client: KubeClient): Promise<string> {
  const request = {
    apiVersion: `${reviewType.group}/${reviewType.version}`,
    kind: reviewType.kind,
    metadata: {},
  };
  const review = await client.create(reviewType, request, { deadlineMs: 2_000 }).catch(() => undefined);
  try {
    return review?.status?.userInfo?.username ?? `local user ${userInfo().username}`;
  } catch {
    // A container's user often has no name.
    return "an unknown user";
  }
}
