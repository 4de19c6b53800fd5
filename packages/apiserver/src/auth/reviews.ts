import {
  badRequest,
  invalid,
  isJsonObject,
  type JsonObject,
  methodNotAllowed,
  type StatusCause,
  unknownPath,
} from "@meridian/kube";
import type { HttpRequest, HttpResponse } from "@meridian/runtime";
import type { ApiPath } from "../http/api-path.ts";
import { decodeBody } from "../http/body.ts";
import { negotiate } from "../http/negotiation.ts";
import { respond } from "../http/respond.ts";
import { Field } from "../resource/rules/field.ts";
import type { AccessControl } from "./access-control.ts";
import type { IdentifyToken } from "./authenticate.ts";
import type { Authorizer, RequestAttributes, UserInfo } from "./identity.ts";

/** A virtual resource that is never stored. Creating one returns the request with its `status` filled in. */
export interface Review {
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly singular: string;
  readonly kind: string;
  readonly namespaced: boolean;
}

const authorization = { group: "authorization.k8s.io", version: "v1" };

export const reviews: readonly Review[] = [
  {
    group: "authentication.k8s.io",
    version: "v1",
    plural: "selfsubjectreviews",
    singular: "selfsubjectreview",
    kind: "SelfSubjectReview",
    namespaced: false,
  },
  {
    group: "authentication.k8s.io",
    version: "v1",
    plural: "tokenreviews",
    singular: "tokenreview",
    kind: "TokenReview",
    namespaced: false,
  },
  {
    ...authorization,
    plural: "localsubjectaccessreviews",
    singular: "localsubjectaccessreview",
    kind: "LocalSubjectAccessReview",
    namespaced: true,
  },
  {
    ...authorization,
    plural: "selfsubjectaccessreviews",
    singular: "selfsubjectaccessreview",
    kind: "SelfSubjectAccessReview",
    namespaced: false,
  },
  {
    ...authorization,
    plural: "selfsubjectrulesreviews",
    singular: "selfsubjectrulesreview",
    kind: "SelfSubjectRulesReview",
    namespaced: false,
  },
  {
    ...authorization,
    plural: "subjectaccessreviews",
    singular: "subjectaccessreview",
    kind: "SubjectAccessReview",
    namespaced: false,
  },
];

export function reviewOf(path: Extract<ApiPath, { kind: "resource" }>): Review | undefined {
  return reviews.find(({ group, plural, version }) => {
    return group === path.group && version === path.version && plural === path.plural;
  });
}

interface ReviewRequest {
  readonly review: Review;
  readonly user: UserInfo;
  readonly path: Extract<ApiPath, { kind: "resource" }>;
}

interface Reviewers {
  readonly access: AccessControl;
  readonly identify: IdentifyToken;
}

/** Handles a review request. @throws StatusError 400, 404, 405, 406, 422. */
export async function serveReview(
  reviewers: Reviewers,
  http: HttpRequest,
  request: ReviewRequest,
): Promise<HttpResponse> {
  const { group, kind, namespaced, plural, version } = request.review;
  const { name, namespace } = request.path;
  // Otherwise a Role would authorize a cluster-scoped review.
  if (namespaced !== (namespace !== undefined)) throw unknownPath();
  if (http.method !== "POST" || name !== undefined)
    throw methodNotAllowed({ group, plural }, http.method.toLowerCase());
  const form = negotiate(http.headers["accept"], false);
  const body = decodeBody(http).value;
  if (!isJsonObject(body)) throw badRequest("the body of the request must be a JSON object");
  const spec = body["spec"] ?? {};
  if (!isJsonObject(spec)) throw badRequest("spec must be an object");
  const status = await statusOf(reviewers, request, spec);
  const review = { kind, apiVersion: `${group}/${version}`, metadata: { namespace } };
  return respond(201, { ...review, ...(kind !== "SelfSubjectReview" && { spec }), status }, { form });
}

async function statusOf(
  { access, identify }: Reviewers,
  request: ReviewRequest,
  value: JsonObject,
): Promise<object> {
  const { review, user, path } = request;
  const causes: StatusCause[] = [];
  const spec = new Field({ causes, isUpdate: false }, "spec", { value, old: undefined });
  if (review.kind === "SelfSubjectReview") return { userInfo: user };
  if (review.kind === "TokenReview") return tokenStatus(identify, spec);
  if (review.kind === "SelfSubjectRulesReview") return rulesStatus(access, user, spec.at("namespace").text);

  const attributes = attributesOf(spec, path.namespace);
  const subject = review.kind === "SelfSubjectAccessReview" ? user : subjectOf(spec);
  if (causes.length > 0) throw invalid(review, "", causes);
  const { allowed, reason } = (await access.authorizerFor(subject)).authorize(subject, attributes);
  return { allowed, reason };
}

