import { NetworkError, type HttpClient, type HttpHandler } from "@meridian/runtime";

/** An HTTP client that calls a handler directly, without a network or any delay. */
export function httpTo(handler: HttpHandler): HttpClient {
  const closing = new AbortController();
  return {
    async request({ method, target, headers = {}, body = new Uint8Array(), signal }) {
      signal?.throwIfAborted();
      closing.signal.throwIfAborted();
      const either = signal === undefined ? closing.signal : AbortSignal.any([signal, closing.signal]);
      const response = await handler({
        method,
        target,
        headers: Object.fromEntries(
          Object.entries(headers).map(([name, value]) => [name.toLowerCase(), [value].flat().join(", ")]),
        ),
        body,
        client: { address: "127.0.0.1", port: 1 },
        signal: either,
      });
      return { status: response.status, headers: response.headers, body: chunks(response.body, either) };
    },
    async [Symbol.asyncDispose]() {
      closing.abort(new NetworkError("Closed", "the HTTP client is closed; create a new one"));
    },
  };
}

async function* chunks(
  body: Uint8Array | AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void> {
  signal.throwIfAborted();
  if (body instanceof Uint8Array) {
    if (body.length > 0) yield body;
    return;
  }
  for await (const chunk of body) {
    signal.throwIfAborted();
    yield chunk;
  }
  // A handler ends its body on abort, but the client must see an error and not a clean end.
  signal.throwIfAborted();
}
