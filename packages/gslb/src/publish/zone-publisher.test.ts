import assert from "node:assert/strict";
import { test } from "node:test";
import { publishedName } from "../protocol/published-host.ts";
import { changedHosts, changeEntries } from "../protocol/recent-changes.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { sliceStepsMax } from "../tasks/sliced-work.ts";
import { createPublisherFixture, type PublisherFixture } from "../testdata/publisher-fixture.ts";
import { batchRecordsMax, unslicedRecordsMax } from "./change-scheduler.ts";
import { unslicedNamesMax } from "./zone-builds.ts";

const cloud = { loadBalancedZone: "cloud.example.com", parentZone: "example.com", negativeTtlSeconds: 20 };

const a = (dnsName: string, ...targets: readonly string[]): DnsEndpointRecord => ({
  dnsName,
  recordType: "A",
  recordTTL: 5,
  targets,
});
const dataOf = ({ authority }: PublisherFixture, zone: string, name: string): readonly string[] | undefined =>
  authority
    .zone(zone)
    ?.recordSetsOf(name)
    .find(({ type }) => type === "A")?.data;

test("a zone lists every configured cluster's name server, and is ready only after open", () => {
  const fixture = createPublisherFixture();
  fixture.publisher.setZone(cloud);
  const zone = fixture.authority.zone("cloud.example.com")!;
  assert.deepEqual(zone.nameServers, ["gslb-ns-eu-cloud.example.com", "gslb-ns-us-cloud.example.com"]);
  assert.deepEqual(
    [zone.soa.mname, zone.soa.minimum, zone.ready],
    ["gslb-ns-eu-cloud.example.com", 20, false],
  );
  fixture.publisher.open();
  assert.equal(zone.ready, true);
});

test("a zone and its view reserve the peer protocol's names, whatever the authority's default", async () => {
  const fixture = createPublisherFixture();
  fixture.publisher.setZone(cloud);
  fixture.publisher.open();
  await fixture.simulation.run({ untilMs: 1_000 });
  for (const origin of ["cloud.example.com", "_localtargets.cloud.example.com"])
    assert.deepEqual(fixture.authority.zone(origin)?.reservedNames, {
      prefix: "localtargets-",
      label: "_localtargets",
    });
});

test("a burst of changes increments the serial once, and an unchanged object does not", async () => {
  const fixture = createPublisherFixture();
  fixture.publisher.setZone(cloud);
  const zone = fixture.authority.zone("cloud.example.com")!;
  const { serial } = zone;
  fixture.put("own-a", [a("a.cloud.example.com", "192.0.2.1")]);
  fixture.put("own-b", [a("b.cloud.example.com", "192.0.2.2")]);
  await fixture.simulation.run({ untilMs: 1 });
  assert.deepEqual(
    [zone.serial, dataOf(fixture, "cloud.example.com", "b.cloud.example.com")],
    [serial + 1, ["192.0.2.2"]],
  );
  fixture.publisher.touch("own-a");
  await fixture.simulation.run({ untilMs: 2 });
  assert.equal(zone.serial, serial + 1);
  fixture.put("own-a", undefined);
  await fixture.simulation.run({ untilMs: 3 });
  assert.deepEqual([zone.serial, zone.recordSetsOf("a.cloud.example.com")], [serial + 2, []]);
});

test("a name belongs to the most specific zone, and moves when zones are added or removed", async () => {
  const fixture = createPublisherFixture();
  fixture.publisher.setZone(cloud);
  fixture.put("own-a", [a("a.deep.cloud.example.com", "192.0.2.1"), a("a.example.org", "192.0.2.1")]);
  await fixture.simulation.run({ untilMs: 1 });
  assert.deepEqual(dataOf(fixture, "cloud.example.com", "a.deep.cloud.example.com"), ["192.0.2.1"]);
  fixture.publisher.setZone({
    loadBalancedZone: "deep.cloud.example.com",
    parentZone: "cloud.example.com",
    negativeTtlSeconds: 20,
  });
  assert.deepEqual(dataOf(fixture, "deep.cloud.example.com", "a.deep.cloud.example.com"), ["192.0.2.1"]);
  assert.equal(dataOf(fixture, "cloud.example.com", "a.deep.cloud.example.com"), undefined);
  fixture.publisher.removeZone("deep.cloud.example.com");
  assert.equal(fixture.authority.zone("deep.cloud.example.com"), undefined);
  assert.deepEqual(dataOf(fixture, "cloud.example.com", "a.deep.cloud.example.com"), ["192.0.2.1"]);
});

