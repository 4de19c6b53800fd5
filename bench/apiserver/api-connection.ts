import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import type { RunningServer } from "./servers.ts";

const windowBytes = 16 * 1024 * 1024;

/**
 * One HTTP/2 connection to an API server. It parses no responses, because it shares the machine with the server that it
 * measures.
 */
export class ApiConnection implements Disposable {
  readonly #session: ClientHttp2Session;
  readonly #authorization: string;

  constructor({ url, caPem, token }: RunningServer) {
    this.#session = connect(url, { ca: caPem, settings: { initialWindowSize: windowBytes } });
    this.#session.once("connect", () => this.#session.setLocalWindowSize(windowBytes));
    // The open streams report the error too.
    this.#session.on("error", () => {});
    this.#authorization = `Bearer ${token}`;
  }

  /** Returns the chunks of the response body. Rejects unless the request succeeded. */
  request(method: string, path: string, body?: string): Promise<Buffer[]> {
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = [];
      let status = 0;
      this.#open(method, path, body)
        .on("response", (headers) => (status = headers[":status"] ?? 0))
        .on("data", (chunk: Buffer) => chunks.push(chunk))
        .on("error", reject)
        .on("end", () => {
          if (status >= 200 && status < 300) resolve(chunks);
          else reject(new Error(`${method} ${path}: ${status} ${Buffer.concat(chunks).toString()}`));
        });
    });
  }

  /** Resolves when the watch is established. `received` resolves after `events` events, or rejects if it ends first. */
  watch(path: string, events: number): Promise<{ readonly received: Promise<void> }> {
    const stream = this.#open("GET", path);
    let lines = 0;
    const received = new Promise<void>((resolve, reject) => {
      stream.on("data", (chunk: Buffer) => {
        for (let at = chunk.indexOf("\n"); at >= 0; at = chunk.indexOf("\n", at + 1)) lines++;
        if (lines >= events) resolve();
      });
      stream.on("close", () => reject(new Error(`a watch ended after ${lines} of ${events} events`)));
    });
    return new Promise((resolve, reject) => {
      stream.on("response", () => resolve({ received })).on("error", reject);
      received.catch(reject);
    });
  }

  [Symbol.dispose](): void {
    this.#session.destroy();
  }

  #open(method: string, path: string, body?: string): ClientHttp2Stream {
    const stream = this.#session.request({
      ":method": method,
      ":path": path,
      authorization: this.#authorization,
      accept: "application/json",
      "user-agent": "bench",
      ...(body !== undefined && { "content-type": "application/json" }),
    });
    if (body !== undefined) stream.end(body);
    return stream;
  }
}
