import type { HttpClientRequest, Runtime } from "@meridian/runtime";
import { tryParseJson } from "@meridian/runtime/internal";
import { deadlineSignal } from "../../deadline-signal.ts";

export interface OidcTokens {
  readonly idToken?: string | undefined;
  readonly refreshToken?: string | undefined;
}

/** An OpenID provider and the client credentials to use with it. */
export interface OidcIssuer {
  readonly url: string;
  readonly clientId: string;
  readonly clientSecret?: string | undefined;
  readonly caPem?: string | undefined;
  /** Selects the proxy for a URL of the provider. */
  readonly proxyFor?: (url: string) => string | undefined;
}

const deadlineMs = 30_000;
const responseBytesMax = 1024 * 1024;

/**
 * Exchanges a refresh token for a new ID token (OpenID Connect Core 1.0 §12) at the token endpoint in the provider's
 * discovery document (OpenID Connect Discovery 1.0 §4).
 *
 * @throws Error describing the provider's response, without any token
 */
export async function refreshIdToken(
  runtime: Pick<Runtime, "clock" | "network">,
  issuer: OidcIssuer,
  options: { readonly refreshToken: string; readonly signal: AbortSignal },
): Promise<OidcTokens> {
  using deadline = deadlineSignal(runtime.clock, {
    signal: options.signal,
    ms: deadlineMs,
    reason: () => new Error(`${issuer.url} did not respond within ${deadlineMs} ms`),
  });
  const { signal } = deadline;
  const base = issuer.url.replace(/\/$/, "");
  const send = (url: string, request: Partial<HttpClientRequest>): Promise<Record<string, unknown>> =>
    requestJson(
      runtime,
      { url, caPem: issuer.caPem, proxyUrl: issuer.proxyFor?.(url) },
      { signal, ...request },
    );

  const { token_endpoint: endpoint } = await send(`${base}/.well-known/openid-configuration`, {});
  if (typeof endpoint !== "string")
    throw new Error(`the discovery document of ${issuer.url} has no token_endpoint`);
  const form = new URLSearchParams({
    grant_type: "refresh_token",
    refresh_token: options.refreshToken,
    client_id: issuer.clientId,
    ...(issuer.clientSecret === undefined ? {} : { client_secret: issuer.clientSecret }),
  });
  const body = await send(endpoint, {
    method: "POST",
    headers: { "content-type": "application/x-www-form-urlencoded", accept: "application/json" },
    body: new TextEncoder().encode(form.toString()),
  });
  const { id_token: idToken, refresh_token: refreshToken } = body;
  if (typeof idToken !== "string") throw new Error(`${issuer.url} returned no id_token`);
  return { idToken, refreshToken: typeof refreshToken === "string" ? refreshToken : undefined };
}

async function requestJson(
  runtime: Pick<Runtime, "network">,
  server: { readonly url: string; readonly caPem: string | undefined; readonly proxyUrl: string | undefined },
  request: Partial<HttpClientRequest>,
): Promise<Record<string, unknown>> {
  const { origin, pathname, search } = new URL(server.url);
  await using http = runtime.network.httpClient({
    origin,
    proxyUrl: server.proxyUrl,
    tls: server.caPem === undefined ? undefined : { caPem: server.caPem },
  });
  const response = await http.request({ method: "GET", target: pathname + search, ...request });
  let text = "";
  const decoder = new TextDecoder();
  for await (const chunk of response.body) {
    text += decoder.decode(chunk, { stream: true });
    if (text.length > responseBytesMax)
      throw new Error(`the response from ${origin}${pathname} is too large`);
  }
  const body = tryParseJson(text);
  if (typeof body !== "object" || body === null) {
    throw new Error(`${origin}${pathname} returned HTTP ${response.status} without a JSON object`);
  }
  const fields = body as Record<string, unknown>;
  if (response.status === 200) return fields;
  // RFC 6749 §5.2: a reused refresh token gives `invalid_grant`.
  throw new Error(
    `${origin}${pathname} returned HTTP ${response.status}: ${typeof fields["error"] === "string" ? fields["error"] : "no error code"}`,
  );
}
