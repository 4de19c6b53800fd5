import type { HttpRequest, HttpResponse } from "@meridian/runtime";
import type { TokenSigner } from "../../access/token-signer.ts";
import { respondText } from "../../http/respond.ts";
import { issuer } from "./tokens.ts";

const keysPath = "openid/v1/jwks";

/** Serves the OpenID discovery document and the public key of the token issuer. Returns `undefined` for other paths. */
export async function serveOpenId(
  signer: TokenSigner,
  http: HttpRequest,
  segments: readonly string[],
): Promise<HttpResponse | undefined> {
  const path = segments.join("/");
  if (path === keysPath) {
    const keys = [await signer.publicJwk()];
    return respondText(200, JSON.stringify({ keys }), { contentType: "application/jwk-set+json" });
  }
  if (path !== ".well-known/openid-configuration") return undefined;
  const { host } = http.headers;
  const document = {
    issuer,
    jwks_uri: `${host === undefined ? issuer : `https://${host}`}/${keysPath}`,
    response_types_supported: ["id_token"],
    subject_types_supported: ["public"],
    id_token_signing_alg_values_supported: [(await signer.publicJwk()).alg],
  };
  return respondText(200, JSON.stringify(document), { contentType: "application/json" });
}