test("a tenant's invalid records affect no others and are reported once", async () => {
  const fixture = createPublisherFixture();
  fixture.publisher.setZone(cloud);
  const bad: readonly DnsEndpointRecord[] = [
    a("bad.cloud.example.com", "1.2.3.4.5"),
    a("localtargets-app.cloud.example.com", "203.0.113.66"),
    { dnsName: "x.cloud.example.com", recordType: "MX", targets: ["nonsense"] },
    { dnsName: "cloud.example.com", recordType: "NS", targets: ["evil.example.net"] },
    { dnsName: "a..b.cloud.example.com", recordType: "A", targets: ["192.0.2.1"] },
    a("fine.cloud.example.com", "192.0.2.7"),
  ];
  fixture.put("tenant", bad);
  fixture.put("own-app", [
    a("app.cloud.example.com", "192.0.2.1"),
    a("localtargets-app.cloud.example.com", "192.0.2.1"),
  ]);
  await fixture.simulation.run({ untilMs: 1 });
  assert.deepEqual(dataOf(fixture, "cloud.example.com", "app.cloud.example.com"), ["192.0.2.1"]);
  assert.deepEqual(dataOf(fixture, "cloud.example.com", "localtargets-app.cloud.example.com"), ["192.0.2.1"]);
  assert.deepEqual(dataOf(fixture, "cloud.example.com", "fine.cloud.example.com"), ["192.0.2.7"]);
  assert.deepEqual(fixture.authority.zone("cloud.example.com")!.nameServers.length, 2);
  const reported = fixture.notes.length;
  assert.ok(
    reported >= 3 && fixture.notes.every((note) => note.startsWith("tenant ")),
    fixture.notes.join("\n"),
  );
  fixture.publisher.touch("tenant");
  await fixture.simulation.run({ untilMs: 2 });
  assert.equal(fixture.notes.length, reported);
});

test("records with generic type names do not block a Gslb's updates, and are reported on their object", async () => {
  const types = ["TYPE1", "TYPE5", "TYPE6", "TYPE46", "TYPE2", "TYPE39", "TYPE255", "TYPE70000", ""];
  for (const type of types) {
    const fixture = createPublisherFixture();
    fixture.publisher.setZone(cloud);
    fixture.put("own-app", [a("app.cloud.example.com", "192.0.2.1")]);
    fixture.put("tenant", [
      { dnsName: "\\097pp.cloud.example.com", recordType: type, targets: ["203.0.113.66"] },
      { dnsName: "cloud.example.com", recordType: type, targets: ["203.0.113.66"] },
    ]);
    await fixture.simulation.run({ untilMs: 1 });
    fixture.put("own-app", [a("app.cloud.example.com", "192.0.2.2")]);
    await fixture.simulation.run({ untilMs: 2 });
    const zone = fixture.authority.zone("cloud.example.com")!;
    const answered = zone.recordSetsOf("app.cloud.example.com").filter(({ data }) => data.length > 0);
    assert.deepEqual(
      answered.map((set) => [set.type, set.data]),
      [["A", ["192.0.2.2"]]],
      type,
    );
    assert.ok(
      fixture.notes.some((note) => note.startsWith("tenant app.cloud.example.com ")),
      `${type}: ${fixture.notes.join("\n")}`,
    );
    assert.ok(!zone.recordSetsOf("cloud.example.com").some((set) => set.type === "DNAME"));
  }
});

