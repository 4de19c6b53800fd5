import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { KubeObject } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { PeerOnlyAdmission } from "../budget/peer-only-admission.ts";
import { PeerViews } from "../peers/peer-views.ts";
import { DeclaredHosts } from "../peers/declared-hosts.ts";
import type { SessionContext } from "../peers/session-context.ts";
import { TransferredView } from "../peers/transferred-view.ts";
import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import { dnsEndpointType } from "../resources/resource-types.ts";
import { SlicedWork } from "../tasks/sliced-work.ts";
import { TaskScope } from "../tasks/task-scope.ts";
import { applyTransfer } from "../testdata/apply-transfer.ts";
import { FakeObjects } from "../testdata/fake-objects.ts";
import { textHash } from "../text/text-hash.ts";
import { peerOnlyEndpoint, storedPeerOnlyHosts } from "./peer-only-endpoint.ts";
import { PeerOnlyHosts } from "./peer-only-hosts.ts";

const zone = "cloud.example.com";
const app = `app.${zone}`;
const failover = '"v=1" "strategy=failover" "primary=us" "threshold=60"';

/** A peer session that has only a transferred view. */
class FakeSession {
  readonly geoTag: string;
  transferredView = new TransferredView(zone);
  areDeclaredHostsKnown = false;
  #serial = 0;

  constructor(geoTag: string) {
    this.geoTag = geoTag;
  }

  get declaredHosts(): DeclaredHosts {
    const [runtime, tasks] = [{}, { signal: new AbortController().signal }];
    return new DeclaredHosts({ runtime, tasks, transfer: { view: this.transferredView } } as SessionContext);
  }

  /** Replaces the declared hosts and their policies. */
  declare(hosts: Readonly<Record<string, string>>): void {
    this.areDeclaredHostsKnown = true;
    applyTransfer(this.transferredView, {
      kind: "whole",
      server: { address: "10.0.0.2", port: 53 },
      soa: {
        mname: "n.",
        rname: "h.",
        serial: ++this.#serial,
        refresh: 1,
        retry: 1,
        expire: 1,
        minimum: 1,
        ttl: 1,
      },
      sets: Object.entries(hosts).map(([label, text]) => ({
        name: `${label}._localtargets.${zone}`,
        type: "TXT",
        ttl: 5,
        data: [text],
      })),
    });
  }
}

interface Fixture {
  readonly simulation: Simulation;
  readonly zones: string[];
  readonly hosts: PeerOnlyHosts;
  readonly sessions: readonly [FakeSession, FakeSession];
  readonly views: PeerViews;
  readonly tracked: Set<string>;
  readonly thresholds: Map<string, number>;
  readonly notes: string[];
  readonly touched: Set<string>;
  /** Returns the answer for a host. */
  readonly answer: (host?: string) => string;
  readonly advance: (ms?: number) => Promise<void>;
}

/** @param spelled the zone name as the ZoneDelegation spells it */
function open(server = new FakeObjects(), spelled = zone, admission?: PeerOnlyAdmission): Fixture {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "za", addresses: ["10.0.0.1"] });
  const sessions = [new FakeSession("us"), new FakeSession("eu")] as const;
  const tracked = new Set<string>();
  const thresholds = new Map<string, number>();
  const notes: string[] = [];
  const touched = new Set<string>();
  const views = new PeerViews(runtime.clock, { get: () => undefined, set() {} });
  views.on("change", (host) => hosts.touchHost(host));
  views.setPeers(zone, ["eu", "us"]);
  const stored = (): readonly DnsEndpoint[] =>
    [...server.objects].flatMap(([key, object]) => (key.startsWith("dnsendpoints ") ? [object] : []));
  const zones = [spelled];
  const tasks = new TaskScope(silentLogger);
  const slices = new SlicedWork(runtime, "slices");
  tasks.start("slices", (signal) => slices.run(signal));
  const hosts: PeerOnlyHosts = new PeerOnlyHosts(runtime, {
    client: server.client,
    namespace: "k8gb",
    geoTag: "za",
    views,
    tasks,
    admission,
    slices: () => slices,
    isLeader: () => true,
    peers: {
      addHost(host, thresholdSeconds) {
        tracked.add(host);
        thresholds.set(host, thresholdSeconds);
        views.add(host, { zone, thresholdSeconds });
      },
      removeHost(host) {
        tracked.delete(host);
        views.remove(host);
      },
      sessions: () => sessions as never,
    },
    endpoints: {
      get: (key) => stored().find(({ metadata }) => `${metadata.namespace}/${metadata.name}` === key),
      list: stored,
    },
    zones: () => zones,
    zoneObject: () => ({ apiVersion: "k8gb.io/v1beta1", kind: "ZoneDelegation", metadata: { name: "z" } }),
    events: { record: (_about: KubeObject, { message }) => notes.push(message) },
  });
  hosts.on("records", (key) => touched.add(key));
  tasks.start("fleet hosts", (signal) => hosts.controller.run(signal));
  const answer = (host = app): string => {
    const keys = new Set([...touched, ...stored().map(({ metadata }) => `k8gb/${metadata.name}`)]);
    const records = [...keys].flatMap((key) => {
      const found = hosts.read(key);
      return found === undefined ? [] : found.source.records;
    });
    const own = records.filter(({ dnsName }) => dnsName === host);
    return own.length === 0 ? "denied" : own.flatMap(({ targets }) => targets ?? []).join(" ") || "nothing";
  };
  const advance = (ms = 1_000): Promise<void> => simulation.run({ untilMs: simulation.nowMs + ms });
  return { simulation, zones, hosts, sessions, views, tracked, thresholds, notes, touched, answer, advance };
}

