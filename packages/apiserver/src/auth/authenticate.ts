import { createHash, timingSafeEqual } from "node:crypto";
import type { HttpRequest } from "@meridian/runtime";
import type { TokenIdentity, UserInfo } from "./identity.ts";

/** Returns the user of a request, or `undefined` if it has no valid credentials. */
export type Authenticate = (request: HttpRequest) => UserInfo | undefined;

/** Returns the user of a bearer token, or `undefined` if the token is unknown. */
export type IdentifyToken = (token: string) => UserInfo | undefined;

export function tokenIdentifier(tokens: readonly TokenIdentity[]): IdentifyToken {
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

/** Authenticates by a client certificate that the HTTP server has verified, or else by a bearer token. */
export function authenticator(identify: IdentifyToken): Authenticate {
  return ({ clientCertificate, headers }) => {
    if (clientCertificate !== undefined && clientCertificate.commonName !== "") {
      return userOf(clientCertificate.commonName, clientCertificate.organizations);
    }
    const token = /^bearer +(\S+) *$/i.exec(headers["authorization"] ?? "")?.[1];
    return token === undefined ? undefined : identify(token);
  };
}

function digestOf(token: string): Uint8Array {
  return createHash("sha256").update(token).digest();
}

function userOf(username: string, groups: readonly string[]): UserInfo {
  return { username, groups: [...new Set([...groups, "system:authenticated"])] };
}