async function tokenStatus(identify: IdentifyToken, spec: Field): Promise<object> {
  const token = spec.at("token").text;
  if (token === "") throw badRequest("token is required for TokenReview in authentication");
  const wanted = spec.at("audiences").ifPresent;
  const { user, audiences, error } = await identify(token, wanted && textsOf(wanted));
  if (user !== undefined) return { authenticated: true, user, audiences };
  return {
    user: {},
    error: error === undefined ? "invalid bearer token" : `[invalid bearer token, ${error}]`,
  };
}

async function rulesStatus(access: AccessControl, user: UserInfo, namespace: string): Promise<object> {
  const policy = await access.policy?.();
  if (policy === undefined) return customRulesStatus(await access.authorizerFor(user), user);
  const { rules, error } = policy.rulesOf(user, namespace);
  return {
    resourceRules: rules
      .filter(({ resources }) => resources?.length)
      .map(({ verbs, apiGroups, resources, resourceNames }) => ({
        verbs,
        apiGroups,
        resources,
        resourceNames,
      })),
    nonResourceRules: rules
      .filter(({ nonResourceURLs }) => nonResourceURLs?.length)
      .map(({ verbs, nonResourceURLs }) => ({ verbs, nonResourceURLs })),
    incomplete: false,
    evaluationError: error,
  };
}

/** A custom authorizer cannot list its rules, so this reports only whether it allows everything. */
function customRulesStatus(authorizer: Authorizer, user: UserInfo): object {
  const everything = { kind: "resource", verb: "*", group: "*", version: "*", resource: "*" } as const;
  if (!authorizer.authorize(user, everything).allowed) {
    const evaluationError = "the authorizer does not support listing rules";
    return { resourceRules: [], nonResourceRules: [], incomplete: true, evaluationError };
  }
  return {
    resourceRules: [{ verbs: ["*"], apiGroups: ["*"], resources: ["*"] }],
    nonResourceRules: [{ verbs: ["*"], nonResourceURLs: ["*"] }],
    incomplete: false,
  };
}

/** Reads the action of an access review, and reports errors on `spec`. A local review is limited to its namespace. */
function attributesOf(spec: Field, localNamespace: string | undefined): RequestAttributes {
  const resource = spec.at("resourceAttributes");
  const url = spec.at("nonResourceAttributes");
  if (resource.isSet && url.isSet) url.invalid("cannot be specified in combination with resourceAttributes");
  if (!resource.isSet && !url.isSet)
    resource.invalid("exactly one of nonResourceAttributes or resourceAttributes must be specified", null);
  if (url.isSet) {
    if (localNamespace !== undefined) url.invalid("disallowed on this kind of request");
    return { kind: "path", verb: url.at("verb").text, path: url.at("path").text };
  }
  const textOf = (field: string): string => resource.at(field).text;
  const [subresource, namespace, name] = ["subresource", "namespace", "name"].map(textOf);
  if (resource.isSet && localNamespace !== undefined && namespace !== localNamespace)
    resource.at("namespace").invalid("must match metadata.namespace");
  return {
    kind: "resource",
    verb: textOf("verb"),
    group: textOf("group"),
    version: textOf("version"),
    resource: textOf("resource"),
    ...(subresource && { subresource }),
    ...(namespace && { namespace }),
    ...(name && { name }),
  };
}

function subjectOf(spec: Field): UserInfo {
  const [user, groups, extra] = [spec.at("user"), spec.at("groups"), spec.at("extra")];
  const uid = spec.at("uid").text;
  if (user.isEmpty && groups.isEmpty) user.invalid("at least one of user or group must be specified");
  return {
    username: user.text,
    groups: textsOf(groups),
    ...(uid && { uid }),
    ...(!extra.isEmpty && {
      extra: Object.fromEntries(extra.keys.map((key) => [key, textsOf(extra.item(key))])),
    }),
  };
}

function textsOf(list: Field): readonly string[] {
  return list.items.map(({ text }) => text);
}