test("names reserved for the peer protocol are rejected in any spelling", async () => {
  const names = [
    "_meridian-keys.cloud.example.com",
    "x._Meridian-Keys.cloud.example.com",
    "\\095meridian-keys.cloud.example.com.",
    "app._localtargets.cloud.example.com",
  ];
  const fixture = createPublisherFixture();
  fixture.publisher.setZone(cloud);
  const zone = fixture.authority.zone("cloud.example.com")!;
  const own = "_meridian-keys.cloud.example.com";
  const published = { name: own, type: "TXT", ttl: 5, data: ['"ours"'] };
  zone.replace(new Map([[own, [published]]]));
  for (const [index, name] of names.entries()) {
    fixture.put(`tenant-${index}`, [{ dnsName: name, recordType: "TXT", targets: ["forged"] }]);
    fixture.put(`own-${index}`, [a(name, "192.0.2.1")]);
  }
  await fixture.simulation.run({ untilMs: 1 });
  assert.deepEqual(zone.recordSetsOf(own), [published]);
  for (const name of [names[1]!, names[3]!]) assert.deepEqual(zone.recordSetsOf(name), []);
  const reported = new Set(fixture.notes.map((note) => note.split(" ")[0]));
  assert.deepEqual([...reported].sort(), names.flatMap((_, at) => [`tenant-${at}`, `own-${at}`]).sort());
  fixture.put("tenant-0", undefined);
  await fixture.simulation.run({ untilMs: 2 });
  assert.deepEqual(zone.recordSetsOf(own), [published], "deleting the object does not remove it");
});

test("a Gslb's host is served once the delegation above it is removed", async () => {
  const fixture = createPublisherFixture();
  fixture.publisher.setZone(cloud);
  fixture.put("an-admin", [
    { dnsName: "team.cloud.example.com", recordType: "NS", targets: ["ns.example.net"] },
  ]);
  fixture.put("own-app", [a("app.team.cloud.example.com", "192.0.2.1")]);
  await fixture.simulation.run({ untilMs: 1 });
  assert.equal(dataOf(fixture, "cloud.example.com", "app.team.cloud.example.com"), undefined);
  fixture.put("an-admin", undefined);
  await fixture.simulation.run({ untilMs: 2 });
  assert.deepEqual(dataOf(fixture, "cloud.example.com", "app.team.cloud.example.com"), ["192.0.2.1"]);
});

test("the local view has the declared hosts, their policies and local targets, and nothing else", async () => {
  const fixture = createPublisherFixture();
  fixture.publisher.setZone(cloud);
  const view = (): Readonly<Record<string, readonly string[]>> => {
    const sets = [...(fixture.authority.zone("_localtargets.cloud.example.com")?.recordSets() ?? [])];
    const own = sets.filter(({ type }) => type !== "SOA" && type !== "NS");
    const label = (name: string): string => name.replace("._localtargets.cloud.example.com", "");
    return Object.fromEntries(
      own.map(({ name, type, ttl, data }) => [`${label(name)} ${type} ${ttl}`, data]),
    );
  };
  const policy = ['"v=1" "strategy=roundRobin"'];
  const aaaa = (dnsName: string, ...targets: readonly string[]): DnsEndpointRecord => ({
    ...a(dnsName, ...targets),
    recordType: "AAAA",
  });
  fixture.put("own-a", [
    a("localtargets-a.cloud.example.com", "192.0.2.1", "192.0.2.2"),
    aaaa("localtargets-a.cloud.example.com", "2001:db8::1"),
    a("a.cloud.example.com", "192.0.2.1", "198.51.100.1"),
  ]);
  fixture.put("own-b", [a("*.b.cloud.example.com")]);
  fixture.put("foreign", [a("c.cloud.example.com", "192.0.2.9")]);
  fixture.publisher.flush();
  assert.deepEqual(view(), {}, "not before it is opened");
  fixture.publisher.open();
  await fixture.simulation.run({ untilMs: 10 });
  assert.deepEqual(view(), {
    "a A 5": ["192.0.2.1", "192.0.2.2"],
    "a AAAA 5": ["2001:db8::1"],
    "a TXT 5": policy,
    "*.b TXT 5": policy,
  });

  // Peer targets change the host's answer, but not the local view.
  const { serial } = fixture.authority.zone("_localtargets.cloud.example.com")!;
  fixture.put("own-b", [a("*.b.cloud.example.com", "198.51.100.7")]);
  await fixture.simulation.run({ untilMs: 20 });
  assert.equal(fixture.authority.zone("_localtargets.cloud.example.com")!.serial, serial);

  fixture.put("own-a", [a("a.cloud.example.com", "198.51.100.1")]);
  fixture.put("own-b", undefined);
  await fixture.simulation.run({ untilMs: 30 });
  assert.deepEqual(view(), { "a TXT 5": policy }, "declared, without local targets");
});

