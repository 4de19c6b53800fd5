import assert from "node:assert/strict";
import { test } from "node:test";
import { deferred, silentLogger, type Runtime, type StreamConnection } from "@meridian/runtime";
import { toFrame } from "../message/frame-reader.ts";
import { ProxySources } from "./proxy-sources.ts";
import { TcpSessions, type TcpSessionsOptions } from "./tcp-sessions.ts";

const message = new Uint8Array(10_000).fill(7);

/** Opens a connection whose client does not read, and sends it `message` in two parts. */
function sendInParts(options: Pick<TcpSessionsOptions, "answer" | "requests">) {
  const runtime = { clock: { monotonicMs: () => 0, after() {} }, log: silentLogger } as unknown as Runtime;
  const proxies = new ProxySources([]);
  const sessions = new TcpSessions(runtime, { ...options, proxies, limits: {}, onIdleMs() {} });
  const queued: Uint8Array[] = [];
  const connection = {
    remote: { address: "10.0.0.1", port: 1 },
    get congested() {
      return queued.length > 0;
    },
    send(bytes: Uint8Array) {
      queued.push(bytes);
      return false;
    },
    pause() {},
    resume() {},
  };
  const sink = sessions.accept(connection as unknown as StreamConnection, "tcp");
  const frame = toFrame(message);
  sink.onOctets(frame.subarray(0, 5_000));
  sink.onOctets(frame.subarray(5_000));
  return { sink, queued };
}

for (const event of ["onDrain", "onClose"] as const) {
  test(`a query's buffer is freed when it is answered, and a queued answer's by ${event}`, () => {
    const inputs: Uint8Array[] = [];
    const { sink, queued } = sendInParts({
      answer(input) {
        inputs.push(input);
        return 5_000;
      },
      requests: () => undefined,
    });
    const lengths = () => [...inputs, ...queued].map(({ buffer }) => buffer.byteLength);
    assert.deepEqual(lengths(), [0, 5_002]);
    sink[event]();
    assert.deepEqual(lengths(), [0, 0]);
  });
}

test("a handler can keep the message of a deferred request", async () => {
  const kept: Uint8Array[] = [];
  const { sink } = sendInParts({
    answer: () => deferred,
    requests: () => ({
      async *handle(request) {
        kept.push(request.message);
        yield* [];
      },
    }),
  });
  await new Promise(setImmediate);
  sink.onClose();
  assert.deepEqual(kept, [message]);
});
