import type { Runtime } from "@meridian/runtime";
import { ControllerError } from "../controller-error.ts";
import { ApiConnections } from "./api-connections.ts";
import type { ApiError } from "./api-error.ts";
import { bearerToken } from "./credential.ts";
import type { CredentialSource } from "./credential.ts";
import { RateLimiter } from "./rate-limiter.ts";
import type { RateLimit } from "./rate-limiter.ts";
import type { RequestSubject } from "./request-subject.ts";
import { fixedTls } from "./tls-source.ts";
import type { TlsSettings, TlsSource } from "./tls-source.ts";
import { Transport } from "./transport.ts";

/** The identity to impersonate. The authenticated user needs the `impersonate` RBAC permission. */
export interface Impersonation {
  readonly user: string;
  readonly uid?: string;
  readonly groups?: readonly string[];
  readonly extra?: Readonly<Record<string, readonly string[]>>;
}

/** The address, credentials and limits of a `KubeClient`, like client-go's `rest.Config`. */
export interface KubeClientOptions {
  /** `https://host:port`, optionally followed by a path prefix. */
  readonly origin: string;
  /** The default namespace, usually from the kubeconfig context or the Pod. Default `default`. */
  readonly namespace?: string;
  /** Static PEM data, or a source that reloads it from files. */
  readonly tls?: TlsSettings | TlsSource;
  /** A bearer token. Never logged. */
  readonly token?: string;
  /** Supplies credentials instead of `token`. The client disposes of it. */
  readonly credentials?: CredentialSource;
  /** An `http://`, `https://` or `socks5://` URL, with a username and password if the proxy requires them. */
  readonly proxyUrl?: string;
  readonly impersonate?: Impersonation;
  /** Default `meridian`. */
  readonly userAgent?: string | undefined;
  /** Timeout for each request, in milliseconds. Default 30,000. */
  readonly deadlineMs?: number | undefined;
  /** Client-side rate limit. Default: none, relying on API Priority and Fairness and backing off on 429. */
  readonly rateLimit?: RateLimit | undefined;
  /** Called for each `Warning` header in a response. */
  readonly onWarning?: ((text: string, subject: RequestSubject) => void) | undefined;
  /** Called for each HTTP response, with the error if it is not a success. */
  readonly onResponse?: ((subject: RequestSubject, error?: ApiError) => void) | undefined;
}

/** @throws ControllerError `InvalidKubeconfig` if `origin` is not a valid URL */
export function clientTransport(
  runtime: Pick<Runtime, "clock" | "network">,
  options: KubeClientOptions,
): { readonly origin: string; readonly transport: Transport; readonly connections: ApiConnections } {
  const { origin, basePath } = splitOrigin(options.origin);
  const { tls, token, proxyUrl, rateLimit } = options;
  const connections = new ApiConnections(runtime.network, {
    origin,
    ...(proxyUrl === undefined ? {} : { proxyUrl }),
  });
  const transport = new Transport(runtime.clock, {
    connections,
    basePath,
    tls: tls === undefined || "current" in tls ? tls : fixedTls(tls),
    credentials: options.credentials ?? (token === undefined ? undefined : bearerToken(token)),
    rate: rateLimit === undefined ? undefined : new RateLimiter(runtime.clock, rateLimit),
    headers: {
      "user-agent": options.userAgent ?? "meridian",
      ...impersonationHeaders(options.impersonate),
    },
    onWarning: options.onWarning,
    onResponse: options.onResponse,
  });
  return { origin, transport, connections };
}

function splitOrigin(text: string): { readonly origin: string; readonly basePath: string } {
  const match = /^(https?:\/\/[^/?#]+)([^?#]*)$/.exec(text);
  if (match === null) {
    throw new ControllerError(
      "InvalidKubeconfig",
      `${JSON.stringify(text)} is not a valid server address; expected a URL like https://host:6443`,
    );
  }
  return { origin: match[1] as string, basePath: (match[2] as string).replace(/\/+$/, "") };
}

/** The key of an extra field is part of its header name, so it is percent-encoded. */
function impersonationHeaders(
  impersonate: Impersonation | undefined,
): Record<string, string | readonly string[]> {
  if (impersonate === undefined) return {};
  const { user, uid, groups = [], extra = {} } = impersonate;
  return {
    "impersonate-user": user,
    ...(uid === undefined ? {} : { "impersonate-uid": uid }),
    ...(groups.length === 0 ? {} : { "impersonate-group": groups }),
    ...Object.fromEntries(
      Object.entries(extra).map(([key, values]) => [
        `impersonate-extra-${encodeURIComponent(key).toLowerCase()}`,
        values,
      ]),
    ),
  };
}
