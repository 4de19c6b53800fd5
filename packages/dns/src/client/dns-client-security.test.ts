import assert from "node:assert/strict";
import test from "node:test";
import type { AnswerDatagram, Runtime, TcpConnection } from "@meridian/runtime";
import { Simulation, type SimNode } from "@meridian/runtime/sim";
import { FrameReader, toFrame } from "../message/frame-reader.ts";
import { composeMessage, parseMessage, type Edns, type Message } from "../message/message.ts";
import { parseTsigKey } from "../tsig/tsig-key.ts";
import { TsigKeyring } from "../tsig/tsig-keyring.ts";
import { verifyRequest } from "../tsig/verify-request.ts";
import { DnsClient } from "./dns-client.ts";
import type { DnsQueryOptions } from "./query.ts";
import type { Verdict } from "./verdict.ts";

const key = parseTsigKey({
  name: "k",
  algorithm: "hmac-sha256",
  secret: "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=",
});
const at = (octet: number): { address: string; port: number } => ({ address: `10.0.0.${octet}`, port: 53 });
const address = { name: "www.p.test", type: "A", class: 1, ttl: 5, data: "192.0.2.1" };

interface Fixture {
  readonly sim: Simulation;
  readonly client: DnsClient;
  readonly server: SimNode;
  readonly ask: (more?: Partial<DnsQueryOptions>) => Promise<Verdict>;
}

function setup(): Fixture {
  const sim = new Simulation({ seed: 1 });
  const client = new DnsClient(sim.node({ name: "client", addresses: ["10.0.0.1"] }).runtime);
  const server = sim.node({ name: "server", addresses: [at(2).address] });
  return {
    sim,
    client,
    server,
    ask: (more = {}) =>
      sim.complete(
        client.query({ name: "www.p.test", type: "A", servers: [at(2)], deadlineMs: 2_000, ...more }),
      ),
  };
}

type Reply = (question: Message, raw: Uint8Array) => Uint8Array | undefined;

function replyTo(question: Message, more: Partial<Message>): Uint8Array {
  return composeMessage({ id: question.id, questions: question.questions, response: true, ...more });
}

async function serveUdp({ network }: Runtime, reply: Reply): Promise<void> {
  // oxlint-disable-next-line max-params -- the shape of AnswerDatagram
  const answer: AnswerDatagram = (input, offset, length, _client, output) => {
    const raw = input.slice(offset, offset + length);
    const octets = reply(parseMessage(raw), raw) ?? new Uint8Array();
    output.set(octets);
    return octets.length;
  };
  await network.serveUdp({ ...at(2), answer });
}

interface TcpCounts {
  opened: number;
  ended: number;
}

/** Serves queries over TCP and counts the connections. */
async function serveTcp(
  { network }: Runtime,
  reply: Reply,
  onConnection: (connection: TcpConnection) => void = () => {},
): Promise<TcpCounts> {
  const counts = { opened: 0, ended: 0 };
  const serve = async (connection: TcpConnection): Promise<void> => {
    const frames = new FrameReader();
    for await (const chunk of connection.received)
      for (const frame of frames.read(chunk)) {
        if (typeof frame === "string") continue;
        const octets = reply(parseMessage(frame.slice()), frame.slice());
        if (octets !== undefined) await connection.write(toFrame(octets));
      }
  };
  await network.listenTcp({
    ...at(2),
    onConnection(connection) {
      counts.opened++;
      onConnection(connection);
      const end = (): void => {
        counts.ended++;
      };
      serve(connection).then(end, end);
    },
  });
  return counts;
}

const cookieOf = ({ edns }: Message): Uint8Array | undefined =>
  edns?.options.find(({ code }) => code === 10)?.octets;
const ednsWith = (cookie: Uint8Array): Message["edns"] => ({
  payloadSize: 1232,
  version: 0,
  dnssecOk: false,
  options: [{ code: 10, octets: cookie }],
});
const serverCookie = new Uint8Array(16).fill(9);

test("every query has a client cookie, and the server cookie once it is known", async () => {
  const { server, ask } = setup();
  const seen: Uint8Array[] = [];
  await serveUdp(server.runtime, (question) => {
    const cookie = cookieOf(question)!;
    seen.push(cookie);
    return replyTo(question, {
      answers: [address],
      edns: ednsWith(Uint8Array.of(...cookie.slice(0, 8), ...serverCookie))!,
    });
  });
  assert.equal((await ask()).state, "answered");
  assert.equal((await ask()).state, "answered");
  assert.deepEqual(
    seen.map((cookie) => cookie.length),
    [8, 24],
  );
  assert.deepEqual(seen[1]!.slice(0, 8), seen[0]);
  assert.deepEqual(seen[1]!.slice(8), serverCookie);
});

