import assert from "node:assert/strict";
import { test } from "node:test";
import { DnsError } from "../dns-error.ts";
import { writeMmdb } from "../testdata/mmdb-writer.ts";
import { GeoSelector } from "./geo-selector.ts";
import { GeoSource, type GeoProblem, type WatchedFile } from "./geo-source.ts";
import { geoTagId } from "./geo-tag.ts";

class FakeFile implements WatchedFile {
  readonly path: string;
  content: Uint8Array | undefined;
  failure: Error | undefined;
  /** Runs during a read, to simulate a concurrent write. */
  duringRead: (() => void) | undefined;
  hasRoom = true;
  #version = 0;

  readonly checkMemory = (): void => {
    if (!this.hasRoom) throw new DnsError("TooLarge", "no room");
  };

  constructor(path: string) {
    this.path = path;
  }

  write(content: Uint8Array | string | undefined): void {
    this.content = typeof content === "string" ? new TextEncoder().encode(content) : content;
    this.#version++;
  }

  stamp(): Promise<string | undefined> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    return Promise.resolve(this.content === undefined ? undefined : String(this.#version));
  }

  read(): Promise<Uint8Array> {
    const { content, duringRead } = this;
    this.duringRead = undefined;
    duringRead?.();
    return content === undefined ? Promise.reject(new Error("no such file")) : Promise.resolve(content);
  }
}

const databaseOf = (datacenter: string): Uint8Array =>
  writeMmdb({ ipVersion: 4, recordBits: 24, networks: { "192.0.0.0/8": { datacenter } } });

interface Fixture {
  readonly database: FakeFile;
  readonly map: FakeFile;
  readonly source: GeoSource;
  readonly problems: GeoProblem[][];
  states(): number;
  /** Returns the groups selected for a client in 192.0.0.0/8: `eu`, `us` or `eu,us`. */
  readonly chosen: () => string;
}

function open(before?: Fixture): Fixture {
  const database = new FakeFile("/geo.mmdb");
  const map = new FakeFile("/geo.yaml");
  const selector = new GeoSelector();
  const problems: GeoProblem[][] = [];
  let states = 0;
  const clock = { sleep: () => Promise.resolve() };
  const source = new GeoSource(
    { clock },
    {
      fields: ["datacenter"],
      lastGood: before?.source.lastGood,
      database,
      map,
      onState: (state) => {
        states++;
        selector.update(state);
      },
      onProblems: (found) => void problems.push([...found]),
    },
  );
  const set = {
    count: 2,
    byTag: true,
    tags: Int32Array.of(geoTagId("eu"), geoTagId("us")),
    tagsAt: 0,
    octets: new Uint8Array(),
    addressAt: 0,
    stride: 0,
    octetCount: 0 as const,
  };
  const client = { octets: Uint8Array.of(192, 0, 2, 1), at: 0, octetCount: 4 as const };
  const chosen = (): string => {
    const { indexes, count } = selector.select(set, client);
    return [...indexes.subarray(0, count)].map((index) => ["eu", "us"][index]).join();
  };
  return { database, map, source, problems, states: () => states, chosen };
}

test("files are reloaded only when they change", async () => {
  const fixture = open();
  fixture.database.write(databaseOf("eu"));
  fixture.map.write("");
  await fixture.source.refresh();
  assert.equal(fixture.chosen(), "eu");
  const before = fixture.states();
  await fixture.source.refresh();
  assert.equal(fixture.states(), before);
  fixture.database.write(databaseOf("us"));
  await fixture.source.refresh();
  assert.equal(fixture.chosen(), "us");
  fixture.map.write("networks: { 192.0.2.0/24: eu }");
  await fixture.source.refresh();
  assert.equal(fixture.chosen(), "eu");
  assert.deepEqual(fixture.problems, []);
  assert.deepEqual(
    [
      fixture.source.status.databaseType,
      fixture.source.status.databaseBuildEpochSeconds,
      fixture.source.status.mapEntries,
    ],
    ["Test", 1_700_000_000, 1],
  );
});

test("a missing file is reported once, and all targets are selected until it appears", async () => {
  const fixture = open();
  await fixture.source.refresh();
  await fixture.source.refresh();
  assert.equal(fixture.chosen(), "eu,us");
  assert.deepEqual(
    fixture.problems.map((found) => found.map(({ reason }) => reason)),
    [["DatabaseMissing", "MapMissing"]],
  );
  assert.match(fixture.problems[0]![0]!.message, /\/geo\.mmdb was not found; answers include all targets/);
  fixture.database.write(databaseOf("eu"));
  fixture.map.write("");
  await fixture.source.refresh();
  assert.deepEqual(fixture.problems.at(-1), []);
  assert.equal(fixture.chosen(), "eu");
});

test("the last valid version stays in use if a file is deleted, corrupt, incomplete or unreadable", async () => {
  const fixture = open();
  fixture.database.write(databaseOf("eu"));
  fixture.map.write("");
  await fixture.source.refresh();
  const us = databaseOf("us");
  const bad: readonly (readonly [() => void, string])[] = [
    [() => fixture.database.write(us.slice(0, us.length / 2)), "DatabaseUnusable"],
    [() => fixture.database.write(undefined), "DatabaseMissing"],
    [() => (fixture.database.failure = new Error("permission denied")), "DatabaseMissing"],
  ];
  for (const [damage, reason] of bad) {
    damage();
    await fixture.source.refresh();
    assert.equal(fixture.chosen(), "eu", reason);
    assert.deepEqual(
      fixture.problems.at(-1)?.map((problem) => problem.reason),
      [reason],
    );
    assert.match(fixture.problems.at(-1)![0]!.message, /the last valid version stays in use/);
  }
  fixture.map.write("networks: { 192.0.2.0/24: us }");
  await fixture.source.refresh();
  assert.equal(fixture.chosen(), "us", "a map change applies while the database is missing");
  fixture.map.write("networks: { 192.0.2.0: }");
  await fixture.source.refresh();
  assert.equal(fixture.chosen(), "us");
  assert.match(
    fixture.problems.at(-1)![1]!.message,
    /\/geo\.yaml cannot be used: line 1: 192\.0\.2\.0 must be/,
  );
});

for (const text of ["", "\ufeff\r\n", "# exported today\n", "networks:\n"])
  test(`the last valid map stays in use if its file is emptied to ${JSON.stringify(text)}`, async () => {
    const fixture = open();
    fixture.database.write(databaseOf("eu"));
    fixture.map.write("networks: { 192.0.2.0/24: us }");
    await fixture.source.refresh();
    fixture.map.write(text);
    await fixture.source.refresh();
    assert.equal(fixture.chosen(), "us");
    assert.match(
      fixture.problems.at(-1)![0]!.message,
      /geo\.yaml cannot be used: it is empty .* stays in use, but a restart would lose it$/,
    );
    fixture.map.write("{}");
    await fixture.source.refresh();
    assert.equal(fixture.chosen(), "eu");
    assert.deepEqual(fixture.problems.at(-1), []);
  });

test("a file that is written while it is read is read again", async () => {
  const fixture = open();
  fixture.map.write("");
  const us = databaseOf("us");
  fixture.database.write(databaseOf("eu"));
  fixture.database.duringRead = () => fixture.database.write(us);
  await fixture.source.refresh();
  assert.equal(fixture.chosen(), "eu,us");
  await fixture.source.refresh();
  assert.equal(fixture.chosen(), "us");
  assert.deepEqual(fixture.problems, []);
});

test("the previous source's database replaces a corrupt one, and map changes still apply", async () => {
  const first = open();
  first.database.write(databaseOf("eu"));
  await first.source.refresh();
  const second = open(first);
  second.database.write("broken");
  second.map.write("");
  await second.source.refresh();
  assert.equal(second.chosen(), "eu");
  second.map.write("networks: { 192.0.2.0/24: us }");
  await second.source.refresh();
  assert.equal(second.chosen(), "us");
});

test("a database that does not fit in memory leaves the last one in use, and is tried again after 30 polls", async () => {
  const { database, map, source, chosen } = open();
  map.write("{}");
  database.write(databaseOf("eu"));
  await source.refresh();
  database.write(databaseOf("us"));
  database.hasRoom = false;
  await source.refresh();
  database.hasRoom = true;
  for (let poll = 0; poll < 30; poll++) await source.refresh();
  assert.deepEqual(
    [chosen(), source.status.problems.map(({ message }) => message)],
    [
      "eu",
      [
        "the geo database /geo.mmdb cannot be loaded (no room); the last valid version stays in use, but a restart would lose it",
      ],
    ],
  );
  await source.refresh();
  assert.deepEqual([chosen(), source.status.problems], ["us", []]);
});

test("a smaller database replaces one that did not fit at the next poll", async () => {
  const { database, source, chosen } = open();
  for (const datacenter of ["eu", "us"]) {
    database.hasRoom = datacenter === "us";
    database.write(databaseOf(datacenter));
    await source.refresh();
  }
  assert.equal(chosen(), "us");
});

test("a map that does not fit in memory beside the database leaves the last one in use, and is tried again", async () => {
  const { database, map, source, chosen } = open();
  map.write("{}");
  database.write(databaseOf("eu"));
  await source.refresh();
  map.write("networks:\n  192.0.0.0/8: us");
  database.hasRoom = false;
  await source.refresh();
  database.hasRoom = true;
  for (let poll = 0; poll < 30; poll++) await source.refresh();
  const { mapEntries, problems } = source.status;
  assert.deepEqual([chosen(), mapEntries, problems.map(({ reason }) => reason)], ["eu", 0, ["MapMissing"]]);
  assert.match(problems[0]!.message, /^the geo map \/geo\.yaml cannot be loaded \(no room\)/);
  await source.refresh();
  assert.deepEqual([chosen(), source.status.problems], ["us", []]);
});

test("a new source that had no room for the inherited database applies it once there is room", async () => {
  const first = open();
  first.database.write(databaseOf("eu"));
  await first.source.refresh();
  const { database, source, chosen } = open(first);
  database.hasRoom = false;
  await source.refresh();
  database.hasRoom = true;
  for (let poll = 0; poll < 30; poll++) await source.refresh();
  assert.equal(chosen(), "eu,us");
  await source.refresh();
  assert.equal(chosen(), "eu");
});
