import { silentLogger } from "@meridian/runtime";
import type {
  HttpClient,
  HttpClientOptions,
  HttpClientRequest,
  HttpClientResponse,
  HttpHeaders,
  Runtime,
} from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";

/** One step of a scripted response body. */
export type BodyStep =
  /** Sends a chunk. Values other than strings and bytes are sent as a JSON line. */
  | { readonly send: unknown }
  | { readonly waitMs: number }
  /** The connection breaks. */
  | { readonly fail: Error };

/** A scripted response. The body ends after the last step unless `open` is set. */
export interface ScriptedResponse {
  readonly status?: number;
  readonly headers?: HttpHeaders;
  /** Delay before the headers. */
  readonly delayMs?: number;
  readonly steps?: readonly BodyStep[];
  /** Keeps the body open after the last step. */
  readonly open?: boolean;
}

/** Returns the response to the n-th request (from 0), or a network error. */
export type Script = (request: HttpClientRequest, count: number) => ScriptedResponse | Error;

/** A simulation with one scripted HTTP server, which records its requests. */
export interface ScriptedHarness {
  readonly simulation: Simulation;
  readonly runtime: Runtime;
  readonly requests: readonly HttpClientRequest[];
  /** The query parameters of each request whose target contains `part`. */
  readonly queries: (part: string) => readonly Readonly<Record<string, string>>[];
  readonly clientOptions: readonly HttpClientOptions[];
  /** For each request, the index of its client in `clientOptions`. */
  readonly requestClients: readonly number[];
  /** The number of open response bodies. */
  readonly openBodies: () => number;
}

export function scriptedHarness(script: Script): ScriptedHarness {
  const simulation = new Simulation({ seed: 1 });
  const { runtime: node } = simulation.node({ name: "client", addresses: ["10.0.0.1"] });
  const requests: HttpClientRequest[] = [];
  const clientOptions: HttpClientOptions[] = [];
  const requestClients: number[] = [];
  let openBodies = 0;

  const http: HttpClient = {
    async request(request): Promise<HttpClientResponse> {
      const answer = script(request, requests.length);
      requests.push(request);
      if (answer instanceof Error) throw answer;
      if (answer.delayMs !== undefined) await node.clock.sleep(answer.delayMs, request.signal);
      return {
        status: answer.status ?? 200,
        headers: answer.headers ?? {},
        body: body(answer, request.signal),
      };
    },
    async [Symbol.asyncDispose]() {},
  };
  async function* body(
    answer: ScriptedResponse,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Uint8Array, void> {
    openBodies++;
    try {
      for (const step of answer.steps ?? []) {
        signal?.throwIfAborted();
        if ("waitMs" in step) await node.clock.sleep(step.waitMs, signal);
        else if ("fail" in step) throw step.fail;
        else yield bytesOf(step.send);
      }
      if (answer.open === true) await node.clock.sleep(2 ** 40, signal);
    } finally {
      openBodies--;
    }
  }

  const httpClient = (options: HttpClientOptions): HttpClient => {
    const index = clientOptions.push(options) - 1;
    return {
      ...http,
      request(request) {
        requestClients.push(index);
        return http.request(request);
      },
    };
  };
  return {
    simulation,
    runtime: { ...node, log: silentLogger, network: { ...node.network, httpClient } },
    requests,
    queries: (part) =>
      requests
        .filter(({ target }) => target.includes(part))
        .map(({ target }) => {
          return Object.fromEntries(new URLSearchParams(target.split("?")[1] ?? ""));
        }),
    clientOptions,
    requestClients,
    openBodies: () => openBodies,
  };
}

/** A response with a JSON body. */
export function json(value: unknown, status = 200, headers: HttpHeaders = {}): ScriptedResponse {
  return { status, headers, steps: [{ send: value }] };
}

function bytesOf(value: unknown): Uint8Array {
  if (value instanceof Uint8Array) return value;
  return new TextEncoder().encode(typeof value === "string" ? value : `${JSON.stringify(value)}\n`);
}
