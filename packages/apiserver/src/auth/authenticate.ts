import { hash, timingSafeEqual } from "node:crypto";
import type { HttpRequest } from "@meridian/runtime";
import { authenticatedGroup, type TokenIdentity, type UserInfo } from "../access/identity.ts";
import type { ApiContext } from "../context/api-context.ts";
import { issuer, type TokenVerdict, verifyToken } from "./service-accounts/tokens.ts";

/** Returns a function that finds the user of one of `tokens`. */
export function staticTokens(tokens: readonly TokenIdentity[]): (token: string) => UserInfo | undefined {
  const known = tokens.map(({ token, username, groups = [] }) => ({
    digest: digestOf(token),
    user: userOf(username, groups),
  }));
  return (token) => {
    // Compare fixed-length digests, and always all of them, so that timing reveals nothing about the tokens.
    const digest = digestOf(token);
    let user: UserInfo | undefined;
    for (const identity of known) if (timingSafeEqual(identity.digest, digest)) user = identity.user;
    return user;
  };
}

/** Finds the user of a static or ServiceAccount token that is meant for one of `audiences`, by default this server. */
export async function identifyToken(
  context: ApiContext,
  token: string,
  audiences: readonly string[] = [issuer],
): Promise<TokenVerdict> {
  const user = context.userOfStaticToken(token);
  if (user === undefined) return verifyToken(context, token, audiences);
  return audiences.includes(issuer) ? { user, audiences: [issuer] } : {};
}

/**
 * Authenticates by a client certificate that the HTTP server has verified, or else by a bearer token. Returns
 * `undefined` if the request has no valid credentials.
 */
export async function authenticate(
  context: ApiContext,
  { clientCertificate, headers }: HttpRequest,
): Promise<UserInfo | undefined> {
  if (clientCertificate !== undefined && clientCertificate.commonName !== "") {
    return userOf(clientCertificate.commonName, clientCertificate.organizations);
  }
  const token = /^bearer +(\S+) *$/i.exec(headers["authorization"] ?? "")?.[1];
  return token === undefined ? undefined : (await identifyToken(context, token)).user;
}

function digestOf(token: string): Uint8Array {
  return hash("sha256", token, "buffer");
}

function userOf(username: string, groups: readonly string[]): UserInfo {
  return { username, groups: [...new Set([...groups, authenticatedGroup])] };
}
