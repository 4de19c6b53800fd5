import { messageOf, type Clock, type HttpClientResponse, type NetworkErrorCode } from "@meridian/runtime";
import { ControllerError } from "../controller-error.ts";
import { deadlineSignal } from "../deadline-signal.ts";
import type { ApiConnections } from "./api-connections.ts";
import { ApiError, isApiError } from "./api-error.ts";
import type { Credential, CredentialSource } from "./credential.ts";
import type { RateLimiter } from "./rate-limiter.ts";
import type { RequestSubject } from "./request-subject.ts";
import { apiErrorOf } from "./response-status.ts";
import { retryDelayMs } from "./retry-policy.ts";
import type { TlsSettings, TlsSource } from "./tls-source.ts";
import { warningsOf } from "./warning-header.ts";
import { acceptOf, responseFormat, type WireFormatOfKind } from "./wire-format.ts";

/** Size limit for a buffered response, which must fit in one V8 string. */
const bodyBytesMax = 256 * 1024 * 1024;
/** The rest of an error is not read. kube-apiserver describes every invalid field, which can take 100 times the size of the request. */
const errorBytesMax = 4 * 1024 * 1024;

export interface Exchange {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** Path and query. */
  readonly target: string;
  readonly subject: RequestSubject;
  readonly body?: unknown;
  /** Default `application/json`. */
  readonly contentType?: string;
  /** Default: the media type of `format`, or JSON. */
  readonly accept?: string | undefined;
  /** A response format to accept in addition to JSON. */
  readonly format?: WireFormatOfKind | undefined;
  /** Whether to accept a compressed response. */
  readonly compressed?: boolean | undefined;
  readonly secondConnection?: boolean | undefined;
}

export interface RequestDeadline {
  readonly signal: AbortSignal;
  /** The deadline, in monotonic milliseconds. */
  readonly endsAtMs: number;
}

export interface TransportOptions {
  readonly connections: ApiConnections;
  readonly basePath: string;
  readonly tls: TlsSource | undefined;
  readonly credentials: CredentialSource | undefined;
  readonly rate: RateLimiter | undefined;
  /** Sent with each request. */
  readonly headers: Readonly<Record<string, string | readonly string[]>>;
  readonly onWarning: ((text: string, subject: RequestSubject) => void) | undefined;
  readonly onResponse: ((subject: RequestSubject, error?: ApiError) => void) | undefined;
}

/** Sends authenticated requests, converts failures to `ApiError`, and retries when that is safe. */
export class Transport {
  readonly #clock: Pick<Clock, "monotonicMs" | "sleep" | "after">;
  readonly #options: TransportOptions;