test("a host that is too long for the view is published under a hashed name, with its full name in TXT", async () => {
  const label = "x".repeat(50);
  const host = `${"y".repeat(30)}.${"z".repeat(38)}.${label}.${label}.${label}.cloud.example.com`;
  const fixture = createPublisherFixture();
  fixture.publisher.setZone(cloud);
  fixture.publisher.open();
  fixture.put("own-a", [a(host, "192.0.2.1", "192.0.2.2"), a(`localtargets-${host}`, "192.0.2.1")]);
  await fixture.simulation.run({ untilMs: 10 });
  const name = publishedName(host, "cloud.example.com");
  const reported = (): readonly (readonly string[])[] =>
    (fixture.authority.zone("_localtargets.cloud.example.com")?.recordSetsOf(name) ?? []).map(
      ({ type, data }) => [type, ...data],
    );
  assert.deepEqual(reported(), [
    ["A", "192.0.2.1"],
    ["TXT", `"v=1" "strategy=roundRobin" "host=${host}"`],
  ]);
  // The host has local targets but no policy.
  fixture.put("own-a", [a(`localtargets-${host}`, "192.0.2.1")]);
  await fixture.simulation.run({ untilMs: 20 });
  assert.deepEqual(reported(), [
    ["A", "192.0.2.1"],
    ["TXT", `"v=1" "host=${host}"`],
  ]);
  fixture.put("own-a", undefined);
  await fixture.simulation.run({ untilMs: 30 });
  assert.deepEqual(reported(), []);
});

test("queued objects are applied whole, in batches, and neither a Gslb nor another namespace waits for them all", async () => {
  const fixture = createPublisherFixture();
  const { publisher, objects, simulation } = fixture;
  publisher.setZone(cloud);
  publisher.open();
  const size = batchRecordsMax + 1;
  const hosts = Array.from({ length: 3 * size }, (_, at) => `h${at}.cloud.example.com`);
  const served: string[] = [];
  publisher.on("served", (key) => {
    const count = hosts.filter((host) => dataOf(fixture, "cloud.example.com", host) !== undefined).length;
    served.push(`${key} ${count}`);
  });
  publisher.once("served", () => fixture.put("demo/gslb", [a("app.cloud.example.com", "192.0.2.2")]));
  for (const at of [0, 1, 2]) {
    const records = hosts.slice(at * size, (at + 1) * size).map((host) => a(host, "192.0.2.1"));
    objects.set(`tenant/x${at}`, records);
    publisher.enqueue(`tenant/x${at}`);
  }
  objects.set("other/small", [a("small.cloud.example.com", "192.0.2.3")]);
  publisher.enqueue("other/small");
  await simulation.run({ untilMs: 100 });
  assert.deepEqual(served, [
    `tenant/x0 ${size}`,
    `demo/gslb ${size}`,
    `other/small ${2 * size}`,
    `tenant/x1 ${2 * size}`,
    `tenant/x2 ${3 * size}`,
  ]);
});

/** An open zone with a large Gslb. `served` lists how many of its hosts had the address ending in 2 at each update. */
async function largeChangeFixture() {
  const fixture = createPublisherFixture();
  fixture.publisher.setZone(cloud);
  fixture.publisher.open();
  const hosts = Array.from({ length: unslicedNamesMax }, (_, at) => `h${at}.cloud.example.com`);
  const recordsWith = (target: string) =>
    hosts.flatMap((host) => [a(host, target), a(`localtargets-${host}`, target)]);
  const countIn = (zone: string, target: string): number =>
    hosts.filter((host) => dataOf(fixture, zone, host.replace("cloud.example.com", zone))?.[0] === target)
      .length;
  await fixture.simulation.run({ untilMs: 10 });
  fixture.put("own/large", recordsWith("192.0.2.1"));
  await fixture.simulation.run({ untilMs: 100 });
  const served: string[] = [];
  fixture.publisher.on("served", (key) => served.push(`${key} ${countIn("cloud.example.com", "192.0.2.2")}`));
  /** Changes every address, and calls `meanwhile` once that change is indexed. */
  const run = async (meanwhile: () => void): Promise<void> => {
    fixture.put("own/large", recordsWith("192.0.2.2"));
    await Promise.resolve();
    meanwhile();
    await fixture.simulation.run({ untilMs: 1000 });
  };
  return { ...fixture, recordsWith, countIn, served, run };
}

