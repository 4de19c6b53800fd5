import assert from "node:assert/strict";
import { once } from "node:events";
import { chmod, writeFile } from "node:fs/promises";
import { connect, type ClientHttp2Session, type IncomingHttpHeaders } from "node:http2";
import { test } from "node:test";
import { eventually } from "../../test/support/eventually.ts";
import { freePorts } from "../../test/support/free-port.ts";
import { TestAuthority } from "../../test/support/test-authority.ts";
import { describeLimits, folder, server, start, untilLogged, zoneHead } from "./harness.ts";

/** A query for www.test, type A. */
const path = "/dns-query?dns=AAEAAAABAAAAAAAAA3d3dwR0ZXN0AAABAAE";

await describeLimits("DNS over HTTPS", () => {
  test("clients that leave 100 requests each unfinished or unread fit under 128 MiB", async () => {
    const [dnsPort, port] = await freePorts(2);
    const authority = await TestAuthority.create(folder);
    await chmod((await authority.issueServer("doh", [server])).privateKeyFile, 0o644);
    await writeFile(`${folder}/doh.zone`, zoneHead);
    const config = {
      listen: [`${server}:${dnsPort}`],
      workers: 1,
      tls: { certificate: "doh.crt", privateKey: "doh.key" },
      https: { listen: [`${server}:${port}`] },
      zones: [{ origin: "test", file: "doh.zone" }],
    };
    await writeFile(`${folder}/doh.yaml`, JSON.stringify(config));
    await using container = await start("dns --config /data/doh.yaml", 128);
    await untilLogged(container, /^Serving/m);

    const sessions: ClientHttp2Session[] = [];
    const open = (settings = {}): ClientHttp2Session => {
      const session = connect(`https://${server}:${port}`, { ca: authority.certificatePem, settings });
      sessions.push(session.on("error", () => {}));
      return session;
    };
    const fields = Object.fromEntries(Array.from({ length: 150 }, (_, index) => [`x${index}`, "x"]));
    const requests = [{ ":path": path }, { ":method": "POST" }, { ":method": "POST", ...fields }];
    try {
      for (let index = 0; index < 150 && container.running; index++) {
        const session = open({ initialWindowSize: 0 });
        for (let count = 0; count < 100; count++) session.request(requests[index % 3]).on("error", () => {});
        await new Promise((resolve, reject) => {
          session.once("remoteSettings", resolve).once("close", resolve);
          // At its limit, the server can thrash for minutes before it is OOM-killed.
          setTimeout(() => reject(new Error("the server has stalled")), 10_000).unref();
        });
      }
      assert.equal((await container.memory()).oomKills, 0);
      await untilLogged(container, /http buffers are full/);
      await eventually("a new connection is answered", async () => {
        const stream = open().request({ ":path": path });
        const signal = AbortSignal.timeout(2_000);
        const [headers] = (await once(stream, "response", { signal })) as [IncomingHttpHeaders];
        assert.equal(headers[":status"], 200);
      });
    } finally {
      for (const session of sessions) session.destroy();
    }
    assert.ok(container.running, container.log());
  });
});
