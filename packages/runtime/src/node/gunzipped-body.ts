import { once } from "node:events";
import { createGunzip, type Gunzip } from "node:zlib";

import type { HttpBody, HttpClientResponse } from "../network.ts";
import { networkFailure } from "./network-failure.ts";
import { BodyConsumer } from "./body-consumer.ts";
import { plainBytes } from "./bytes.ts";

/** Size of decompressed chunks. Large chunks have less overhead and give a decoder several objects at a time. */
const chunkBytes = 128 * 1024;

/** Decompresses a gzip response, and returns any other unchanged. `attempt` is the prefix of error messages. */
export function gunzipped(response: HttpClientResponse, attempt: string): HttpClientResponse {
  const { "content-encoding": encoding, "content-length": _, ...headers } = response.headers;
  if (encoding?.toLowerCase() !== "gzip") return response;
  return { ...response, headers, body: gunzippedBody(response.body, attempt) };
}

function gunzippedBody(body: HttpBody, attempt: string): HttpBody {
  return {
    async *[Symbol.asyncIterator]() {
      const gunzip = createGunzip({ chunkSize: chunkBytes });
      const feeding = feed(body, gunzip);
      try {
        for await (const chunk of gunzip as AsyncIterable<Uint8Array>) yield plainBytes(chunk);
      } catch (error) {
        throw await causeOf(feeding, networkFailure(attempt, error));
      } finally {
        gunzip.destroy(); // also stops feed()
        await feeding.catch(() => {});
      }
      await feeding;
    },
    async drain(take, backpressure) {
      const gunzip = createGunzip({ chunkSize: chunkBytes });
      const feeding = feed(body, gunzip);
      const consumer = new BodyConsumer(take, backpressure);
      gunzip.on("data", (chunk: Uint8Array) => {
        consumer.pass(chunk, gunzip);
        if (consumer.hasFailed) gunzip.destroy();
      });
      let failure: unknown;
      gunzip.once("error", (error) => (failure = error));
      await once(gunzip, "close").catch(() => {});
      if (!consumer.hasFailed && failure !== undefined) {
        throw await causeOf(feeding, networkFailure(attempt, failure));
      }
      await feeding.catch((error: unknown) => (failure = error));
      consumer.throwIfFailed();
      if (failure !== undefined) throw failure;
    },
  };
}

/** Prefers the error of the underlying body, because a truncated gzip stream is only its symptom. */
async function causeOf(feeding: Promise<void>, otherwise: unknown): Promise<unknown> {
  return feeding.then(
    () => otherwise,
    (error: unknown) => error,
  );
}

/** Writes the body to `gunzip` with backpressure. Resolves at the end of the body, or when `gunzip` is destroyed. */
async function feed(body: HttpBody, gunzip: Gunzip): Promise<void> {
  try {
    for await (const chunk of body) {
      if (gunzip.destroyed) return;
      if (!gunzip.write(chunk)) await drained(gunzip);
    }
    if (!gunzip.destroyed) gunzip.end();
  } catch (error) {
    gunzip.destroy();
    throw error;
  }
}

/** Resolves when the stream drains or closes. */
function drained(gunzip: Gunzip): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      gunzip.off("drain", done).off("close", done);
      resolve();
    };
    gunzip.on("drain", done).on("close", done);
  });
}
