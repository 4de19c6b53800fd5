import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createSocket } from "node:dgram";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import test, { after, before } from "node:test";
import { promisify } from "node:util";
import { deferred, silentLogger, type Endpoint, type Runtime, type UdpServer } from "@meridian/runtime";
import { mmsgAvailability, nodeRuntime, openMmsgSocket } from "@meridian/runtime/node";
import type { ZoneSigning } from "../dnssec/online-signer.ts";
import { composeMessage, parseMessage, type Message } from "../message/message.ts";
import { Authority } from "../server/authority.ts";
import { caseZoneText, loadZone } from "../testdata/case-zone.ts";
import { ManualClock } from "../testdata/signed-zone.ts";
import { SocketWorker } from "./socket-worker.ts";
import { UdpWorkers } from "./udp-workers.ts";
import { WorkerControl } from "./worker-control.ts";

const run = promisify(execFile);
const availability = mmsgAvailability();
const skip = availability.available ? false : availability.reason;
const address = "127.0.0.1";

let folder: string;
let runtime: Runtime;
const warnings: { message: string; error: unknown }[] = [];

before(async () => {
  folder = await mkdtemp(path.join(tmpdir(), "meridian-workers-"));
  const log = {
    ...silentLogger,
    warn: (message: string, fields?: { error?: unknown }) =>
      void warnings.push({ message, error: fields?.error }),
  };
  runtime = nodeRuntime({ dataFolder: folder, log });
});

after(() => rm(folder, { recursive: true }));

interface Serving extends AsyncDisposable {
  readonly workers: UdpWorkers;
  readonly authority: Authority;
  readonly local: Endpoint;
  readonly server: UdpServer;
}

