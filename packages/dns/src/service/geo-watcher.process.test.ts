import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { writeMmdb } from "../testdata/mmdb-writer.ts";
import { GeoWatcher } from "./geo-watcher.ts";

test("new geo settings keep the last valid database if its file is damaged", async (context) => {
  const folder = await mkdtemp(join(tmpdir(), "meridian-geo-"));
  context.after(() => rm(folder, { recursive: true }));
  const database = join(folder, "geo.mmdb");
  await writeFile(
    database,
    writeMmdb({ ipVersion: 4, recordBits: 24, networks: { "192.0.0.0/8": { datacenter: "eu" } } }),
  );
  const runtime = nodeRuntime({ dataFolder: folder, log: silentLogger });
  await using watcher = new GeoWatcher(runtime, { setGeo() {} });
  await watcher.configure({ geo: { database }, zones: [] });
  await writeFile(database, "");
  await watcher.configure({ geo: { database, pollSeconds: 2 }, zones: [] });
  const { databaseType, problems } = watcher.status;
  assert.deepEqual([databaseType, problems.map(({ reason }) => reason)], ["Test", ["DatabaseUnusable"]]);
});