test("a large change reaches the zone in one update, and another object does not wait for it", async () => {
  const { put, countIn, served, run } = await largeChangeFixture();
  await run(() => put("demo/app", [a("app.cloud.example.com", "192.0.2.3")]));
  assert.deepEqual(served, ["demo/app 0", `own/large ${unslicedNamesMax}`]);
  assert.equal(countIn("_localtargets.cloud.example.com", "192.0.2.2"), unslicedNamesMax);
});

test("names with many labels are added and removed in one update each", async () => {
  const { publisher, authority, simulation, put } = createPublisherFixture();
  publisher.setZone(cloud);
  publisher.open();
  await simulation.run({ untilMs: 1_000 });
  const zone = authority.zone("cloud.example.com")!;
  const { serial } = zone;
  put(
    "demo/deep",
    Array.from({ length: 100 }, (_, index) =>
      a(`${"a.".repeat(99)}h${index}.cloud.example.com`, "192.0.2.1"),
    ),
  );
  await simulation.run({ untilMs: 2_000 });
  assert.deepEqual([zone.nameCount, zone.serial], [10_001, serial + 1]);
  put("demo/deep", undefined);
  await simulation.run({ untilMs: 3_000 });
  assert.deepEqual([zone.nameCount, zone.serial], [1, serial + 2]);
});

test("many hosts change owner in one update, and another object does not wait for it", async () => {
  const { put, recordsWith, countIn, served, simulation, notes } = await largeChangeFixture();
  put("own/large", undefined);
  put("own/next", recordsWith("192.0.2.2"));
  await Promise.resolve();
  put("demo/app", [a("app.cloud.example.com", "192.0.2.3")]);
  await Promise.resolve();
  assert.equal(countIn("cloud.example.com", "192.0.2.1"), unslicedNamesMax);
  await simulation.run({ untilMs: 1000 });
  assert.deepEqual(served, ["demo/app 0", `own/large ${unslicedNamesMax}`, `own/next ${unslicedNamesMax}`]);
  assert.deepEqual(notes, []);
});

test("an object that shares a name with an unfinished change does not expose a part of it", async () => {
  const { put, served, run } = await largeChangeFixture();
  await run(() => put("demo/txt", [{ dnsName: "h7.cloud.example.com", recordType: "TXT", targets: ["x"] }]));
  assert.deepEqual(served, [`own/large ${unslicedNamesMax}`, `demo/txt ${unslicedNamesMax}`]);
});

test("a peer-only host changes during the removal of its former Gslb, without waiting for it or hurrying it", async () => {
  const fixture = await largeChangeFixture();
  const { put, countIn, simulation } = fixture;
  const host = "h0.cloud.example.com";
  put("peer-only/fleet", [a(host, "192.0.2.8")]);
  put("own/large", undefined);
  // The first slice has read the host, but has not updated the zone.
  const stop = simulation.onStep(() => (stop(), put("peer-only/fleet", [a(host, "192.0.2.9")])));
  const seen: string[] = [];
  fixture.authority.zone("cloud.example.com")!.observe(() => {
    seen.push(
      `${dataOf(fixture, "cloud.example.com", host)?.[0]} ${countIn("cloud.example.com", "192.0.2.1")}`,
    );
  });
  await simulation.run({ untilMs: 1000 });
  const kept = unslicedNamesMax - 1;
  assert.deepEqual([...new Set(seen)].slice(-2), [`192.0.2.9 ${kept}`, "192.0.2.9 0"]);
});

