import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import test from "node:test";
import { ReusedClient, silentLogger, type Endpoint } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { Simulation } from "@meridian/runtime/sim";
import { FrameReader, toFrame } from "../message/frame-reader.ts";
import { parseMessage } from "../message/message.ts";
import { caseZoneText, concat, hex, loadZone, question } from "../testdata/case-zone.ts";
import { datapaths } from "../testdata/dns-command.ts";
import { UdpWorkers } from "../workers/udp-workers.ts";
import { Authority, type AuthorityOptions } from "./authority.ts";
import { RateLimit, type RateLimitOptions } from "./rate-limit.ts";
import { serveDns } from "./serve-dns.ts";

/* Floods a running server and counts the responses that pass the rate limit. Virtual time makes the bounds exact. */

const endpoint = { address: "10.0.0.2", port: 53 };
const seed = 11;

interface Tally {
  full: number;
  truncated: number;
  silent: number;
}

/** Sends queries at a fixed rate, and counts full, truncated and dropped responses. */
async function flood(options: {
  readonly message: Uint8Array;
  readonly seconds: number;
  readonly perSecond: number;
  readonly limit?: RateLimitOptions;
  readonly from?: readonly string[];
}): Promise<Tally> {
  const { message, seconds, perSecond, limit = {}, from = ["10.0.1.1"] } = options;
  const sim = new Simulation({ seed });
  const node = sim.node({ name: "server", addresses: [endpoint.address] });
  const client = sim.node({ name: "client", addresses: [...from] });
  const authority = new Authority({ ...node.runtime, rateLimit: RateLimit.create({ seed, ...limit }) });
  authority.setZone(loadZone(caseZoneText));
  await sim.complete(serveDns(node.runtime, { authority, listen: [endpoint] }));
  const tally: Tally = { full: 0, truncated: 0, silent: seconds * perSecond };
  const onDatagram = (datagram: Uint8Array): void => {
    tally.silent--;
    if ((datagram[2]! & 2) === 0) tally.full++;
    else tally.truncated++;
  };
  const sockets = await sim.complete(
    Promise.all(from.map((address) => client.runtime.network.bindUdp({ address, port: 0, onDatagram }))),
  );
  for (let ms = 0; ms < seconds * 1_000; ms++) {
    for (let index = 0; index < perSecond / 1_000; index++) {
      sockets[(ms + index) % sockets.length]!.send(message, endpoint);
    }
    await sim.run({ untilMs: sim.nowMs + 1 });
  }
  await sim.run({ untilMs: sim.nowMs + 1_000 });
  return tally;
}

const www = question("www.p.test", "A");

test("under 5,000 identical queries a second, the limit passes and every second excess response slips", async () => {
  const tally = await flood({ message: www, seconds: 3, perSecond: 5_000 });
  // A burst of one second's worth, then 1,000 a second. Network jitter shifts the last few.
  assert.ok(Math.abs(tally.full - 4_000) <= 10, JSON.stringify(tally));
  assert.ok(Math.abs(tally.truncated - tally.silent) <= 1, JSON.stringify(tally));
});

test("error responses have a lower limit", async () => {
  const refused = question("www.example.org", "A");
  const tally = await flood({ message: refused, seconds: 2, perSecond: 1_000 });
  assert.ok(Math.abs(tally.full - 150) <= 3, JSON.stringify(tally));
});

test("hosts in one network share an account", async () => {
  const from = Array.from({ length: 50 }, (_, index) => `10.0.1.${index + 1}`);
  const tally = await flood({ message: www, seconds: 2, perSecond: 2_000, limit: { perSecond: 100 }, from });
  assert.ok(Math.abs(tally.full - 300) <= 3, JSON.stringify(tally));
});

test("a slipped response is never longer than its query", async () => {
  const authority = new Authority({
    ...new Simulation({ seed }).node({ name: "server", addresses: ["10.0.0.2"] }).runtime,
    rateLimit: RateLimit.create({ seed, perSecond: 1, slip: 1 }),
  });
  authority.setZone(loadZone(caseZoneText));
  const client = {
    address: "192.0.2.1",
    port: 4321,
    transport: "udp",
    octets: Uint8Array.of(192, 0, 2, 1),
  } as const;
  const output = new Uint8Array(4096);
  const message = question("www.p.test", "A");
  const lengths = [1, 2, 3].map(() =>
    authority.answer(message, 0, message.length, { ...client, octetCount: 4 }, output),
  );
  assert.ok(lengths[0]! > message.length);
  assert.deepEqual(lengths.slice(1), [message.length, message.length]);
});

test("log-only mode sends every response", async () => {
  const tally = await flood({
    message: www,
    seconds: 2,
    perSecond: 2_000,
    limit: { perSecond: 10, logOnly: true },
  });
  assert.deepEqual(tally, { full: 4_000, truncated: 0, silent: 0 });
});

/** Sends a query with a cookie. Returns `undefined` if it is dropped. */
type AskWithCookie = (cookie: Uint8Array, asked?: Uint8Array) => Uint8Array | undefined;

