import assert from "node:assert/strict";
import { Authority, parseMessage, serveDns } from "@meridian/dns";
import type { StreamServer, StreamServerOptions, UdpServerOptions } from "@meridian/runtime";
import { framesOf, fuzzRuntime, fuzzZone, BufferedConnection, inPieces } from "./fuzz-runtime.ts";

let accept: StreamServerOptions["onConnection"] | undefined;
const runtime = fuzzRuntime({
  network: {
    serveStreams: async ({ onConnection, address, port }): Promise<StreamServer> => {
      accept = onConnection;
      return {
        local: { address, port },
        stop() {},
        setTls() {},
        [Symbol.asyncDispose]: async () => {},
      };
    },
    serveUdp: async ({ address, port }: UdpServerOptions) => ({
      local: { address, port },
      [Symbol.asyncDispose]: async () => {},
    }),
  },
});
const authority = new Authority({ ...runtime, rateLimit: false });
authority.setZone(fuzzZone());
await serveDns(runtime, {
  authority,
  listen: [{ address: "192.0.2.53", port: 53 }],
  proxies: ["192.0.2.128/25"],
});
assert.ok(accept !== undefined);

/**
 * The input is a client's TCP stream. The first byte selects whether the client is a proxy and whether it reads its
 * responses, and the second gives the number of split points. The responses must not depend on the splits or on
 * backpressure.
 */
export function fuzz(given: Uint8Array): void {
  const [how = 0, cuts = 0] = given;
  const octets = Uint8Array.from(given.subarray(2 + (cuts & 31)));
  const lengths = given.subarray(2, 2 + (cuts & 31));
  const address = (how & 1) === 0 ? "192.0.2.1" : "192.0.2.200";
  const atOnce = converse([octets.slice()], { address, isSlow: false });
  const inParts = converse(inPieces(octets, lengths), { address, isSlow: (how & 2) !== 0 });
  assert.equal(inParts.ended, atOnce.ended);
  for (const frame of inParts.frames) assert.ok(parseMessage(frame).response);
  // A broken stream is reset, which discards unsent responses.
  if (atOnce.ended === "ended") assert.deepEqual(inParts.frames.map(headOf), atOnce.frames.map(headOf));
}

function converse(
  pieces: readonly Uint8Array[],
  { address, isSlow }: { readonly address: string; readonly isSlow: boolean },
): { readonly frames: readonly Uint8Array[]; readonly ended: BufferedConnection["ended"] } {
  const connection = new BufferedConnection({ address, port: 4_000 });
  const sink = accept!(connection);
  for (const piece of pieces) {
    if (connection.ended !== "open") break;
    connection.congested = isSlow;
    sink.onOctets(piece);
    piece.fill(0xee);
    for (let drains = 0; connection.congested && drains < 1_000 && connection.ended === "open"; drains++) {
      connection.congested = false;
      connection.flush();
      sink.onDrain();
    }
  }
  if (connection.ended === "open") sink.onEnd();
  assert.notEqual(connection.ended, "open", "the server keeps a connection that the client closed");
  connection.flush();
  sink.onClose();
  return { frames: framesOf(connection.sent), ended: connection.ended };
}

/** Summarizes a response, ignoring the order of its records, which rotates. */
function headOf(frame: Uint8Array): unknown {
  return [frame.length, ...frame.subarray(0, 12)];
}
