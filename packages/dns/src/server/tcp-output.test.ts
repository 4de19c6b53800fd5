import assert from "node:assert/strict";
import { test } from "node:test";
import type { AnswerDatagram, DatagramClient, StreamConnection } from "@meridian/runtime";
import { TcpOutput } from "./tcp-output.ts";

/** Sends a response of one byte, and returns what the connection was given. */
function send(output: TcpOutput, byte: number, isQueued: boolean) {
  const sent: Uint8Array[] = [];
  const connection = { send: (bytes: Uint8Array) => sent.push(bytes) > 0 && !isQueued };
  const answer: AnswerDatagram = (...[, , , , response]) => {
    response[0] = byte;
    return 1;
  };
  output.add(answer, new Uint8Array(), 0, 0, {} as DatagramClient);
  const held = output.flush(connection as unknown as StreamConnection);
  return { bytes: sent[0]!, held };
}

test("small responses that are sent at once allocate no buffer", () => {
  const output = new TcpOutput();
  assert.equal(send(output, 1, false).bytes.buffer, send(output, 2, false).bytes.buffer);
});

test("a queued response is not overwritten, and its whole buffer is returned", () => {
  const output = new TcpOutput();
  const { bytes, held } = send(output, 1, true);
  send(output, 2, false);
  assert.deepEqual([...bytes], [0, 1, 1]);
  assert.equal(held?.length, bytes.buffer.byteLength);
});
