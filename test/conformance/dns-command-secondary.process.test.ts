import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import path from "node:path";
import test from "node:test";
import { parseTsigKeyFile, updateZone } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { ask, askUntil, client, folderWith, secrets, serve, zoneText } from "./dns-command-fixture.ts";

test("a configured secondary follows NOTIFY, and serves its stored zone while the primary is down", async () => {
  const key = { name: "k", secret: secrets.first };
  const secondaryFolder = await folderWith({});
  const secondaryConfig = (primary: Endpoint): Promise<void> =>
    writeFile(
      path.join(secondaryFolder, "dns.yaml"),
      JSON.stringify({
        listen: ["127.0.0.1:0"],
        keys: [key],
        zones: [
          {
            origin: "a.test",
            primaries: [{ server: `127.0.0.1:${primary.port}`, key: "k" }],
            copyFolder: "copies",
          },
        ],
      }),
    );
  const primaryFolder = await folderWith({ "a.zone": zoneText("a.test") });
  const primaryConfig = (port: number, notify: readonly object[]): Promise<void> =>
    writeFile(
      path.join(primaryFolder, "dns.yaml"),
      JSON.stringify({
        listen: [`127.0.0.1:${port}`],
        keys: [key],
        zones: [{ file: "a.zone", transfers: [{ key: "k" }], notify }],
      }),
    );
  await primaryConfig(0, []);
  const primary = await serve(primaryFolder);
  await secondaryConfig(primary.at);
  const secondary = await serve(secondaryFolder);
  await askUntil(secondary.at, "www.a.test", "192.0.2.7");

  await writeFile(path.join(primaryFolder, "a.zone"), zoneText("a.test", 2, "192.0.2.8"));
  await primaryConfig(0, [{ server: `127.0.0.1:${secondary.at.port}`, key: "k" }]);
  primary.signal("SIGHUP");
  await askUntil(secondary.at, "www.a.test", "192.0.2.8");

  await primary[Symbol.asyncDispose]();
  await secondary[Symbol.asyncDispose]();
  await using again = await serve(secondaryFolder);
  assert.equal(await ask(again.at, "www.a.test"), "192.0.2.8");
});

test("a reload that changes a secondary's primaries, key or copyFolder keeps serving the zone", async () => {
  const listen = ["127.0.0.1:0"];
  const zones = [{ file: "a.zone", transfers: [{ key: "k" }] }];
  await using primary = await serve(
    await folderWith({
      "a.zone": zoneText("a.test"),
      "dns.yaml": JSON.stringify({ listen, keys: [{ name: "k", secret: secrets.first }], zones }),
    }),
  );
  const primaries = [{ server: `127.0.0.1:${primary.at.port}`, key: "k" }];
  const config = (secret: string, zone: object, ...more: readonly object[]): string =>
    JSON.stringify({
      listen,
      keys: [{ name: "k", secret }],
      zones: [{ origin: "a.test", primaries, ...zone }, ...more],
    });
  const folder = await folderWith({ "dns.yaml": config(secrets.first, {}) });
  await using secondary = await serve(folder);
  await askUntil(secondary.at, "www.a.test", "192.0.2.7");
  // The primary rejects the new secret, so the zone cannot be transferred again.
  const changes = [{}, { primaries: [{ server: "127.0.0.1:1" }] }, { copyFolder: "copies" }];
  for (const [round, change] of changes.entries()) {
    await writeFile(path.join(folder, "b.zone"), zoneText("b.test", round + 1, `192.0.2.${round}`));
    await writeFile(path.join(folder, "dns.yaml"), config(secrets.second, change, { file: "b.zone" }));
    secondary.signal("SIGHUP");
    await askUntil(secondary.at, "www.b.test", `192.0.2.${round}`);
    assert.equal(await ask(secondary.at, "www.a.test"), "192.0.2.7");
  }
});

test("a zone that a reload turns into a secondary no longer accepts updates", async () => {
  const config = (zone: object): string =>
    JSON.stringify({ listen: ["127.0.0.1:0"], keys: [{ name: "k", secret: secrets.first }], zones: [zone] });
  const folder = await folderWith({
    "a.zone": zoneText("a.test"),
    "dns.yaml": config({ file: "a.zone", journal: "a.updates", updates: [{ key: "k" }] }),
  });
  await using server = await serve(folder);
  const primaries = [{ server: "127.0.0.1:1" }];
  await writeFile(path.join(folder, "dns.yaml"), config({ origin: "a.test", primaries }));
  server.signal("SIGHUP");
  await askUntil(server.at, "www.a.test", "SERVFAIL");
  const [key] = parseTsigKeyFile(`key "k" { algorithm hmac-sha256; secret "${secrets.first}"; };`);
  const { state } = await updateZone(client, {
    zone: "a.test",
    primary: { servers: [server.at] },
    key: key!,
    changes: [{ kind: "add", ttl: 60, name: "new.a.test", type: "A", data: "192.0.2.9" }],
    deadlineMs: 3_000,
  });
  assert.equal(state, "refused");
});

test("a reload warns about a served zone that another one has left too little memory for", async () => {
  const text = `"${"x".repeat(250)}" `.repeat(60);
  const padded = (origin: string, names: number): string =>
    zoneText(origin) + Array.from({ length: names }, (_, index) => `h${index} TXT ${text}\n`).join("");
  const listen = ["127.0.0.1:0"];
  const keys = [{ name: "k", secret: secrets.first }];
  const files = ["a.zone", "b.zone"].map((file) => ({ file, transfers: [{ key: "k" }] }));
  await using primary = await serve(
    await folderWith({
      "a.zone": padded("a.test", 400),
      "b.zone": padded("b.test", 80),
      "dns.yaml": JSON.stringify({ listen, keys, zones: files }),
    }),
  );
  const primaries = [{ server: `127.0.0.1:${primary.at.port}`, key: "k" }];
  const config = (...origins: readonly string[]): string => {
    const zones = origins.map((origin) => ({ origin, primaries }));
    return JSON.stringify({ listen, keys, transfersIn: { memoryMiB: 8 }, zones });
  };
  const folder = await folderWith({ "dns.yaml": config("a.test") });
  await using secondary = await serve(folder);
  await askUntil(secondary.at, "www.a.test", "192.0.2.7");
  await writeFile(path.join(folder, "dns.yaml"), config("b.test", "a.test"));
  secondary.signal("SIGHUP");
  await askUntil(secondary.at, "www.b.test", "192.0.2.7");
  secondary.signal("SIGHUP");
  await secondary.until(/a\.test.*raise transfersIn\.memoryMiB.*a restart may refuse this secondary zone/);
  assert.equal(await ask(secondary.at, "www.a.test"), "192.0.2.7");
});