let order = 0;
function serve({ views }: Fixture, geoTag: string, ...targets: readonly string[]): void {
  for (const family of ["A", "AAAA"] as const) {
    const own = targets.filter((target) => target.includes(":") === (family === "AAAA"));
    const answer = { kind: "answered", targets: own, verdict: "", carried: true } as const;
    views.record({ zone, geoTag, host: app, family }, answer, ++order);
  }
}

/** A fixture in which a peer declares and serves the host. */
async function openServed(): Promise<Fixture> {
  const fixture = open();
  fixture.sessions[0].declare({ app: failover });
  fixture.hosts.touchZone(zone);
  await fixture.advance();
  serve(fixture, "us", "198.51.100.1");
  return fixture;
}

test("a host that only peers declare is tracked, served with their strategy and reported once", async () => {
  const fixture = open();
  const [us, eu] = fixture.sessions;
  us.declare({ app: failover });
  eu.declare({ app: failover });
  fixture.hosts.touchZone(zone);
  await fixture.advance();
  assert.deepEqual([...fixture.tracked], [app]);
  serve(fixture, "eu", "192.0.2.1");
  await fixture.advance(0);
  assert.equal(fixture.answer(), "192.0.2.1", "known without waiting for the API server");
  serve(fixture, "us", "198.51.100.1");
  await fixture.advance(0);
  assert.equal(fixture.answer(), "198.51.100.1");
  serve(fixture, "us");
  serve(fixture, "eu");
  await fixture.advance(0);
  assert.equal(fixture.answer(), "nothing", "it exists");
  await fixture.advance();
  fixture.hosts.touchZone(zone);
  await fixture.advance();
  assert.equal(fixture.notes.length, 1);
});

test("if peers publish different policies, the first by geo tag wins, regardless of arrival order", async () => {
  const fixture = open();
  const [us, eu] = fixture.sessions;
  for (const [session, text] of [
    [us, '"v=1" "strategy=roundRobin"'],
    [eu, failover],
  ] as const) {
    session.declare({ app: text });
    fixture.hosts.touchZone(zone);
    await fixture.advance();
  }
  serve(fixture, "eu", "192.0.2.1");
  serve(fixture, "us", "198.51.100.1");
  await fixture.advance(0);
  assert.equal(fixture.answer(), "198.51.100.1");
});

test("simultaneous updates from all peers, in both address families, are planned once", async () => {
  const fixture = open();
  fixture.sessions[0].declare({ app: failover });
  fixture.hosts.touchZone(zone);
  await fixture.advance();
  let plans = 0;
  const of = fixture.views.of.bind(fixture.views);
  fixture.views.of = (host) => {
    plans += 1;
    return of(host);
  };
  serve(fixture, "eu", "192.0.2.1", "2001:db8::1");
  serve(fixture, "us", "198.51.100.1", "2001:db8::2");
  await fixture.advance(0);
  assert.equal(plans, 1);
  serve(fixture, "us");
  await fixture.advance(0);
  assert.equal(plans, 2);
});

test("a local Gslb's host becomes peer-only when the Gslb is deleted", async () => {
  const fixture = open();
  fixture.sessions[0].declare({ app: failover });
  fixture.hosts.addHost(app, 0);
  fixture.hosts.touchZone(zone);
  await fixture.advance();
  assert.deepEqual([fixture.answer(), fixture.hosts.has(app)], ["denied", false]);
  serve(fixture, "us", "198.51.100.1");
  fixture.hosts.removeHost(app);
  assert.deepEqual(
    [fixture.answer(), fixture.hosts.has(app), fixture.tracked.has(app)],
    ["198.51.100.1", true, true],
  );
  fixture.sessions[0].declare({});
  fixture.sessions[1].declare({});
  fixture.hosts.touchZone(zone);
  await fixture.advance();
  assert.deepEqual([fixture.answer(), fixture.tracked.has(app)], ["denied", false]);
});