test("a response with the wrong client cookie is ignored", async () => {
  const { server, ask } = setup();
  const socket = await server.runtime.network.bindUdp({
    ...at(2),
    onDatagram(datagram, from) {
      const question = parseMessage(datagram);
      const forged = replyTo(question, {
        answers: [{ ...address, data: "192.0.2.66" }],
        edns: ednsWith(new Uint8Array(24))!,
      });
      socket.send(forged, from);
      socket.send(
        replyTo(question, {
          answers: [address],
          edns: ednsWith(Uint8Array.of(...cookieOf(question)!, ...serverCookie))!,
        }),
        from,
      );
    },
  });
  const verdict = await ask();
  assert.ok(verdict.state === "answered");
  assert.equal(verdict.records[0]?.data, "192.0.2.1");
});

test("a response that lacks the expected server cookie is retried over TCP", async () => {
  const { server, ask } = setup();
  let forged = false;
  await serveUdp(server.runtime, (question) =>
    forged
      ? replyTo(question, { answers: [{ ...address, data: "192.0.2.66" }], edns: plain })
      : replyTo(question, {
          answers: [address],
          edns: ednsWith(Uint8Array.of(...cookieOf(question)!.slice(0, 8), ...serverCookie))!,
        }),
  );
  const first = async (): Promise<string> => {
    const verdict = await ask({ deadlineMs: 600 });
    if (verdict.state !== "answered") return verdict.state === "unreachable" ? verdict.reason : verdict.rcode;
    return verdict.records[0]!.data;
  };
  assert.equal(await first(), "192.0.2.1");
  forged = true;
  assert.equal(await first(), "the response had no server cookie, and the retry over TCP failed");
  // The cookie is now forgotten, in case the server has disabled cookies.
  assert.equal(await first(), "192.0.2.66");
  forged = false;
  assert.equal(await first(), "192.0.2.1");
  forged = true;
  const tcp = await serveTcp(server.runtime, (question) => replyTo(question, { answers: [address] }));
  assert.equal(await first(), "192.0.2.1");
  assert.equal(tcp.opened, 1);
});

const plain: Edns = { payloadSize: 1232, version: 0, dnssecOk: false, options: [] };

test("BADCOOKIE is retried with the new cookie, and then over TCP", async () => {
  for (const stubborn of [false, true]) {
    const { server, ask } = setup();
    let asked = 0;
    await serveUdp(server.runtime, (question) => {
      asked++;
      const cookie = cookieOf(question)!;
      const edns = ednsWith(Uint8Array.of(...cookie.slice(0, 8), ...serverCookie))!;
      return cookie.length === 24 && !stubborn
        ? replyTo(question, { answers: [address], edns })
        : replyTo(question, { rcode: 23, edns });
    });
    const tcp = await serveTcp(server.runtime, (question) => replyTo(question, { answers: [address] }));
    assert.equal((await ask()).state, "answered");
    assert.deepEqual([asked, tcp.opened], [2, stubborn ? 1 : 0]);
  }
});

test("the extended response code is read from the OPT record", async () => {
  const { server, ask } = setup();
  await serveUdp(server.runtime, (question) =>
    replyTo(question, {
      rcode: 16,
      answers: [address],
      edns: { payloadSize: 512, version: 0, dnssecOk: false, options: [] },
    }),
  );
  assert.deepEqual(await ask(), { state: "refused", rcode: "BADVERS", server: at(2) });
});

test("a response with malformed RDATA is ignored", async () => {
  const { server, ask } = setup();
  await serveUdp(server.runtime, (question) => {
    const reply = replyTo(question, { answers: [{ ...address, type: "TXT", data: '"ab"' }] });
    // Claim a string of 255 octets in RDATA of only three.
    reply[reply.length - 3] = 255;
    return reply;
  });
  assert.deepEqual(await ask({ type: "TXT", deadlineMs: 600 }), {
    state: "unreachable",
    reason: "query timed out",
  });
});

