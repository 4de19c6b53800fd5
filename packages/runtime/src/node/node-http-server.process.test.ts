import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { Agent, request as requestTls } from "node:https";
import { connect as connectHttp2, constants, type ClientHttp2Session } from "node:http2";
import { connect, type Socket } from "node:net";
import { describe, it } from "node:test";

import { collect, toBytes, toText } from "../testdata/contracts/contract-subject.ts";
import { silentLogger } from "../logger.ts";
import { serveMetrics, type MetricsText } from "../metrics-listener.ts";
import type { TlsServerIdentity } from "../tls-options.ts";
import type { HttpClientOptions, HttpHandler, HttpServer, HttpServerOptions } from "../network.ts";
import { NodeHttpClient } from "./node-http-client.ts";
import { serveNodeHttp } from "./node-http-server.ts";
import { createTestCertificates, type PemIdentity } from "./testdata/test-certificates.ts";

const certificates = await createTestCertificates();
const smallHeaders = Object.fromEntries(Array.from({ length: 150 }, (_, index) => [`x${index}`, "x"]));

describe("the HTTPS server", () => {
  it("serves HTTP/1.1 to clients that do not offer HTTP/2", async () => {
    await using server = await serve(whoAmI, certificates.server);
    assert.equal(await askHttp1(server), "nobody");
  });

  it("sends a large body or chunk whole over HTTP/1.1, where it is written in slices", async () => {
    const text = Array.from({ length: 200_000 }, (_, index) => index).join();
    async function* chunks() {
      yield toBytes(text.slice(0, 500_000));
      yield toBytes(text.slice(500_000));
    }
    for (const body of [toBytes(text), chunks()]) {
      await using server = await serve(async () => ({ status: 200, headers: {}, body }), certificates.server);
      assert.equal(await askHttp1(server), text);
    }
  });

  const clients: readonly { name: string; identity?: PemIdentity; answer: string }[] = [
    {
      name: "identifies a client by its certificate",
      identity: certificates.client,
      answer: "ada of engineers, mathematicians",
    },
    { name: "treats a client without a certificate as anonymous", answer: "nobody" },
    {
      name: "treats a certificate from another CA as anonymous",
      identity: certificates.untrusted,
      answer: "nobody",
    },
  ];
  for (const { name, identity, answer } of clients) {
    it(`${name}, over HTTP/2 and HTTP/1.1`, async () => {
      await using server = await serve(whoAmI, { ...certificates.server, clientCaPem: certificates.caPem });
      await using client = openClient(server, { caPem: certificates.caPem, ...identity });
      for (let i = 0; i < 2; i++) {
        const { body } = await client.request({ method: "GET", target: "/" });
        assert.equal(toText(await collect(body)), answer);
      }
      assert.equal(await askHttp1(server, identity), answer);
    });
  }

  it("ignores client certificates when it has no CA for them", async () => {
    await using server = await serve(whoAmI, certificates.server);
    await using client = openClient(server, { caPem: certificates.caPem, ...certificates.client });
    const { body } = await client.request({ method: "GET", target: "/" });
    assert.equal(toText(await collect(body)), "nobody");
  });

  it("closes a streamed body after a HEAD request over HTTP/2", async () => {
    const { handler, closed } = endlessBodies();
    await using server = await serve(handler, certificates.server);
    await using client = openClient(server, { caPem: certificates.caPem });
    assert.equal((await client.request({ method: "HEAD", target: "/" })).status, 200);
    await closed();
  });

  it("survives garbage, incomplete handshakes and vanishing clients", async () => {
    await using server = await serve(whoAmI, certificates.server);
    for (const text of ["GET / HTTP/1.1\r\n\r\n", "\x16\x03\x01", "\0".repeat(1000), ""]) {
      const socket = connect(server.local.port, server.local.address);
      socket.on("error", () => {});
      await once(socket, "connect");
      socket.write(text);
      // A response on this connection shows that the earlier data has been read.
      assert.equal(await askHttp1(server), "nobody");
      socket.resetAndDestroy();
    }
    assert.equal(await askHttp1(server), "nobody");
  });

  it("rejects oversized headers and keeps serving", async () => {
    await using server = await serve(whoAmI, certificates.server);
    await using client = openClient(server, { caPem: certificates.caPem });
    const headers = { "x-large": "x".repeat(100_000) };
    const outcome = await client.request({ method: "GET", target: "/", headers }).then(
      (response) => response.status,
      (error: unknown) => error,
    );
    assert.notEqual(outcome, 200);
    const { body } = await client.request({ method: "GET", target: "/" });
    assert.equal(toText(await collect(body)), "nobody");
  });

  it("responds to an oversized body and then closes its stream", async () => {
    await using server = await serve(whoAmI, certificates.server);
    const session = connectHttp2(`https://127.0.0.1:${server.local.port}`, { ca: certificates.caPem });
    session.on("error", () => {});
    const stream = session.request({ ":path": "/", ":method": "POST" });
    stream.on("error", () => {});
    const answered = new Promise((resolve) => stream.once("response", (head) => resolve(head[":status"])));
    stream.resume();
    const closed = new Promise((resolve) => stream.once("close", resolve));
    stream.write("x".repeat(900));
    stream.write("x".repeat(900));
    assert.equal(await answered, 413);
    await closed;
    session.destroy();
  });

  it("closes a stream whose body stalls, and keeps serving the connection's other streams", async () => {
    await using server = await serve(whoAmI, certificates.server, { requestMs: 100 });
    const session = connectHttp2(`https://127.0.0.1:${server.local.port}`, { ca: certificates.caPem });
    session.on("error", () => {});
    const stalled = session.request({ ":path": "/", ":method": "POST" });
    stalled.on("error", () => {});
    stalled.resume();
    stalled.write("x");
    await new Promise((resolve) => stalled.once("close", resolve));
    const other = session.request({ ":path": "/" });
    const [head] = (await once(other, "response")) as [Record<string, unknown>];
    assert.equal(head[":status"], 200);
    session.destroy();
  });

  it("closes an idle HTTP/2 connection if idleMs is set", async () => {
    await using server = await serve(whoAmI, certificates.server, { idleMs: 100 });
    const session = connectHttp2(`https://127.0.0.1:${server.local.port}`, { ca: certificates.caPem });
    session.on("error", () => {});
    await new Promise((resolve) => session.once("close", resolve));
  });

  it("evicts the longest idle connection at the limit, and refuses new ones if all are busy", async () => {
    const held: (() => void)[] = [];
    let onBothHeld: () => void;
    const bothHeld = new Promise<void>((resolve) => (onBothHeld = resolve));
    const handler: HttpHandler = async ({ target }) => {
      if (target === "/hold") {
        await new Promise<void>((resolve) => {
          if (held.push(resolve) === 2) onBothHeld();
        });
      }
      return { status: 200, headers: {}, body: new Uint8Array() };
    };
    await using server = await serve(handler, certificates.server, { connectionsMax: 2 });
    const open = () => {
      const session = connectHttp2(`https://127.0.0.1:${server.local.port}`, { ca: certificates.caPem });
      session.on("error", () => {});
      const closed = new Promise((resolve) => session.once("close", resolve));
      const ask = async (path: string): Promise<void> => {
        const stream = session.request({ ":path": path });
        stream.resume();
        await once(stream, "response");
        await once(stream, "close");
      };
      return { session, closed, ask };
    };
    const first = open();
    await first.ask("/");
    const second = open();
    await second.ask("/");
    await first.ask("/");
    const third = open();
    await third.ask("/");
    await second.closed;
    const requested = [first.ask("/hold"), third.ask("/hold")];
    await bothHeld;
    const refused = open();
    await refused.closed;
    for (const release of held) release();
    await Promise.all(requested);
    first.session.destroy();
    third.session.destroy();
  });

  for (const [name, count, headers, sentBytes] of [
    ["incomplete bodies", 4, { ":method": "POST" }, 90_000],
    ["unread responses", 4, {}, 0],
    ["large headers", 15, { ":method": "POST", large: "x".repeat(20_000) }, 0],
    ["many small headers", 10, { ":method": "POST", ...smallHeaders }, 0],
    ["open requests", 100, { ":method": "POST" }, 0],
  ] as const)
    it(`closes only the connection whose ${name} fill the buffers`, async () => {
      const body = Uint8Array.from({ length: 90_000 }, (_, index) => index % 251);
      const handler: HttpHandler = async (request) => ({
        status: 200,
        headers: {},
        body: request.method === "GET" ? body : request.body,
      });
      await using server = await serve(handler, certificates.server, {
        bodyBytesMax: 100_000,
        bufferedBytesMax: 300_000,
      });
      const open = (settings = {}) =>
        connectHttp2(`https://127.0.0.1:${server.local.port}`, { ca: certificates.caPem, settings }).on(
          "error",
          () => {},
        );
      const other = open();
      await once(other, "connect");
      const session = open({ initialWindowSize: 0 });
      for (let index = 0; index < count; index++) {
        const stream = session
          .request(headers)
          .on("error", () => {})
          .resume();
        if (sentBytes > 0) stream.write(new Uint8Array(sentBytes));
      }
      await new Promise((resolve) => session.once("close", resolve));
      for (let index = 0; index < 5; index++)
        assert.deepEqual(new Uint8Array(await collect(other.request({ ":method": "POST" }).end(body))), body);
      other.destroy();
    });

  for (const [status, headers] of [
    [405, { ":method": "CONNECT", ":authority": "127.0.0.1:9" }],
    [417, { ":method": "POST", expect: "x" }],
  ] as const)
    it(`closes an unfinished stream after a ${status} response`, async () => {
      await using server = await serve(whoAmI, certificates.server);
      const session = openSession(server);
      const stream = session.request(headers).resume();
      const [head] = (await once(stream, "response")) as [Record<string, unknown>];
      assert.equal(head[":status"], status);
      await once(stream, "close");
      session.destroy();
    });

  it("counts trailers in the buffers", async () => {
    await using server = await serve(whoAmI, certificates.server, { bufferedBytesMax: 20_000 });
    const session = openSession(server);
    const stream = session.request({ ":method": "POST" }, { waitForTrailers: true }).on("error", () => {});
    stream.on("wantTrailers", () => stream.sendTrailers(smallHeaders)).end();
    stream.resume();
    await new Promise((resolve) => session.once("close", resolve));
  });

  it("drops the remaining requests of a connection that it has closed", async (context) => {
    const handler = context.mock.fn(whoAmI);
    await using server = await serve(handler, certificates.server, { bufferedBytesMax: 1 });
    const session = openSession(server);
    await once(session, "remoteSettings");
    for (let index = 0; index < 100; index++) session.request().on("error", () => {});
    await new Promise((resolve) => session.once("close", resolve));
    assert.ok(handler.mock.callCount() <= 1, `${handler.mock.callCount()} requests were handled`);
  });

  it("stops serving a connection that floods it with stream resets", async () => {
    let requested = 0;
    const handler: HttpHandler = async () => {
      requested++;
      return { status: 200, headers: {}, body: new Uint8Array() };
    };
    await using server = await serve(handler, certificates.server);
    const session = connectHttp2(`https://127.0.0.1:${server.local.port}`, { ca: certificates.caPem });
    session.on("error", () => {});
    await once(session, "connect");
    for (let sent = 0; sent < 5_000 && !session.destroyed; sent++) {
      const stream = session.request({ ":path": "/" });
      stream.on("error", () => {});
      const closed = new Promise((resolve) => stream.once("close", resolve));
      stream.close(constants.NGHTTP2_CANCEL);
      if (sent % 100 === 99) await closed;
    }
    session.destroy();
    await using client = openClient(server, { caPem: certificates.caPem });
    await collect((await client.request({ method: "GET", target: "/" })).body);
    assert.ok(requested < 2_000, `${requested} of 5000 requests got through`);
  });
});

