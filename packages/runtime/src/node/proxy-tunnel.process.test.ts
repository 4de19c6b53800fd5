import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { collect, toBytes, toText } from "../testdata/contracts/contract-subject.ts";
import type { TlsServerIdentity } from "../tls-options.ts";
import type { HttpClientOptions, HttpServer } from "../network.ts";
import { silentLogger } from "../logger.ts";
import { NodeHttpClient } from "./node-http-client.ts";
import { serveNodeHttp } from "./node-http-server.ts";
import { createTestCertificates } from "./testdata/test-certificates.ts";
import { startConnectProxy, startSocksProxy } from "./testdata/test-proxies.ts";

const certificates = await createTestCertificates();

function serve(tls?: TlsServerIdentity): Promise<HttpServer> {
  return serveNodeHttp(
    {
      address: "127.0.0.1",
      port: 0,
      bodyBytesMax: 1024,
      tls,
      handler: async ({ target }) => ({ status: 200, headers: {}, body: toBytes(`at ${target}`) }),
    },
    silentLogger,
  );
}

async function ask(options: HttpClientOptions, targets: readonly string[]): Promise<readonly string[]> {
  await using client = new NodeHttpClient(options);
  const answers: string[] = [];
  for (const target of targets) {
    const { body } = await client.request({ method: "GET", target });
    answers.push(toText(await collect(body)));
  }
  return answers;
}

describe("a client behind a proxy", () => {
  const proxies = {
    http: { start: startConnectProxy, url: (port: number) => `http://127.0.0.1:${port}` },
    socks5: { start: startSocksProxy, url: (port: number) => `socks5://127.0.0.1:${port}` },
  };
  for (const [name, { start, url }] of Object.entries(proxies)) {
    it(`uses HTTP/2 over one connection through a ${name} proxy`, async () => {
      await using server = await serve(certificates.server);
      await using proxy = await start();
      const origin = `https://localhost:${server.local.port}`;
      const options = { origin, proxyUrl: url(proxy.port), tls: { caPem: certificates.caPem } };
      assert.deepEqual(await ask(options, ["/a", "/b"]), ["at /a", "at /b"]);
      assert.deepEqual(proxy.requested, [`localhost:${server.local.port}`]);
    });

    it(`uses plain HTTP/1.1 with keep-alive through a ${name} proxy`, async () => {
      await using server = await serve();
      await using proxy = await start();
      const origin = `http://127.0.0.1:${server.local.port}`;
      assert.deepEqual(await ask({ origin, proxyUrl: url(proxy.port) }, ["/a", "/b"]), ["at /a", "at /b"]);
      assert.deepEqual(proxy.requested, [`127.0.0.1:${server.local.port}`]);
    });

    it(`authenticates to a ${name} proxy, and reports a rejection without the password`, async () => {
      await using server = await serve(certificates.server);
      await using proxy = await start({ login: "me@home:s3cr3t" });
      const origin = `https://127.0.0.1:${server.local.port}`;
      const through = (login: string): Promise<readonly string[]> =>
        ask(
          {
            origin,
            proxyUrl: url(proxy.port).replace("//", `//${login}@`),
            tls: { caPem: certificates.caPem },
          },
          ["/a"],
        );
      assert.deepEqual(await through("me%40home:s3cr3t"), ["at /a"]);
      assert.deepEqual(proxy.requested, [`me@home:s3cr3t@127.0.0.1:${server.local.port}`]);
      await assert.rejects(through("me%40home:wr0ng"), (error: Error) => {
        assert.match(error.message, /the proxy .* failed to connect to 127\.0\.0\.1:\d+/);
        assert.ok(!error.message.includes("wr0ng"));
        return true;
      });
    });

    it(`reports an unreachable server behind a ${name} proxy`, async () => {
      await using proxy = await start();
      const options = { origin: "https://127.0.0.1:1", proxyUrl: url(proxy.port) };
      await assert.rejects(ask(options, ["/a"]), { name: "NetworkError" });
    });
  }

  it("connects through an HTTPS proxy", async () => {
    await using server = await serve(certificates.server);
    await using proxy = await startConnectProxy({ tls: certificates.server });
    const options = {
      origin: `https://127.0.0.1:${server.local.port}`,
      proxyUrl: `https://127.0.0.1:${proxy.port}`,
      tls: { caPem: certificates.caPem },
    };
    assert.deepEqual(await ask(options, ["/a"]), ["at /a"]);
  });

  it("verifies a TLS proxy by its own name, not by the target's", async () => {
    await using proxy = await startConnectProxy({ tls: certificates.server, login: "me:required" });
    const options = {
      origin: "https://target.localhost",
      proxyUrl: `https://127.0.0.1:${proxy.port}`,
      tls: { caPem: certificates.caPem },
    };
    await assert.rejects(ask(options, ["/a"]), /HTTP 407/);
  });

  it("reports an unreachable proxy", async () => {
    const options = { origin: "https://127.0.0.1:2", proxyUrl: "http://127.0.0.1:1" };
    await assert.rejects(ask(options, ["/a"]), { name: "NetworkError", code: "Refused" });
  });
});
