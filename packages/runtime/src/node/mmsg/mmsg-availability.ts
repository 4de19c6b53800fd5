import { arch, endianness, platform } from "node:os";

import { messageOf } from "../../error-text.ts";
import type { AnswerDatagram } from "../../network.ts";
import { loadLibc } from "./libc.ts";
import { MmsgBatch } from "./mmsg-batch.ts";
import { openMmsgSocket } from "./mmsg-socket.ts";
import { composeSocketAddress } from "./socket-address.ts";

/** Whether `openMmsgSocket` and `MmsgBatch` work here, and if not, why. */
export type MmsgAvailability =
  { readonly available: true } | { readonly available: false; readonly reason: string };

/** The 64-bit architectures that use Linux's generic socket option numbers. */
const architectures: readonly string[] = ["x64", "arm64", "riscv64", "loong64"];

let known: MmsgAvailability | undefined;

/**
 * Checks whether the mmsg datapath works, once per thread. It runs a self-test over loopback, because a mismatched
 * native call would corrupt memory.
 */
export function mmsgAvailability(): MmsgAvailability {
  return (known ??= probeMmsg({ platform: platform(), arch: arch() }));
}

/** Like `mmsgAvailability`, but uncached and for the given platform and architecture. */
export function probeMmsg(machine: { readonly platform: string; readonly arch: string }): MmsgAvailability {
  if (machine.platform !== "linux") return unavailable(`recvmmsg is not supported on ${machine.platform}`);
  if (!architectures.includes(machine.arch) || endianness() !== "LE")
    return unavailable(`unsupported architecture ${machine.arch}`);
  try {
    loadLibc();
  } catch (error) {
    return unavailable(`failed to load koffi: ${firstLineOf(error)}`);
  }
  try {
    return selfTest("127.0.0.1");
  } catch {
    // A machine may have IPv6 only.
  }
  try {
    return selfTest("::1");
  } catch (error) {
    return unavailable(`the loopback self-test failed: ${firstLineOf(error)}`);
  }
}

const sizes = [12, 13, 9_000];

/** Sends datagrams to its own socket, which replies once to each. All of them must arrive intact and in order. */
function selfTest(address: string): MmsgAvailability {
  using socket = openMmsgSocket({ address, port: 0 });
  using batch = new MmsgBatch(socket.descriptor, { width: 8 });
  const own = composeSocketAddress(socket.local) ?? new Uint8Array();
  const seen: string[] = [];
  // oxlint-disable-next-line max-params -- the shape of AnswerDatagram
  const answer: AnswerDatagram = (input, offset, length, client, output) => {
    const isQuery = input[offset] === 1;
    const fromOwn = client.address === address && client.port === socket.local.port;
    seen.push(describeDatagram(isQuery, length, input[offset + length - 1] === 7 && fromOwn));
    if (!isQuery) return 0;
    output.set(input.subarray(offset, offset + length));
    output[0] = 2;
    return length;
  };
  for (const size of sizes) batch.reply(own, new Uint8Array(size).fill(1, 0, 1).fill(7, size - 1));
  const expected = [true, false].flatMap((isQuery) =>
    sizes.map((size) => describeDatagram(isQuery, size, true)),
  );
  // Two batches are enough, but on a busy machine a receive may time out.
  for (let tries = 0; tries < 50 && seen.length < expected.length; tries++)
    batch.serve(answer, { wait: true });
  if (seen.join() === expected.join()) return { available: true };
  return unavailable(
    `the loopback self-test received ${seen.join() || "nothing"} instead of ${expected.join()}`,
  );
}

function describeDatagram(isQuery: boolean, length: number, isIntact: boolean): string {
  return `${isQuery ? "query" : "response"} of ${length} bytes${isIntact ? "" : " (corrupt)"}`;
}

function unavailable(reason: string): MmsgAvailability {
  return { available: false, reason };
}

function firstLineOf(error: unknown): string {
  return messageOf(error).split("\n")[0]!;
}