describe("the plain HTTP server", () => {
  it("reports the client's address and the requested host", async () => {
    const handler: HttpHandler = async ({ client, headers }) => ({
      status: 200,
      headers: {},
      body: toBytes(`${client.address} asks ${headers["host"]}`),
    });
    await using server = await serve(handler);
    await using client = openClient(server);
    const { body } = await client.request({ method: "GET", target: "/" });
    assert.equal(toText(await collect(body)), `127.0.0.1 asks 127.0.0.1:${server.local.port}`);
  });

  it("responds with 413 to a client that sends its whole body before reading", async () => {
    await using server = await serve(whoAmI);
    for (const sizeBytes of [2_000, 8 * 1024 * 1024]) {
      const socket = connect(server.local.port, server.local.address);
      socket.write(`POST / HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: ${sizeBytes}\r\n\r\n`);
      await new Promise((resolve) => socket.write(new Uint8Array(sizeBytes), resolve));
      assert.match(
        toText(await collect(socket as AsyncIterable<Uint8Array>)),
        /^HTTP\/1.1 413 .*larger than 1000/s,
      );
    }
  });

  it("closes a connection that sends an endless body", async () => {
    await using server = await serve(whoAmI);
    const socket = connect(server.local.port, server.local.address);
    socket.on("error", () => {});
    socket.write("POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 99999999999\r\n\r\n");
    assert.match(
      toText(await collect(socket as AsyncIterable<Uint8Array>)),
      /^HTTP\/1.1 413 .*connection: close/is,
    );
  });

  it("stops discarding a body that arrives in tiny chunks", async () => {
    await using server = await serve(whoAmI);
    const socket = send(server, "POST / HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n");
    const closed = closeOf(socket.setNoDelay().resume());
    // Node may merge the chunks of one read, so each is sent in its own iteration of the event loop.
    for (let count = 0; count < 3_000; count++) {
      socket.write("1\r\nx\r\n");
      await new Promise(setImmediate);
    }
    socket.end("0\r\n\r\n");
    await closed;
    assert.equal(socket.bytesRead, 0);
  });

  it("handles one large body per iteration of the event loop", async () => {
    const events: string[] = [];
    await using server = await serve(
      (request) => {
        events.push("request");
        setImmediate(() => events.push("iteration"));
        return whoAmI(request);
      },
      undefined,
      { bodyBytesMax: 17_000 },
    );
    const post = (connection: string) =>
      `POST / HTTP/1.1\r\nhost: x\r\nconnection: ${connection}\r\ncontent-length: 17000\r\n\r\n${"x".repeat(17_000)}`;
    const socket = connect(server.local.port, "127.0.0.1");
    socket.resume().write(post("keep-alive").repeat(2) + post("close"));
    await once(socket, "close");
    assert.ok(events.indexOf("iteration") < events.lastIndexOf("request"), events.join());
  });

  it("accepts 16 pipelined requests on the metrics port", async () => {
    await using server = await serveMetricsOf();
    const probe = "GET /readyz HTTP/1.1\r\nhost: x\r\n\r\n";
    const responsesTo = async (count: number): Promise<number> => {
      const socket = send(server, probe.repeat(count - 1) + probe.replace("x", "x\r\nconnection: close"));
      let text = "";
      socket.on("data", (chunk) => (text += String(chunk)));
      await closeOf(socket);
      return text.split("200 OK").length - 1;
    };
    assert.equal(await responsesTo(16), 16);
    assert.equal(await responsesTo(17), 0);
  });

  // The server's first bytes show that it has read the request.
  for (const [name, text, event] of [
    ["stalled scrapes", "GET /metrics HTTP/1.1\r\nhost: x\r\n\r\n", "data"],
    [
      "incomplete bodies",
      "POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 9\r\nexpect: 100-continue\r\n\r\n",
      "data",
    ],
    ["incomplete headers", "GET /metrics HT", "connect"],
  ] as const)
    it(`serves probes and a scrape on the metrics port beside 100 ${name}`, async () => {
      const events = new EventEmitter().setMaxListeners(0);
      let scrapes = 0;
      async function* parts(): AsyncGenerator<string> {
        // Only the first scrape makes progress.
        const event = scrapes++ === 0 ? "part" : "never";
        for (let index = 0; index < 100; index++) {
          await once(events, event);
          yield "x";
        }
      }
      await using server = await serveMetricsOf({ parts: async () => parts() });
      await using client = openClient(server);
      const scrape = collect((await client.request({ method: "GET", target: "/metrics" })).body);
      const sockets: Socket[] = [];
      for (let index = 0; index < 100; index++) {
        sockets.push(send(server, text));
        await once(sockets.at(-1)!, event);
        const probe = send(server, "GET /healthz HTTP/1.0\r\n\r\n");
        assert.match(toText(await collect(probe)), /^HTTP\/1.1 200/);
        events.emit("part");
      }
      for (const socket of sockets) socket.destroy();
      assert.equal((await scrape).length, 100);
    });

  it("evicts a connection with an incomplete body rather than refuse a new one", async () => {
    await using server = await serve(whoAmI, undefined, { connectionsMax: 1 });
    const stalled = send(
      server,
      "POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 9\r\nexpect: 100-continue\r\n\r\n",
    );
    await once(stalled, "data");
    assert.match(toText(await collect(send(server, "GET / HTTP/1.0\r\n\r\n"))), /^HTTP\/1.1 200/);
  });

  it("checks the memory while it discards a body", async (context) => {
    const hasMemory = context.mock.fn(() => true);
    await using server = await serve(whoAmI, undefined, { hasMemory });
    await collect(send(server, `POST / HTTP/1.0\r\ncontent-length: 3500000\r\n\r\n${"x".repeat(3_500_000)}`));
    assert.equal(hasMemory.mock.callCount(), 3);
  });

  it("checks the memory while it drops pipelined requests", async (context) => {
    // Whether Node parses further requests after the first dropped one depends on its version.
    const checksFor = async (requestsPerConnection: number): Promise<number> => {
      const hasMemory = context.mock.fn(() => true);
      await using server = await serve(whoAmI, undefined, { hasMemory, streamsMax: 1 });
      const requests = "GET / HTTP/1.1\r\nhost: x\r\n\r\n".repeat(requestsPerConnection);
      for (let count = 0; count < 400; count++) await closeOf(send(server, requests).end().resume());
      return hasMemory.mock.callCount();
    };
    assert.equal((await checksFor(2)) - (await checksFor(1)), 2);
  });

  it("closes a connection that pipelines too many requests", async () => {
    let underWay = 0;
    const handler: HttpHandler = async ({ signal }) => {
      underWay++;
      await once(signal, "abort");
      return { status: 204, headers: {}, body: new Uint8Array() };
    };
    await using server = await serveNodeHttp(
      { address: "127.0.0.1", port: 0, handler, bodyBytesMax: 10, streamsMax: 20 },
      silentLogger,
    );
    await closeOf(send(server, "GET / HTTP/1.1\r\nhost: x\r\n\r\n".repeat(5_000)).resume());
    assert.equal(underWay, 1);
  });

  it("does not start a pipelined request before its turn, or after the client disconnects", async (context) => {
    const bodies = endlessBodies();
    const handler = context.mock.fn(bodies.handler);
    await using server = await serve(handler);
    const socket = send(server, "GET / HTTP/1.1\r\nhost: x\r\n\r\n".repeat(3));
    await once(socket, "readable");
    socket.destroy();
    await bodies.closed();
    await server[Symbol.asyncDispose]();
    assert.equal(handler.mock.callCount(), 1);
  });

  it("logs a body that fails after the headers were sent", async (context) => {
    const error = context.mock.fn();
    async function* failing(): AsyncGenerator<Uint8Array> {
      yield toBytes("[");
      throw new Error("unreadable record");
    }
    const handler: HttpHandler = async () => ({ status: 200, headers: {}, body: failing() });
    await using server = await serveNodeHttp(
      { address: "127.0.0.1", port: 0, handler, bodyBytesMax: 10 },
      { ...silentLogger, error },
    );
    await using client = openClient(server);
    await assert.rejects(async () => collect((await client.request({ method: "GET", target: "/" })).body));
    assert.equal(error.mock.callCount(), 1);
  });

  it("does not wait for the grace period if a keep-alive connection is idle", async (context) => {
    const server = await serve(whoAmI);
    await using client = openClient(server);
    await collect((await client.request({ method: "GET", target: "/" })).body);
    // With mocked timers the grace period never ends, so waiting for it would hang.
    context.mock.timers.enable({ apis: ["setTimeout"] });
    await server[Symbol.asyncDispose]();
    context.mock.timers.reset();
  });
});