test("a host that moves to a new child zone is in only one DNSEndpoint", async () => {
  const fixture = open();
  const host = `app.sub.${zone}`;
  fixture.sessions[0].declare({ "app.sub": failover });
  fixture.hosts.touchZone(zone);
  await fixture.advance();
  fixture.zones.push(`sub.${zone}`);
  fixture.hosts.touchAll();
  await fixture.advance();
  const nonEmpty = [...fixture.touched].filter((key) => fixture.hosts.read(key) !== undefined);
  assert.equal(nonEmpty.length, 1);
  assert.equal(fixture.answer(host), "nothing");
});

test("a host is served without a gap while a local Gslb takes it over", async () => {
  const fixture = await openServed();
  fixture.hosts.addHost(app, 0);
  fixture.hosts.touchZone(zone);
  await fixture.advance(5_000);
  assert.equal(fixture.answer(), "198.51.100.1", "it has no records yet");
  fixture.hosts.handOver([{ dnsName: `other.${zone}`, recordType: "A", targets: [] }]);
  assert.equal(fixture.answer(), "198.51.100.1");
  fixture.hosts.handOver([{ dnsName: app.toUpperCase(), recordType: "A", targets: [] }]);
  assert.deepEqual([fixture.answer(), fixture.tracked.has(app)], ["denied", true]);
});

test("a handover ends after a timeout, or when the Gslb is deleted and no peer declares the host", async () => {
  for (const isGone of [false, true]) {
    const fixture = await openServed();
    fixture.hosts.addHost(app, 0);
    fixture.sessions[0].declare({});
    fixture.sessions[1].declare({});
    if (isGone) fixture.hosts.removeHost(app);
    await fixture.advance(isGone ? 0 : 31_000);
    assert.deepEqual([fixture.answer(), fixture.tracked.has(app)], ["denied", !isGone]);
  }
});

/** Long enough for the records to be written to the API server. */
const storedMs = 3_000;

test("after a restart, stored hosts are served immediately and removed only once every peer has replied", async () => {
  const server = new FakeObjects();
  const before = open(server);
  before.sessions[0].declare({ app: failover });
  before.hosts.touchZone(zone);
  await before.advance();
  serve(before, "us", "198.51.100.1");
  await before.advance(storedMs);
  assert.equal([...server.objects.keys()].filter((key) => key.includes("meridian-fleet-")).length, 1);

  const after = open(server, "Cloud.Example.com");
  after.hosts.load();
  assert.equal(after.answer(), "198.51.100.1");
  assert.deepEqual(after.thresholds.get(app), 60, "the threshold that us last published");
  after.sessions[1].declare({});
  after.hosts.touchZone(zone);
  await after.advance();
  assert.equal(after.answer(), "198.51.100.1", "us has not replied yet and may declare it");
  after.sessions[0].declare({});
  after.hosts.touchZone(zone);
  await after.advance(storedMs);
  assert.equal(after.answer(), "denied");
  assert.equal([...server.objects.keys()].filter((key) => key.includes("meridian-fleet-")).length, 0);
});

test("a DNSEndpoint holds few enough hosts to fit in etcd, with weights and 19 peers", async () => {
  const server = new FakeObjects();
  const fixture = open(server);
  const geoTags = Array.from({ length: 19 }, (_, index) => `europe-west${index}`);
  fixture.views.setPeers(zone, geoTags);
  const weighted = `"v=1" "strategy=roundRobin" ${geoTags.map((tag) => `"weight=${tag}:10"`).join(" ")}`;
  const others = Array.from({ length: 3_999 }, (_, index) => [`app-${index}`, failover]);
  fixture.sessions[0].declare({ app: weighted, ...Object.fromEntries(others) });
  fixture.hosts.touchZone(zone);
  await fixture.advance();
  for (const [index, geoTag] of geoTags.entries())
    serve(fixture, geoTag, ...[1, 2, 3].map((last) => `198.51.100.${100 + 3 * index + last}`));
  await fixture.advance(storedMs);
  const shards = [...server.objects.values()].map((object) => storedPeerOnlyHosts(object).hosts);
  const records = shards.find((hosts) => hosts.has(app))!.get(app)!.records;
  assert.equal(records.flatMap(({ targets }) => targets ?? []).length, 57);
  assert.equal(
    shards.reduce((sum, { size }) => sum + size, 0),
    4_000,
  );
  const bytes = JSON.stringify(records).length * Math.max(...shards.map(({ size }) => size));
  // The rest of the 1.5 MiB is for the decisions annotation and longer names.
  assert.ok(bytes < 2 ** 20, `${bytes} bytes`);
  assert.equal(Math.max(...shards.map(({ size }) => size)), 200);
});

