import {
  NetworkError,
  type Clock,
  type HttpClient,
  type HttpClientRequest,
  type Network,
} from "@meridian/runtime";
import { collectBody, tryParseJson } from "@meridian/runtime/internal";
import { jsonValues } from "../../../cache/budget/cache-cost.ts";
import type { InfobloxConfig } from "../../../config/infoblox-config.ts";
import { omitUndefined } from "../../../resources/omit-undefined.ts";
import { ChildAbort } from "../../../tasks/child-abort.ts";

/** A completed request, named as in k8gb's metrics. */
export interface WapiCall {
  readonly request: "ZoneCreate" | "ZoneRead" | "ZoneUpdate" | "ZoneDelete";
  readonly success: boolean;
  readonly seconds: number;
}

export interface WapiClientOptions {
  readonly clock: Pick<Clock, "after" | "monotonicMs">;
  readonly network: Pick<Network, "httpClient">;
  readonly config: InfobloxConfig;
  /** Reads the CAs to trust, in PEM; `undefined` selects the system's. */
  readonly readCa: () => Promise<string | undefined>;
  /** Selects the proxy URL, which may contain a password. Default: no proxy. */
  readonly proxyFor?: ((origin: string) => string | undefined) | undefined;
  /** Called after each request except logout. */
  readonly onCall?: ((call: WapiCall) => void) | undefined;
}

const requestNames = {
  POST: "ZoneCreate",
  GET: "ZoneRead",
  PUT: "ZoneUpdate",
  DELETE: "ZoneDelete",
} as const;

/** A WAPI request. `path` is relative to the version prefix, and `body` is sent as JSON. */
export interface WapiRequest {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: unknown;
}

export type WapiSession = (request: WapiRequest) => Promise<unknown>;

/** The grid rejected a request, timed out, or returned an invalid response. */
export class WapiError extends Error {
  override readonly name = "WapiError";
  /** The HTTP status, or `undefined` if there was no valid response. */
  readonly status: number | undefined;
  constructor(status: number | undefined, message: string, options?: ErrorOptions) {
    super(message, options);
    this.status = status;
  }
}

/** Limit on the response size. Real WAPI responses are far smaller. */
const bodyBytesMax = 4 * 1024 * 1024;
/** A value can take two bytes in the response, and 100 once it is parsed. */
const valuesMax = 50_000;
const openBracket = 0x5b;

/**
 * A client for the Infoblox WAPI over HTTPS, with certificate verification. A session sends the password with its first
 * request, uses the grid's cookie after that, and logs out at the end.
 */
export class WapiClient {
  readonly #options: WapiClientOptions;

  constructor(options: WapiClientOptions) {
    this.#options = options;
  }

  /** Runs `work` in one session. @throws WapiError, NetworkError, or the signal's reason */
  async session<T>(signal: AbortSignal, work: (send: WapiSession) => Promise<T>): Promise<T> {
    const { network, config, readCa, proxyFor } = this.#options;
    const { serverName, pinnedSha256 } = config;
    const origin = `https://${config.host}:${config.port}`;
    const proxyUrl = proxyFor?.(origin);
    const caPem = await readCa();
    const tls = omitUndefined({ caPem, serverName, pinnedSha256 });
    await using client = network.httpClient({ origin, proxyUrl, tls });
    let cookie: string | undefined;
    const send: WapiSession = async (request) => {
      const answer = await this.#timed(request, () => this.#exchange(client, request, { cookie, signal }));
      cookie ??= answer.cookie;
      return answer.content;
    };
    try {
      return await work(send);
    } catch (error) {
      throw withCertificateHint(error);
    } finally {
      // A failed logout must not hide the result. The session expires on its own.
      if (cookie !== undefined) await send({ method: "POST", path: "logout" }).catch(() => {});
    }
  }