/** A handler whose bodies never end by themselves, with a way to wait until all of them have closed. */
function endlessBodies(): {
  readonly handler: HttpHandler;
  readonly closed: () => Promise<unknown>;
} {
  const events = new EventEmitter();
  let open = 0;
  async function* endless(): AsyncGenerator<Uint8Array> {
    open++;
    try {
      for (;;) yield new Uint8Array(64 * 1024);
    } finally {
      if (--open === 0) events.emit("closed");
    }
  }
  return {
    handler: async () => ({ status: 200, headers: {}, body: endless() }),
    closed: async () => open === 0 || once(events, "closed", { signal: AbortSignal.timeout(5_000) }),
  };
}

const whoAmI: HttpHandler = async ({ clientCertificate: found }) => ({
  status: 200,
  headers: {},
  body: toBytes(found === undefined ? "nobody" : `${found.commonName} of ${found.organizations.join(", ")}`),
});

function serve(
  handler: HttpHandler,
  tls?: TlsServerIdentity,
  limits: Partial<
    Pick<
      HttpServerOptions,
      | "requestMs"
      | "idleMs"
      | "connectionsMax"
      | "bodyBytesMax"
      | "bufferedBytesMax"
      | "hasMemory"
      | "streamsMax"
    >
  > = {},
): Promise<HttpServer> {
  const options = { address: "127.0.0.1", port: 0, bodyBytesMax: 1_000, handler, ...limits };
  return serveNodeHttp({ ...options, tls }, silentLogger);
}

