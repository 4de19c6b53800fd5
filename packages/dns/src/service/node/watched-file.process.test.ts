import assert from "node:assert/strict";
import { mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { GeoSource, type LastGoodGeo } from "../../geo/geo-source.ts";
import { writeMmdb } from "../../testdata/mmdb-writer.ts";
import { watchedFile } from "./watched-file.ts";

test("the stamp changes with the file, and is undefined if the file is missing", async () => {
  const folder = await mkdtemp(join(tmpdir(), "meridian-watched-"));
  try {
    const file = watchedFile(join(folder, "geo.yaml"));
    assert.equal(await file.stamp(), undefined);
    await writeFile(file.path, "one");
    const first = await file.stamp();
    assert.equal(await file.stamp(), first);
    // Same size and renamed into place, which is how a mounted volume is updated.
    await writeFile(join(folder, "next"), "two");
    await rename(join(folder, "next"), file.path);
    assert.notEqual(await file.stamp(), first);
    assert.equal(new TextDecoder().decode(await file.read()), "two");
    await rm(file.path);
    assert.equal(await file.stamp(), undefined);
  } finally {
    await rm(folder, { recursive: true });
  }
});

test("a database must fit into the memory limit, and twice for a reload", async (context) => {
  const folder = await mkdtemp(join(tmpdir(), "meridian-watched-"));
  context.after(() => rm(folder, { recursive: true }));
  const file = watchedFile(join(folder, "geo.mmdb"));
  await writeFile(file.path, new Uint8Array(2 ** 20));
  let limitMiB = 64;
  context.mock.method(process, "constrainedMemory", () => limitMiB * 2 ** 20);
  await assert.rejects(file.read({ isText: false }), /at least 65 MiB/);
  limitMiB = 65;
  assert.equal((await file.read({ isText: false })).length, 2 ** 20);
  const reload = { isText: false, heldBytes: 2 ** 20 };
  await assert.rejects(file.read(reload), /needs a memory limit of at least 66 MiB/);
  for (limitMiB of [66, 0]) assert.equal((await file.read(reload)).length, 2 ** 20);
});

test("an inherited database counts against the memory limit, and one that failed to load does not", async (context) => {
  const folder = await mkdtemp(join(tmpdir(), "meridian-watched-"));
  context.after(() => rm(folder, { recursive: true }));
  context.mock.method(process, "constrainedMemory", () => 65 * 2 ** 20);
  const path = join(folder, "geo.mmdb");
  const open = (lastGood?: LastGoodGeo): GeoSource =>
    new GeoSource(
      { clock: { sleep: async () => {} } },
      { fields: ["datacenter"], database: watchedFile(path), lastGood, onState() {}, onProblems() {} },
    );
  const problemsOf = async (source: GeoSource): Promise<string> => {
    await source.refresh();
    return source.status.problems.map(({ message }) => message).join();
  };
  const database = writeMmdb({
    ipVersion: 4,
    recordBits: 24,
    networks: { "192.0.0.0/8": { datacenter: "eu" } },
  });
  const metadataAt = Buffer.from(database).lastIndexOf("\xab\xcd\xefMaxMind.com", "latin1");
  const source = open();
  await writeFile(path, "partial");
  assert.match(await problemsOf(source), /may be incomplete/);
  await writeFile(path, [
    database.subarray(0, metadataAt),
    new Uint8Array(2 ** 20),
    database.subarray(metadataAt),
  ]);
  assert.equal(await problemsOf(source), "");
  assert.match(await problemsOf(open(source.lastGood)), /at least 66 MiB.*last valid version stays in use/);
});

test("a database needs free memory, and a certificate is read without any", async (context) => {
  const folder = await mkdtemp(join(tmpdir(), "meridian-watched-"));
  context.after(() => rm(folder, { recursive: true }));
  const file = watchedFile(join(folder, "small"));
  await writeFile(file.path, "small");
  context.mock.method(process, "constrainedMemory", () => 2 ** 20);
  await assert.rejects(file.read({ isText: false }), /too little of the memory limit of 1 MiB is free/);
  assert.equal((await file.read()).length, 5);
});

test("a key or certificate has the size limit of credentials", async () => {
  await assert.rejects(watchedFile("/dev/zero").read(), /exceeds the limit of 4 MiB/);
});
