import { parseTime } from "@meridian/kube";
import {
  authenticatedGroup,
  listText,
  serviceAccountUser,
  serviceAccountUsername,
  type UserInfo,
} from "../../access/identity.ts";
import { readCore } from "../../admission/stored-objects.ts";
import type { ApiContext } from "../../context/api-context.ts";
import type { ApiObject } from "../../resource/definition.ts";
import { type CorePlural, dataOf } from "./core-objects.ts";

/** The issuer of ServiceAccount tokens, and the audience that this server accepts. */
export const issuer = "https://kubernetes.default.svc.cluster.local";

/** How long a token outlives the `deletionTimestamp` of an object that is still terminating. */
const deletionLeewayMs = 60_000;

export interface Reference {
  readonly name: string;
  readonly uid?: string | undefined;
}

/** The object whose deletion invalidates a token. With `pod`, `node` only records where the Pod runs. */
export interface BoundObjects {
  readonly pod?: Reference;
  readonly node?: Reference;
  readonly secret?: Reference;
}

interface Claims {
  readonly iss: typeof issuer;
  readonly sub: string;
  readonly aud: readonly string[];
  readonly iat: number;
  readonly nbf: number;
  readonly exp: number;
  readonly jti: string;
  readonly "kubernetes.io": BoundObjects & { readonly namespace: string; readonly serviceaccount: Reference };
}

/** The claims of a token in a Secret, which has no audience and does not expire. */
interface LegacyClaims {
  readonly iss: "kubernetes/serviceaccount";
  readonly sub: string;
  readonly "kubernetes.io/serviceaccount/namespace": string;
  readonly "kubernetes.io/serviceaccount/secret.name": string;
  readonly "kubernetes.io/serviceaccount/service-account.name": string;
  readonly "kubernetes.io/serviceaccount/service-account.uid": string;
}

/** A token's user and the requested audiences that it is valid for. `error` explains why a known token is invalid. */
export interface TokenVerdict {
  readonly user?: UserInfo;
  readonly audiences?: readonly string[];
  readonly error?: string;
}

export async function issueToken(
  context: ApiContext,
  account: ApiObject,
  spec: { readonly audiences: readonly string[]; readonly seconds: number; readonly bound: BoundObjects },
): Promise<{ readonly token: string; readonly expiresAt: number }> {
  const { namespace = "", name = "", uid } = account.metadata;
  const now = Math.floor(context.runtime.clock.now() / 1000);
  const claims: Claims = {
    iss: issuer,
    sub: serviceAccountUsername(namespace, name),
    aud: spec.audiences,
    iat: now,
    nbf: now,
    exp: now + spec.seconds,
    jti: context.runtime.random.uuid(),
    "kubernetes.io": { namespace, ...spec.bound, serviceaccount: { name, uid } },
  };
  return { token: await context.signer.sign(claims), expiresAt: claims.exp * 1000 };
}

export function issueLegacyToken(
  context: ApiContext,
  account: ApiObject,
  secretName: string,
): Promise<string> {
  const { namespace = "", name = "", uid = "" } = account.metadata;
  return context.signer.sign({
    iss: "kubernetes/serviceaccount",
    sub: serviceAccountUsername(namespace, name),
    "kubernetes.io/serviceaccount/namespace": namespace,
    "kubernetes.io/serviceaccount/secret.name": secretName,
    "kubernetes.io/serviceaccount/service-account.name": name,
    "kubernetes.io/serviceaccount/service-account.uid": uid,
  } satisfies LegacyClaims);
}

/** Checks a token's signature, audience and expiry, and that its ServiceAccount and bound object still exist. */
export async function verifyToken(
  context: ApiContext,
  token: string,
  wanted: readonly string[],
): Promise<TokenVerdict> {
  const claims = (await context.signer.verify(token)) as Claims | LegacyClaims | undefined;
  if (claims === undefined) return {};
  const own = claims.iss === issuer ? claims.aud : [issuer];
  const audiences = wanted.filter((audience) => own.includes(audience));
  if (audiences.length === 0)
    return {
      error: `token audiences ${listText(own)} is invalid for the target audiences ${listText(wanted)}`,
    };
  if (claims.iss === issuer && context.runtime.clock.now() >= claims.exp * 1000)
    return { error: "service account token has expired" };
  const user = await (claims.iss === issuer ? userOf(context, claims) : legacyUserOf(context, claims, token));
  return user === undefined ? { error: "service account token has been invalidated" } : { user, audiences };
}

async function userOf(context: ApiContext, claims: Claims): Promise<UserInfo | undefined> {
  const { namespace, serviceaccount, pod, node, secret } = claims["kubernetes.io"];
  const required = [
    ["serviceaccounts", serviceaccount],
    ["pods", pod],
    ["secrets", secret],
    ["nodes", pod === undefined ? node : undefined],
  ] as const;
  for (const [plural, reference] of required) {
    if (reference === undefined) continue;
    if ((await liveObject(context, plural, { namespace, ...reference })) === undefined) return undefined;
  }
  const extra = Object.entries({
    "credential-id": `JTI=${claims.jti}`,
    "node-name": node?.name,
    "node-uid": node?.uid,
    "pod-name": pod?.name,
    "pod-uid": pod?.uid,
  }).flatMap(([key, value]) => (value ? [[`authentication.kubernetes.io/${key}`, [value]] as const] : []));
  return { ...accountUser(namespace, serviceaccount), extra: Object.fromEntries(extra) };
}

async function legacyUserOf(
  context: ApiContext,
  claims: LegacyClaims,
  token: string,
): Promise<UserInfo | undefined> {
  const {
    "kubernetes.io/serviceaccount/namespace": namespace,
    "kubernetes.io/serviceaccount/secret.name": secretName,
    "kubernetes.io/serviceaccount/service-account.name": name,
    "kubernetes.io/serviceaccount/service-account.uid": uid,
  } = claims;
  const account = await liveObject(context, "serviceaccounts", { namespace, name, uid });
  const secret = await liveObject(context, "secrets", { namespace, name: secretName });
  if (account === undefined || dataOf(secret)["token"] !== btoa(token)) return undefined;
  return accountUser(namespace, { name, uid });
}

/** Returns the referenced object, unless it has been deleted or replaced by another of the same name. */
async function liveObject(
  context: ApiContext,
  plural: CorePlural,
  reference: Reference & { readonly namespace: string },
): Promise<ApiObject | undefined> {
  const object = await readCore(context, plural, reference);
  if (reference.uid !== undefined && object?.metadata.uid !== reference.uid) return undefined;
  const deletedAt = parseTime(object?.metadata.deletionTimestamp ?? "") ?? Infinity;
  return context.runtime.clock.now() > deletedAt + deletionLeewayMs ? undefined : object;
}

function accountUser(namespace: string, { name, uid = "" }: Reference): UserInfo {
  const { username, groups } = serviceAccountUser({ namespace, name });
  return { username, uid, groups: [...groups, authenticatedGroup] };
}