function serveMetricsOf(registry: Partial<MetricsText> = {}): Promise<HttpServer> {
  return serveMetrics(
    { network: { serveHttp: (options) => serveNodeHttp(options, silentLogger) } },
    {
      listen: { address: "127.0.0.1", port: 0 },
      registry: { contentType: "", metrics: async () => "", ...registry },
      ready: () => true,
    },
  );
}

/** Sends text on a new connection, without reading the response. */
function send({ local }: HttpServer, text: string): Socket {
  const socket = connect(local.port, local.address).on("error", () => {});
  socket.write(text);
  return socket;
}

function openSession({ local }: HttpServer): ClientHttp2Session {
  return connectHttp2(`https://127.0.0.1:${local.port}`, { ca: certificates.caPem }).on("error", () => {});
}

function closeOf(socket: Socket): Promise<unknown> {
  return new Promise((resolve) => socket.once("close", resolve));
}

function openClient({ local }: HttpServer, tls?: HttpClientOptions["tls"]): NodeHttpClient {
  if (tls === undefined) return new NodeHttpClient({ origin: `http://${local.address}:${local.port}` });
  return new NodeHttpClient({ origin: `https://${local.address}:${local.port}`, tls });
}

async function askHttp1({ local }: HttpServer, identity?: PemIdentity): Promise<string> {
  const outgoing = requestTls({
    host: local.address,
    port: local.port,
    ca: certificates.caPem,
    agent: new Agent({ keepAlive: false }),
    ...(identity === undefined ? {} : { cert: identity.certificatePem, key: identity.privateKeyPem }),
  });
  outgoing.end();
  const [incoming] = (await once(outgoing, "response")) as [AsyncIterable<Uint8Array>];
  return toText(await collect(incoming));
}