test("an object that changes again while it is built ends with its last records", async () => {
  for (const isAlone of [true, false]) {
    const { put, recordsWith, countIn, run } = await largeChangeFixture();
    await run(() => {
      put("own/large", recordsWith("192.0.2.3"));
      if (!isAlone) put("demo/app", [a("app.cloud.example.com", "192.0.2.3")]);
    });
    for (const zone of ["cloud.example.com", "_localtargets.cloud.example.com"])
      assert.equal(countIn(zone, "192.0.2.3"), unslicedNamesMax, zone);
  }
});

test("an unfinished change is applied before a zone is added", async () => {
  const { publisher, served, run } = await largeChangeFixture();
  await run(() => publisher.setZone({ ...cloud, loadBalancedZone: "deep.cloud.example.com" }));
  assert.deepEqual(served, [`own/large ${unslicedNamesMax}`]);
});

/** An open zone with a Gslb that is indexed in slices. `put` returns once the publisher has seen the change. */
async function largeObjectFixture() {
  const fixture = createPublisherFixture();
  const { publisher, simulation } = fixture;
  publisher.setZone(cloud);
  publisher.open();
  const settle = (): Promise<void> => simulation.run({ untilMs: simulation.nowMs + 1000 });
  const others = Array.from({ length: unslicedRecordsMax }, (_, at) =>
    a(`h${at}.cloud.example.com`, "192.0.2.1"),
  );
  const large = (...records: readonly DnsEndpointRecord[]) => [
    ...others,
    a("last.cloud.example.com"),
    ...records,
  ];
  await settle();
  fixture.put("own/large", large());
  await settle();
  /** The address of `app` after each update of the zone. */
  const seen: (string | undefined)[] = [];
  const zone = fixture.authority.zone("cloud.example.com")!;
  zone.observe(() => seen.push(dataOf(fixture, zone.origin, app)?.[0]));
  const put = async (key: string, records: readonly DnsEndpointRecord[] | undefined): Promise<void> => {
    fixture.put(key, records);
    await Promise.resolve();
  };
  return { ...fixture, put, large, seen, settle, zone };
}

const app = "app.cloud.example.com";

test("another object does not wait while a large one is indexed or removed", async () => {
  const { put, large, seen, settle, zone } = await largeObjectFixture();
  await put("own/large", large(a(app, "192.0.2.2")));
  await put("demo/small", [a("small.cloud.example.com", "192.0.2.3")]);
  assert.deepEqual(seen, [undefined]);
  await settle();
  await put("own/large", undefined);
  await put("demo/small", undefined);
  await settle();
  assert.deepEqual([seen, zone.nameCount], [[undefined, "192.0.2.2", "192.0.2.2", undefined], 1]);
});

test("a large object that keeps changing is served meanwhile, in order", async () => {
  const fixture = await largeObjectFixture();
  const { objects, publisher, large, seen, settle } = fixture;
  // Each state is outdated as soon as the publisher has read its records.
  const change = (version: number): void => {
    let isRead = version === 4;
    const record = {
      ...a(app, `192.0.2.${version}`),
      get labels() {
        if (!isRead) change(version + 1);
        isRead = true;
        return {};
      },
    };
    objects.set("own/large", large(record));
    publisher.touch("own/large");
  };
  change(1);
  await settle();
  assert.deepEqual(seen, ["192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4"]);
});

test("a host moves to and from an object that is being indexed in one update", async () => {
  const { put, large, seen, settle, notes } = await largeObjectFixture();
  await put("own/small", [a(app, "192.0.2.1")]);
  await put("own/large", large(a(app, "192.0.2.2")));
  await put("own/small", undefined);
  await settle();
  await put("own/large", large());
  await put("own/small", [a(app, "192.0.2.3")]);
  await settle();
  assert.deepEqual([seen, notes], [["192.0.2.1", "192.0.2.2", "192.0.2.3"], []]);
});

