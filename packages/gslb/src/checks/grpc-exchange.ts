// oxlint-disable-next-line no-restricted-imports -- it only frames HTTP/2, over a connection from runtime.network
import { connect, type IncomingHttpHeaders } from "node:http2";
import { Duplex } from "node:stream";
import type { Clock, TcpConnection } from "@meridian/runtime";
import type { ProbeResult } from "../decide/health/health-check-state.ts";
import { responseBytesMax, userAgent, type HttpProbe } from "./http-exchange.ts";

/** An uncompressed gRPC message starts with a zero byte and its length in four bytes. */
const prefixBytes = 5;
/** A `HealthCheckResponse` whose field 1, `status`, is `SERVING`. */
const serving = Buffer.of(0x08, 0x01);
/** A longer response is decoded over several event loop iterations, because tiny frames and compressed headers are slow to decode. */
const bytesPerStep = 1_024;

/** Calls `grpc.health.v1.Health/Check` once. */
export async function grpcExchange(
  connection: TcpConnection,
  { host, path, headers = [], grpcService = "" }: HttpProbe,
  { hasTls, clock }: { readonly hasTls: boolean; readonly clock: Pick<Clock, "sleep"> },
): Promise<ProbeResult> {
  const socket = streamOf(connection, clock);
  // The URL is not used, because the connection exists.
  const session = connect("http://localhost", {
    createConnection: () => socket,
    settings: { enablePush: false },
  });
  try {
    return await new Promise<ProbeResult>((resolve, reject) => {
      session.on("error", reject);
      const call = session.request({
        "user-agent": userAgent,
        ...Object.fromEntries(headers.map(([name, value]) => [name.toLowerCase(), value])),
        ":method": "POST",
        ":scheme": hasTls ? "https" : "http",
        ":authority": host,
        ":path": path,
        "content-type": "application/grpc",
        te: "trailers",
      });
      const fields: IncomingHttpHeaders = {};
      const start = Buffer.alloc(prefixBytes + serving.length);
      let filled = 0;
      call.on("response", (head) => Object.assign(fields, head));
      call.on("trailers", (trailers) => Object.assign(fields, trailers));
      call.on("data", (chunk: Buffer) => (filled += chunk.copy(start, filled)));
      call.on("error", reject);
      call.on("close", () => {
        if (fields[":status"] === undefined) return reject(new Error("the server sent no HTTP/2 response"));
        const status = start.subarray(prefixBytes);
        const isServing = fields["grpc-status"] === "0" && status.equals(serving);
        resolve({
          kind: "responded",
          status: Number(fields[":status"]),
          ...(!isServing && { mismatch: "not serving" }),
        });
      });
      call.end(requestMessage(grpcService));
    });
  } finally {
    session.destroy();
  }
}

/** A `HealthCheckRequest` whose field 1 is the service. The name has at most 127 bytes, so its length takes one. */
function requestMessage(service: string): Buffer {
  const message =
    service === "" ? Buffer.of() : Buffer.concat([Buffer.of(0x0a, service.length), Buffer.from(service)]);
  return Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message]);
}

function streamOf(connection: TcpConnection, clock: Pick<Clock, "sleep">): Duplex {
  const stream = new Duplex({
    read: () => {},
    // oxlint-disable-next-line promise/no-callback-in-promise -- the stream wants a callback
    write: (chunk: Uint8Array, _encoding, done) => void connection.write(chunk).then(() => done(), done),
  });
  const forward = async (): Promise<void> => {
    let bytes = 0;
    for await (const chunk of connection.received) {
      if ((bytes += chunk.length) > responseBytesMax) throw new Error("the response is too large");
      for (let at = 0; at < chunk.length && !stream.destroyed; at += bytesPerStep) {
        if (bytes > bytesPerStep) await clock.sleep(0);
        stream.push(Buffer.from(chunk.subarray(at, at + bytesPerStep)));
      }
    }
    stream.push(null);
  };
  stream.on("error", () => {}); // the session reports it
  forward().catch((error: unknown) => stream.destroy(error as Error));
  return stream;
}