function withCookies(options: Partial<AuthorityOptions>): AskWithCookie {
  const { runtime } = new Simulation({ seed }).node({ name: "server", addresses: ["10.0.0.2"] });
  const authority = new Authority({ ...runtime, ...options });
  authority.setZone(loadZone(caseZoneText));
  const client = new ReusedClient("udp", { address: "192.0.2.1", port: 4321 });
  const output = new Uint8Array(4096);
  return (cookie, asked = www) => {
    const option = concat(hex("000a"), Uint8Array.of(0, cookie.length), cookie);
    const opt = concat(hex("00 0029 04d0 00000000"), Uint8Array.of(0, option.length), option);
    const message = concat(asked, opt);
    message[11] = 1;
    const length = authority.answer(message, 0, message.length, client, output);
    return length === 0 ? undefined : output.slice(0, length);
  };
}

const clientCookie = new Uint8Array(8).fill(1);
const madeUpCookie = concat(clientCookie, hex("01000000 00000000"), new Uint8Array(8).fill(9));

function cookieOf(answer: Uint8Array | undefined): Uint8Array {
  const option = parseMessage(answer!).edns!.options.find(({ code }) => code === 10);
  return option!.octets;
}

test("a valid cookie exempts a client from the limit, and an invalid one does not", () => {
  const ask = withCookies({ rateLimit: RateLimit.create({ seed, perSecond: 10, slip: 0 }) });
  const cookie = cookieOf(ask(clientCookie));
  const passed = (value: Uint8Array): number =>
    Array.from({ length: 100 }, () => ask(value)).filter((answer) => answer !== undefined).length;
  assert.equal(passed(madeUpCookie), 9);
  assert.equal(passed(cookie), 100);
});

test("over noCookieOctetsMax, a client without a valid cookie gets TC and a cookie", () => {
  const ask = withCookies({ noCookieOctetsMax: 300 });
  const big = question("big.p.test", "TXT");
  const first = ask(clientCookie, big)!;
  const isTruncated = (answer: Uint8Array): boolean => (answer[2]! & 2) !== 0;
  assert.ok(isTruncated(first) && first.length <= 300);
  assert.ok(isTruncated(ask(madeUpCookie, big)!));
  const whole = ask(cookieOf(first), big)!;
  assert.ok(!isTruncated(whole) && whole.length > 500);
  assert.ok(!isTruncated(ask(clientCookie)!), "short responses need no cookie");
});

test("TCP responses are not rate limited", async () => {
  const sim = new Simulation({ seed });
  const node = sim.node({ name: "server", addresses: [endpoint.address] });
  const client = sim.node({ name: "client", addresses: ["10.0.1.1"] });
  const authority = new Authority({ ...node.runtime, rateLimit: RateLimit.create({ seed, perSecond: 10 }) });
  authority.setZone(loadZone(caseZoneText));
  await sim.complete(serveDns(node.runtime, { authority, listen: [endpoint] }));
  const connection = await sim.complete(client.runtime.network.connectTcp({ to: endpoint }));
  const reading = (async () => {
    const frames = new FrameReader();
    let count = 0;
    for await (const chunk of connection.received) {
      for (const frame of frames.read(chunk)) if (typeof frame !== "string" && (frame[2]! & 2) === 0) count++;
    }
    return count;
  })();
  await sim.complete(connection.write(concat(...Array.from({ length: 1_000 }, () => toFrame(www)))));
  await sim.complete(connection.end());
  assert.equal(await sim.complete(reading), 1_000);
});

for (const [name, exemptLoopback] of [
  ["is exempt by default", true],
  ["is limited if exemptLoopback is false", false],
] as const)
  for (const { datapath, skip } of datapaths) {
    test(`on real sockets loopback ${name} (${datapath})`, { skip, timeout: 30_000 }, async () => {
      const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
      const rateLimit = RateLimit.create({ seed, perSecond: 20, exemptLoopback });
      const authority = new Authority({ ...runtime, rateLimit });
      authority.setZone(loadZone(caseZoneText));
      const threads = datapath === "dgram" ? undefined : new UdpWorkers(runtime, { authority, threads: 2 });
      await using server = await serveDns(runtime, {
        authority,
        listen: [{ address: "127.0.0.1", port: 0 }],
        serveUdp: threads?.serveUdp,
      });
      // Few enough that all responses fit in the client's receive buffer.
      const count = 150;
      const tally = await sendBurst(server.local[0]!, count);
      const { slipped, dropped } = rateLimit.counters;
      const limited = [...slipped, ...dropped].reduce((sum, count) => sum + count, 0);
      assert.equal(tally.full + limited, count);
      assert.equal(tally.truncated, slipped[0]);
      if (exemptLoopback) assert.equal(tally.full, count);
      else assert.ok(tally.truncated > 0 && dropped[0]! > 0, JSON.stringify(tally));
    });
  }

/** Sends `count` queries, then repeats a sentinel query until it is answered, which marks the end of the responses. */
async function sendBurst(to: Endpoint, count: number): Promise<Tally> {
  const socket = createSocket("udp4");
  const tally: Tally = { full: 0, truncated: 0, silent: count };
  const ended = new Promise<void>((resolve) => {
    socket.on("message", (datagram) => {
      if (datagram.readUInt16BE(0) === 9) return resolve();
      tally.silent--;
      if ((datagram[2]! & 2) === 0) tally.full++;
      else tally.truncated++;
    });
  });
  socket.bind(0, "127.0.0.1");
  await once(socket, "listening");
  for (let sent = 0; sent < count; sent++) socket.send(www, to.port, to.address);
  const last = question("mail.p.test", "MX", { id: 9 });
  socket.send(last, to.port, to.address);
  const again = setInterval(() => socket.send(last, to.port, to.address), 500);
  await ended;
  clearInterval(again);
  socket.close();
  return tally;
}