  constructor(clock: Pick<Clock, "monotonicMs" | "sleep" | "after">, options: TransportOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  /**
   * Sends a request and reads the whole body, retrying within the deadline.
   *
   * @throws ApiError; the reason of the caller's signal
   */
  async text(
    exchange: Exchange,
    options: { readonly signal?: AbortSignal | undefined; readonly deadlineMs: number },
  ): Promise<string> {
    const endsAtMs = this.#clock.monotonicMs() + options.deadlineMs;
    using deadline = deadlineSignal(this.#clock, {
      signal: options.signal,
      ms: options.deadlineMs,
      reason: () => deadlineExceeded(exchange.subject, options.deadlineMs),
    });
    const { signal } = deadline;
    // Await here, so that the deadline is not disposed of before the body is read.
    return await this.#retrying(exchange, { signal, endsAtMs }, async () => {
      const response = await this.open(exchange, { signal, endsAtMs });
      return new TextDecoder().decode(await readWholeBody(response, exchange.subject, signal));
    });
  }

  /** Like `open`, but retries failures as `text` does. */
  openWithRetries(exchange: Exchange, deadline: RequestDeadline): Promise<HttpClientResponse> {
    return this.#retrying(exchange, deadline, () => this.open(exchange, deadline));
  }

  async #retrying<R>(
    exchange: Exchange,
    { signal, endsAtMs }: RequestDeadline,
    send: () => Promise<R>,
  ): Promise<R> {
    const safe = exchange.method === "GET";
    for (let attempt = 1; ; attempt++) {
      try {
        return await send();
      } catch (error) {
        // The server may have closed an idle keep-alive connection. Retry once on a new one.
        if (safe && attempt === 1 && isBrokenConnection(error) && !signal.aborted) continue;
        const delayMs = isApiError(error) ? retryDelayMs(error, { safe, attempt }) : undefined;
        if (delayMs === undefined || this.#clock.monotonicMs() + delayMs >= endsAtMs) throw error;
        await this.#clock.sleep(delayMs, signal);
      }
    }
  }

  /**
   * Sends a request and returns a successful response with its body unread. Retries only once, after a 401, if the
   * credential was renewed.
   */
  async open(exchange: Exchange, deadline: RequestDeadline): Promise<HttpClientResponse> {
    const { credentials, onResponse } = this.#options;
    const { subject } = exchange;
    const { signal } = deadline;
    let credential = await this.#credential(subject, signal);
    for (let attempt = 1; ; attempt++) {
      const response = await this.#send(exchange, credential, deadline);
      if (isSuccess(response.status)) {
        onResponse?.(subject);
        return response;
      }
      const error = apiErrorOf({
        code: response.status,
        headers: response.headers,
        body: await readWholeBody(response, subject, signal),
        subject,
        format: responseFormat(exchange.format, response.headers),
      });
      onResponse?.(subject, error);
      if (response.status !== 401 || attempt > 1 || credentials === undefined) throw error;
      // If renewal fails, the 401 is the more useful error.
      if (!(await credentials.renew(credential, signal).catch(() => false))) throw error;
      credential = await this.#credential(subject, signal);
    }
  }

  async #send(
    exchange: Exchange,
    credential: Credential,
    { signal, endsAtMs }: RequestDeadline,
  ): Promise<HttpClientResponse> {
    const { connections, basePath, rate, onWarning } = this.#options;
    const { subject } = exchange;
    const tls = await this.#tls(subject, credential);
    if (rate !== undefined && !(await rate.wait(endsAtMs - this.#clock.monotonicMs(), signal))) {
      const message =
        "the client-side rate limit would delay the request past its deadline; raise rateLimit or deadlineMs";
      throw new ApiError({ subject, reason: "RateLimited", message });
    }
    signal.throwIfAborted();
    const body = exchange.body === undefined ? undefined : encoder.encode(JSON.stringify(exchange.body));
    try {
      const response = await connections.request(
        {
          method: exchange.method,
          target: basePath + exchange.target,
          headers: this.#headers(exchange, credential),
          compressed: exchange.compressed ?? false,
          signal,
          body,
        },
        { tls, isSecond: exchange.secondConnection ?? false },
      );
      if (onWarning !== undefined) {
        for (const text of warningsOf(response.headers)) onWarning(text, subject);
      }
      return response;
    } catch (error) {
      // The certificates may have been rotated, so reload them.
      if (networkCode(error) === "Broken") this.#options.tls?.expire();
      throw unreachable(error, subject, signal);
    }
  }

  #headers(exchange: Exchange, { authorization }: Credential): TransportOptions["headers"] {
    return {
      ...this.#options.headers,
      accept: exchange.accept ?? acceptOf(exchange.format),
      ...(exchange.body === undefined ? {} : { "content-type": exchange.contentType ?? "application/json" }),
      ...(authorization === undefined ? {} : { authorization }),
    };
  }

  async #credential(subject: RequestSubject, signal: AbortSignal): Promise<Credential> {
    signal.throwIfAborted();
    const { credentials } = this.#options;
    try {
      return (await credentials?.current(signal)) ?? {};
    } catch (error) {
      if (
        isApiError(error) &&
        error.reason === "DeadlineExceeded" &&
        credentials?.description !== undefined
      ) {
        const message = `request timed out while waiting for ${credentials.description}`;
        const cause = new ControllerError("CredentialUnavailable", message);
        throw new ApiError({ subject, reason: "DeadlineExceeded", message, cause });
      }
      throw credentialUnavailable(error, subject, signal);
    }
  }

  /** An exec plugin's client certificate overrides the one in the TLS settings. */
  async #tls(subject: RequestSubject, credential: Credential): Promise<TlsSettings | undefined> {
    const { certificatePem, privateKeyPem } = credential;
    let tls: TlsSettings | undefined;
    try {
      tls = await this.#options.tls?.current();
    } catch (error) {
      throw credentialUnavailable(error, subject);
    }
    if (certificatePem === undefined || privateKeyPem === undefined) return tls;
    return { ...tls, certificatePem, privateKeyPem };
  }
}

export function deadlineExceeded(subject: RequestSubject, ms: number): ApiError {
  return new ApiError({ subject, reason: "DeadlineExceeded", message: `request timed out after ${ms} ms` });
}

function credentialUnavailable(cause: unknown, subject: RequestSubject, signal?: AbortSignal): unknown {
  if (signal?.aborted === true) return signal.reason;
  return new ApiError({ subject, reason: "CredentialUnavailable", message: messageOf(cause), cause });
}

/** Wraps a network error in an `ApiError`, or returns the signal's reason if the request was aborted. */
function unreachable(cause: unknown, subject: RequestSubject, signal: AbortSignal): unknown {
  if (signal.aborted) return signal.reason;
  if (isApiError(cause)) return cause;
  return new ApiError({ subject, reason: "Unreachable", message: messageOf(cause), cause });
}

const encoder = new TextEncoder();
const isSuccess = (code: number): boolean => code >= 200 && code < 300;

function networkCode(error: unknown): NetworkErrorCode | undefined {
  return (error as { readonly code?: NetworkErrorCode } | undefined)?.code;
}

function isBrokenConnection(error: unknown): boolean {
  if (!isApiError(error) || error.reason !== "Unreachable") return false;
  const code = networkCode(error.cause);
  return code === "Broken" || code === "Closed";
}

async function readWholeBody(
  response: HttpClientResponse,
  subject: RequestSubject,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const chunk of response.body) {
      bytes += chunk.length;
      if (bytes > bodyBytesMax) {
        const message = `the response exceeds the limit of ${bodyBytesMax} bytes; use a paginated list`;
        throw new ApiError({ subject, reason: "ResponseTooLarge", message });
      }
      parts.push(chunk);
      if (response.status >= 400 && bytes > errorBytesMax) break;
    }
  } catch (error) {
    throw unreachable(error, subject, signal);
  }
  return Buffer.concat(parts, bytes);
}
