import assert from "node:assert/strict";
import { chmod, readFile, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { test } from "node:test";
import { connect as connectTls } from "node:tls";
import { run } from "../../test/support/command.ts";
import { dig } from "../../test/support/dig.ts";
import { eventually } from "../../test/support/eventually.ts";
import { freePort, freePorts } from "../../test/support/free-port.ts";
import { TestAuthority } from "../../test/support/test-authority.ts";
import {
  describeLimits,
  folder,
  server,
  start,
  startLargePrimary,
  untilLogged,
  zoneHead,
} from "./harness.ts";
import { paddedQuery, pipeline } from "./tcp-clients.ts";

/** Writes NAME.yaml for the zone NAME.test, and returns a function that sends it updates and reports whether it accepted them. */
async function configureUpdates(
  name: string,
  zoneText: string,
): Promise<{ readonly port: number; readonly send: (lines: readonly string[]) => Promise<boolean> }> {
  const port = await freePort();
  await writeFile(`${folder}/${name}.zone`, zoneText);
  const updates = [{ key: "meridian-peers", match: "subdomain" }];
  const zones = [{ origin: `${name}.test`, file: `${name}.zone`, journal: `${name}.updates`, updates }];
  const config = {
    listen: [`${server}:${port}`],
    workers: 1,
    tcp: { questionOctetsMax: 65_535 },
    keys: [{ file: "peers.key" }],
    zones,
  };
  await writeFile(`${folder}/${name}.yaml`, JSON.stringify(config));
  const send = async (lines: readonly string[]): Promise<boolean> => {
    const stdin = [`server ${server} ${port}`, `zone ${name}.test`, ...lines, "send", ""].join("\n");
    const { code, stderr } = await run("nsupdate", ["-v", "-t", "60", "-k", `${folder}/peers.key`], {
      stdin,
    });
    if (code !== 0) assert.match(stderr, /^update failed: /m);
    return code === 0;
  };
  return { port, send };
}

await describeLimits("meridian dns", () => {
  test("a secondary refuses a zone over its limit, and serves its other zones", async () => {
    const [primaryPort = 0, port = 0] = await freePorts(2);
    await using _primary = await startLargePrimary("large.test", primaryPort);
    await writeFile(`${folder}/small.zone`, zoneHead);
    const zones = [
      { origin: "small.test", file: "small.zone" },
      { origin: "large.test", primaries: [{ server: `${server}:${primaryPort}`, key: "meridian-peers" }] },
    ];
    const config = {
      listen: [`${server}:${port}`],
      keys: [{ file: "peers.key" }],
      transfersIn: { memoryMiB: 2 },
      zones,
    };
    await writeFile(`${folder}/secondary.yaml`, JSON.stringify(config));
    await using container = await start("dns --config /data/secondary.yaml");
    await untilLogged(container, /refused a zone transfer that is too large/);
    await eventually("the other zone is served", async () => {
      assert.deepEqual((await dig({ server, port, name: "www.small.test" })).addresses, ["192.0.2.1"]);
    });
  });

  test("a zone file that does not fit is refused, and one that fits can be reloaded repeatedly", async () => {
    const port = await freePort();
    const write = (version: number, length: number): Promise<void> => {
      const hosts = Array.from({ length }, (_, index) => `h${index} A 192.0.2.${version}\n`);
      return writeFile(`${folder}/file.zone`, `$ORIGIN file.test.\n${zoneHead}${hosts.join("")}`);
    };
    const command = `dns --zone-file /data/file.zone --listen ${server}:${port} --workers 1`;
    const refusal = "/data/file.zone: the zone does not fit in the memory limit of 160 MiB; .* raise";
    const served = async (): Promise<unknown> =>
      (await dig({ server, port, name: "h0.file.test" })).addresses;
    await write(1, 200_000);
    await using container = await start(command, 160);
    await untilLogged(container, /^Serving/m);
    await write(2, 1_200_000);
    await container.signal("SIGHUP");
    await untilLogged(container, new RegExp(`${refusal}.*reload failed`));
    assert.deepEqual(await served(), ["192.0.2.1"]);
    await using tooLarge = await start(command, 160);
    assert.equal(await tooLarge.exited, 1, tooLarge.log());
    assert.match(tooLarge.log(), new RegExp(refusal));
    for (const count of [1, 2, 3]) {
      await write(2 + count, 200_000);
      await container.signal("SIGHUP");
      await untilLogged(container, new RegExp(`(configuration reloaded[^]*){${count}}`));
      assert.deepEqual(await served(), [`192.0.2.${2 + count}`]);
    }
  });

  for (const transport of ["tcp", "tls"]) {
    test(`1,000 clients that pipeline queries over ${transport} and do not read fit under 128 MiB`, async () => {
      const [tcpPort = 0, tlsPort = 0] = await freePorts(2);
      const authority = await TestAuthority.create(folder);
      await chmod((await authority.issueServer("dot", [server])).privateKeyFile, 0o644);
      await writeFile(`${folder}/tcp.zone`, zoneHead);
      const config = {
        listen: [`${server}:${tcpPort}`],
        workers: 1,
        tcp: { connectionsPerClientMax: 1_000 },
        tls: { certificate: "dot.crt", privateKey: "dot.key", listen: [`${server}:${tlsPort}`] },
        zones: [{ origin: "test", file: "tcp.zone" }],
      };
      await writeFile(`${folder}/tcp.yaml`, JSON.stringify(config));
      await using container = await start("dns --config /data/tcp.yaml", 128);
      await untilLogged(container, /^Serving/m);
      const port = transport === "tls" ? tlsPort : tcpPort;
      const open = () =>
        transport === "tls"
          ? connectTls(port, server, { ca: authority.certificatePem })
          : connect(port, server);
      for (const paddingBytes of [0, 15_000]) {
        const isAnswered = async () => {
          const args = [`@${server}`, "-p", `${port}`, `+${transport}`, "+short", "www.test"];
          assert.equal((await run("dig", args)).stdout.trim(), "192.0.2.1");
        };
        await Promise.all([
          pipeline(paddedQuery("www.test", "A", paddingBytes), open),
          eventually("a new connection is answered", isAnswered),
        ]);
        await eventually("the server still answers", isAnswered);
      }
      assert.ok(container.running, container.log());
    });
  }

  test("thousands of small zones are refused if the UDP worker would not fit beside them", async () => {
    await writeFile(`${folder}/tiny.zone`, zoneHead);
    const zones = Array.from({ length: 7_300 }, (_, index) => ({
      origin: `z${index}.test`,
      file: "tiny.zone",
    }));
    const config = { listen: [`${server}:${await freePort()}`], workers: 1, zones };
    await writeFile(`${folder}/many.yaml`, JSON.stringify(config));
    await using container = await start("dns --config /data/many.yaml");
    await untilLogged(container, /not fit in the memory limit of 256 MiB; .* raise the memory limit/);
    assert.equal(await container.exited, 1, container.log());
  });

  test("updates stop growing a zone at the memory limit, and the acknowledged ones survive a restart", async () => {
    const { port, send } = await configureUpdates("dynamic", zoneHead);
    const text = ` "${"x".repeat(250)}"`.repeat(8);
    const batch = (at: number): string[] => [
      `add b${at}.dynamic.test 60 A 192.0.2.2`,
      ...Array.from({ length: 28 }, (_, index) => `add h${index}.b${at}.dynamic.test 60 TXT${text}`),
    ];
    await using container = await start("dns --config /data/dynamic.yaml", 128);
    await untilLogged(container, /^Serving/m);
    let accepted = 0;
    while (await send(batch(accepted))) accepted++;
    await untilLogged(container, /of the 40 MiB for all primary zones.*primaryZones.memoryMiB.*dynamic.test/);
    assert.ok(accepted > 400, `${accepted} updates`);
    assert.ok(await send(["delete b0.dynamic.test"]));
    assert.equal(await container.stop(), 0);

    await using restarted = await start("dns --config /data/dynamic.yaml", 128);
    await untilLogged(restarted, /^Serving/m);
    for (const [at, expected] of [
      [0, []],
      [accepted - 1, ["192.0.2.2"]],
      [accepted, []],
    ] as const)
      assert.deepEqual((await dig({ server, port, name: `b${at}.dynamic.test` })).addresses, expected);
  });

  test("a small update to names with many records is refused, and applies in parts", async () => {
    const names = Array.from({ length: 700 }, (_, at) => `h${at}.wide.test.`);
    const records = names.flatMap((name) =>
      Array.from({ length: 1_000 }, (_, at) => `${name} A 127.1.${at >> 8}.${at & 255}\n`),
    );
    const { send } = await configureUpdates("wide", zoneHead + records.join(""));
    await using container = await start("dns --config /data/wide.yaml", 128);
    await untilLogged(container, /^Serving/m);
    const additions = names.map((name) => `add ${name} 60 TXT x`);
    assert.equal(await send(additions), false);
    assert.ok(await send(additions.slice(0, 50)), container.log());
    await untilLogged(
      container,
      /more records than the free memory can hold; split the update, or raise the memory limit.*wide.test/,
    );
  });

  test("a journal that does not fit under a lower limit is an error, and stays intact", async () => {
    const { port, send } = await configureUpdates("lower", zoneHead);
    const text = ` "${"x".repeat(250)}"`.repeat(240);
    const lines = Array.from({ length: 1_200 }, (_, at) => `add h${at}.lower.test 60 TXT${text}\nsend`);
    await using container = await start("dns --config /data/lower.yaml");
    await untilLogged(container, /^Serving/m);
    // On a busy machine, one nsupdate cannot send all 72 MB within its timeout.
    for (let at = 0; at < lines.length; at += 50)
      assert.ok(await send(lines.slice(at, at + 50)), container.log());
    assert.ok(await send(["add last.lower.test 60 A 192.0.2.2"]));
    assert.equal(await container.stop(), 0);
    const journal = await readFile(`${folder}/lower.updates`);

    await using lower = await start("dns --config /data/lower.yaml", 96);
    await eventually("the server exits", () => assert.ok(!lower.running), { withinMs: 60_000 });
    assert.equal(await lower.exited, 1, lower.log());
    assert.match(lower.log(), /of zone lower.test, .* memory limit of 96 MiB; .* raise the memory limit/);
    assert.ok(journal.equals(await readFile(`${folder}/lower.updates`)));

    await using restarted = await start("dns --config /data/lower.yaml");
    await untilLogged(restarted, /^Serving/m);
    assert.deepEqual((await dig({ server, port, name: "last.lower.test" })).addresses, ["192.0.2.2"]);
  });
});