test("an oversized DNSEndpoint is split without a gap in the answers, and a restart moves no host", async () => {
  const server = new FakeObjects();
  const names = Array.from({ length: 230 }, (_, index) => `app-${index}.${zone}`);
  const records = names.map((dnsName) => ({
    dnsName,
    recordType: "A",
    recordTTL: 5,
    targets: ["198.51.100.1"],
  }));
  const ref = { namespace: "k8gb", name: `meridian-fleet-${textHash(zone).toString(16)}-0` };
  await server.client.create(dnsEndpointType, peerOnlyEndpoint(ref, zone, records));
  const restart = async (): Promise<readonly (readonly string[])[]> => {
    const fixture = open(server);
    fixture.hosts.load();
    for (const waitMs of [0, storedMs]) {
      if (waitMs > 0) await fixture.advance(waitMs);
      assert.deepEqual(new Set(names.map((name) => fixture.answer(name))), new Set(["198.51.100.1"]));
    }
    return [...server.objects.values()].map((object) => [...storedPeerOnlyHosts(object).hosts.keys()]);
  };
  const shards = await restart();
  assert.deepEqual([shards[0]!.length, shards.flat().length], [200, 230]);
  assert.deepEqual(await restart(), shards);
});

test("failing writes delay no answer and are retried", async () => {
  const server = new FakeObjects();
  const fixture = open(server);
  server.failure = new Error("away");
  fixture.sessions[0].declare({ app: failover });
  fixture.hosts.touchZone(zone);
  await fixture.advance();
  serve(fixture, "us", "198.51.100.1");
  await fixture.advance(0);
  assert.equal(fixture.answer(), "198.51.100.1");
  server.failure = undefined;
  await fixture.advance(60_000);
  assert.equal(server.writes, 1);
});

test("the split-brain threshold ends on time while a write hangs", async (t) => {
  const server = new FakeObjects();
  t.mock.method(server.client, "create", () => new Promise(() => {}));
  const fixture = open(server);
  fixture.sessions[0].declare({ app: failover });
  fixture.hosts.touchZone(zone);
  await fixture.advance();
  serve(fixture, "eu", "192.0.2.1");
  serve(fixture, "us", "198.51.100.1");
  for (const family of ["A", "AAAA"] as const)
    fixture.views.record({ zone, geoTag: "us", host: app, family }, { kind: "failed", verdict: "" }, ++order);
  await fixture.advance(59_900);
  assert.equal(fixture.answer(), "198.51.100.1");
  await fixture.advance(200);
  assert.equal(fixture.answer(), "192.0.2.1");
});

test("invalid and reserved names from a peer are ignored", async () => {
  const fixture = open();
  fixture.sessions[0].declare({ "localtargets-app": failover, "bad name": failover });
  fixture.hosts.touchZone(zone);
  await fixture.advance();
  assert.deepEqual([...fixture.tracked], []);
});

for (const [text, setting] of [
  ['"v=1" "strategy=latency"', "strategy=latency"],
  ['"v=2" "strategy=failover"', "v=2"],
  [`${failover} "all-down=later"`, "all-down=later"],
  [`${failover} "later=1"`, "later=1"],
  [`${failover} "namespace=demo"`, undefined],
  ['"v=1" "namespace=demo"', undefined],
] as const)
  test(`the policy ${text} is ${setting ? "reported once as unsupported" : "supported"}`, async () => {
    const { hosts, sessions, notes, advance } = open();
    for (let transfers = 0; transfers < 2; transfers++) {
      sessions[0].declare({ app: text });
      hosts.touchZone(zone);
      await advance();
    }
    const warning = `peer us has a policy that this version does not support (${setting}) for ${app}, so answers may differ; upgrade this cluster`;
    assert.deepEqual(notes.slice(1), setting ? [warning] : []);
  });