  async #timed<T>({ method, path }: WapiRequest, call: () => Promise<T>): Promise<T> {
    const { clock, onCall } = this.#options;
    const startMs = clock.monotonicMs();
    let success = false;
    try {
      const result = await call();
      success = true;
      return result;
    } finally {
      const seconds = (clock.monotonicMs() - startMs) / 1000;
      if (path !== "logout") onCall?.({ request: requestNames[method], success, seconds });
    }
  }

  async #exchange(
    client: HttpClient,
    request: WapiRequest,
    { cookie, signal }: { readonly cookie: string | undefined; readonly signal: AbortSignal },
  ): Promise<{ readonly content: unknown; readonly cookie: string | undefined }> {
    const { config, clock } = this.#options;
    using limit = new ChildAbort(signal);
    const subject = `${request.method} ${request.path} at ${config.host}`;
    const cancel = clock.after(config.requestTimeoutSeconds * 1000, () =>
      limit.end(new WapiError(undefined, `${subject} timed out after ${config.requestTimeoutSeconds} s`)),
    );
    try {
      const response = await client.request({ ...this.#message(request, cookie), signal: limit.signal });
      const body = await collectBody(
        response.body,
        bodyBytesMax,
        () => new WapiError(response.status, `${subject} returned more than ${bodyBytesMax} bytes`),
      );
      if (response.status >= 300)
        throw new WapiError(response.status, refusalText(subject, response.status, body));
      return { content: contentOf(subject, body), cookie: cookieIn(response.headers["set-cookie"]) };
    } finally {
      cancel();
    }
  }

  #message(request: WapiRequest, cookie: string | undefined): HttpClientRequest {
    const { config } = this.#options;
    const { method, path, query, body } = request;
    const version = config.version.replace(/^v/, "");
    const search = query === undefined ? "" : `?${new URLSearchParams(query).toString()}`;
    const login = Buffer.from(`${config.username}:${config.password}`).toString("base64");
    return {
      method,
      target: `/wapi/v${version}/${path}${search}`,
      headers: {
        accept: "application/json",
        ...(body === undefined ? {} : { "content-type": "application/json" }),
        ...(cookie === undefined ? { authorization: `Basic ${login}` } : { cookie }),
      },
      body: body === undefined ? undefined : new TextEncoder().encode(JSON.stringify(body)),
    };
  }
}

/** k8gb never verifies the grid's certificate, so this is a likely first error after a migration. */
function withCertificateHint(error: unknown): unknown {
  if (!(error instanceof NetworkError) || !error.message.includes("certificate")) return error;
  const hint =
    "set MERIDIAN_INFOBLOX_CA_FILE and MERIDIAN_INFOBLOX_SERVER_NAME, or MERIDIAN_INFOBLOX_CERT_SHA256";
  return new NetworkError(error.code, `${error.message}; ${hint}`, { cause: error });
}

function hasTooManyValues(body: Buffer): boolean {
  const arrays = body.reduce((count, byte) => count + Number(byte === openBracket), 0);
  return jsonValues(body) + arrays > valuesMax;
}

function contentOf(subject: string, body: Buffer): unknown {
  if (body.length === 0) return undefined;
  if (hasTooManyValues(body))
    throw new WapiError(undefined, `${subject} returned more than ${valuesMax} JSON values`);
  try {
    return JSON.parse(body.toString());
  } catch (cause) {
    throw new WapiError(undefined, `${subject} returned invalid JSON`, { cause });
  }
}

function refusalText(subject: string, status: number, body: Buffer): string {
  // If the body is empty, a proxy's error page or too costly to parse, report only the status.
  const content = hasTooManyValues(body) ? undefined : tryParseJson(body.toString());
  const parsed = (content ?? {}) as { readonly text?: unknown; readonly Error?: unknown };
  const detail = parsed.text ?? parsed.Error;
  const text = typeof detail === "string" ? detail : "";
  const hint = status === 401 ? "; check INFOBLOX_WAPI_USERNAME and INFOBLOX_WAPI_PASSWORD" : "";
  return `${subject} failed with HTTP ${status}${text === "" ? "" : ` (${text})`}${hint}`;
}

/** Extracts the session cookie verbatim, including its quotes and any commas between them. */
function cookieIn(header: string | undefined): string | undefined {
  return /(?:^|[,;]\s*)(ibapauth=(?:"[^"]*"|[^;,]+))/.exec(header ?? "")?.[1];
}
