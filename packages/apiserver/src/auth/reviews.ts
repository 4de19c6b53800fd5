import { badRequest, invalid, requestEntityTooLarge, type Json, type StatusCause } from "@meridian/kube";
import type { HttpResponse } from "@meridian/runtime";
import type { AccessControl } from "../access/access-control.ts";
import type { Authorizer, RequestAttributes, UserInfo } from "../access/identity.ts";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiRequest } from "../http/api-request.ts";
import { decodeBody } from "../http/body.ts";
import { respond } from "../http/respond.ts";
import { encodeJson } from "../json/json-text.ts";
import { decodeKind } from "../resource/builtin/message-schema.ts";
import { asJson, servedApiVersion } from "../resource/definition.ts";
import type { PolicyRule } from "../resource/rbac-objects.ts";
import { Field } from "../resource/rules/field.ts";
import { identifyToken } from "./authenticate.ts";

/** Users without any role may create some reviews, so they must be cheap to decode and to repeat in the response. */
const reviewBytesMax = 256 * 1024;
/** Enough for a user with thousands of groups. The limit for other bodies would let anyone block the server for seconds. */
const yamlTokensMax = 10_000;
/** A rules review repeats a role for each binding, so it can be far larger than the stored objects. */
const rulesLengthMax = 4 * 1024 * 1024;
const tooManyRules = `the rules exceed the limit of ${rulesLengthMax} characters; use a SelfSubjectAccessReview to check an action`;

/** Creates a review of any kind. It is not stored, but returned with a `status`. @throws StatusError 400, 413, 422. */
export async function serveReview(context: ApiContext, request: ApiRequest): Promise<HttpResponse> {
  const { kind } = request.resource.definition;
  const apiVersion = servedApiVersion(request.resource);
  const checkSize = (size: number): void => {
    if (size > reviewBytesMax)
      throw requestEntityTooLarge(
        `limit is ${reviewBytesMax} bytes for a ${kind}; omit its metadata or shorten its spec`,
      );
  };
  // Each step can multiply the size: first YAML aliases and protobuf, then zero values.
  checkSize(request.http.body.length);
  const { value } = decodeBody(request.http, yamlTokensMax);
  checkSize(encodeJson(value).length);
  const { spec } = asJson(decodeKind(apiVersion, kind, value));
  checkSize(encodeJson(spec ?? {}).length);
  const status = await statusOf(context, request, spec);
  return respond(
    201,
    { kind, apiVersion, metadata: { namespace: request.path.namespace }, spec, status },
    request,
  );
}

async function statusOf(context: ApiContext, request: ApiRequest, value: Json | undefined): Promise<object> {
  const { access } = context;
  const { user, path } = request;
  const { definition } = request.resource;
  const causes: StatusCause[] = [];
  const spec = new Field({ causes, isUpdate: false }, "spec", { value, old: undefined });
  if (definition.kind === "SelfSubjectReview") return { userInfo: user };
  if (definition.kind === "TokenReview") return tokenStatus(context, spec);
  if (definition.kind === "SelfSubjectRulesReview")
    return rulesStatus(access, user, spec.at("namespace").text);

  const attributes = attributesOf(spec, path.namespace);
  const subject = definition.kind === "SelfSubjectAccessReview" ? user : subjectOf(spec);
  if (causes.length > 0) throw invalid(definition, "", causes);
  const { allowed, reason } = (await access.authorizerFor(subject)).authorize(subject, attributes);
  return { allowed, reason };
}

async function tokenStatus(context: ApiContext, spec: Field): Promise<object> {
  const token = spec.at("token").text;
  if (token === "") throw badRequest("token is required for TokenReview in authentication");
  const wanted = spec.at("audiences").ifPresent;
  const { user, audiences, error } = await identifyToken(context, token, wanted && textsOf(wanted));
  if (user !== undefined) return { authenticated: true, user, audiences };
  return {
    user: {},
    error: error === undefined ? "invalid bearer token" : `[invalid bearer token, ${error}]`,
  };
}

async function rulesStatus(access: AccessControl, user: UserInfo, namespace: string): Promise<object> {
  const policy = await access.policy?.();
  if (policy === undefined) return customRulesStatus(await access.authorizerFor(user), user);
  const { roles, error } = policy.rolesOf(user, namespace);
  const rules: PolicyRule[] = [];
  let left = rulesLengthMax;
  for (const rule of roles.values().flatMap((role) => role.rules ?? [])) {
    left -= encodeJson(rule).length;
    if (left < 0) break;
    rules.push(rule);
  }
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
    incomplete: left < 0,
    evaluationError: left < 0 ? tooManyRules : error,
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
