import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createSocket } from "node:dgram";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

import type { Endpoint } from "../../endpoint.ts";
import { deferred, type AnswerDatagram, type DatagramClient } from "../../network.ts";
import { nodeClock } from "../node-clock.ts";
import { loadLibc } from "./libc.ts";
import { mmsgAvailability, probeMmsg } from "./mmsg-availability.ts";
import { MmsgBatch } from "./mmsg-batch.ts";
import { assertPortFree, openMmsgSocket } from "./mmsg-socket.ts";

const availability = mmsgAvailability();
const skip = availability.available ? false : availability.reason;

/** Echoes each datagram, prefixed with the client's address as the server saw it. */
// oxlint-disable-next-line max-params -- the shape of AnswerDatagram
const echoClient: AnswerDatagram = (input, offset, length, client, output) => {
  if (input[offset] === 0x21) return 0;
  const seen = new TextEncoder().encode(`${client.address} ${client.port} ${client.octetCount} `);
  output.set(seen);
  output.set(input.subarray(offset, offset + length), seen.length);
  return seen.length + length;
};

test("an unsupported platform is reported as unavailable, with a reason", () => {
  const reasons = [
    { platform: "win32", arch: "x64" },
    { platform: "linux", arch: "s390x" },
  ].map((machine) => probeMmsg(machine));
  assert.deepEqual(reasons, [
    { available: false, reason: "recvmmsg is not supported on win32" },
    { available: false, reason: "unsupported architecture s390x" },
  ]);
});

for (const { address, bound } of [
  { address: "127.0.0.1", bound: "127.0.0.1" },
  { address: "::1", bound: "::1" },
  { address: "127.0.0.77", bound: "0.0.0.0" },
  { address: "::1", bound: "::" },
]) {
  test(`a socket on ${bound} replies from the queried address ${address}`, { skip }, async () => {
    using socket = openMmsgSocket({ address: bound, port: 0 });
    using batch = new MmsgBatch(socket.descriptor, { width: 4 });
    assert.ok(socket.receiveBufferBytes > 0);
    const client = await openClient({ address, port: socket.local.port });
    // Ten datagrams span several batches. "!" gets no response, so later responses have another index than their query.
    const texts = ["a", "!", "b", "!", "!", "c", "d", "x".repeat(20_000), "!", "e"];
    for (const text of texts) await client.send(text);
    await serveUntil({ batch, answer: echoClient, received: texts.length });
    const expected = texts.filter((text) => text !== "!");
    await client.until(expected.length);
    const own = `${client.local.address} ${client.local.port} ${address.includes(":") ? 16 : 4} `;
    assert.deepEqual(client.got.toSorted(), expected.map((text) => own + text).toSorted());
    assert.deepEqual([batch.received, batch.answered, batch.unsendable], [texts.length, expected.length, 0]);
    client.close();
  });
}

test("a deferred datagram can be answered later from any batch on the same socket", { skip }, async () => {
  using socket = openMmsgSocket({ address: "0.0.0.0", port: 0 });
  using batch = new MmsgBatch(socket.descriptor);
  using other = new MmsgBatch(socket.descriptor, { width: 1 });
  const client = await openClient({ address: "127.0.0.5", port: socket.local.port });
  const kept: { message: Uint8Array; client: DatagramClient; peer: Uint8Array }[] = [];
  await client.send("later");
  await client.send("again");
  const defer = (message: Uint8Array, from: DatagramClient, peer: Uint8Array): void =>
    void kept.push({ message, client: from, peer });
  await serveUntil({ batch, answer: () => deferred, received: 2, defer });
  for (const { message, client: from, peer } of kept) {
    assert.deepEqual([from.address, from.port], [client.local.address, client.local.port]);
    other.reply(peer, Uint8Array.from([...message, 0x21]));
  }
  await client.until(2);
  assert.deepEqual(client.got, ["later!", "again!"]);
  client.close();
});