test("a signed query accepts only signed responses", async () => {
  const { server, ask } = setup();
  const keyring = new TsigKeyring([key]);
  let lie = false;
  await serveUdp(server.runtime, (question, raw) => {
    const verdict = verifyRequest(raw, { keyring, clock: server.runtime.clock });
    assert.ok(verdict.kind === "verified");
    const reply = replyTo(question, { answers: [address] });
    return lie ? reply : verdict.signer.sign(reply);
  });
  assert.equal((await ask({ key })).state, "answered");
  lie = true;
  assert.deepEqual(await ask({ key, deadlineMs: 600 }), {
    state: "unreachable",
    reason: "the response is unsigned",
    unverified: true,
    unproved: true,
  });
});

test("after BADTIME, the client retries with the server's clock offset", async () => {
  const { sim, server, ask } = setup();
  server.skewMs = 3_600_000;
  const keyring = new TsigKeyring([key]);
  const verdicts: string[] = [];
  await serveUdp(server.runtime, (question, raw) => {
    const verdict = verifyRequest(raw, { keyring, clock: server.runtime.clock });
    verdicts.push(verdict.kind);
    if (verdict.kind === "failed") return verdict.seal(replyTo(question, { rcode: 9 }));
    assert.ok(verdict.kind === "verified");
    return verdict.signer.sign(replyTo(question, { answers: [address] }));
  });
  assert.equal((await ask({ key })).state, "answered");
  assert.equal((await ask({ key })).state, "answered");
  assert.deepEqual(verdicts, ["failed", "verified", "verified"]);
  assert.ok(sim.nowMs < 400);
});

test("NOTIFY is signed, and acknowledged only by a signed reply", async () => {
  const { sim, server, client } = setup();
  const keyring = new TsigKeyring([key]);
  let seen = 0;
  await serveUdp(server.runtime, (question, raw) => {
    const verdict = verifyRequest(raw, { keyring, clock: server.runtime.clock });
    assert.ok(verdict.kind === "verified");
    const reply = composeMessage({
      id: question.id,
      opcode: 4,
      questions: question.questions,
      response: true,
    });
    return ++seen < 3 ? reply : verdict.signer.sign(reply);
  });
  const results = await sim.complete(client.notify({ zone: "p.test", servers: [at(2)], key }));
  assert.deepEqual(results, [{ server: at(2), acknowledged: true, rcode: "NOERROR" }]);
  assert.equal(seen, 3);
});

test("TCP queries share one connection, which closes when idle", async () => {
  const { sim, server, client } = setup();
  const tcp = await serveTcp(server.runtime, (question) =>
    replyTo(question, { answers: [{ ...address, name: question.questions[0]!.name }] }),
  );
  const questions = Array.from({ length: 50 }, (_, index) =>
    client.query({
      name: `n${index}.p.test`,
      type: "A",
      servers: [at(2)],
      deadlineMs: 2_000,
      transport: "tcp",
    }),
  );
  const verdicts = await sim.complete(Promise.all(questions));
  for (const [index, verdict] of verdicts.entries()) {
    assert.ok(verdict.state === "answered");
    assert.equal(verdict.records[0]?.name, `n${index}.p.test`);
  }
  assert.deepEqual(tcp, { opened: 1, ended: 0 });
  await sim.run({ untilMs: sim.nowMs + 5_000 });
  assert.deepEqual(tcp, { opened: 1, ended: 1 });
});

test("a query over TLS is padded to 128 octets", async () => {
  const { server, ask } = setup();
  const lengths: number[] = [];
  await serveTcp(server.runtime, (question, raw) => {
    lengths.push(raw.length);
    return replyTo(question, { answers: [{ ...address, name: question.questions[0]!.name }] });
  });
  for (let length = 1; length < 60; length += 7)
    assert.equal((await ask({ transport: "tls", name: `${"n".repeat(length)}.p.test` })).state, "answered");
  assert.deepEqual(new Set(lengths), new Set([128]));
});

test("pipelined responses may arrive in any order", async () => {
  const { sim, server, client } = setup();
  const held: { connection: TcpConnection; octets: Uint8Array }[] = [];
  await server.runtime.network.listenTcp({
    ...at(2),
    onConnection: (connection) => void serve(connection),
  });
  async function serve(connection: TcpConnection): Promise<void> {
    const frames = new FrameReader();
    for await (const chunk of connection.received)
      for (const frame of frames.read(chunk)) {
        if (typeof frame === "string") continue;
        const question = parseMessage(frame.slice());
        const record = { ...address, name: question.questions[0]!.name };
        held.push({ connection, octets: toFrame(replyTo(question, { answers: [record] })) });
        if (held.length < 3) continue;
        for (const { connection: to, octets } of held.reverse()) await to.write(octets);
      }
  }
  const names = ["a.p.test", "b.p.test", "c.p.test"];
  const verdicts = await sim.complete(
    Promise.all(
      names.map((name) =>
        client.query({ name, type: "A", servers: [at(2)], deadlineMs: 2_000, transport: "tcp" }),
      ),
    ),
  );
  assert.deepEqual(
    verdicts.map((verdict) => verdict.state === "answered" && verdict.records[0]?.name),
    names,
  );
});