test("many hosts are adopted in slices, between which a few are planned, claimed or withdrawn", async () => {
  const fixture = await openServed();
  const { hosts, sessions, tracked } = fixture;
  const labels = Array.from({ length: 1_000 }, (_, index) => `h${index}`);
  const declare = (some: readonly string[]): void => {
    sessions[0].declare(Object.fromEntries(["app", ...some].map((label) => [label, failover])));
    hosts.touchZone(zone);
  };
  sessions[1].declare({});
  serve(fixture, "eu");
  declare(labels);
  await setImmediate();
  serve(fixture, "us", "198.51.100.2");
  await setImmediate();
  assert.deepEqual([fixture.answer(), tracked.size], ["198.51.100.2", 1]);
  hosts.addHost(`h0.${zone}`, 0);
  await fixture.advance();
  assert.deepEqual([[...hosts.hosts].length, hosts.has(`h0.${zone}`)], [1_000, false]);

  declare([]);
  await setImmediate();
  declare(labels.slice(500));
  await fixture.advance();
  assert.deepEqual([[...hosts.hosts].length, tracked.size], [501, 502]);
});

const many = Array.from({ length: 1_000 }, (_, index) => `h${index}`);

/** A fixture whose peers can declare many hosts. `demand.bytes` is what the zone has in the budget. */
function openLarge() {
  const demand = { bytes: 0 };
  const ledger = {
    record: ({ bytes }: { bytes: number }) => void (demand.bytes = bytes),
    release: () => void (demand.bytes = 0),
    request: () => undefined,
  };
  const fixture = open(undefined, zone, new PeerOnlyAdmission(ledger, undefined));
  fixture.sessions[1].declare({});
  const declare = (labels: readonly string[]): void => {
    fixture.sessions[0].declare(Object.fromEntries(labels.map((label) => [label, failover])));
    fixture.hosts.touchZone(zone);
  };
  return { ...fixture, demand, declare };
}

test("hosts that a peer declares again while they are being withdrawn stay", async () => {
  const { simulation, tracked, declare, advance } = openLarge();
  declare(many);
  await advance();
  declare([]);
  const sizes: number[] = [];
  simulation.onStep(() => sizes.push(tracked.size));
  await setImmediate();
  const remaining = tracked.size;
  declare(many);
  await advance();
  assert.ok(remaining > 0 && remaining < many.length);
  assert.deepEqual([Math.min(...sizes), tracked.size], [remaining, many.length]);
});

test("a zone that is removed during its first sync leaves nothing in the budget", async () => {
  const { zones, hosts, demand, declare, advance } = openLarge();
  await advance();
  declare(many);
  await setImmediate();
  zones.pop();
  hosts.touchAll();
  await advance();
  assert.deepEqual([demand.bytes, [...hosts.hosts]], [0, []]);
});

test("the hosts of a deleted Gslb count in the budget before the last of them is peer-only", async () => {
  const { hosts, demand, declare, advance } = openLarge();
  const names = many.map((label) => `${label}.${zone}`);
  for (const name of names) hosts.addHost(name, 0);
  declare(many);
  await advance();
  assert.equal(demand.bytes, 0);
  hosts.expectRemoval(names);
  const demands = new Set([demand.bytes]);
  for (const half of [names.slice(0, 500), names.slice(500)]) {
    for (const name of half) hosts.removeHost(name);
    await advance();
    demands.add(demand.bytes);
  }
  assert.deepEqual([demands.size, demands.has(0), [...hosts.hosts].length], [1, false, many.length]);
});

test("a failover does not wait for queued hosts that change again with it", async () => {
  const fixture = openLarge();
  const touchMany = () => many.forEach((label) => fixture.hosts.touchHost(`${label}.${zone}`));
  fixture.declare(["app", ...many]);
  await fixture.advance();
  serve(fixture, "eu");
  await fixture.advance();
  touchMany();
  await setImmediate();
  touchMany();
  serve(fixture, "us", "198.51.100.2");
  await setImmediate();
  assert.equal(fixture.answer(), "198.51.100.2");
});

test("a few hosts with many addresses are adopted and planned in slices", async (t) => {
  const { hosts, sessions, views, tracked, answer, advance } = open();
  await advance();
  const labels = many.slice(0, 10);
  let targets = Array.from({ length: 4_000 }, (_, at) => `198.18.${at >> 8}.${at & 255}`);
  t.mock.method(views, "of", () => [{ geoTag: "us", family: "A", state: "fresh", targets, verdict: "" }]);
  const current = (): number =>
    labels.filter((label) => answer(`${label}.${zone}`) === targets.join(" ")).length;
  sessions[0].declare(Object.fromEntries(labels.map((label) => [label, failover])));
  hosts.touchZone(zone);
  await setImmediate();
  assert.equal(tracked.size, 3);
  await advance();
  assert.equal(current(), 10);

  targets = targets.slice(1);
  hosts.touchHostsOf(zone);
  await setImmediate();
  assert.equal(current(), 0);
  await advance();
  assert.equal(current(), 10);
});