async function serve(threads: number, listen: Endpoint = { address, port: 0 }): Promise<Serving> {
  const authority = new Authority(runtime);
  authority.setZone(loadZone(caseZoneText));
  const workers = new UdpWorkers(runtime, { authority, threads });
  const server = await workers.serveUdp({ ...listen, answer: authority.answer });
  return {
    workers,
    authority,
    local: server.local,
    server,
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

function question(name: string, more: Partial<Message> = {}): Uint8Array {
  return composeMessage({ id: 7, questions: [{ name, type: "A", class: 1 }], ...more });
}

/** Queries with retries, from a new source port each time, so that any thread may answer. */
async function ask(to: Endpoint, message: Uint8Array): Promise<Message> {
  for (let tries = 1; ; tries++) {
    const socket = createSocket(to.address.includes(":") ? "udp6" : "udp4");
    const answer = await new Promise<Buffer | undefined>((resolve) => {
      const cancel = runtime.clock.after(2_000, () => resolve(undefined));
      socket.on("message", (octets) => {
        cancel();
        resolve(octets);
      });
      socket.send(message, to.port, to.address);
    });
    socket.close();
    if (answer !== undefined) return parseMessage(answer);
    assert.ok(tries < 3, "no answer");
  }
}

for (const shared of [address, "::1"])
  test(`threads share a port on ${shared} and answer its queries`, { skip }, async () => {
    await using serving = await serve(3, { address: shared, port: 0 });
    for (let index = 0; index < 24; index++) {
      const answer = await ask(serving.local, question("www.p.test"));
      assert.equal(answer.answers.length, 2);
    }
    // A thread counts a batch once it has sent the answers.
    while (serving.workers.counters.received < 24) await runtime.clock.sleep(1);
    const { received, answered, unsendable, deferredLost } = serving.workers.counters;
    assert.deepEqual([answered === received, unsendable, deferredLost], [true, 0, 0]);
  });

test("a query that arrives while paused is answered from the zones loaded meanwhile", { skip }, async () => {
  const authority = new Authority(runtime);
  const workers = new UdpWorkers(runtime, { authority, threads: 1, paused: true });
  await using server = await workers.serveUdp({ address, port: 0, answer: authority.answer });
  const answer = ask(server.local, question("www.p.test"));
  await runtime.clock.sleep(200);
  authority.setZone(loadZone(caseZoneText));
  workers.resume();
  assert.equal((await answer).answers.length, 2);
});

test("worker threads see the publication lease expire without a message", { skip }, async () => {
  await using serving = await serve(1);
  const rcode = async (): Promise<number> =>
    (await ask(serving.local, question("localtargets-www.p.test"))).rcode;
  assert.equal(await rcode(), 3);
  // The clocks of two threads differ by some microseconds.
  serving.authority.lease?.renew(-1_000);
  assert.equal(await rcode(), 2);
  serving.authority.lease?.renew(60_000);
  assert.equal(await rcode(), 3);
});

test(
  "the main thread answers deferred messages through the socket that received them",
  { skip },
  async () => {
    const authority = new Authority(runtime);
    authority.setZone(loadZone(caseZoneText));
    const workers = new UdpWorkers(runtime, { authority, threads: 2 });
    const update = question("p.test", { opcode: 5 });
    const seen: { address: string; port: number; octets: string }[] = [];
    await using server = await workers.serveUdp({
      address: "0.0.0.0",
      port: 0,
      answer: (...args) =>
        ((args[0][args[1] + 2] ?? 0) & 0x78) === 0x28 ? deferred : authority.answer(...args),
      defer(message, client, reply) {
        seen.push({
          address: client.address,
          port: client.port,
          octets: client.octets.subarray(0, client.octetCount).join("."),
        });
        const answer = Uint8Array.from(message);
        answer[2] = 0xa8;
        void runtime.clock.sleep(5).then(() => reply(answer));
      },
    });
    const to = { address: "127.0.0.9", port: server.local.port };
    const fromPipeline = await ask(to, update);
    assert.deepEqual([fromPipeline.opcode, fromPipeline.response], [5, true]);
    assert.deepEqual([seen[0]?.address, seen[0]?.octets], [address, address]);
    // The main thread's authority answers a NOTIFY for a served zone synchronously.
    const notify = composeMessage({
      id: 8,
      opcode: 4,
      questions: [{ name: "p.test", type: "SOA", class: 1 }],
    });
    const notified = await ask(to, notify);
    assert.deepEqual([notified.opcode, notified.rcode, authority.counters.notifies], [4, 0, 1]);
    await settled(() => Promise.resolve(String(workers.counters.deferred)), "2");
  },
);

test("every thread immediately sees changed, added and removed zones", { skip }, async () => {
  await using serving = await serve(2);
  const seen = async (name: string): Promise<string> => {
    const answers = [];
    for (let index = 0; index < 8; index++) answers.push(await ask(serving.local, question(name)));
    return [...new Set(answers.map((message) => `${message.rcode}:${message.answers.length}`))].join();
  };
  assert.equal(await seen("host.other.test"), "5:0");
  serving.authority.setZone(
    loadZone(
      "$ORIGIN other.test.\n@ 30 SOA ns host 1 7200 1800 86400 30\n@ 30 NS ns.p.test.\nhost 30 A 192.0.2.9\n",
    ),
  );
  assert.equal(await seen("host.other.test"), "0:1");
  serving.authority.zone("other.test")?.replace(new Map([["host.other.test", []]]));
  assert.equal(await seen("host.other.test"), "3:0");
  serving.authority.removeZone("other.test");
  assert.equal(await seen("host.other.test"), "5:0");
});

test("restarts a crashed thread, and answers the queries that arrived meanwhile", { skip }, async () => {
  const authority = new Authority(runtime);
  authority.setZone(loadZone(caseZoneText));
  const socket = openMmsgSocket({ address, port: 0 });
  let starts = 0;
  const worker = new SocketWorker(runtime, {
    socket,
    // The second start fails immediately, so the third one happens after a backoff.
    start: () => ({
      shared: authority.share(),
      signings: [],
      slot: 1,
      proxies: ++starts === 2 ? ["no network"] : [],
    }),
    onDeferred() {},
  });
  await worker.ready;
  warnings.length = 0;
  worker.post({ kind: "sign", signing: {} as ZoneSigning });
  await settled(() => Promise.resolve(String(warnings.length)), "1");
  const answers = [1, 2, 3].map(() => ask(socket.local, question("www.p.test")));
  for (const { answers: records } of await Promise.all(answers)) assert.equal(records.length, 2);
  assert.equal(starts, 3);
  const expected = "DNS worker thread exited; restarting it";
  assert.deepEqual(
    warnings.map(({ message, error }) => [message, error instanceof Error]),
    [
      [expected, true],
      [expected, true],
    ],
  );
  await worker.close();
});

test("replaces a thread only while it makes no progress", { skip }, async (t) => {
  const authority = new Authority(runtime);
  authority.setZone(loadZone(caseZoneText));
  const clock = new ManualClock();
  const after: typeof clock.after = (ms, call) => (ms === 0 ? runtime.clock : clock).after(ms, call);
  const workers = new UdpWorkers(
    { ...runtime, clock: { ...runtime.clock, after } },
    { authority, threads: 1 },
  );
  await using server = await workers.serveUdp({ address, port: 0, answer: authority.answer });
  const answered = async () =>
    assert.equal((await ask(server.local, question("www.p.test"))).answers.length, 2);
  warnings.length = 0;
  for (let round = 0; round < 10; round++) {
    await answered();
    clock.advance(2);
  }
  assert.equal(warnings.length, 0);
  t.mock.method(WorkerControl.prototype, "takeProgress", () => false);
  clock.advance(10);
  await settled(async () => String(warnings[0]?.error), "Error: the worker thread made no progress for 10 s");
  await answered();
});

test("serveUdp rejects if a thread fails to start", { skip }, async () => {
  const authority = new Authority(runtime);
  const workers = new UdpWorkers(runtime, { authority, threads: 2, proxies: ["no network"] });
  const asked = { address, port: 0, answer: authority.answer };
  await assert.rejects(workers.serveUdp(asked), { code: "BadRecord" });
});

test("rejects a port that is in use, and releases the port on close", { skip }, async () => {
  const serving = await serve(2);
  await assert.rejects(serve(2, serving.local), { name: "NetworkError", code: "AddressInUse" });
  await assert.rejects(runtime.network.serveUdp({ ...serving.local, answer: () => 0 }), {
    code: "AddressInUse",
  });
  await serving[Symbol.asyncDispose]();
  await using again = await serve(1, serving.local);
  assert.equal((await ask(again.local, question("www.p.test"))).answers.length, 2);
});

test("answers all queued datagrams at shutdown", { skip }, async () => {
  const serving = await serve(1);
  const socket = createSocket("udp4");
  const got = new Set<number>();
  const total = 300;
  const all = new Promise<void>((resolve) =>
    socket.on("message", (octets) => {
      got.add(octets.readUInt16BE(0));
      if (got.size === total) resolve();
    }),
  );
  await new Promise<void>((resolve) => socket.connect(serving.local.port, address, resolve));
  socket.setRecvBufferSize(4 << 20);
  const message = question("www.p.test");
  const sent = [];
  for (let id = 0; id < total; id++) {
    const copy = Uint8Array.from(message);
    copy[0] = id >>> 8;
    copy[1] = id;
    sent.push(
      new Promise<void>((resolve, reject) =>
        socket.send(copy, (error) => (error === null ? resolve() : reject(error))),
      ),
    );
  }
  await Promise.all(sent);
  await serving[Symbol.asyncDispose]();
  await all;
  socket.close();
});

test(
  "all threads are replaced under load, and no query is lost",
  { skip, timeout: 120_000 },
  async (context) => {
    await using serving = await serve(2);
    const file = path.join(folder, "queries");
    await writeFile(file, "www.p.test A\nnx.p.test A\nalias2.p.test A\n");
    const { address: to, port } = serving.local;
    const load = run("dnsperf", [
      "-s",
      to,
      "-p",
      String(port),
      "-d",
      file,
      "-l",
      "6",
      "-Q",
      "4000",
      "-c",
      "16",
    ]);
    const finished = load.then(
      ({ stdout }) => stdout,
      (error: unknown) => error,
    );
    let hasEnded = false;
    void finished.then(() => (hasEnded = true));
    while (serving.workers.counters.received === 0 && !hasEnded) await runtime.clock.sleep(20);
    if (hasEnded) {
      const ended = await finished;
      const missing = (ended as { code?: unknown }).code === "ENOENT";
      assert.ok(missing && process.env["CI"] !== "true", String(ended));
      return context.skip("dnsperf is not installed: apt install dnsperf");
    }
    for (let round = 0; round < 3; round++) await serving.workers.restart();
    const report = String(await finished);
    assert.match(report, /Queries lost:\s+0 /, report);
    assert.ok(Number(/Queries completed:\s+(\d+)/.exec(report)?.[1]) > 10_000, report);
  },
);

test(
  "a replacement thread gets its own resources, and deferred replies are sent until the socket closes",
  { skip },
  async () => {
    const authority = new Authority(runtime);
    const socket = openMmsgSocket({ address, port: 0 });
    const { local } = socket;
    const indexes: number[] = [];
    let lost = 0;
    let onReply: (reply: (octets: Uint8Array) => void) => void;
    const deferral = new Promise<(octets: Uint8Array) => void>((resolve) => (onReply = resolve));
    const worker = new SocketWorker(runtime, {
      socket,
      start: (index) => {
        indexes.push(index);
        return { shared: authority.share(), signings: [], slot: 1 + index, proxies: [] };
      },
      onReplyLost: () => lost++,
      onDeferred: (_message, reply) => onReply(reply),
    });
    await worker.ready;
    await worker.restart();
    await worker.restart();
    assert.deepEqual(indexes, [0, 1, 0]);
    const update = question("p.test", { opcode: 5 });
    const answer = ask(local, update);
    const reply = await deferral;
    const closing = worker.close();
    const octets = composeMessage({ id: 7, questions: [], response: true, opcode: 5, rcode: 5 });
    reply(octets);
    assert.equal((await answer).rcode, 5);
    await closing;
    assert.equal(lost, 0);
    reply(octets);
    assert.equal(lost, 1);
  },
);

test(
  "a burst of deferred messages is handled in several turns of the event loop, also at shutdown",
  { skip },
  async () => {
    const authority = new Authority(runtime);
    const socket = openMmsgSocket({ address, port: 0 });
    const paused = new Int32Array(new SharedArrayBuffer(4)).fill(1);
    const perTurn: number[] = [];
    let handled = 0;
    let inTurn = 0;
    // Each message takes 1 ms.
    const clock = { ...runtime.clock, monotonicMs: () => handled };
    const worker = new SocketWorker(
      { ...runtime, clock },
      {
        socket,
        start: () => ({ shared: authority.share(), signings: [], slot: 1, proxies: [], paused }),
        onDeferred: () => {
          handled++;
          if (inTurn++ > 0) return;
          setImmediate(() => {
            perTurn.push(inTurn);
            inTurn = 0;
          });
        },
      },
    );
    await worker.ready;
    await using client = createSocket("udp4");
    const update = question("p.test", { opcode: 5 });
    for (let sent = 0; sent < 60; sent++)
      await new Promise((resolve) => client.send(update, socket.local.port, address, resolve));
    await worker.close();
    assert.equal(handled, 60);
    assert.ok(Math.max(...perTurn) <= 3, perTurn.join());
  },
);

async function settled(read: () => Promise<string>, expected: string): Promise<void> {
  for (let tries = 0; ; tries++) {
    const seen = await read();
    if (seen === expected) return;
    assert.ok(tries < 100, `${seen} and not ${expected}`);
    await runtime.clock.sleep(20);
  }
}