test("a connection is closed when the server sends more messages than it was asked for", async () => {
  const { sim, server, ask } = setup();
  const open: TcpConnection[] = [];
  const tcp = await serveTcp(
    server.runtime,
    (question) => replyTo(question, { answers: [address] }),
    (connection) => open.push(connection),
  );
  const unsolicited = toFrame(composeMessage({ response: true }));
  for (let count = 0; count <= 16; count++) {
    assert.equal((await ask({ transport: "tcp" })).state, "answered");
    assert.deepEqual(tcp, { opened: 1, ended: 0 });
    await sim.complete(open[0]!.write(unsolicited));
    await sim.run({ untilMs: sim.nowMs + 500 });
  }
  assert.deepEqual(tcp, { opened: 1, ended: 1 });
  assert.equal((await ask({ transport: "tcp" })).state, "answered");
});

test("responses to cancelled queries do not close the connection", async () => {
  const { sim, server, client, ask } = setup();
  const open: TcpConnection[] = [];
  const late: Uint8Array[] = [];
  const tcp = await serveTcp(
    server.runtime,
    (question) => {
      const reply = replyTo(question, { answers: [address] });
      return question.questions[0]!.name === address.name ? reply : void late.push(toFrame(reply));
    },
    (connection) => open.push(connection),
  );
  const stop = new AbortController();
  const query = { name: "slow.p.test", type: "A", servers: [at(2)], deadlineMs: 2_000, signal: stop.signal };
  for (let count = 0; count < 100; count++) client.query({ ...query, transport: "tcp" }).catch(() => {});
  await sim.run({ untilMs: sim.nowMs + 500 });
  await ask({ transport: "tcp" });
  stop.abort();
  await ask({ transport: "tcp" });
  await sim.complete(open[0]!.write(Buffer.concat(late)));
  assert.equal((await ask({ transport: "tcp" })).state, "answered");
  assert.deepEqual([late.length, tcp.opened], [100, 1]);
});

test("the client reconnects after the server closes the connection", async () => {
  const { sim, server, ask } = setup();
  const open: TcpConnection[] = [];
  const tcp = await serveTcp(
    server.runtime,
    (question) => replyTo(question, { answers: [address] }),
    (connection) => open.push(connection),
  );
  assert.equal((await ask({ transport: "tcp" })).state, "answered");
  for (const connection of open) connection.destroy();
  assert.equal((await ask({ transport: "tcp" })).state, "answered");
  await sim.run({ untilMs: sim.nowMs + 5_000 });
  assert.equal((await ask({ transport: "tcp" })).state, "answered");
  assert.equal(tcp.opened, 3);
});

test("a connection that opens after its query timed out is closed", async () => {
  const { sim, server, ask } = setup();
  const counts = await serveTcp(server.runtime, (question) => replyTo(question, { answers: [address] }));
  sim.setLink("client", "server", { delayMs: { min: 1_000, max: 1_000 } });
  assert.equal((await ask({ transport: "tcp", deadlineMs: 500 })).state, "unreachable");
  await sim.run({ untilMs: sim.nowMs + 10_000 });
  assert.deepEqual(counts, { opened: 1, ended: 1 });
});

test("a server without TCP is retried with backoff until the deadline", async () => {
  const { sim, ask } = setup();
  assert.equal((await ask({ transport: "tcp", deadlineMs: 1_500 })).state, "unreachable");
  assert.ok(sim.nowMs >= 1_499 && sim.nowMs < 1_600, `${sim.nowMs}`);
});

test("closing the client fails queries in flight", async () => {
  const { sim, server, client } = setup();
  await serveTcp(server.runtime, () => undefined);
  const asked = client.query({
    name: "www.p.test",
    type: "A",
    servers: [at(2)],
    deadlineMs: 500,
    transport: "tcp",
  });
  sim.schedule(100, () => void client[Symbol.asyncDispose]());
  assert.equal((await sim.complete(asked)).state, "unreachable");
});
