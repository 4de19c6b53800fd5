import assert from "node:assert/strict";
import { test } from "node:test";
import { writeMmdb } from "../testdata/mmdb-writer.ts";
import { compileGeo, type GeoInputs } from "./compile-geo.ts";
import { parseGeoMap } from "./geo-map.ts";
import { MmdbFile } from "./mmdb-file.ts";

const fields = ["datacenter"];
const mapOf = (networks: object) => parseGeoMap(JSON.stringify({ networks })).map;
const bytesOf = (networks: Record<string, unknown>) => writeMmdb({ ipVersion: 4, recordBits: 32, networks });
const networksOf = (length: number, places: number) =>
  Object.fromEntries(
    Array.from({ length }, (_, at) => [`10.${at >> 8}.${at & 255}.0/24`, { datacenter: `d${at % places}` }]),
  );

/** Counts the pauses that do not announce an allocation. */
async function pausesOf(inputs: Omit<GeoInputs, "fields">): Promise<number> {
  let pauses = 0;
  await compileGeo({ fields, ...inputs }, async (nextBytes) => {
    if (nextBytes === undefined) pauses++;
  });
  return pauses;
}

test("shared subtrees of a database stay shared below a network of the map", async () => {
  const bytes = bytesOf({ "0.0.0.0/18": { datacenter: "eu" } });
  for (let node = 0; node < 17; node++) bytes.copyWithin(8 * node + 4, 8 * node, 8 * node + 4);
  const database = new MmdbFile(bytes);
  const plain = await compileGeo({ fields, database });
  const mapped = await compileGeo({ fields, database, map: mapOf({ "0.0.0.0/0": "us" }) });
  assert.equal(mapped.trie.byteLength, plain.trie.byteLength);
});

test("compiling pauses between the records of a database and between the networks of a map", async () => {
  const networks = networksOf(1_100, 1_100);
  assert.equal(await pausesOf({ database: new MmdbFile(bytesOf(networks)) }), 5);
  assert.equal(await pausesOf({ map: mapOf(networks) }), 5);
});

test("compiling pauses while a wide network is merged with a database", async () => {
  const database = new MmdbFile(bytesOf(networksOf(21_000, 2)));
  assert.equal(
    await pausesOf({ database, map: mapOf({ "10.0.0.0/8": "us" }) }),
    (await pausesOf({ database })) + 1,
  );
});

test("a list of tags that too many locations repeat is refused", async () => {
  const map = mapOf({ "10.0.0.0/8": "a,".repeat(2_000) });
  const compile = (count: number) =>
    compileGeo({ fields, map, database: new MmdbFile(bytesOf(networksOf(count, count))) });
  const { tags, locationCount } = await compile(100);
  assert.deepEqual([locationCount, tags.byteLength], [102, 4 * (103 + 101 * 2_000)]);
  await assert.rejects(compile(2_000), /the 2002 locations have over 4000000 geo tags in total; shorten/);
});

test("compiling pauses more often between large records", async () => {
  const before = Array<boolean>(5_000).fill(true);
  const networks = Object.entries(networksOf(20, 20)).map(([text, record]) => [text, { before, ...record }]);
  assert.equal(await pausesOf({ database: new MmdbFile(bytesOf(Object.fromEntries(networks))) }), 5);
});

test("the memory for distinct values is announced, and too many are refused", async () => {
  const nodeCount = 2 ** 19 - 1;
  // A complete tree in which each leaf has its own value, without the time that writing its file would take.
  const database = {
    ...{ nodeCount, byteLength: 2 ** 24, steps: 0 },
    child: (node: number, bit: number) => 2 * node + 1 + bit,
    recordAt: (child: number) => child,
    field: (recordAt: number) => recordAt.toString(36),
  } as unknown as MmdbFile;
  let announcedBytes = 0;
  await assert.rejects(
    compileGeo({ fields, database }, async (nextBytes = 0) => void (announcedBytes = nextBytes)),
    { code: "TooLarge", message: /over 500000 distinct values of datacenter; use fields with fewer values/ },
  );
  assert.ok(announcedBytes > 56 * 499_000, `${announcedBytes}`);
});
