import { createHash, timingSafeEqual } from "node:crypto";
import type { HttpRequest } from "@meridian/runtime";
import type { ApiContext } from "../verbs/api-context.ts";
import { authenticatedGroup, type TokenIdentity, type UserInfo } from "./identity.ts";
import { issuer, type TokenVerdict, verifyToken } from "./service-accounts/tokens.ts";

/** Finds the user of a bearer token that is meant for one of `audiences`, by default for this server. */
export type IdentifyToken = (token: string, audiences?: readonly string[]) => Promise<TokenVerdict>;

/** Accepts the static `tokens` and ServiceAccount tokens. */
export function tokenIdentifier(context: ApiContext, tokens: readonly TokenIdentity[]): IdentifyToken {
  const known = tokens.map(({ token, username, uid, groups = [] }) => ({
    digest: digestOf(token),
    user: { ...userOf(username, groups), ...(uid && { uid }) },
  }));
  return async (token, audiences = [issuer]) => {
    // Compare fixed-length digests, and always all of them, so that timing reveals nothing about the tokens.
    const digest = digestOf(token);
    let user: UserInfo | undefined;
    for (const identity of known) if (timingSafeEqual(identity.digest, digest)) user = identity.user;
    if (user === undefined) return verifyToken(context, token, audiences);
    return audiences.includes(issuer) ? { user, audiences: [issuer] } : {};
  };
}

/**
 * Authenticates by a client certificate that the HTTP server has verified, or else by a bearer token. Returns
 * `undefined` if the request has no valid credentials.
 */
export async function authenticate(
  { clientCertificate, headers }: HttpRequest,
  identify: IdentifyToken,
): Promise<UserInfo | undefined> {
  if (clientCertificate !== undefined && clientCertificate.commonName !== "") {
    return userOf(clientCertificate.commonName, clientCertificate.organizations);
  }
  const token = /^bearer +(\S+) *$/i.exec(headers["authorization"] ?? "")?.[1];
  return token === undefined ? undefined : (await identify(token)).user;
}

function digestOf(token: string): Uint8Array {
  return createHash("sha256").update(token).digest();
}

function userOf(username: string, groups: readonly string[]): UserInfo {
  return { username, groups: [...new Set([...groups, authenticatedGroup])] };
}
