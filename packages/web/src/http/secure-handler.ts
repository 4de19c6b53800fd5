import type { HttpHandler } from "@meridian/runtime";
import { checkHost } from "./request-checks.ts";
import { respondText } from "./respond-text.ts";

/** Restricts the page to resources from this server, and forbids caching and framing. */
const securityHeaders: Readonly<Record<string, string>> = {
  "content-security-policy": [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    "font-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join("; "),
  "cache-control": "no-store",
  "x-content-type-options": "nosniff",
  "x-frame-options": "DENY",
  "referrer-policy": "no-referrer",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "permissions-policy": "camera=(), geolocation=(), microphone=()",
};

/** Checks the `Host` header before `handler` runs, and adds the security headers to every response. */
export function secureHandler(handler: HttpHandler, hostNames: readonly string[]): HttpHandler {
  return async (request) => {
    const refused = checkHost(request, hostNames);
    const response =
      refused === undefined ? await handler(request) : respondText(refused.status, refused.message);
    return { ...response, headers: { ...securityHeaders, ...response.headers } };
  };
}