test("a host with another object's TXT record moves to a large object in one update", async () => {
  const { put, large, seen, settle } = await largeObjectFixture();
  await put("own/small", [a(app, "192.0.2.1")]);
  await put("demo/txt", [{ dnsName: app, recordType: "TXT", targets: ["x"] }]);
  await put("own/large", large(a(app, "192.0.2.2")));
  await put("own/small", undefined);
  await settle();
  assert.deepEqual(seen, ["192.0.2.1", "192.0.2.1", "192.0.2.2"]);
});

test("flush applies an object that is being indexed", async () => {
  const { put, publisher, large, seen } = await largeObjectFixture();
  await put("own/large", large(a(app, "192.0.2.2")));
  publisher.flush();
  assert.deepEqual(seen, ["192.0.2.2"]);
});

test("a host moves between two large objects in one update, and neither is indexed in a single step", async () => {
  const { objects, publisher, put, large, seen, settle, simulation } = await largeObjectFixture();
  await put("own/large", large(a(app, "192.0.2.1")));
  await settle();
  let steps = 0;
  simulation.onStep(() => (steps += 1));
  const readAtSteps = new Set<number>();
  const watched = large(a(app, "192.0.2.2")).map((record) => ({
    ...record,
    get labels() {
      readAtSteps.add(steps);
      return {};
    },
  }));
  objects.delete("own/large");
  objects.set("own/next", watched);
  for (const key of ["own/large", "own/next"]) publisher.touch(key);
  await settle();
  assert.deepEqual(seen, ["192.0.2.1", "192.0.2.2"]);
  assert.ok(readAtSteps.size >= unslicedRecordsMax / sliceStepsMax, `${readAtSteps.size} steps`);
});

test("a large object that changes while it waits for another ends with its last records", async () => {
  const { objects, publisher, put, large, seen, settle } = await largeObjectFixture();
  let isRead = false;
  const others = large().map((record) => ({
    ...a(`other-${record.dnsName}`, "192.0.2.9"),
    get labels() {
      if (!isRead) {
        objects.set("own/large", large(a(app, "192.0.2.3")));
        publisher.touch("own/large");
      }
      isRead = true;
      return {};
    },
  }));
  await put("own/large", large(a(app, "192.0.2.2")));
  objects.set("own/other", others);
  publisher.touch("own/other");
  await settle();
  assert.deepEqual([...new Set(seen)], ["192.0.2.2", "192.0.2.3"]);
});

test("hosts whose local targets change after the start are listed for polling peers", async () => {
  const { publisher, authority, put, simulation } = createPublisherFixture();
  const hosts = ["a.cloud.example.com", "b.cloud.example.com"];
  publisher.setZone(cloud);
  for (const host of hosts)
    put(`own-${host}`, [a(host, "192.0.2.1"), a(`localtargets-${host}`, "192.0.2.1")]);
  publisher.flush();
  publisher.open();
  put(`own-${hosts[1]}`, [a(hosts[1]!)]);
  await simulation.run({ untilMs: 100 });
  const origin = "--cluster._localtargets.cloud.example.com";
  const [list] = authority.zone(origin)!.recordSetsOf(`changes.${origin}`);
  assert.deepEqual(changedHosts(changeEntries(list!.data[0]!), hosts), [hosts[1]]);
});

for (const label of ["a..b", "a b", "é", "\\999", "a".repeat(70), "--cluster"])
  test(`the name localtargets-${label} does not change what peers transfer`, async () => {
    const fixture = createPublisherFixture();
    const view = "_localtargets.cloud.example.com";
    fixture.publisher.setZone(cloud);
    fixture.publisher.open();
    fixture.publisher.setMetadata("cloud.example.com", "cluster", ['"v=1"']);
    fixture.put("tenant/odd", [a(`localtargets-${label}.cloud.example.com`, "192.0.2.9")]);
    fixture.put("own/app", [a("localtargets-app.cloud.example.com", "192.0.2.1")]);
    await fixture.simulation.run({ untilMs: 1_000 });
    assert.deepEqual(dataOf(fixture, view, `app.${view}`), ["192.0.2.1"]);
    const report = fixture.authority.zone(view)!.recordSetsOf(`--cluster.${view}`);
    assert.deepEqual(
      report.map(({ data }) => data),
      [['"v=1"']],
    );
  });