test("sockets of one process share a port that cannot be bound exclusively", { skip }, () => {
  using first = openMmsgSocket({ address: "127.0.0.1", port: 0 });
  using second = openMmsgSocket(first.local);
  assert.deepEqual(second.local, first.local);
  assert.throws(() => assertPortFree(first.local), { name: "NetworkError", code: "AddressInUse" });
  assert.throws(() => openMmsgSocket({ address: "192.0.2.250", port: 0 }), { code: "AddressNotAvailable" });
  assert.throws(() => openMmsgSocket({ address: "ns.example", port: 0 }), { code: "Unreachable" });
});

test("a response that cannot be sent does not block the rest of the batch", { skip }, async () => {
  using socket = openMmsgSocket({ address: "127.0.0.1", port: 0 });
  using batch = new MmsgBatch(socket.descriptor);
  const client = await openClient(socket.local);
  for (const text of ["a", "b", "c"]) await client.send(text);
  let answers = 0;
  // 65,535 bytes are more than a datagram over IPv4 can hold: EMSGSIZE.
  // oxlint-disable-next-line max-params -- the shape of AnswerDatagram
  const answer: AnswerDatagram = (...args) => (answers++ === 1 ? args[4].length : echoClient(...args));
  await serveUntil({ batch, answer, received: 3 });
  await client.until(2);
  assert.equal(batch.unsendable, 1);
  assert.deepEqual(
    client.got.map((text) => text.at(-1)),
    ["a", "c"],
  );
  client.close();
});

test("serving a closed socket throws", { skip }, () => {
  const socket = openMmsgSocket({ address: "127.0.0.1", port: 0 });
  using batch = new MmsgBatch(socket.descriptor);
  socket[Symbol.dispose]();
  assert.throws(() => batch.serve(echoClient, { wait: false }), { code: "EBADF" });
});

test("a call with the wrong arguments is rejected before it reaches C", { skip }, () => {
  const libc = loadLibc();
  assert.throws(() => Reflect.apply(libc.recvmmsg, undefined, [0, 0, 0]), /5 arguments/);
  assert.throws(() => Reflect.apply(libc.sendmmsg, undefined, [0, "nothing", 0, 0]), /expected number/);
});

test("100,000 datagrams stay intact under heavy garbage collection", { skip, timeout: 120_000 }, async () => {
  const program = fileURLToPath(new URL("../../testdata/mmsg-storm.js", import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, ["--expose-gc", program, "100000"]);
  assert.match(stdout, /^100000 answered, 0 wrong\n$/);
});

async function serveUntil(options: {
  readonly batch: MmsgBatch;
  readonly answer: AnswerDatagram;
  readonly received: number;
  readonly defer?: (message: Uint8Array, client: DatagramClient, peer: Uint8Array) => void;
}): Promise<void> {
  const { batch, answer, received, defer } = options;
  for (let tries = 0; batch.received < received; tries++) {
    assert.ok(tries < 250, `only ${batch.received} of ${received} datagrams arrived`);
    batch.serve(answer, { wait: true, defer });
    await nodeClock.sleep(0, new AbortController().signal);
  }
}

async function openClient(server: Endpoint): Promise<{
  readonly local: Endpoint;
  readonly got: string[];
  send(text: string): Promise<void>;
  until(count: number): Promise<void>;
  close(): void;
}> {
  const socket = createSocket(server.address.includes(":") ? "udp6" : "udp4");
  const got: string[] = [];
  let onGot = (): void => {};
  socket.on("message", (octets) => {
    got.push(octets.toString());
    onGot();
  });
  // The socket is connected, so it drops responses from any address but the queried one.
  await new Promise<void>((resolve) => socket.connect(server.port, server.address, resolve));
  return {
    local: socket.address(),
    got,
    send: (text) =>
      new Promise((resolve, reject) =>
        socket.send(text, (error) => (error === null ? resolve() : reject(error))),
      ),
    until: (count) =>
      new Promise((resolve) => {
        onGot = () => {
          if (got.length >= count) resolve();
        };
        onGot();
      }),
    close: () => socket.close(),
  };
}
