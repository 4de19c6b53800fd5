import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { GeoSelector } from "../geo/geo-selector.ts";
import { writeMmdb } from "../testdata/mmdb-writer.ts";
import { readDnsConfig } from "./config/read-dns-config.ts";
import { GeoWatcher } from "./geo-watcher.ts";

test("new geo settings keep the last valid database if its file is damaged, and removing them drops it", async (context) => {
  const folder = await mkdtemp(join(tmpdir(), "meridian-geo-"));
  context.after(() => rm(folder, { recursive: true }));
  const database = join(folder, "geo.mmdb");
  await writeFile(
    database,
    writeMmdb({ ipVersion: 4, recordBits: 24, networks: { "192.0.0.0/8": { datacenter: "eu" } } }),
  );
  const runtime = nodeRuntime({ dataFolder: folder, log: silentLogger });
  const selector = new GeoSelector();
  await using watcher = new GeoWatcher(runtime, { setGeo: (state) => selector.update(state) });
  await watcher.configure({ geo: { database }, zones: [] });
  await writeFile(database, "");
  await watcher.configure({ geo: { database, pollSeconds: 2 }, zones: [] });
  const { databaseType, problems } = watcher.status;
  assert.deepEqual([databaseType, problems.map(({ reason }) => reason)], ["Test", ["DatabaseUnusable"]]);

  const client = { octets: Uint8Array.of(192, 0, 2, 1), at: 0, octetCount: 4 } as const;
  const client6 = { octets: new Uint8Array(16), at: 0, octetCount: 16 } as const;
  assert.equal(selector.isLocated(client), true);
  await watcher.configure({ geo: undefined, zones: [] });
  assert.deepEqual(
    [selector.isLocated(client), selector.scopeOf(client), selector.scopeOf(client6)],
    [false, 0, 0],
  );
});

test("a geo choice without a geo section gets a warning, at start-up and from a check", async () => {
  const warnings: string[] = [];
  const log = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  await using watcher = new GeoWatcher(nodeRuntime({ dataFolder: tmpdir(), log }), { setGeo: () => {} });
  const withChoice = (choice: string) => {
    const text = `zones: [{ file: a.zone, choices: [{ name: a.test, ${choice} }] }]`;
    const read = readDnsConfig(text, { file: "dns.yaml", folder: tmpdir() });
    assert.ok(read.problems === undefined);
    return { geo: undefined, zones: read.config.zones };
  };
  await watcher.configure(withChoice("by: rotate, data: [192.0.2.1]"));
  assert.equal(warnings.length, 0);
  const settings = withChoice("by: geo, groups: [{ tag: eu, data: [192.0.2.1] }]");
  await watcher.configure(settings);
  assert.deepEqual(await watcher.check(settings), []);
  assert.equal(warnings.filter((text) => text.includes("set geo.database or geo.map")).length, 2);
});
