import { connect } from "node:http2";
import type { ClientHttp2Session } from "node:http2";
import { forEachParallel } from "@meridian/runtime";
import { grpcMessage } from "./grpc-message.ts";

const putConcurrency = 64;

/**
 * Writes directly to etcd over plaintext gRPC, at a few thousand puts per second. Each put gets its own revision, like
 * a write by kube-apiserver. Puts batched in a transaction would share a revision, which Kubernetes clients never see.
 */
export class EtcdWriter implements Disposable {
  readonly #session: ClientHttp2Session;

  constructor(url: string) {
    this.#session = connect(url);
    this.#session.on("error", () => {}); // each put reports its own error
  }

  async putAll(
    count: number,
    entry: (index: number) => readonly [key: string, value: string],
  ): Promise<void> {
    await forEachParallel(Array(count).keys(), putConcurrency, (index) => this.#put(...entry(index)));
  }

  [Symbol.dispose](): void {
    this.#session.destroy();
  }

  #put(key: string, value: string): Promise<void> {
    return new Promise((resolve, reject) => {
      const stream = this.#session.request({
        ":method": "POST",
        ":path": "/etcdserverpb.KV/Put",
        "content-type": "application/grpc",
        te: "trailers",
      });
      stream.on("trailers", (trailers) => {
        if (trailers["grpc-status"] === "0") resolve();
        else
          reject(
            new Error(
              `etcd returned gRPC status ${String(trailers["grpc-status"])}: ${String(trailers["grpc-message"])}`,
            ),
          );
      });
      stream.on("error", reject);
      stream.on("close", () => reject(new Error("etcd closed the stream without a response")));
      stream.resume();
      stream.end(grpcMessage([key, value]));
    });
  }
}
